/*
 * Checks sets to which clients only add. An element is known once its add or a read that contains it has returned. Every
 * read that is called later must contain it. No read may contain an element twice, or one that no client has added.
 *
 * Source: the rules of Jepsen's checkers `set` and `set-full` with `:linearizable? true`.
 */
import { resultOf } from "../context.ts";
import type { CheckResult, Violation } from "../verdict.ts";

/** `call` and `ret` are positions in the history; `ret` is `never` if the outcome is unknown. */
interface SetOperation {
  readonly line: number;
  readonly call: number;
  readonly ret: number;
}
type SetRead = SetOperation & { readonly elements: readonly string[] };

/** The operations on one set, sorted by call, without failed adds and unanswered reads. */
export interface SetHistory {
  readonly name: string;
  readonly adds: (SetOperation & { readonly element: string })[];
  readonly reads: SetRead[];
}

export function checkSets(sets: readonly SetHistory[]): CheckResult {
  const reads = sets.reduce((sum, set) => sum + set.reads.length, 0);
  const violations = sets.flatMap((set) => [...missingElements(set), ...extraElements(set)]);
  const result = resultOf("set", violations, reads, `${reads} reads contain all known elements, and only added ones`);
  const unread = sets.find((set) => set.reads.length === 0);
  if (violations.length > 0 || unread === undefined) return result;
  return { ...result, verdict: "unknown", detail: `no read of ${unread.name} succeeded; end the test with a read` };
}

/** One violation for each element. It is lost if the last read lacks it, and stale if only earlier reads do. */
function missingElements({ name, adds, reads }: SetHistory): Violation[] {
  const knownBy = new Map<string, SetOperation>();
  const learn = (element: string, operation: SetOperation): void => {
    if (operation.ret < (knownBy.get(element)?.ret ?? Number.POSITIVE_INFINITY)) knownBy.set(element, operation);
  };
  for (const add of adds) learn(add.element, add);
  for (const read of reads) for (const element of read.elements) if (knownBy.has(element)) learn(element, read);
  const violations: Violation[] = [];
  for (const read of reads.toReversed()) {
    const present = new Set(read.elements);
    for (const [element, proof] of knownBy) {
      if (proof.ret < read.call && present.has(element)) continue;
      knownBy.delete(element);
      if (proof.ret > read.call) continue;
      const isLast = read === reads.at(-1);
      const known = "elements" in proof ? "read in line" : "add in line";
      violations.push({
        rule: isLast ? "set-lost" : "set-stale",
        text: `the ${isLast ? "last " : ""}read of ${name} (line ${read.line}) lacks ${element}, which the ${known} ${proof.line} had confirmed`,
        calls: [proof.line, read.line],
        watches: [],
      });
    }
  }
  return violations;
}

/** One violation for each element. */
function extraElements({ name, adds, reads }: SetHistory): Violation[] {
  const firstCalls = new Map(adds.toReversed().map(({ element, call }) => [element, call]));
  const violations = new Map<string, Violation>();
  const report = ({ line }: SetRead, element: string, rule: string, what: string): void => {
    const text = `the read of ${name} (line ${line}) contains ${element}${what}`;
    if (!violations.has(element)) violations.set(element, { rule, text, calls: [line], watches: [] });
  };
  for (const read of reads) {
    const seen = new Set<string>();
    for (const element of read.elements) {
      const isAdded = (firstCalls.get(element) ?? read.ret) < read.ret;
      if (!isAdded) report(read, element, "set-unexpected", ", whose add failed or had not been called");
      if (seen.has(element)) report(read, element, "set-duplicate", " twice");
      seen.add(element);
    }
  }
  return [...violations.values()];
}
