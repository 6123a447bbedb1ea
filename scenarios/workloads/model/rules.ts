/*
 * The functions of a user's model, and how a search calls them.
 */
import { aFunction, describeValue, listOf, name as nameShape } from "../../shape.ts";
import { anyJson, jsonText, shownJson } from "../json.ts";

/** What a client has seen of one call. */
export interface SeenCall {
  /** Undefined only if the outcome is unknown. */
  readonly output: unknown;
  /**
   * The call took effect between these times. In a run they are milliseconds on a clock that no fault changes. With an
   * unknown outcome, `end` is the last time of the key's history.
   */
  readonly start: number;
  readonly end: number;
}

/** What a call does in the model. The types of the methods let a file declare its own inputs and outputs. */
export interface Rule<State = unknown> {
  /** Returns the state after the call. It gets no output, because a call may take effect without one. Absent: a read. */
  step?(state: State, input: unknown): State;
  /** Whether the call may return this output in the state before it. Absent: every output is right. */
  allows?(state: State, input: unknown, output: unknown): boolean;
  /** A generator in place of `step` and `allows`. It yields each state that may follow, and none for a wrong output. */
  next?(state: State, input: unknown, call: SeenCall): Generator<State, void>;
}

export type Rules = { readonly [name: string]: Rule };

/** The optional fields of a call in a file. */
export const ruleFields = {
  step: aFunction,
  allows: aFunction,
  next: aFunction,
  inputs: listOf(anyJson),
  inputFrom: nameShape,
};

export const mayChangeState = ({ step, next }: Rule = {}): boolean => step !== undefined || next !== undefined;
export const checksOutput = ({ allows, next }: Rule = {}): boolean => allows !== undefined || next !== undefined;

export const namesWithNext = (rules: Rules): string[] => Object.keys(rules).filter((name) => rules[name]?.next);

export interface ModelCall {
  readonly id: number;
  readonly name: string;
  readonly input: unknown;
  /** Positions in the history. Without `ret` the outcome is unknown, and there is no output. */
  readonly call: number;
  readonly ret?: number;
  readonly output?: unknown;
  /** `start` and `end` of a {@link SeenCall}. Only a call with `next` has them, and only if its history has times. */
  readonly interval?: readonly number[];
}

/** A call of an order, and the state before it. */
export interface Placement {
  readonly call: ModelCall;
  readonly before: string;
}

/** Ends a generator that loops. */
const yieldsMax = 100_000;

/** States are texts. Each function gets its own copy, so it may change it. All methods throw a TypeError for a mistake. */
export class Model {
  steps = 0;
  /** Whether `next` has read a time so far. */
  readsTimes = false;
  readonly namesWithNext: readonly string[];
  readonly #rules: Rules;

  constructor(rules: Rules) {
    for (const [name, { step, allows, next }] of Object.entries(rules))
      if (next && (step || allows))
        throw new TypeError(`model.calls.${name} has next, which replaces step and allows; remove those`);
    this.#rules = rules;
    this.namesWithNext = namesWithNext(rules);
  }

  isRead = ({ name }: Pick<ModelCall, "name">): boolean => !mayChangeState(this.#rules[name]);

  /** Returns the states that may follow. Empty: the model rejects the output. */
  after(state: string, call: ModelCall): readonly string[] {
    this.steps++;
    if (this.#rules[call.name]?.next === undefined) return this.allows(state, call) ? [this.#step(state, call)] : [];
    const states = this.#next(state, call);
    this.steps += Math.max(0, states.length - 1);
    return states;
  }

  /** Returns the states that may follow any of these. A call of `next` with an unknown outcome may also have no effect. */
  afterAny(states: readonly string[], call: ModelCall): string[] {
    const kept = call.ret === undefined && this.#rules[call.name]?.next ? states : [];
    return [...new Set([...kept, ...states.flatMap((state) => this.after(state, call))])];
  }

  allows(state: string, call: ModelCall): boolean {
    const { name, input, output, ret } = call;
    const rule = this.#rules[name];
    if (ret === undefined) return true;
    if (rule?.allows === undefined) return rule?.next === undefined || this.#next(state, call).length > 0;
    const place = `model.calls.${name}.allows`;
    const result: unknown = blaming(place, call, () => rule.allows?.(JSON.parse(state), input, output));
    if (typeof result === "boolean") return result;
    throw new TypeError(`${place} returned ${describeValue(result)}; return true or false`);
  }

  #step(state: string, call: ModelCall): string {
    if (this.isRead(call)) return state;
    const place = `model.calls.${call.name}.step`;
    const next = blaming(place, call, () => this.#rules[call.name]?.step?.(JSON.parse(state), call.input));
    if (next === undefined) throw new TypeError(`${place} returned nothing; return the next state`);
    return jsonText(next, `${place} returned`);
  }

  #next(state: string, call: ModelCall): string[] {
    const { name, input, output, ret, interval } = call;
    const place = `model.calls.${name}.next`;
    let lacksTimes = false;
    const timeAt = (side: number): number => {
      this.readsTimes = true;
      lacksTimes ||= interval === undefined;
      return interval?.[side] ?? 0;
    };
    const seen = {
      output,
      get start() {
        return timeAt(0);
      },
      get end() {
        return timeAt(1);
      },
    };
    const also = ret === undefined ? ", also with the output undefined of an unknown outcome" : "";
    const generator = blaming(place, call, () => this.#rules[name]?.next?.(JSON.parse(state), input, seen), also);
    // A list could be one state or several.
    if (typeof generator?.next !== "function")
      throw new TypeError(`${place} returned ${describeValue(generator)}; write *next, and yield each possible state`);
    const states = new Set<string>();
    for (let yields = 0; yields < yieldsMax; yields++) {
      const { done, value } = blaming(place, call, () => generator.next(), also);
      if (lacksTimes)
        throw new TypeError(`${place} reads the times of a call, but this history has none that it can use`);
      if (done && value === undefined) return [...states];
      if (done || value === undefined) {
        const outcome = ret === undefined ? "an unknown outcome" : `the output ${shownJson(output)}`;
        throw new TypeError(
          `${place} ${done ? "returned a value" : "yielded nothing"} for ${name}(${shownJson(input)}) with ${outcome}; yield each possible state`,
        );
      }
      states.add(jsonText(value, `${place} yielded`));
    }
    throw new TypeError(`${place} yields ${yieldsMax} states for one call; let one state stand for many`);
  }
}

/** Each error of a model is a mistake of its file, and never a failed call. */
function blaming<Result>(place: string, { name, input }: ModelCall, work: () => Result, also = ""): Result {
  try {
    return work();
  } catch (thrown) {
    const { message = String(thrown), stack }: Partial<Error> = Object(thrown);
    const cases = `${name}(${shownJson(input)}) in every state${also}`;
    throw Object.assign(new TypeError(`${place} threw: ${message}; it must handle ${cases}`), stack && { stack });
  }
}
