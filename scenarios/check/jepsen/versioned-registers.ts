/*
 * Checks the register workload of Jepsen's test of etcd. Each value is `[version value]`. Every write raises the version
 * by one and returns it, and a read returns the version that it found. A key without a write has version 0, and a read of
 * it returns `[nil nil]`. Any other nil means that the version is not known.
 *
 * The versions give the order of the answered calls, so most violations need no search. The search only decides which
 * writes with an unknown outcome made the versions that no answer claims.
 */
import { counted } from "../../../core/text.ts";
import { never } from "../../history/operations.ts";
import { type EdnValue, nil } from "../../history/text/edn-values.ts";
import { boundText, type Part, searchInTurn } from "../order/values/in-turn.ts";
import {
  type Deepest,
  type SearchLimits,
  type SearchModel,
  type SearchResult,
  searchOrder,
} from "../order/values/search.ts";
import {
  type CheckResult,
  explainingStepsMax,
  type LongestOrder,
  resultOf,
  unknownResult,
  type Violation,
} from "../verdict.ts";
import type { JepsenCalls } from "./calls.ts";
import { readTestOf } from "./workload.ts";

const name = "linearizable";

export function checkVersionedRegisters(calls: JepsenCalls, stepsMax: number): CheckResult {
  const operationsOf = operationsReader(calls);
  const registers = Array.from(calls.byKey, ([key, group]) => new Register(calls, key, () => operationsOf(group)));
  const judged = registers.reduce((sum, { size }) => sum + size, 0);
  const certain = registers
    .filter(({ contradiction }) => contradiction !== undefined)
    .flatMap((register, position) => (position === 0 ? register.explained(stepsMax) : register.contradiction) ?? []);
  const found = certain.length > 0 ? undefined : searchInTurn(registers, stepsMax);
  if (found?.type === "exhausted") {
    const detail = `found no order of the operations on ${found.part.name} ${boundText(found.bound, stepsMax)}`;
    return { ...unknownResult(name, judged, detail), method: "search", isOutOfSteps: found.bound === "steps" };
  }
  const violations = found?.type === "impossible" ? [found.part.violation(found.stuck, found.deepest)] : certain;
  const detail = `${counted(judged, "operation")} on ${counted(registers.length, "register")} ${judged === 1 ? "fits" : "fit"} one legal order for each, with their versions`;
  return { ...resultOf(name, violations, judged, detail), method: "search" };
}

interface Operation {
  /** Number of the call. */
  readonly index: number;
  readonly call: number;
  readonly ret: number;
  /** True for a read. */
  readonly idle: boolean;
  /** The version after the operation. */
  readonly version: number | undefined;
  /** The value that it found, and the one that it left. */
  readonly before: EdnValue | undefined;
  readonly after: EdnValue;
  /** The place that the version gives it: a write comes before the reads of its version. */
  readonly hint: number;
}

/** Returns a function that converts those calls of a key that were answered or may have written. */
function operationsReader(calls: JepsenCalls): (group: readonly number[]) => Operation[] {
  const { values } = calls;
  const [isRead, cas] = [readTestOf(calls), values.atom(":cas")];
  const matters = (index: number): boolean =>
    calls.outcome(index) === "ok" || (calls.outcome(index) !== "fail" && !isRead(index));
  const operationOf = (index: number): Operation => {
    const [idle, isCas, pair] = [isRead(index), calls.f(index) === cas, calls.written(index)];
    const [shown, value] = [values.itemOf(pair, 0), values.itemOf(pair, 1)];
    const version = shown !== nil ? shown : idle && value === nil ? 0 : undefined;
    const before = isCas ? values.itemOf(value, 0) : idle ? value : undefined;
    const after = isCas ? values.itemOf(value, 1) : value;
    const hint = version === undefined ? never : 2 * version + (idle ? 1 : 0);
    return { index, call: calls.call(index), ret: calls.ret(index), idle, version, before, after, hint };
  };
  return (group) => group.filter(matters).map(operationOf);
}

/** Keeps its operations only during a search, because a history can have millions. */
class Register implements Part {
  readonly name: string;
  readonly size: number;
  /** Two answers that contradict each other, whatever the other calls did. */
  readonly contradiction: Violation | undefined;
  readonly #calls: JepsenCalls;
  readonly #operations: () => Operation[];
  /** That of the last search, if it found no order. */
  #model: VersionModel | undefined;

  constructor(calls: JepsenCalls, key: EdnValue, operations: () => Operation[]) {
    this.name = key === nil ? "the register" : calls.values.text(key);
    this.#calls = calls;
    this.#operations = operations;
    const all = operations();
    this.size = all.length;
    this.contradiction = this.#contradictionIn(all.filter(({ version }) => version !== undefined));
  }

  search(limits: SearchLimits): SearchResult {
    const operations = this.#operations();
    const model = new VersionModel(operations);
    const found = searchOrder(operations, model, limits);
    this.#model = found.type === "impossible" ? model : undefined;
    return found;
  }

  violation(stuck: number, deepest: Deepest | undefined): Violation {
    const { index } = this.#operations()[stuck] as Operation;
    return {
      rule: "no-order",
      text: `no order of the operations on ${this.name} explains ${this.#textOf(index)}, whatever the writes without a reply did`,
      calls: [this.#calls.id(index)],
      watches: [],
      ...(deepest && { order: this.#longestOrder(deepest) }),
    };
  }

  /** The contradiction with the longest legal order, unless a short search does not find that. */
  explained(stepsMax: number): Violation | undefined {
    const found = searchInTurn([this], Math.min(stepsMax, explainingStepsMax + 4 * this.size));
    const deepest = found.type === "impossible" ? found.deepest : undefined;
    return this.contradiction && { ...this.contradiction, ...(deepest && { order: this.#longestOrder(deepest) }) };
  }

  #longestOrder({ length, last, state, next }: Deepest): LongestOrder {
    const operations = this.#operations();
    const { version, value } = this.#model?.states[state] ?? { version: 0, value: nil };
    const described = (position: number) => {
      const { index } = operations[position] as Operation;
      return { call: this.#calls.id(index), text: this.#textOf(index) };
    };
    const reasonOf = ({ version: after, idle, before = value }: Operation): string =>
      after !== undefined && after !== version + (idle ? 0 : 1)
        ? `it needs version ${after - (idle ? 0 : 1)}, but the version is ${version}`
        : `it needs the value ${this.#calls.values.text(before)}`;
    return {
      length,
      last: last.map(described),
      state: `version ${version}, value ${this.#calls.values.text(value)}`,
      rejected: next.map((position) => ({
        ...described(position),
        reason: reasonOf(operations[position] as Operation),
      })),
    };
  }

  #contradictionIn(versioned: Operation[]): Violation | undefined {
    let [previous, latest]: (Operation | undefined)[] = [];
    for (const operation of versioned.sort((a, b) => a.hint - b.hint || a.call - b.call)) {
      if (latest !== undefined && latest.call > operation.ret) {
        return this.#wrong("real-time", [operation, latest], "the first had returned before the second was called");
      }
      if (previous?.hint === operation.hint && !operation.idle) {
        return this.#wrong("version-claimed-twice", [previous, operation], "a version has only one write");
      }
      const found = (operation.version ?? 0) - (operation.idle ? 0 : 1);
      if (previous?.version === found && operation.before !== undefined && operation.before !== previous.after) {
        return this.#wrong("wrong-answer", [previous, operation], `version ${found} has only one value`);
      }
      previous = operation;
      if (latest === undefined || operation.call > latest.call) latest = operation;
    }
    return undefined;
  }

  #wrong(rule: string, both: readonly Operation[], why: string): Violation {
    const text = `on ${this.name}, ${both.map(({ index }) => this.#textOf(index)).join(" and ")} contradict each other: ${why}`;
    return { rule, text, calls: both.map(({ index }) => this.#calls.id(index)), watches: [] };
  }

  #textOf(index: number): string {
    const calls = this.#calls;
    return `${calls.name(index)} → ${calls.values.text(calls.written(index))} (${calls.place(index)})`;
  }
}

class VersionModel implements SearchModel {
  readonly initial = 0;
  readonly isFull = false;
  readonly extraSteps = 0;
  readonly states: { readonly version: number; readonly value: EdnValue }[] = [{ version: 0, value: nil }];
  /** For each version, the states by their values. */
  readonly #numbers: Map<EdnValue, number>[] = [];
  readonly #operations: readonly Operation[];
  /** The versions that an answered write returned. */
  readonly #claimed = new Set<number>();
  /** For each version, the value that an answer shows for it. */
  readonly #shown = new Map<number, EdnValue>();
  /** No order needs a higher version. */
  readonly #versionMax: number;

  constructor(operations: readonly Operation[]) {
    this.#operations = operations;
    let versionMax = 0;
    for (const { version, idle, before, ret } of operations) {
      versionMax = Math.max(versionMax, version ?? (ret === never ? 0 : operations.length));
      if (version !== undefined && !idle) this.#claimed.add(version);
      if (version !== undefined && before !== undefined) this.#shown.set(idle ? version : version - 1, before);
    }
    this.#versionMax = versionMax;
  }

  choices(): number {
    return 1;
  }

  step(number: number, position: number): number {
    const [state, operation] = [this.states[number], this.#operations[position]];
    if (state === undefined || operation === undefined || (operation.before ?? state.value) !== state.value) return -1;
    const version = state.version + (operation.idle ? 0 : 1);
    if ((operation.version ?? version) !== version) return -1;
    if (operation.idle) return number;
    const isFree = version <= this.#versionMax && !this.#claimed.has(version);
    const agrees = (this.#shown.get(version) ?? operation.after) === operation.after;
    return operation.version !== undefined || (isFree && agrees) ? this.#numberOf(version, operation.after) : -1;
  }

  #numberOf(version: number, value: EdnValue): number {
    this.#numbers[version] ??= new Map();
    const numbers = this.#numbers[version];
    if (!numbers.has(value)) numbers.set(value, this.states.push({ version, value }) - 1);
    return numbers.get(value) as number;
  }
}
