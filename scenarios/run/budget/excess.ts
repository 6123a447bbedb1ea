/*
 * Describes a node that has exceeded a budget. The signature has no count and no name of a node, so all runs share it.
 */

import { cutText } from "../../../core/text.ts";
import { remediesOf } from "../../check/remedies.ts";
import {
  type CheckResult,
  findsHangs,
  resultOf,
  runCompleteCheck,
  unknownResult,
  type Violation,
} from "../../check/verdict.ts";
import { boundMark, identityOf, printable, wordsMax, wordsOf } from "../../history/logs/identity.ts";
import type { BudgetName } from "../../plan/budget-limits.ts";

/** This check is outside the table of checks, because `except` must not switch it off. */
export const budgetsCheck = "budgets";

/** Whether a budget has ended that run. */
export const hasExceededBudget = ({ checks }: { readonly checks: readonly CheckResult[] }): boolean =>
  checks.some(({ name }) => name === budgetsCheck);

/** A loop with short sleeps stays within the budgets, and makes more events than this until the limit of its command. */
const busyHangEvents = 100_000;

/** Whether a command has hung in a way that makes each repetition as costly as an excess. */
export const hangsBusily = ({
  checks,
  events = 0,
}: {
  readonly checks: readonly CheckResult[];
  readonly events?: number | undefined;
}): boolean =>
  events > busyHangEvents && checks.some(({ violations }) => violations.some(({ rule }) => rule === "command-hangs"));

/** The use of a node that has ended its run. */
export interface Excess extends Violation, Pick<CheckResult, "obstacle"> {
  /** The target has promised that limit. Beyond a default, the work may be finite and correct. */
  readonly isViolation?: boolean;
}

/** Whether a correct server can reach this excess only by keeping the data of a longer load. */
export const mayBeData = ({ rule }: Excess): boolean =>
  rule === wording.diskMb.rule || rule === wording.residentMb.rule;

/** The rest of the plan has not run. The second result says so, and stays if the user accepts the violation. */
export const resultsOfExcess = ({ isViolation, obstacle, ...excess }: Excess): CheckResult[] => [
  isViolation
    ? resultOf(budgetsCheck, [excess], 1, "")
    : { ...unknownResult(budgetsCheck, 0, [excess.text, ...remediesOf(excess)].join("; ")), obstacle },
  unknownResult(runCompleteCheck, 0, `the run ended early, because ${excess.member} exceeded a budget`),
];

/** Whether this result on the history of such a run counts. The nodes have not had their time to recover. */
export const precedesExcess = (check: CheckResult): boolean => check.verdict === "violated" && !findsHangs(check);

/** What a node does too much. */
export interface Culprit {
  /** A clause such as `it repeats the line "retrying"`. */
  readonly text: string;
  readonly identity: string;
}

const wording: { readonly [Name in BudgetName]: { readonly rule: string; readonly unit: string } } = {
  events: { rule: "too-many-events", unit: "events" },
  outputMb: { rule: "too-much-output", unit: "MB of output" },
  diskMb: { rule: "too-much-disk", unit: "MB of files" },
  residentMb: { rule: "too-much-memory", unit: "MB of memory" },
  threads: { rule: "too-many-threads", unit: "threads" },
};

/** @param limit in the unit of that budget */
export function excessOf(member: string, name: BudgetName, limit: number, { text, identity }: Culprit): Excess {
  const obstacle = `${member} exceeds the budget of ${limit} ${wording[name].unit}`;
  return { rule: wording[name].rule, text: `${obstacle}: ${text}`, obstacle, member, identity, calls: [], watches: [] };
}

const shown = { calls: 5, characters: 160 };
const readLengthMax = 1_000;

/** Returns the groups of items with the same key, the largest one first. */
function groupsOf(items: readonly string[], keyOf = (item: string): string => item) {
  const groups = new Map<string, { readonly key: string; readonly example: string; count: number }>();
  for (const example of items) {
    const key = keyOf(example);
    const group = groups.get(key) ?? { key, example, count: 0 };
    group.count += 1;
    groups.set(key, group);
  }
  return [...groups.values()].sort((a, b) => b.count - a.count);
}

/** The items of one loop are about equally frequent, so the alphabet chooses among them, and not the moment of the end. */
function typicalOf(items: readonly string[], keyOf?: (item: string) => string) {
  const groups = groupsOf(items, keyOf);
  return groups
    .filter(({ count }) => count > 0.7 * (groups[0]?.count ?? 0))
    .sort((a, b) => (a.key < b.key ? -1 : 1))[0];
}

/** @param lines the last ones of the node, or none if its output has no line ends */
export function repeatedLine(lines: readonly string[]): Culprit {
  const typical = typicalOf(lines, (line) => wordsOf(line.slice(0, readLengthMax)));
  if (typical === undefined) return { text: "it prints a line without an end", identity: "a line without an end" };
  const { key, example } = typical;
  const text = `it repeats the line "${printable(cutText(example, shown.characters))}"`;
  const mayBeCut = key.split(" ").length === wordsMax || example.length > readLengthMax;
  return { text, identity: mayBeCut ? key + boundMark : key };
}

/** @param calls the names of the node's last calls */
export function repeatedCalls(calls: readonly string[]): Culprit {
  const shares = groupsOf(calls)
    .map(({ key, count }) => ({ key, percent: Math.round((100 * count) / calls.length) }))
    .filter(({ percent }, position) => position < shown.calls && percent > 0)
    .map(({ key, percent }) => `${key} (${percent} %)`);
  return { text: `its last calls are ${shares.join(", ")}`, identity: typicalOf(calls)?.key ?? "" };
}

/** @param paths the files that the node has written or created last, once for each change */
export function repeatedFile(paths: readonly string[]): Culprit {
  const { example = "", count = 0 } = typicalOf(paths) ?? {};
  // The names of many files are often random.
  if (10 * count < paths.length)
    return { text: `it keeps writing files such as ${printable(example)}`, identity: "many files" };
  return { text: `it keeps writing ${printable(example) || "a file without a name"}`, identity: identityOf(example) };
}

/** The path and the taken bytes of each file. */
export type FileSizes = readonly (readonly [string, number])[];

/** @param usedBytes includes the files that have no name any more */
export function largestFile(files: FileSizes, usedBytes: number): Culprit {
  if (2 * files.reduce((sum, [, bytes]) => sum + bytes, 0) < usedBytes)
    return {
      text: "it has removed files that are still open, or whose removal is not synced",
      identity: "removed files",
    };
  const sorted = files.toSorted((a, b) => b[1] - a[1]);
  const [[largest, bytes] = ["", 0], [usual] = [""]] = [sorted[0], sorted[sorted.length >> 1]];
  return 10 * bytes < usedBytes
    ? { text: `it has ${files.length} files, such as ${printable(usual)}`, identity: "many files" }
    : { text: `its largest file is ${printable(largest)}`, identity: identityOf(largest) };
}

/** @param program that of the process with the most memory or threads */
export const largestProgram = (program: string): Culprit => ({
  text: `its program ${printable(program)} has the most`,
  identity: identityOf(program),
});
