/*
 * Counts the situations that a run of real programs met, and checks that it met those that its plan requires. A fault that was made
 * does not prove its effect: an isolated follower may still catch up from the log and never need a snapshot.
 */
import { type CheckResult, lackingResult } from "../check/verdict.ts";
import type { HistoryEvent } from "../history/history.ts";
import { unreported } from "../history/operations.ts";
import { type Situation, type SituationCounts, situations } from "../plan/situations.ts";

/** @param snapshots from the members' logs; undefined if the world cannot read them */
export function situationsOf(history: readonly HistoryEvent[], snapshots: number | undefined): SituationCounts {
  const terms = new Set<number>();
  /** The leaders of a store that has no terms. */
  const leaders: string[] = [];
  const ended = new Set<string>();
  const compactions = new Set<number>();
  const counts = { memberRestarted: 0, historyCompacted: 0, watchCompacted: 0 };
  for (const event of history) {
    if (event.type === "life" && event.event === "ended") ended.add(event.member);
    else if (event.type === "role" && (event.role === "leader" || event.role === "follower")) {
      if (event.role === "leader") terms.add(event.term);
      if (event.role === "leader" && leaders.at(-1) !== event.member) leaders.push(event.member);
      if (ended.delete(event.member)) counts.memberRestarted += 1;
    } else if (event.type === "call" && event.operation.op === "compact") compactions.add(event.id);
    else if (event.type === "return" && event.outcome === "ok" && compactions.has(event.id))
      counts.historyCompacted += 1;
    else if (event.type === "watchReply" && event.compactRevision > 0) counts.watchCompacted += 1;
  }
  const pauseTookEffect = silentPauses(history);
  const [meta] = history;
  // A store without revisions has no terms or compactions either.
  if (meta?.type === "meta" && meta.startRevision === unreported) {
    return { leaderChanged: Math.max(0, leaders.length - 1), memberRestarted: counts.memberRestarted, pauseTookEffect };
  }
  return {
    leaderChanged: Math.max(0, terms.size - 1),
    ...(snapshots === undefined ? {} : { snapshotInstalled: snapshots }),
    pauseTookEffect,
    ...counts,
  };
}

/** Counts the pauses during which the member was called and did not answer. */
function silentPauses(history: readonly HistoryEvent[]): number {
  const unanswered = new Map<string, Set<number>>();
  let count = 0;
  for (const event of history) {
    if (event.type === "call") unanswered.get(event.member)?.add(event.id);
    else if (event.type === "return" && event.outcome === "ok") {
      for (const calls of unanswered.values()) calls.delete(event.id);
    } else if (event.type === "fault" && event.result === "done" && event.fault === "pause") {
      for (const member of event.members) unanswered.set(member, new Set());
    } else if (event.type === "fault" && /^(?:resume|healAll|healCore)$/.test(event.fault)) {
      for (const member of event.members) {
        if ((unanswered.get(member)?.size ?? 0) > 0) count += 1;
        unanswered.delete(member);
      }
    }
  }
  return count;
}

/** "unknown" if the run missed a required situation. One that the world cannot observe is not required. */
export function checkSituations(required: readonly Situation[], met: SituationCounts): CheckResult {
  const observed = required.filter((name) => met[name] !== undefined);
  const missed = observed.filter((name) => met[name] === 0);
  const result = { name: "situations", violations: [], judged: observed.length };
  if (missed.length > 0) {
    const texts = missed.map((name) => `"${situations[name]}"`).join(", ");
    return lackingResult(result.name, `the run did not meet what its scenario is about: ${texts}`);
  }
  const texts = required.map((name) => `${situations[name]} (${met[name] ?? "not observable"})`);
  return { ...result, verdict: "holds", detail: texts.join("; ") };
}
