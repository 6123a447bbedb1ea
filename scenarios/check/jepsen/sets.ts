/*
 * Checks sets to which clients only add. An element is known once its add or a read that contains it has returned. Every
 * read that is called later must contain it; of an eventually consistent set, only the last read and those with
 * `:final? true` must. No read may contain an element more often than clients have added it.
 *
 * Source: the rules of Jepsen's checkers `set` and `set-full`.
 */
import { counted } from "../../../core/text.ts";
import { never } from "../../history/operations.ts";
import { type EdnValue, nil } from "../../history/text/edn-values.ts";
import type { RelatedCall } from "../../workloads/wrong-answer.ts";
import { type CheckResult, lackingResult, resultOf, type Violation } from "../verdict.ts";
import type { JepsenCalls } from "./calls.ts";
import { readTestOf } from "./workload.ts";

/** The calls on one set, without unanswered reads. */
interface SetHistory {
  readonly name: string;
  readonly adds: readonly number[];
  readonly reads: readonly number[];
  /** The failed adds. */
  readonly failed: readonly number[];
}

export function checkSets(calls: JepsenCalls, isEventual: boolean): CheckResult {
  const sets = setsOf(calls);
  const reads = sets.reduce((sum, set) => sum + set.reads.length, 0);
  const violations = sets.flatMap((set) => missingElements(calls, set, isEventual).concat(extraElements(calls, set)));
  const unread = sets.find((set) => set.reads.length === 0);
  if (violations.length === 0 && unread !== undefined) {
    return { ...lackingResult("set", `no read of ${unread.name} succeeded; end the test with a read`), judged: reads };
  }
  const which = isEventual
    ? `the last of ${counted(reads, "read")} contains`
    : counted(reads, "read contains", "reads contain");
  const result = resultOf("set", violations, reads, `${which} all known elements, and only added ones`);
  if (isEventual || violations.length === 0 || violations.some(({ rule }) => rule !== "set-stale")) return result;
  const remark = "no element is lost; if the set is only eventually consistent, give --workload eventual-set";
  return { ...result, detail: `${result.detail}; ${remark}` };
}

/** Returns the number of acknowledged adds that no later read has looked for. */
export function unreadAddsOf(calls: JepsenCalls): number {
  return setsOf(calls).reduce((sum, { adds, reads }) => {
    const last = reads.at(-1);
    const lastCall = last === undefined ? -1 : calls.call(last);
    return sum + adds.filter((add) => calls.ret(add) !== never && calls.ret(add) > lastCall).length;
  }, 0);
}

function setsOf(calls: JepsenCalls): SetHistory[] {
  const isRead = readTestOf(calls);
  return Array.from(calls.byKey, ([key, group]) => ({
    name: key === nil ? "the set" : `set ${calls.values.text(key)}`,
    adds: group.filter((index) => !isRead(index) && calls.outcome(index) !== "fail"),
    failed: group.filter((index) => !isRead(index) && calls.outcome(index) === "fail"),
    reads: group.filter((index) => isRead(index) && calls.outcome(index) === "ok"),
  }));
}

const elementsOf = (calls: JepsenCalls, read: number): Int32Array => calls.values.itemsOf(calls.answer(read));

/** Finds the last adds of an element. A set without a violation needs no index. */
function addFinder(calls: JepsenCalls, adds: readonly number[]): (element: EdnValue) => RelatedCall[] {
  let byElement: Map<EdnValue, number[]> | undefined;
  return (element) => {
    byElement ??= Map.groupBy(adds, (add) => calls.written(add));
    return (byElement.get(element) ?? []).slice(-2).map((add) => ({ call: calls.id(add) }));
  };
}

/** One violation for each element. It is lost if the last read lacks it, and stale if only earlier reads do. */
function missingElements(calls: JepsenCalls, { name, adds, reads }: SetHistory, isEventual: boolean): Violation[] {
  const knownBy = new Map<EdnValue, number>();
  const learn = (element: EdnValue, index: number): void => {
    const known = knownBy.get(element);
    if (known === undefined || calls.ret(index) < calls.ret(known)) knownBy.set(element, index);
  };
  for (const add of adds) learn(calls.written(add), add);
  for (const read of reads)
    for (const element of elementsOf(calls, read)) if (knownBy.has(element)) learn(element, read);
  const violations: Violation[] = [];
  const addsOf = addFinder(calls, adds);
  const fresh = reads.filter((read) => !isEventual || read === reads.at(-1) || calls.finals.has(read));
  for (const read of fresh.toReversed()) {
    const present = new Set(elementsOf(calls, read));
    const isLast = read === reads.at(-1);
    knownBy.forEach((proof, element) => {
      const isKnown = calls.ret(proof) < calls.call(read);
      if (!isKnown || !present.has(element)) knownBy.delete(element);
      if (!isKnown || present.has(element)) return;
      violations.push({
        rule: isLast ? "set-lost" : "set-stale",
        text: `the ${isLast ? "last " : ""}read of ${name} (${calls.place(read)}) lacks ${calls.values.text(element)}, which the ${calls.name(proof)} in ${calls.place(proof)} had confirmed`,
        calls: [calls.id(proof), calls.id(read)],
        watches: [],
        wrongAnswer: {
          call: calls.id(read),
          expected: `a set with ${calls.values.text(element)}`,
          received: `${counted(present.size, "element")} without it`,
          related: addsOf(element),
        },
      });
    });
  }
  return violations;
}

/** One violation for each element. */
function extraElements(calls: JepsenCalls, { name, adds, failed, reads }: SetHistory): Violation[] {
  const addsOf = addFinder(calls, [...failed, ...adds]);
  const firstCalls = new Map<EdnValue, number>();
  const addedAgain = new Set<EdnValue>();
  for (const add of adds) {
    if (firstCalls.has(calls.written(add))) addedAgain.add(calls.written(add));
    else firstCalls.set(calls.written(add), calls.call(add));
  }
  const violations = new Map<EdnValue, Violation>();
  const report = (read: number, element: EdnValue, rule: string, what: string): void => {
    if (violations.has(element)) return;
    const text = `the read of ${name} (${calls.place(read)}) contains ${calls.values.text(element)}${what}`;
    const [shown, isTwice] = [calls.values.text(element), rule === "set-duplicate"];
    const wrongAnswer = {
      call: calls.id(read),
      expected: isTwice ? `${shown} only once` : `a set without ${shown}`,
      received: `${counted(elementsOf(calls, read).length, "element")} with ${shown}${isTwice ? " twice" : ""}`,
      related: addsOf(element),
    };
    violations.set(element, { rule, text, calls: [calls.id(read)], watches: [], wrongAnswer });
  };
  for (const read of reads) {
    let previous: EdnValue | undefined;
    for (const element of elementsOf(calls, read).toSorted((a, b) => a - b)) {
      const isAdded = (firstCalls.get(element) ?? never) < calls.ret(read);
      if (!isAdded) report(read, element, "set-unexpected", ", whose add failed or had not been called");
      if (element === previous && !addedAgain.has(element)) report(read, element, "set-duplicate", " twice");
      previous = element;
    }
  }
  return [...violations.values()];
}
