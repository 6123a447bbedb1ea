/*
 * Keeps a starting member from supporting a log that lacks entries which another member holds. Its disk may have been
 * rolled back although nothing shows it:
 * 1. n1 and n3 commit entry k while n2 is down. Both stop, and the disk of n3 is rolled back to before k.
 * 2. All three start. n1 no longer knows that n3 has acknowledged k, and may not know that k is committed.
 * 3. In plain Raft, n2 and n3 can elect a leader without k.
 *
 * Each majority without k contains a member that has started since it lost k. So until it has caught up with a leader, a
 * starting member keeps asking the voters for their logs, and neither campaigns nor votes against their answers:
 * - The candidate must have every entry that an answer reports as committed. Every legitimate leader has them.
 * - Its log must be as up to date as that of each voter which still answers and can lead. That voter is elected instead.
 *   A voter that becomes silent blocks no election, so an intact majority continues without it.
 * Tests: the interaction files whose names begin with `holder-`.
 */
import { reached } from "../../coverage/reached.ts";
import type { MemberId, Term } from "../../ids.ts";
import { differAt } from "../lineage.ts";
import { isAtLeastAsUpToDate, type LogEnd } from "../log.ts";
import type { CandidateLog, HeldLog } from "../message.ts";

/** An answer counts for this many election timeouts. A member that replays its log can be silent for a while. */
const answerTimeouts = 2;

interface Holder {
  readonly log: HeldLog;
  /** 0: the member has become silent. */
  ticksLeft: number;
}

export class Holders {
  /** Ticks since the member started, or last had a leader. */
  leaderlessTicks = 0;
  /** The last answer of each member. */
  private readonly holders = new Map<MemberId, Holder>();
  private readonly electionTicks: number;

  constructor(electionTicks: number) {
    this.electionTicks = electionTicks;
  }

  /** @param log undefined: that member holds nothing that this one must respect */
  record(id: MemberId, log: HeldLog | undefined): void {
    if (log === undefined) this.holders.delete(id);
    else this.holders.set(id, { log, ticksLeft: answerTimeouts * this.electionTicks });
  }

  tick(hasLeader: boolean): void {
    this.leaderlessTicks = hasLeader ? 0 : this.leaderlessTicks + 1;
    for (const holder of this.holders.values()) if (holder.ticksLeft > 0) holder.ticksLeft--;
  }

  isAheadOf(id: MemberId, end: LogEnd): boolean {
    return !isAtLeastAsUpToDate(end, this.holders.get(id)?.log ?? end);
  }

  /** Returns a member whose answer forbids the election of that log. */
  objectorTo(candidate: CandidateLog): MemberId | undefined {
    for (const [id, { log, ticksLeft }] of this.holders) {
      const isPreferred = log.canLead && ticksLeft > 0 && !isAtLeastAsUpToDate(candidate, log);
      if (!isPreferred && !lacksCommitted(candidate, log)) continue;
      reached("recovery/holder-prevented-election");
      return id;
    }
    return undefined;
  }

  /**
   * Whether a member that still answers has entries of a later term. The leader of that term is deposed, but it could
   * commit other entries with this member, which has lost the later term.
   */
  knowLaterTerm(term: Term): boolean {
    return this.holders.values().some(({ log, ticksLeft }) => ticksLeft > 0 && log.lastTerm > term);
  }
}

/** Whether a log certainly lacks the last committed entry of the holder. */
export function lacksCommitted(log: CandidateLog, holder: Pick<HeldLog, "commitIndex" | "lineage">): boolean {
  const { commitIndex, lineage } = holder;
  return log.lastIndex < commitIndex || differAt(log.lineage ?? [], lineage, commitIndex);
}
