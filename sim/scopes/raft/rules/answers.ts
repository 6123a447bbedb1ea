/*
 * The last answer of each member to the `hello` of one process. Until the process has caught up with a leader, these
 * answers restrict its votes. Source: core/raft/recovery/holders.ts.
 */

import type { HelloReply, MemberConfig, MemberId } from "../../../../core/raft-only.ts";
import { isBehind, type LogEnd } from "../member/log-model.ts";
import type { Member } from "../member/member.ts";
import type { Holding, Ledger } from "./ledger.ts";

export class Answers {
  /** It has acknowledged an entry of its leader's term, or has led. */
  hasCaughtUp = false;
  readonly #member: Member;
  readonly #validTicks: number;
  readonly #last = new Map<
    MemberId,
    { readonly reply: HelloReply; readonly tick: number; readonly isBinding: boolean }
  >();

  constructor(member: Member, config: MemberConfig) {
    this.#member = member;
    this.#validTicks = 2 * config.electionTicks;
  }

  get isEmpty(): boolean {
    return this.#last.size === 0;
  }

  /** @param isBinding false: the process may drop this answer, because it does not know the sender */
  received(reply: HelloReply, { isBinding }: { readonly isBinding: boolean }): void {
    if (reply.incarnation === this.#member.disk.incarnation)
      this.#last.set(reply.from, { reply, tick: this.#member.ticks, isBinding });
  }

  /** Whether a member that still answers has a more up-to-date log. */
  areAheadOf(end: LogEnd): boolean {
    for (const { reply, tick } of this.#last.values())
      if (reply.log !== undefined && this.#isRecent(tick) && isBehind(end, reply.log)) return true;
    return false;
  }

  /** What the members have held when they answered. A member that has become silent cannot lead. */
  holdings(ledger: Ledger): Holding[] {
    if (this.hasCaughtUp || !this.#member.hasLostState) return [];
    return [...this.#last.values()].flatMap(({ reply, tick, isBinding }) => {
      const holding = isBinding ? ledger.holdingOf(reply) : undefined;
      return holding === undefined ? [] : { ...holding, canLead: holding.canLead && this.#isRecent(tick) };
    });
  }

  #isRecent(tick: number): boolean {
    return this.#member.ticks - tick < this.#validTicks;
  }
}
