/*
 * Checks one history. A history that Faultline wrote is checked as its run was; any other history is checked by those
 * checks that it has data for.
 */
import { checksByNames } from "../../../scenarios/check/all.ts";
import { checkRun, runBudget } from "../../../scenarios/check/check-run.ts";
import type { FormatName, ParsedHistory } from "../../../scenarios/check/formats/format.ts";
import { checkIndependentKeys } from "../../../scenarios/check/order/search/independent-keys.ts";
import { checkSets } from "../../../scenarios/check/order/sets.ts";
import { type CheckResult, type VerdictWord, worstVerdict } from "../../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { checkNames } from "../../../scenarios/plan/checks.ts";
import { isRecord, requireShape, wholeNumber } from "../../../scenarios/shape.ts";
import { type History, historyOfText } from "./read-history.ts";

/** Histories of other tools often carry no revisions. Then only a search can decide, which needs more steps. */
export const otherFormatsSteps = 60_000_000;

export interface CheckOptions {
  /** Steps that one check may spend before its verdict is "unknown". A million take about a second. */
  readonly steps?: number | undefined;
}

/** The result of `checkHistory`, and the object that `faultline check --json` prints. */
export interface HistoryVerdict {
  /** Where the history was read from. */
  readonly history: string;
  /** The worst verdict of all checks. "unknown" is not a pass. */
  readonly verdict: VerdictWord;
  /** `witness`: decided without a search, for example by the order of revisions. */
  readonly method: "witness" | "search";
  readonly operations: number;
  readonly wallMs: number;
  /** One sentence about the check that determined the verdict. */
  readonly detail: string;
  readonly format: FormatName;
  /** What the history lacks, each with the consequence for the checks. */
  readonly missing: readonly string[];
  readonly checks: readonly CheckResult[];
}

/**
 * Decides whether a history is linearizable and keeps etcd's other guarantees. The verdict is equal on every machine.
 *
 * @param input the result of `readHistory`, or events in the order in which they happened
 * @throws Error for a malformed event; its "line" is the position in the list, from 1
 */
export function checkHistory(input: History | readonly HistoryEvent[], { steps }: CheckOptions = {}): HistoryVerdict {
  const startedMs = performance.now();
  if (steps !== undefined) requireShape(wholeNumber({ min: 1, max: Number.MAX_SAFE_INTEGER }), steps, "steps");
  const history = historyOfInput(input);
  const checks = resultsOf(history, steps);
  const verdict = worstVerdict(checks.map((result) => result.verdict));
  const first = checks.find((result) => result.verdict === verdict);
  const name = first === undefined || first.name === "linearizable" ? "" : `${first.name}: `;
  return {
    history: history.name,
    verdict,
    method: checks.find((result) => result.name === "linearizable")?.method ?? "witness",
    operations: operationsOf(history.contents),
    wallMs: Math.round((performance.now() - startedMs) * 10) / 10,
    detail: `${name}${first?.detail ?? "the plan names no checks"}`,
    format: history.format,
    missing: history.missing,
    checks,
  };
}

export const isHistory = (value: unknown): value is History => isRecord(value) && isRecord(value["contents"]);

function historyOfInput(input: unknown): History {
  if (isHistory(input)) return input;
  if (!Array.isArray(input)) throw new TypeError("checkHistory needs a list of events, or await readHistory(path)");
  return historyOfText("the list of events", input.map((event) => JSON.stringify(event)).join("\n"), "faultline");
}

function resultsOf({ contents, format, plan }: History, steps: number | undefined): readonly CheckResult[] {
  const budget = { steps: steps ?? (format === "faultline" ? runBudget.steps : otherFormatsSteps) };
  if (contents.type === "keys") return [checkIndependentKeys(contents.keys, budget.steps)];
  if (contents.type === "sets") return [checkSets(contents.sets)];
  if (plan !== undefined) return checkRun(contents.events, plan, budget);
  const names = format === "faultline" ? checkNames : ["linearizable", "watch"];
  return (checksByNames(names) ?? []).map((one) => one.check(contents.events, budget));
}

function operationsOf(contents: ParsedHistory): number {
  if (contents.type === "events") return contents.events.filter((event) => event.type === "call").length;
  return contents.type === "keys" ? contents.keys.calls : contents.calls;
}

/** A check and its violations, as indented lines. */
export const linesOfCheck = ({ verdict, name, detail, violations }: CheckResult): string[] => [
  `  ${verdict.padEnd(8)} ${name}: ${detail}`,
  ...violations.slice(1).map(({ rule, text }) => `           ${rule}: ${text}`),
];
