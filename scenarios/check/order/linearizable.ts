/*
 * Decides whether a history is linearizable, in two stages.
 *
 * 1. If answers contain revisions, the order is known except for operations with an unknown outcome
 *    (revision-order.ts).
 * 2. Without revisions, and to distinguish wrong data from a wrong revision, it searches for an order of the values
 *    (values/search-without-revisions.ts).
 *
 * The result is "holds" only if `verifyOrder` has accepted the order. Source: Herlihy and Wing 1990; etcd's KV API
 * guarantees.
 */

import { unreachable } from "../../../core/index.ts";
import { counted } from "../../../core/text.ts";
import { answerText, opText } from "../../history/operation-text.ts";
import {
  answerWrote,
  type CompactHistory,
  keepsValue,
  mayWrite,
  type Op,
  type Step,
  type WatchReplyAt,
} from "../../history/operations.ts";
import { quoteKey, quoteValue } from "../../workloads/texts.ts";
import { explainingStepsMax, type VerdictWord, type Violation } from "../verdict.ts";
import { otherClient } from "./replay-store.ts";
import { longestOrder } from "./revisions/longest-order.ts";
import { type ClaimFault, collectClaims, isClaimFault, type RevisionClaims } from "./revisions/revision-claims.ts";
import { type Contradiction, orderByRevision } from "./revisions/revision-order.ts";
import { sortByRevision } from "./revisions/sort-by-revision.ts";
import { searchWithoutRevisions } from "./values/search-without-revisions.ts";
import { type Order, type OrderFault, verifyOrder } from "./verify-order.ts";

export interface Decision {
  readonly verdict: VerdictWord;
  readonly method: "witness" | "search";
  readonly detail: string;
  readonly violations: readonly Violation[];
  /** Number of ordered operations that were answered or may have taken effect. */
  readonly judged: number;
  /** The verified order; undefined unless the verdict is "holds". */
  readonly order: Order | undefined;
  readonly claims: RevisionClaims | undefined;
  readonly steps: number;
  readonly isOutOfSteps?: boolean;
}

export function decideLinearizable(history: CompactHistory, stepsMax: number): Decision {
  const decision = decide(history, stepsMax);
  const [violation] = decision.violations;
  if (violation === undefined || decision.method === "search") return decision;
  const steps = Math.min(stepsMax, explainingStepsMax);
  const text = violation.text + remarkOnValues(history, steps);
  const order = longestOrder(history, violation, {
    seenAt: decision.claims?.seenAt ?? [],
    orderOf: (beginning) => decide(beginning, steps + beginning.orderedCount).order,
  });
  // A revision without a writer has no call of its own, so its evidence is the first call that needs it.
  const calls = violation.calls.length > 0 ? violation.calls : order.rejected.slice(0, 1).map(({ call }) => call);
  return { ...decision, detail: text, violations: [{ ...violation, text, calls, order }] };
}

function decide(history: CompactHistory, stepsMax: number): Decision {
  const judged = history.orderedCount;
  const decided = (result: PartialDecision, method: Decision["method"], claims?: RevisionClaims): Decision => {
    const { verdict, detail, violations, steps, order, isOutOfSteps } = result;
    return { verdict, method, detail, violations, judged, order, claims, steps, ...(isOutOfSteps && { isOutOfSteps }) };
  };
  if (history.malformed !== undefined) {
    const detail = `the file is not a valid history: ${history.malformed}`;
    return decided({ verdict: "unknown", detail, violations: [], steps: 0 }, "witness");
  }
  if (!history.revisioned) {
    const result = decideByValues(history, stepsMax);
    return decided(result, result.method);
  }
  const claims = collectClaims(history);
  if (isClaimFault(claims)) return decided(violated(claimViolation(claims), 0), "witness");
  if (claims.unclaimed === 0 && claims.revokes.length === 0 && history.otherRevisions.size === 0) {
    const order = sortByRevision(history, claims);
    if (verifyOrder(history, order, claims.seenAt) === undefined) {
      const detail = holdsText(judged, "revisions");
      return decided({ verdict: "holds", detail, violations: [], steps: 0, order }, "witness", claims);
    }
  }
  return decided(decideByPlacement(history, claims, stepsMax), "witness", claims);
}

type PartialDecision = Pick<Decision, "verdict" | "detail" | "violations" | "steps"> &
  Partial<Pick<Decision, "order" | "isOutOfSteps">>;

/** First uses all observations. If they contradict each other, uses only those that must be linearizable themselves. */
function decideByPlacement(history: CompactHistory, claims: RevisionClaims, stepsMax: number): PartialDecision {
  let steps = 0;
  let hints = claims.scopes.size > 0;
  for (const facts of claims.facts.values()) if (facts.some((fact) => !fact.firm)) hints = true;
  let contradiction: Contradiction | undefined;
  for (const firmOnly of hints ? [false, true] : [true]) {
    // After a contradiction, the server is certainly wrong. The second search only decides which check reports that.
    const wanted = contradiction === undefined ? stepsMax : explainingStepsMax + 10 * history.orderedCount;
    const placed = orderByRevision(history, claims, { firmOnly, stepsMax: Math.min(wanted, stepsMax - steps) });
    steps += placed.steps;
    if (placed.type === "exhausted" && contradiction !== undefined) {
      const found = contradictionViolation(history, contradiction);
      return violated({ ...found, text: `${found.text}; or else a watch or a serializable read is wrong` }, steps);
    }
    if (placed.type === "exhausted") {
      const where = `the search could not determine the write of revision ${placed.revision} within ${counted(stepsMax, "step")}`;
      return {
        verdict: "unknown",
        detail: `${where}; a watch on all keys or a read of the key would show it`,
        isOutOfSteps: true,
        violations: [],
        steps,
      };
    }
    if (placed.type === "contradiction") {
      contradiction ??= placed.contradiction;
      continue;
    }
    const fault = verifyOrder(history, placed.order, claims.seenAt);
    if (fault === undefined) {
      const judged = placed.order.entries.length - placed.order.expiries.filter((name) => name === otherClient).length;
      return { verdict: "holds", detail: holdsText(judged, "revisions"), violations: [], steps, order: placed.order };
    }
    return unverified(fault, steps);
  }
  return violated(contradictionViolation(history, contradiction as Contradiction), steps);
}

function decideByValues(history: CompactHistory, stepsMax: number): PartialDecision & Pick<Decision, "method"> {
  const result = searchWithoutRevisions(history, stepsMax);
  const { steps } = result;
  const base = { steps, violations: [], method: "search" } as const;
  switch (result.type) {
    case "order": {
      const fault = verifyOrder(history, result.order, []);
      if (fault !== undefined) return { ...base, ...unverified(fault, steps) };
      const detail = holdsText(result.order.entries.length, "a search over values");
      return { ...base, verdict: "holds", detail, order: result.order };
    }
    case "impossible":
      return { ...base, ...violated(result.violation(), steps) };
    case "exhausted":
      return {
        ...base,
        verdict: "unknown",
        detail: `found no order of ${result.detail}`,
        isOutOfSteps: result.bound === "steps",
      };
    default:
      return unreachable(result);
  }
}

function violated(violation: Violation, steps: number): PartialDecision {
  return { verdict: "violated", detail: violation.text, violations: [violation], steps };
}

/** Explains why two calls on different keys can contradict each other. */
function remarkOnKeys(first: Op | undefined, second: Op | undefined): string {
  const [a, b] = [first, second].map((op) =>
    op && ["put", "range", "delete"].includes(op.step.kind) ? op.step : undefined,
  );
  return a && b && (a.high <= b.low || b.high <= a.low) ? " (all keys share one revision)" : "";
}

/** Tells whether the values alone would be linearizable; "" if the search does not decide that. */
function remarkOnValues(history: CompactHistory, stepsMax: number): string {
  const result = history.orderedCount > stepsMax / 4 ? undefined : searchWithoutRevisions(history, stepsMax);
  if (result?.type === "order") return "; the data alone would be linearizable, so the revision is wrong";
  return result?.type === "impossible" ? "; the history has wrong data too, not only wrong revisions" : "";
}

const holdsText = (count: number, by: string): string =>
  `${counted(count, "operation fits", "operations fit")} one legal order, found by ${by}`;

function claimViolation(fault: ClaimFault): Violation {
  const { op, other, revision, limit } = fault;
  const calls = idsOf([other, op]);
  const violation = (rule: string, text: string): Violation => ({ rule, text, calls, watches: [], revision });
  switch (fault.rule) {
    case "claimed-twice":
      return violation(
        "revision-claimed-twice",
        `${other === undefined ? otherClient : opText(other)} and ${opText(op)} both report that they wrote revision ${revision}, but a revision has only one write`,
      );
    case "revision-beyond-writes":
      return violation(
        "revision-without-author",
        `revision ${revision} was reported, but all writes of the history together reach at most revision ${limit}`,
      );
    case "revision-before-start":
      return violation(
        "revision-before-start",
        `${opText(op)} reports revision ${revision}; expected at least ${limit}`,
      );
    default:
      return unreachable(fault.rule);
  }
}

function contradictionViolation(history: CompactHistory, found: Contradiction): Violation {
  const { op, other, revision, expected, actual } = found;
  const calls = idsOf([other, op]);
  const tried = found.choices > 0 ? ", whatever the writes without a reply did" : "";
  const violation = (text: string): Violation => ({
    rule: found.rule,
    text: text + tried,
    calls,
    watches: [],
    revision,
  });
  const ofPart = op && { wrongAnswer: { call: op.id, expected, received: actual } };
  switch (found.rule) {
    case "real-time":
      return {
        ...violation(
          `${opText(op)} at revision ${op?.revision ?? revision} had returned before ${opText(other)} was called, but the later call reports the older revision ${other?.revision ?? "(none)"}${remarkOnKeys(op, other)}`,
        ),
        ...lateAnswerOf(other, op?.revision ?? revision, op),
      };
    case "wrong-answer":
      return {
        ...violation(`${opText(op)} at revision ${revision}: expected ${expected}, got ${actual}`),
        expected,
        ...ofPart,
      };
    case "wrong-revision":
      return { ...violation(`${opText(op)}: expected ${expected}, got ${actual}`), ...ofPart };
    case "seen-too-early": {
      const observed = `revision ${revision} was observed before ${opText(op)} was called`;
      const isOlder = op?.outcome === "ok" && op.revision < revision;
      const why = isOlder ? `that call reports the older revision ${op.revision}` : "it contains or follows that call";
      return {
        ...violation(`${observed}, but ${why}`),
        watches: observerOf(history, revision, op),
        ...(isOlder && lateAnswerOf(op, revision)),
      };
    }
    case "revision-without-author":
      if (op === undefined || other === undefined) return violation(withoutWriter(history, revision));
      return violation(
        `only ${opText(op)} can have written revision ${revision}, but ${opText(other)} shows that its key did not change there`,
      );
    default:
      return unreachable(found.rule);
  }
}

/** For a call that reports a revision below one that was known before it began. @param earlier it has shown that revision */
function lateAnswerOf(late: Op | undefined, revision: number, earlier?: Op): Pick<Violation, "wrongAnswer"> {
  if (late?.answer === undefined) return {};
  const isMissed = earlier?.step.kind === "put" && late.step.plain && earlier.step.low === late.step.low;
  const value = isMissed && !keepsValue(earlier.step) ? `${quoteValue(earlier.step.value)} at ` : "";
  const expected = answerWrote(late.answer)
    ? `a revision after ${revision}`
    : `${value}revision ${revision}, or a later state`;
  return {
    wrongAnswer: { call: late.id, expected, received: `${answerText(late.answer)} at revision ${late.revision}` },
  };
}

/** The id of a watch that had received the revision before the call; none if only an answer had shown it. */
function observerOf({ watches }: CompactHistory, revision: number, op: Op | undefined): number[] {
  const shows = ({ at, reply }: WatchReplyAt): boolean =>
    at < (op?.call ?? 0) && (reply.revision === revision || reply.events.some(({ kv }) => kv.modRevision === revision));
  return watches.flatMap(({ open, replies }) => (replies.some(shows) ? open.watch : [])).slice(0, 1);
}

function withoutWriter(history: CompactHistory, revision: number): string {
  const claims = collectClaims(history);
  const facts = isClaimFault(claims) ? [] : (claims.facts.get(revision) ?? []);
  const fact = facts[0];
  if (fact === undefined) return `revision ${revision} exists, but no operation can have written it`;
  const key = fact.kv?.key ?? history.keys[fact.key] ?? "?";
  const what = fact.kv === undefined ? "deleted" : `put ${quoteValue(fact.kv.value)} at`;
  const refused = history.ops.find(
    (op) => op.outcome === "failed" && mayWrite(op.step) && fact.kv !== undefined && puts(op.step, fact.kv.value),
  );
  const hint =
    refused === undefined
      ? "no operation without a reply can have done that"
      : `only ${opText(refused)} would have done that, and it was refused`;
  return `revision ${revision} ${what} ${quoteKey(key)} (observed by ${fact.source}), but ${hint}`;
}

const puts = (step: Step, value: string): boolean =>
  (step.kind === "put" && step.value === value) ||
  [...(step.txn?.success ?? []), ...(step.txn?.failure ?? [])].some((inner) => puts(inner, value));

function unverified({ rule, op, revision }: OrderFault, steps: number): PartialDecision {
  const fault = `${rule}: ${opText(op)} at revision ${revision}`;
  const detail = `the order that was found failed its verification (${fault}); this is a bug of the check`;
  return { verdict: "unknown", detail, violations: [], steps };
}

const idsOf = (ops: readonly (Op | undefined)[]): number[] => ops.filter((op) => op !== undefined).map((op) => op.id);
