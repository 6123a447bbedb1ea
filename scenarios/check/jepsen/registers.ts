/*
 * Checks Jepsen's registers, with read, write and cas, and its texts, with get, put and append.
 *
 * `:fail` means that the operation did not happen, whatever the reason was. So a failed cas says nothing about the value.
 * After `:info`, or without a return, the outcome is unknown.
 */

import { shellWord } from "../../../core/text.ts";
import { type EdnValue, nil } from "../../history/text/edn-values.ts";
import { shorten } from "../../history/text/records.ts";
import { checksumText, quoteValue, utf8Of } from "../../workloads/texts.ts";
import { checkIndependentKeys, type RecordedKey } from "../order/values/independent-keys.ts";
import { anyValue, type Change, type Condition, type KeyValue, noChange } from "../order/values/key-operation.ts";
import { type DescribedOperation, valueText } from "../order/values/one-key.ts";
import { type CheckResult, unknownResult } from "../verdict.ts";
import type { JepsenCalls } from "./calls.ts";
import { readTestOf } from "./workload.ts";

/**
 * A history does not record the value with which its test created the keys. If a read returns a value that no write
 * explains, and the user has named no initial value, the history is also checked with that one.
 *
 * @param initial undefined: nil, which is the empty string for a text
 */
export function checkRegisters(
  calls: JepsenCalls,
  { isText, initial }: { readonly isText: boolean; readonly initial: EdnValue | undefined },
  stepsMax: number,
): CheckResult {
  const registers = new Registers(calls, isText);
  const checked = registers.check(initial ?? nil, stepsMax);
  const result = isText ? checked : withNilRemark(checked, registers, initial ?? nil, stepsMax);
  const guess = result.verdict === "violated" && initial === undefined ? registers.guessInitial() : undefined;
  if (guess === undefined) return result;
  const other = registers.check(guess.value, stepsMax);
  const value = calls.values.text(guess.value);
  const remedy = `if the test begins with it, give --initial-value ${shellWord(value)}`;
  if (guess.rival === "write" && other.verdict !== "holds") return result;
  if (other.verdict === "violated") {
    const text = `with the initial value ${shorten(value)} (--initial-value), ${other.detail}`;
    return { ...result, violations: [...result.violations, ...other.violations.map((one) => ({ ...one, text }))] };
  }
  const remark = `the history ${other.verdict === "holds" ? "holds" : "is undecided"} with the initial value ${shorten(value)}: ${remedy}`;
  // A write of that value is the more likely cause, even a failed one.
  if (guess.rival !== undefined) return { ...result, detail: `${result.detail}; ${remark}` };
  const read = `the ${calls.name(guess.index)} in ${calls.place(guess.index)} finds a value that no client had written by then`;
  return { ...unknownResult(result.name, result.judged, `${read}; ${remark}, and otherwise nil`), method: "search" };
}

/** Knossos ignores each read of nil, so it can pass a history that has lost a write. */
function withNilRemark(result: CheckResult, registers: Registers, initial: EdnValue, stepsMax: number): CheckResult {
  if (result.verdict !== "violated" || registers.calls.find(registers.readsNil) === undefined) return result;
  if (registers.check(initial, stepsMax, registers.readsNil).verdict !== "holds") return result;
  const remark =
    "a read of nil means that the register is empty, whereas Jepsen's Knossos lets nil match any value and passes this history; if nil stands for a read without a result, record that read as :fail";
  return { ...result, detail: `${result.detail}; ${remark}` };
}

interface Guess {
  readonly value: EdnValue;
  /** The call that found it. */
  readonly index: number;
  /** What else can have given that value. */
  readonly rival?: "write" | "failedWrite";
}

class Registers {
  readonly calls: JepsenCalls;
  readonly #isText: boolean;
  readonly #isRead: (index: number) => boolean;
  readonly #cas: EdnValue;
  readonly #append: EdnValue;

  constructor(calls: JepsenCalls, isText: boolean) {
    this.calls = calls;
    this.#isText = isText;
    this.#isRead = readTestOf(calls);
    this.#cas = calls.values.atom(":cas");
    this.#append = calls.values.atom(":append");
  }

  readonly readsNil = (index: number): boolean =>
    this.#isRead(index) && this.calls.outcome(index) === "ok" && this.calls.answer(index) === nil;

  check(initial: EdnValue, stepsMax: number, ignores?: (index: number) => boolean): CheckResult {
    const { calls } = this;
    const matters = (index: number): boolean =>
      calls.outcome(index) === "ok" ? !ignores?.(index) : calls.outcome(index) !== "fail" && !this.#isRead(index);
    const keys = Array.from(
      calls.byKey,
      ([key, group]): RecordedKey => ({
        name: key === nil ? "the register" : `key ${calls.values.text(key)}`,
        size: group.reduce((sum, index) => sum + (matters(index) ? 1 : 0), 0),
        operations: () => group.filter(matters).map((index) => new RegisterOperation(this, index)),
      }),
    );
    const textOf = (value: KeyValue): string => (typeof value === "number" ? this.#textOf(value) : stringText(value));
    const wholeOf = (value: EdnValue): string =>
      calls.values.stringOf(value) ?? calls.values.text(value, Number.POSITIVE_INFINITY);
    const bytesOf = (value: KeyValue): string => utf8Of(typeof value === "number" ? wholeOf(value) : String(value));
    return checkIndependentKeys({ initial: this.#keyValueOf(initial), keys, textOf, bytesOf }, stepsMax);
  }

  /** Returns a value that a call found before any write was acknowledged. It prefers one that no write explains. */
  guessInitial(): Guess | undefined {
    const { calls } = this;
    let doubtful: Guess | undefined;
    for (const group of calls.byKey.values()) {
      const writes = group.filter((index) => !this.#isRead(index));
      const firstReturn = writes
        .filter((index) => calls.outcome(index) === "ok")
        .reduce((first, index) => Math.min(first, calls.ret(index)), Number.POSITIVE_INFINITY);
      const early = group.filter((index) => calls.call(index) < firstReturn && this.#found(index) !== nil);
      for (const index of early.slice(0, 100)) {
        const value = this.#found(index);
        const same = writes.filter((other) => calls.call(other) < calls.ret(index) && this.#mayGive(other, value));
        if (same.every((other) => other === index)) return { value, index };
        const rival = same.every((other) => calls.outcome(other) === "fail") ? "failedWrite" : "write";
        if (doubtful === undefined || (doubtful.rival === "write" && rival === "failedWrite"))
          doubtful = { value, index, rival };
      }
    }
    return doubtful;
  }

  conditionOf(index: number): Condition {
    const { calls } = this;
    if (this.#isRead(index)) return { type: "is", value: this.#keyValueOf(calls.answer(index)) };
    return calls.f(index) === this.#cas
      ? { type: "is", value: calls.values.itemOf(calls.written(index), 0) }
      : anyValue;
  }

  changeOf(index: number): Change {
    if (this.#isRead(index)) return noChange;
    const value = this.#keyValueOf(this.#stored(index));
    return this.calls.f(index) === this.#append ? { type: "append", value: String(value) } : { type: "set", value };
  }

  describe(index: number): string {
    const { calls } = this;
    const answer = this.#isText ? stringText(this.#keyValueOf(calls.answer(index))) : this.#textOf(calls.answer(index));
    const what = this.#isRead(index) ? `→ ${answer}` : this.#textOf(calls.written(index));
    return `${calls.name(index)} ${what} (${calls.place(index)})`;
  }

  /** The value that an answered call shows for the time before it; nil if it shows none. */
  #found(index: number): EdnValue {
    const { calls } = this;
    if (calls.outcome(index) !== "ok") return nil;
    if (calls.f(index) === this.#cas) return calls.values.itemOf(calls.written(index), 0);
    return this.#isRead(index) && this.#keyValueOf(calls.answer(index)) !== "" ? calls.answer(index) : nil;
  }

  #stored(index: number): EdnValue {
    const { calls } = this;
    const value = calls.written(index);
    return calls.f(index) === this.#cas && calls.values.isTuple(value, 2) ? calls.values.itemOf(value, 1) : value;
  }

  #mayGive(write: number, value: EdnValue): boolean {
    return this.calls.f(write) === this.#append || this.#stored(write) === value;
  }

  /** A register is searched by the numbers of its values. An absent text is the empty text. */
  #keyValueOf(value: EdnValue): KeyValue {
    return this.#isText ? (this.calls.values.stringOf(value) ?? "") : value;
  }

  #textOf(value: EdnValue): string {
    const { values } = this.calls;
    const [string, whole] = [values.stringOf(value), values.text(value, Number.POSITIVE_INFINITY)];
    const shown = shorten(whole);
    if (shown === whole) return whole;
    return string === undefined ? shown + checksumText(whole) : quoteValue(utf8Of(string));
  }
}

/** Builds its text only for a verdict. */
class RegisterOperation implements DescribedOperation {
  readonly call: number;
  readonly ret: number;
  readonly before: Condition;
  readonly change: Change;
  readonly #registers: Registers;
  readonly #index: number;

  constructor(registers: Registers, index: number) {
    this.call = registers.calls.call(index);
    this.ret = registers.calls.ret(index);
    this.before = registers.conditionOf(index);
    this.change = registers.changeOf(index);
    this.#registers = registers;
    this.#index = index;
  }

  get id(): number {
    return this.#registers.calls.id(this.#index);
  }

  get text(): string {
    return this.#registers.describe(this.#index);
  }
}

const stringText = (value: KeyValue): string => valueText(typeof value === "string" ? utf8Of(value) : value);
