/*
 * Checks one history. A history that Faultline wrote is checked as its run was; any other history is checked by those
 * checks that it has data for.
 */

import { counted } from "../../../core/text.ts";
import { checksByNames } from "../../../scenarios/check/all.ts";
import { checkRun, checkRunOfCore, runBudget } from "../../../scenarios/check/check-run.ts";
import { CheckContext, defaultCheckOptions } from "../../../scenarios/check/context.ts";
import { endsEarly } from "../../../scenarios/check/evidence.ts";
import { checkFlags } from "../../../scenarios/check/flags.ts";
import type { FormatName, ParsedHistory } from "../../../scenarios/check/formats/format.ts";
import { isModelCall, type RecordedCall } from "../../../scenarios/check/formats/model-calls.ts";
import { withLostWritesFirst } from "../../../scenarios/check/guarantees/lost-writes.ts";
import { checkJepsen, initialValueOf, type JepsenHistory } from "../../../scenarios/check/jepsen/jepsen.ts";
import { type Omission, unlessOmitted } from "../../../scenarios/check/jepsen/omissions.ts";
import type { Workload } from "../../../scenarios/check/jepsen/workload.ts";
import {
  type CheckResult,
  hasEvidence,
  resultOfJudgement,
  unknownResult,
  type VerdictWord,
} from "../../../scenarios/check/verdict.ts";
import { callsOf } from "../../../scenarios/check/workload-calls.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { isTested, simulatesOwnCore, type Tested, testedOf } from "../../../scenarios/history/tested.ts";
import { checkNames } from "../../../scenarios/plan/checks.ts";
import { testMachine } from "../../../scenarios/plan/folder-plan.ts";
import { isRecord, oneOfTexts, requireShape, wholeNumber } from "../../../scenarios/shape.ts";
import { type Account, accountOfRun } from "../../../scenarios/verdict/account.ts";
import { tallyOfHistory } from "../../../scenarios/verdict/run-tally.ts";
import { verdictOfRun } from "../../../scenarios/verdict/run-verdict.ts";
import { emptyTally, OutcomeCounter, type Tally } from "../../../scenarios/verdict/tally.ts";
import { doubtOf, type Untested } from "../../../scenarios/verdict/untested.ts";
import { storeWorkloads, workloadOf } from "../../../scenarios/workloads/index.ts";
import { jsonText } from "../../../scenarios/workloads/json.ts";
import { type ModelHistory, model as modelWorkload } from "../../../scenarios/workloads/model/model.ts";
import { type HistoryModel, historyModelShape } from "../../../scenarios/workloads/model/recorded.ts";
import { checksOutput, namesWithNext } from "../../../scenarios/workloads/model/rules.ts";
import { type LevelName, levelNames } from "../../../scenarios/workloads/transactions/isolation/levels.ts";
import type { Call } from "../../../scenarios/workloads/workload.ts";
import { ownTimesOf } from "../../explain/history/summary.ts";
import { UsageError } from "../../host/exit-code.ts";
import { requireHeap } from "./heap.ts";
import { checkWithinLimits } from "./limited-model.ts";
import { type History, historyOfText } from "./read-history.ts";

/** Histories of other tools often carry no revisions. Then only a search can decide, which needs more steps. */
export const otherFormatsSteps = 60_000_000;

/** The result of `readHistory`, a list of events, or the calls of a model. */
export type HistoryInput = History | readonly HistoryEvent[] | readonly RecordedCall[];

export interface CheckOptions<State = unknown> {
  /** Your own state machine, as in a store file. The calls of each key must be linearizable with respect to it. */
  readonly model?: HistoryModel<State> | undefined;
  /** Steps that one check may spend before its verdict is "unknown". A million take about a second. */
  readonly steps?: number | undefined;
  /** The value of every register of a Jepsen history before the first call, as EDN, for example "0". Default: nil. */
  readonly initialValue?: string | undefined;
  /** The isolation that the transactions of a Jepsen history must have. Default: "strict-serializable". */
  readonly level?: LevelName | undefined;
  /** For Jepsen's bank. */
  readonly allowNegativeBalances?: boolean | undefined;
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
  /** Absent for the histories of other tools, which do not say what they tested. */
  readonly tested?: Tested;
  /** What the history lacks, each with the consequence for the checks. */
  readonly missing: readonly string[];
  /** The outcomes of each kind of call. Only a history of Faultline also has faults. */
  readonly account: Account;
  /** The checks that could not have failed, the kinds of calls that never succeeded, and what the run has skipped. */
  readonly untested: readonly Untested[];
  readonly checks: readonly CheckResult[];
  /** Only for Jepsen's histories: the workload, and the number of lines of a log that are not events. */
  readonly workload?: Workload;
  readonly otherLines?: number;
}

/**
 * Decides whether a history is linearizable and keeps etcd's other guarantees. The verdict is equal on every machine.
 *
 * @param input the result of `readHistory`, or events in the order in which they happened
 * @throws Error for a malformed event; its "line" is the position in the list, from 1
 */
export function checkHistory(input: HistoryInput, options: CheckOptions = {}): HistoryVerdict {
  const { steps } = options;
  const startedMs = performance.now();
  if (steps !== undefined) requireShape(wholeNumber({ min: 1, max: Number.MAX_SAFE_INTEGER }), steps, "steps");
  if (options.level !== undefined) requireShape(oneOfTexts(levelNames), options.level, "level");
  if (options.model !== undefined) requireShape(historyModelShape, options.model, "model");
  const history = historyOfInput(input);
  const { contents } = history;
  requireHeap(history.name, heapBytesFor(contents));
  const isCut = contents.type === "events" && endsEarly(contents.events);
  const dropped = contents.type === "events" ? checkFlags(contents.events) : [];
  const { checks, verdict, untested } = verdictOfRun({
    checks: [
      ...withModel(resultsOf(history, options), history, options),
      ...dropped,
      ...(isCut ? [withoutFinalReads] : []),
    ],
    history: contents.type === "events" ? contents.events : [],
    plan: history.plan,
    untested: contents.damagedLine === undefined ? [] : [doubtOf("a line is no valid event", contents.damagedLine)],
  });
  const first = checks.find((result) => result.verdict === verdict && (verdict === "unknown" || hasEvidence(result)));
  const name = first === undefined || first.name === "linearizable" ? "" : `${first.name}: `;
  return {
    history: history.name,
    verdict,
    method: checks.find((result) => result.name === "linearizable")?.method ?? (options.model ? "search" : "witness"),
    operations: operationsOf(contents),
    wallMs: Math.round((performance.now() - startedMs) * 10) / 10,
    detail: `${name}${first?.detail}`,
    format: history.format,
    ...testedIn(history),
    missing: history.missing,
    ...accountOfRun({ untested, tally: tallyOfFile(history) }),
    checks,
    ...(contents.type === "jepsen" && { workload: contents.workload }),
    ...(contents.otherLines !== undefined && { otherLines: contents.otherLines }),
  };
}

const outcomesOfJepsen = { ok: "ok", fail: "failed", info: "unknown", open: "unknown" } as const;

/** Counts the calls of a history in any format. */
export function tallyOfFile({ contents }: History): Tally {
  if (contents.type === "events") return tallyOfHistory(contents.events);
  const [{ calls }, counter] = [contents, new OutcomeCounter()];
  const names = new Map<number, string>();
  for (let index = 0; index < calls.length; index++) {
    const name = names.get(calls.f(index)) ?? calls.at(index).f;
    names.set(calls.f(index), name);
    counter.add(name, outcomesOfJepsen[calls.outcome(index)]);
  }
  return { ...emptyTally, runs: 1, calls: counter.byKind };
}

function testedIn({ format, contents }: History): Pick<HistoryVerdict, "tested"> {
  const meta = contents.type === "events" ? contents.events.find((event) => event.type === "meta") : undefined;
  // A history that a user wrote may have only the fields that the checks need.
  const tested = format === "faultline" && meta !== undefined ? testedOf(meta) : undefined;
  return isTested(tested) ? { tested } : {};
}

const withoutFinalReads = unknownResult(
  "final-reads",
  0,
  "the history ends before the final reads of its run, so a lost write would stay undetected",
);

export const isHistory = (value: unknown): value is History => isRecord(value) && isRecord(value["contents"]);

/** @throws an error that names a malformed event or call */
export function historyOfInput(input: unknown): History {
  if (isHistory(input)) return input;
  if (!Array.isArray(input)) throw new TypeError("checkHistory needs a list of events, or await readHistory(path)");
  if (isRecord(input[0]) && isModelCall(input[0])) {
    const lines = input.map((call, at) => jsonText(call, `call ${at + 1} has`));
    return historyOfText("the list of calls", lines.join("\n"), { format: "calls" });
  }
  return historyOfText("the list of events", input.map((event) => JSON.stringify(event)).join("\n"), {
    format: "faultline",
  });
}

function resultsOf({ name, contents, format, plan }: History, options: CheckOptions): readonly CheckResult[] {
  const budget = { steps: options.steps ?? (format === "faultline" ? runBudget.steps : otherFormatsSteps) };
  const workload = contents.type === "jepsen" ? contents.workload : undefined;
  if (options.level !== undefined && workload !== "list-append" && workload !== "rw-register") {
    throw new UsageError(`${name} has no transactions of Jepsen; leave out the level`);
  }
  if (options.allowNegativeBalances === true && workload !== "bank") {
    throw new UsageError(`${name} is no history of a bank; leave out the option for negative balances`);
  }
  if (contents.type === "jepsen")
    return [checkJepsen(contents, { ...options, initial: initialOf(contents, options) }, budget.steps)];
  if (options.initialValue !== undefined) {
    throw new UsageError(
      `${name} has the format ${format}, whose store is empty at the start; leave out the initial value`,
    );
  }
  if (format === "calls") return [];
  const isOfCore = contents.events.some((event) => event.type === "meta" && simulatesOwnCore(event));
  if (plan !== undefined) return (isOfCore ? checkRunOfCore : checkRun)(contents.events, plan, budget);
  const used = new Set(contents.events.map((event) => event.type === "call" && workloadOf(event.operation)));
  const merges = contents.events.some((it) => it.type === "call" && it.operation.op === "range" && it.operation.merges);
  const own = checkNames
    .filter((check) => storeWorkloads.every((it) => it.name !== check || used.has(it)))
    .filter((check) => check !== (merges ? "durable" : "convergence"));
  const names = format === "faultline" ? own : ["linearizable", "watch"];
  return withLostWritesFirst((checksByNames(names) ?? []).map((one) => one.check(contents.events, budget)));
}

/** Replaces the result of the model with which the history was recorded, if it has one. */
function withModel(
  results: readonly CheckResult[],
  { name, contents, format }: History,
  { model, steps = otherFormatsSteps }: CheckOptions,
): readonly CheckResult[] {
  if (model === undefined && format === "calls")
    throw new UsageError(`${name} has the calls of a model; give --model FILE, or the option model of checkHistory`);
  if (model === undefined) return results;
  if (contents.type === "jepsen")
    throw new UsageError(`${name} was read as a workload of Jepsen; give readHistory the option forModel: true`);
  const { events, withoutOutput = [], omissions = [] } = contents;
  const timed = (history: ModelHistory, shown: readonly HistoryEvent[]): ModelHistory =>
    namesWithNext(model.calls).length > 0 ? withTimes(history, shown, contents.timesById?.()) : history;
  const checkWithout = (unanswered: readonly number[]): CheckResult => {
    const ids = new Set(unanswered);
    const rest = events.filter((it) => it.type !== "return" || !ids.has(it.id));
    const calls = callsOf(new CheckContext(rest, defaultCheckOptions, { steps }).history, modelWorkload);
    if (calls.calls.length === 0)
      throw new UsageError(
        `${name} has no calls of a model; leave out the model, or see the format calls in histories.md`,
      );
    return resultOfJudgement(modelWorkload.name, checkWithinLimits(name, timed(calls, rest), model, steps));
  };
  try {
    const omissionsOf = () => [...missingOutputs(events, new Set(withoutOutput), model), ...omissions];
    const own = unlessOmitted(checkWithout([]), omissionsOf, checkWithout);
    return [own, ...results.filter((result) => result.name !== own.name)];
  } catch (cause) {
    throw cause instanceof TypeError ? new UsageError(`${name}: ${cause.message}`, { cause }) : cause;
  }
}

/** Gives the calls the times of their file. A test folder's history has none: it only says when each line was read. */
function withTimes(
  history: ModelHistory,
  events: readonly HistoryEvent[],
  byId: ReadonlyMap<number, Pick<Call, "callMs" | "retMs">> | undefined,
): ModelHistory {
  const ownTimes = ownTimesOf(events);
  const timeAt = (position: number): number | undefined => {
    const event = events[position];
    if (event?.type !== "call" && event?.type !== "return") return undefined;
    return ownTimes === undefined ? event.atMs : ownTimes[event.atMs];
  };
  const calls = history.calls.map((it) => {
    const { callMs, retMs } = byId?.get(it.id) ?? { callMs: timeAt(it.call), retMs: timeAt(it.ret) };
    return { ...it, callMs: it.member === testMachine ? undefined : callMs, retMs };
  });
  return { ...history, calls };
}

/** The model looks only at the outputs of the calls that have `allows` or `next`. */
function missingOutputs(events: readonly HistoryEvent[], ids: ReadonlySet<number>, model: HistoryModel): Omission[] {
  const calls = events.flatMap((it) =>
    it.type === "call" && ids.has(it.id) && it.operation.op === "invoke" && checksOutput(model.calls[it.operation.name])
      ? it.id
      : [],
  );
  const lack = `${counted(calls.length, "answered call has", "answered calls have")} no output, such as call ${calls[0]}`;
  return [{ calls, text: `${lack}, and the history is violated if that means null; record each output, also null` }];
}

function initialOf(history: JepsenHistory, { initialValue }: CheckOptions): number | undefined {
  const initial = initialValue === undefined ? undefined : initialValueOf(history, String(initialValue));
  if (typeof initial === "string") throw new UsageError(`the initial value cannot be used: ${initial}`);
  return initial;
}

function operationsOf(contents: ParsedHistory): number {
  if (contents.type === "jepsen") return contents.calls.length;
  return contents.events.reduce((count, { type }) => count + (type === "call" ? 1 : 0), 0);
}

/** A rough estimate. The keys of a Jepsen history are checked one by one. */
function heapBytesFor(contents: ParsedHistory): number {
  if (contents.type === "events") return 250 * contents.events.length;
  const { length, byKey } = contents.calls;
  return (
    20 * length + 200 * byKey.size + 350 * [...byKey.values()].reduce((most, key) => Math.max(most, key.length), 0)
  );
}
