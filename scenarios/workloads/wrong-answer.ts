/*
 * What a check tells about one wrong answer: the output that it expected, and the calls that explain both outputs.
 *
 * A check finds those calls by following a fact through the states of a legal order, such as "the queue has 36". It
 * removes no call from the history, so the explanation cannot rest on a violation that the history does not have.
 */

export interface WrongAnswer {
  /** The id of the call that got it. */
  readonly call: number;
  readonly expected: string;
  readonly received: string;
  /** Further evidence. No cause depends on it. */
  readonly related?: readonly RelatedCall[];
}

export interface RelatedCall {
  readonly call: number;
  /** Why it matters. It follows the text of the call, after a comma. */
  readonly remark?: string;
}

/** A check looks for one more, to learn whether there are more. */
export const outputsShownMax = 4;

/** @param texts the outputs that would have been right; never empty */
export const oneOfText = (texts: readonly string[]): string =>
  `${texts.length > 1 ? "one of " : ""}${texts.slice(0, outputsShownMax).join(", ")}${texts.length > outputsShownMax ? ", and more" : ""}`;

/**
 * Finds the last period of an order in which a fact held. Returns the call that began it, unless it held from the start,
 * and the call that ended it, unless it still holds. Undefined if it never held.
 *
 * @param states the state before each call, and then the last state
 */
export function lastPeriodOf<Call, State>(
  calls: readonly Call[],
  states: readonly State[],
  holds: (state: State) => boolean,
): { readonly began: Call | undefined; readonly ended: Call | undefined } | undefined {
  const to = states.findLastIndex(
    (state, at) => (at === states.length - 1 || state !== states[at + 1]) && holds(state),
  );
  if (to < 0) return undefined;
  const before = states.findLastIndex((state, at) => at < to && state !== states[at + 1] && !holds(state));
  return { began: calls[before], ended: calls[to] };
}

/** Leaves out the absent calls. A call that occurs twice keeps its first remark. */
export function relatedCallsOf(
  found: readonly (readonly [call: { readonly id: number } | undefined, remark?: string])[],
): RelatedCall[] {
  const related = new Map<number, RelatedCall>();
  for (const [call, remark] of found)
    if (call !== undefined && !related.has(call.id)) related.set(call.id, { call: call.id, ...(remark && { remark }) });
  return [...related.values()];
}

export const overlapRemark = "which overlaps the wrong call";

/** The overlap comes first, because it can show a race, and the rest holds only in one order of the two calls. */
export const withOverlap = (remark: string): string =>
  `${overlapRemark}, and ${remark.replace(/^the /, "is the ").replace(/^which /, "")}`;

/** For a call with an unknown outcome. The order that gives it an effect is only one of the possible ones. */
export const asPossible = (remark: string): string =>
  remark.startsWith("the ") ? `which may be ${remark}` : `${remark}, if it took effect`;
