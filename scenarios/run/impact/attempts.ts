/*
 * The calls that show whether a cluster serves, and the gaps between its acknowledged writes.
 */

import type { CallEvent, HistoryEvent, Operation, OperationAnswer, ReturnEvent } from "../../history/history.ts";
import { answerWrote } from "../../history/operations.ts";
import { isStoreWrite } from "../../workloads/index.ts";

/** A write or a linearizable read, by the load or by a probe. */
export interface Attempt {
  readonly kind: "write" | "read";
  readonly node: string;
  readonly beganMs: number;
  readonly endedMs: number;
  readonly isOk: boolean;
}

/** A period in which writes were tried, and none was acknowledged. */
export interface WriteGap {
  readonly fromMs: number;
  readonly firstTryMs: number;
  readonly toMs: number;
  /** Its longest part in which new writes kept beginning. A write that hangs does not show that a new one would fail. */
  readonly provenMs: number;
  /** "pause": the clients stopped trying, and a later write succeeded. "never": no later write succeeded. */
  readonly end: "write" | "pause" | "never";
}

/** After this time without a new write, it is not known whether the cluster takes writes. */
export const precisionMs = 1_000;

export const lastMsOf = (history: readonly HistoryEvent[]): number =>
  history.findLast((event) => event.type !== "meta")?.atMs ?? 0;

/** Each call with its return, which is undefined if the run ended first. */
export function callsIn(history: readonly HistoryEvent[]): (readonly [CallEvent, ReturnEvent | undefined])[] {
  const returns = new Map(history.filter((event) => event.type === "return").map((event) => [event.id, event]));
  return history.filter((event) => event.type === "call").map((call) => [call, returns.get(call.id)]);
}

/** A delete does not count, because etcd accepts it while its alarm NOSPACE refuses each put. */
export const acknowledgesWrite = (event: ReturnEvent): boolean => event.outcome === "ok" && hasStored(event.answer);

const hasStored = (answer: OperationAnswer): boolean =>
  answer.op === "txn" ? answer.responses.some(hasStored) : answer.op !== "deleteRange" && answerWrote(answer) === true;

const mayWrite = (operation: Operation): boolean =>
  operation.op === "txn"
    ? [...operation.success, ...operation.failure].some(mayWrite)
    : operation.op === "put" || operation.op === "deleteRange" || isStoreWrite(operation);

/** Leaves out an accepted write that stored nothing, because a store may answer it without its peers. */
export function attemptsIn(history: readonly HistoryEvent[]): Attempt[] {
  const lastMs = lastMsOf(history);
  return callsIn(history).flatMap(([{ operation, member, atMs }, returned]): Attempt | [] => {
    const isOk = returned?.outcome === "ok";
    const attempt = { node: member, beganMs: atMs, endedMs: returned?.atMs ?? lastMs, isOk };
    if (operation.op === "range") return operation.serializable ? [] : { ...attempt, kind: "read" };
    return (isOk ? acknowledgesWrite(returned) : mayWrite(operation)) ? { ...attempt, kind: "write" } : [];
  });
}

/** Returns the gaps in their order. A healthy cluster has a short one before each acknowledgement. */
export function writeGapsOf(attempts: readonly Attempt[]): WriteGap[] {
  const steps = attempts
    .filter(({ kind }) => kind === "write")
    .flatMap((write) => [
      { atMs: write.beganMs, begun: write },
      ...(write.isOk ? [{ atMs: write.endedMs, begun: undefined }] : []),
    ])
    .sort((a, b) => a.atMs - b.atMs);
  const gaps: WriteGap[] = [];
  let [afterMs, triedUntilMs] = [-Infinity, -Infinity];
  let triesMs: number[] = [];
  const endGap = (toMs: number, end: WriteGap["end"]): void => {
    const [firstTryMs] = triesMs;
    if (firstTryMs === undefined) return;
    const fromMs = firstTryMs - afterMs <= precisionMs ? afterMs : firstTryMs;
    gaps.push({ fromMs, firstTryMs, toMs, provenMs: longestSeriesMs([fromMs, ...triesMs, toMs]), end });
    [triesMs, triedUntilMs] = [[], -Infinity];
  };
  for (const { atMs, begun } of steps) {
    if (atMs - triedUntilMs > precisionMs) endGap(triedUntilMs, "pause");
    if (begun === undefined) {
      endGap(atMs, "write");
      afterMs = atMs;
    } else {
      triesMs.push(atMs);
      triedUntilMs = Math.max(triedUntilMs, begun.endedMs);
    }
  }
  endGap(triedUntilMs, "never");
  return gaps.map((gap) => (gap.end === "pause" && gap.fromMs >= afterMs ? { ...gap, end: "never" } : gap));
}

/** The length of the longest series of these ascending times in which no step exceeds the precision. */
function longestSeriesMs(timesMs: readonly number[]): number {
  let [firstMs, previousMs, longestMs] = [0, -Infinity, 0];
  for (const atMs of timesMs) {
    if (atMs - previousMs > precisionMs) firstMs = atMs;
    previousMs = atMs;
    longestMs = Math.max(longestMs, atMs - firstMs);
  }
  return longestMs;
}

export const lengthMsOf = ({ fromMs, toMs }: WriteGap): number => toMs - fromMs;

export const longestGap = (gaps: readonly WriteGap[]): WriteGap | undefined =>
  gaps.toSorted((a, b) => lengthMsOf(b) - lengthMsOf(a))[0];
