/*
 * The result of the check `durable`. One run can lose writes in several ways, so the lost writes are divided into
 * episodes, and the result has the first write of each. verdict/signature/fault-evidence.ts finds its fault.
 */

import type { CompactHistory, Op } from "../../history/operations.ts";
import type { Anomaly, FinalWrites } from "../../workloads/workload.ts";
import { type CheckResult, resultOf, type Violation, violationsMax } from "../verdict.ts";

/** A write, as far as episodes need it. */
type Write = Pick<Op, "id" | "call" | "ret">;
interface LostWrite {
  readonly write: Write;
  readonly violation: Violation;
}

/** For example "35 acknowledged writes were lost". */
export const lostWritesText = (count: number): string =>
  count === 1 ? "an acknowledged write was lost" : `${count} acknowledged writes were lost`;

/** The text of a violation. That of the first write of an episode begins with the number of lost writes. */
export function textWithLosses({ text, losses }: Violation): string {
  if (losses === undefined || losses.total === 1) return text;
  return `${lostWritesText(losses.total)}; ${losses.isFirst ? "the first" : "a later one"}: ${text}`;
}

type Part = Pick<FinalWrites, "wrong" | "judged" | "text"> & {
  readonly found: readonly { readonly write: Write; readonly violation: Anomaly }[];
  readonly kept: readonly Write[];
};

/**
 * @param parts one for each workload
 * @param where the reads that have the writes
 */
export function resultOfLostWrites(
  history: CompactHistory,
  parts: readonly Part[],
  where = "the final reads",
): CheckResult {
  const found = parts
    .flatMap((part) => part.found)
    .map((it) => ({ ...it, violation: { watches: [], ...it.violation } }));
  const kept = parts.flatMap((part) => part.kept).sort((a, b) => a.call - b.call);
  const byWrite = new Map(found.toReversed().map((it) => [it.write, it]));
  const lost = [...byWrite.values()].sort((a, b) => a.write.ret - b.write.ret);
  const episodes = episodesOf(history, lost, kept);
  const firsts = episodes.map(({ first, last, count }, position): Violation => {
    const nextKept = kept.find(({ call }) => call > last.ret);
    const losses = { total: lost.length, isFirst: position === 0, count, lastCall: last.id };
    return { ...first.violation, losses: { ...losses, ...(nextKept && { keptCall: nextKept.id }) } };
  });
  const others = lost.filter((it) => episodes.every(({ first }) => first !== it)).map(({ violation }) => violation);
  const wrong = parts.flatMap((part) => part.wrong ?? []).map((it) => ({ watches: [], ...it }));
  const violations = [...firsts, ...[...others, ...wrong].slice(0, Math.max(0, violationsMax - firsts.length))];
  const judged = parts.reduce((sum, part) => sum + part.judged, 0);
  const subjects = parts.filter((part, at) => part.judged > 0 || (judged === 0 && at === 0)).map(({ text }) => text);
  const result = resultOf("durable", violations, judged, `${subjects.join(" and ")} are in ${where}`);
  return firsts[0] === undefined ? result : { ...result, detail: textWithLosses(firsts[0]), violations };
}

interface Episode {
  readonly first: LostWrite;
  last: Write;
  count: number;
}

/**
 * An episode ends where both a fault and a kept write lie between two lost ones. A fault alone does not end it: a
 * store that loses everything in its third crash also loses the writes from before the first two.
 */
function episodesOf({ clusterEvents }: CompactHistory, lost: readonly LostWrite[], kept: readonly Write[]): Episode[] {
  const faults = clusterEvents.filter(({ event }) => event.type === "fault" && event.result === "done");
  const areApart = (earlier: Write, later: Write): boolean =>
    faults.some(({ at }) => earlier.ret < at && at < later.call) &&
    kept.some(({ call, ret }) => earlier.ret < call && ret < later.call);
  const episodes: Episode[] = [];
  for (const it of lost) {
    const episode = episodes.at(-1);
    if (episode === undefined || areApart(episode.last, it.write))
      episodes.push({ first: it, last: it.write, count: 1 });
    else Object.assign(episode, { last: it.write, count: episode.count + 1 });
  }
  return episodes;
}

/**
 * Reports explain the first violated check. Without revisions, `linearizable` shows a lost write only as a wrong read of
 * one key, so `durable` comes first then.
 */
export function withLostWritesFirst(checks: readonly CheckResult[]): readonly CheckResult[] {
  const durable = checks.find(({ violations: [first] }) => first?.losses !== undefined && first.revision === undefined);
  return durable === undefined ? checks : [durable, ...checks.filter((check) => check !== durable)];
}
