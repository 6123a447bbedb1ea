/*
 * The evidence that each check needs. A check that finds nothing in a history without it could not have failed, so it
 * has judged nothing. `verdictOfRun` lists such a check as not tested.
 *
 * The check is also unknown if the run tried to get the evidence, and got no answer. A simulated run is one short sample
 * of a campaign, and a fault may well refuse its only lease or watch. It therefore needs only an answered call, and not
 * even that if it ended early at a limit of the simulator. The same holds for the leases and watches of a user's program,
 * which may come just before the end of its run. A call that the server does not implement only leaves its check untested.
 */

import { counted } from "../../core/text.ts";
import { isUnimplemented } from "../history/call-errors.ts";
import type { HistoryEvent } from "../history/history.ts";
import { answerWrote, type CompactHistory, type Op, unreported } from "../history/operations.ts";
import { type CheckName, lossChecks } from "../plan/checks.ts";
import { type AnyStoreWorkload, byStoreCheck, isStoreWrite, storeWorkloads, workloadOf } from "../workloads/index.ts";
import { crashesIn } from "./member-crashes.ts";
import { type CheckResult, hasEvidence, lackingResult, noAnswerText, untestedResult } from "./verdict.ts";

interface Evidence {
  /** What a history without the evidence lacks. */
  readonly lack: string;
  /** Default: the check has judged something. */
  readonly isIn?: (history: CompactHistory, judged: number) => boolean;
  /** Returns a text if the run tried to get the evidence. */
  readonly attemptsIn?: (history: CompactHistory) => string | undefined;
  /** The errors of the calls that only this check needs. */
  readonly errorsIn?: (history: CompactHistory) => readonly string[];
}

const ofLastingWrites: Evidence = {
  lack: "no key was read after its last acknowledged write",
  attemptsIn: (history) =>
    unanswered("puts", (op) => op.step.kind === "put")(history) ??
    storeWorkloads.map((it) => unansweredOf(it, "writes")(history)).find((text) => text !== undefined),
};

const evidence: { readonly [Name in CheckName]: Evidence } = {
  linearizable: {
    lack: "no answer depends on the order of writes; that needs a linearizable read or a compare-and-set after a write",
    isIn: ({ ops, revisioned }) =>
      revisioned ? ops.some((op) => op.role === "ordered" && isAnswered(op)) : showsWrite(ops),
  },
  watch: {
    lack: "no watch received an event",
    errorsIn: ({ events }) => events.filter((event) => event.type === "watchEnd").map(({ reason }) => reason),
    attemptsIn: ({ watches }) =>
      watches.length > 0 && watches.every(({ replies }) => replies.length === 0)
        ? `none of ${counted(watches.length, "watch", "watches")} received a reply`
        : undefined,
  },
  leases: {
    lack: "no lease was granted",
    errorsIn: errorsOf(isGrant),
    isIn: ({ ops }) => ops.some((op) => isGrant(op) && isAnswered(op)),
    attemptsIn: unanswered("grants of a lease", isGrant),
  },
  serializable: {
    lack: "no serializable read returned a value or a revision",
    errorsIn: errorsOf((op) => op.role === "read"),
    isIn: ({ ops, revisioned }) =>
      ops.some((op) => op.role === "read" && (revisioned ? isAnswered(op) : returnsValue(op))),
    attemptsIn: unanswered("serializable reads", (op) => op.role === "read"),
  },
  replicas: {
    lack: "fewer than two members reported a hash",
    errorsIn: errorsOf((op) => op.step.source.op === "hashKv"),
    isIn: (_history, judged) => judged >= 2,
  },
  durable: ofLastingWrites,
  convergence: ofLastingWrites,
  progress: { lack: "the history has no phase after the healing" },
  locks: {
    lack: "clients saw the holder of a lock less than twice",
    isIn: (_history, judged) => judged >= 2,
  },
  rights: { lack: "no call of a user was answered" },
  retention: { lack: "there was no automatic compaction" },
  corruption: { lack: "no fault changed a stored value" },
  ...byStoreCheck((workload) => ({ lack: workload.texts.lack, attemptsIn: unansweredOf(workload, "reads") })),
};

export function requireEvidence(name: CheckName, result: CheckResult, history: CompactHistory): CheckResult {
  const { lack, isIn = (_history, judged) => judged > 0 } = evidence[name];
  if (result.verdict !== "holds") return result;
  if (isIn(history, result.judged)) return name === "durable" ? requireCrash(result, history) : result;
  const refusal = evidence[name].errorsIn?.(history).find(isUnimplemented);
  if (refusal !== undefined)
    return { ...result, ...untestedResult(name, `the server does not implement a call that it needs (${refusal})`) };
  const attempts = failedAttemptsOf(name, history);
  return { ...result, ...(attempts === undefined ? untestedResult(name, lack) : lackingResult(name, attempts)) };
}

/**
 * A store that promises `durable` claims to survive crashes, so one must follow an acknowledged write. A run without any
 * crash was not asked to show that. The histories of other tools have neither phases nor crashes.
 */
function requireCrash(result: CheckResult, history: CompactHistory): CheckResult {
  if (history.revisioned || !history.clusterEvents.some(({ event }) => event.type === "phase")) return result;
  const last = crashesIn(history).at(-1);
  if (last === undefined) return { ...untestedResult(result.name, "no member crashed"), wasNotTried: true };
  return history.ops.some((op) => hasWritten(op) && op.ret < last.at)
    ? result
    : lackingResult(result.name, "no write was acknowledged before a crash; let the fault come later");
}

/** For a store whose nodes keep no file. The values that survived its crashes came from elsewhere, such as a cache. */
export function withoutFiles(checks: readonly CheckResult[]): CheckResult[] {
  const lack = "no node has a file in its directory after a write; in start, make it the server's data directory";
  return checks.map((check) =>
    lossChecks.includes(check.name) && check.verdict === "holds" && hasEvidence(check)
      ? lackingResult(check.name, lack)
      : check,
  );
}

/** Whether an answer shows a stored value, or had to show the acknowledged write of one of its keys. */
function showsWrite(ops: readonly Op[]): boolean {
  const writes = ops.filter(hasWritten);
  const follows = ({ call, step }: Op, write: Op): boolean =>
    write.ret < call && (!step.plain || write.step.txn !== undefined || write.step.low === step.low);
  return ops.some(
    (op) => op.role === "ordered" && showsState(op) && (returnsValue(op) || writes.some((it) => follows(op, it))),
  );
}

/** True if the history has the phases of a run, but not the last one, in which clients read all keys. */
export function endsEarly(events: CompactHistory["events"]): boolean {
  const last = events.findLast((event) => event.type === "phase");
  return last !== undefined && last.phase !== "final";
}

function failedAttemptsOf(name: CheckName, history: CompactHistory): string | undefined {
  const { ops, meta, events, revisioned } = history;
  const isSimulated = meta?.world === "sim";
  if (name === "linearizable") {
    return ops.some(isAnswered) || (isSimulated && endsEarly(events)) ? undefined : noAnswerText(ops.length);
  }
  if (isSimulated) return undefined;
  if (name !== "replicas") return events.some(isOfProgram) ? undefined : evidence[name].attemptsIn?.(history);
  // A store without revisions has no hashes either.
  const isCluster = revisioned && (meta?.members?.length ?? 0) > 1 && events.some((event) => event.type === "phase");
  return isCluster ? evidence.replicas.lack : undefined;
}

/** Fewer calls of one kind may all have met a fault. */
const attemptsMin = 10;

function unanswered(what: string, isOfKind: (op: Op) => boolean): NonNullable<Evidence["attemptsIn"]> {
  return ({ ops }) => {
    const attempts = ops.some((op) => isOfKind(op) && isAnswered(op)) ? 0 : ops.filter(isOfKind).length;
    return attempts < attemptsMin ? undefined : `none of ${attempts} ${what} was answered`;
  };
}

function unansweredOf(workload: AnyStoreWorkload, kind: "reads" | "writes") {
  const isOfKind = ({ step: { source } }: Op) =>
    workloadOf(source) === workload && isStoreWrite(source) === (kind === "writes");
  return unanswered(workload.texts[kind], isOfKind);
}

function errorsOf(isOfKind: (op: Op) => boolean): NonNullable<Evidence["errorsIn"]> {
  return ({ ops, events }) => {
    const ids = new Set(ops.filter((op) => !isAnswered(op) && isOfKind(op)).map(({ id }) => id));
    if (ids.size === 0) return [];
    return events.flatMap((it) => (it.type === "return" && it.outcome !== "ok" && ids.has(it.id) ? it.error : []));
  };
}

function isGrant(op: Op): boolean {
  return op.step.kind === "grant";
}

const isOfProgram = (event: HistoryEvent): boolean =>
  (event.type === "call" || event.type === "watchOpen") && event.caller !== undefined;

const isAnswered = ({ outcome }: Op): boolean => outcome === "ok";

const hasWritten = ({ answer }: Op): boolean => answer !== undefined && answerWrote(answer) === true;

/** Without revisions, every order explains the answer to a plain put, and to the delete of a store. */
const showsState = (op: Op): boolean =>
  isAnswered(op) &&
  (op.answer?.op !== "deleteRange" || op.answer.deleted !== unreported) &&
  (op.step.source.op !== "put" || op.step.source.prevKv === true);

const returnsValue = ({ answer }: Op): boolean => answer?.op === "range" && answer.kvs.length > 0;
