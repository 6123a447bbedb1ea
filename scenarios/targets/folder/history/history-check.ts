/*
 * The check `history`. It gives the calls of a folder's commands to the checkers of `faultline check`, unless their lines
 * may be incomplete or out of order.
 */

import { runBudget } from "../../../check/check-run.ts";
import { checkJepsen, initialValueOf } from "../../../check/jepsen/jepsen.ts";
import { workloadOf } from "../../../check/jepsen/workload.ts";
import type { Trigger } from "../../../check/triggers.ts";
import { type CheckResult, unknownResult, untestedResult } from "../../../check/verdict.ts";
import { FormatError, UnreadableHistory } from "../../../history/text/records.ts";
import { levelNamed, levels } from "../../../workloads/transactions/isolation/levels.ts";
import type { TestFolder } from "../folder.ts";
import { type HistorySettings, misfitOfSettings, withSettingsForFlags } from "../history-settings.ts";
import { hasKnownClient, type NotedCall } from "./clients.ts";
import { historyName } from "./lines.ts";
import type { Recording } from "./recording.ts";

/** The name of the check. */
export const historyCheck = "history";

/** What the check needs to know about its run. */
export interface HistoryContext {
  readonly folder: Pick<TestFolder, "history" | "services">;
  readonly hasFaults: boolean;
  readonly circumstance: Trigger;
}

const path = `/notes/${historyName}`;
const flushRemedy = 'append the line "invoke" before each call, and flush each line';
const unknown = (detail: string): CheckResult => unknownResult(historyCheck, 0, detail);

/** A folder without settings may use the file for something else. */
const undecided = (problem: string, { folder }: HistoryContext): CheckResult =>
  unknown(folder.history === undefined ? `${problem}; if it is no history, set workload=none` : problem);

/** Returns undefined if the folder has no history. */
export function checkRecording(recording: Recording, context: HistoryContext): CheckResult | undefined {
  const isStated = context.folder.history !== undefined;
  recording.lines.end();
  if (recording.lines.error === undefined && recording.clients.calls.length === 0) {
    if (!isStated || context.hasFaults) return undefined;
    return unknown(`the commands append no call to ${path}; let a driver do that, or set workload=none`);
  }
  try {
    if (recording.lines.error !== undefined) throw recording.lines.error;
    return judged(recording, context);
  } catch (error) {
    if (!(error instanceof FormatError || error instanceof UnreadableHistory)) throw error;
    const problem = `${path}${error instanceof FormatError ? ":" : ""} ${withSettingsForFlags(error.message)}`;
    return undecided(problem, context);
  }
}

function judged(recording: Recording, context: HistoryContext): CheckResult {
  const { folder, hasFaults, circumstance } = context;
  const result = resultOfCheckers(recording, folder.history ?? {}, hasFaults);
  const doubt = doubtOf(recording, {
    isAlone: folder.services.length === 0,
    isViolated: result.verdict === "violated",
  });
  if (doubt !== undefined) return undecided(`${doubt}; ${flushRemedy}`, context);
  const detail = `${path}: ${withSettingsForFlags(result.detail)}`;
  const unanswered = result.verdict === "violated" ? undefined : unansweredFinalCall(recording);
  if (unanswered !== undefined)
    return unknown(
      `${path}: no call of the last check has succeeded (line ${unanswered.request.line}), so a loss would stay undetected; let it try again, or exit with an error`,
    );
  // An early crash leaves nothing to judge. The run without faults must have evidence.
  if (result.lacksEvidence) return hasFaults ? untestedResult(historyCheck, detail) : undecided(detail, context);
  const remedy = "if your system promises less, choose another workload or level; workload=none ignores the history";
  const violations = result.violations.map((violation) => ({
    ...violation,
    text: `${circumstance}, ${withSettingsForFlags(violation.text).replace(/\bline \d+/, `$& of ${path}`)}`,
    identity: `${result.name}, ${circumstance}`,
    trigger: circumstance,
    complaint: result.name,
    ...(folder.history === undefined && { remedy }),
  }));
  return { ...result, name: historyCheck, detail, violations };
}

function resultOfCheckers({ clients, reads }: Recording, settings: HistorySettings, hasFaults: boolean): CheckResult {
  const given = settings.workload === "none" ? undefined : settings.workload;
  const needsSessions = settings.level !== undefined && levels[levelNamed(settings.level)].order === "session";
  const calls = clients.jepsenCalls(needsSessions);
  const history = { type: "jepsen", calls, workload: workloadOf(calls, given), otherLines: 0 } as const;
  // Without a write, an empty set or a counter looks like a register with a wrong value.
  if (hasFaults && given === undefined && history.workload === "register" && reads.size === calls.length)
    return untestedResult(historyCheck, "the history has only reads");
  const misfit = misfitOfSettings(settings, history.workload);
  if (misfit !== undefined) return unknown(misfit);
  const initial = settings.initialValue === undefined ? undefined : initialValueOf(history, settings.initialValue);
  if (typeof initial === "string") return unknown(`the setting initialValue cannot be used: ${initial}`);
  const result = checkJepsen(history, { ...settings, initial }, runBudget.steps);
  const isBlurred = (call: NotedCall): boolean =>
    call.fromLine < call.request.line || (needsSessions && !hasKnownClient(call));
  // The calls of turn 0 come from an earlier run, which has seen their processes.
  if (!clients.calls.some((call) => call.request.turn > 0 && isBlurred(call))) return result;
  const part = {
    name: "order of some calls",
    reason: 'their clients are not known; give each client its own "process"',
  };
  return { ...result, untestedParts: [...(result.untestedParts ?? []), part] };
}

/**
 * A buffer does two kinds of harm. It mixes up the order of concurrent clients. And it ends with its process, so that reads
 * return values which no call in the file has written.
 */
function doubtOf(recording: Recording, run: { readonly isAlone: boolean; readonly isViolated: boolean }) {
  const { clients, seesWrites, hasSeenFlush, hasLostCommand, finalTurns, reads } = recording;
  const ordered = clients.calls.filter((call) => !(finalTurns.has(call.request.turn) && reads.has(call)));
  const concurrent = concurrentTurnsOf(ordered);
  const mayLoseLines = run.isAlone || (run.isViolated && hasLostCommand);
  const late = ordered.find(
    ({ request: { writer, piece, turn }, answer }) =>
      seesWrites && writer !== undefined && piece === answer?.piece && (mayLoseLines || concurrent.has(turn)),
  );
  if (late !== undefined)
    return `${path}: line ${late.request.line} was written together with its answer, so the file can miss calls or their order`;
  // Without services, the simulator's run without faults has shown that the drivers use no buffer.
  const isExplained = seesWrites ? hasLostCommand && !run.isAlone : hasLostCommand || concurrent.size > 0;
  return run.isViolated && isExplained && !hasSeenFlush
    ? `the calls in ${path} contradict each other, but a buffer can be the cause, because no call was seen there before its answer`
    : undefined;
}

/** The turns with calls of several processes or threads. */
function concurrentTurnsOf(calls: readonly NotedCall[]): ReadonlySet<number> {
  const lasts = new Map(calls.map(({ request }) => [request.turn, request]));
  const isOfOther = ({ request: { turn, writer, process } }: NotedCall): boolean =>
    writer === undefined || writer !== lasts.get(turn)?.writer || process !== lasts.get(turn)?.process;
  return new Set(calls.filter(isOfOther).map(({ request }) => request.turn));
}

/** A check that only records its errors would let a system pass that never recovers. */
function unansweredFinalCall({ clients: { calls }, finalTurns }: Recording): NotedCall | undefined {
  const last = calls.findLast(({ request }) => finalTurns.has(request.turn));
  if (last === undefined || !finalTurns.get(last.request.turn)) return undefined;
  return calls.some(({ answer }) => answer?.turn === last.request.turn && answer.type === "ok") ? undefined : last;
}
