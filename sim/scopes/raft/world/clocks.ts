/*
 * The monotonic clocks of the members. Each tick advances a member's clock by one tick interval. With the setting `clocks`,
 * members tick in the order of a common time, and drift apart as far as read leases allow.
 */

import { assert, type MemberConfig, type Random } from "../../../../core/raft-only.ts";
import type { Member } from "../member/member.ts";

interface Clock {
  readonly member: Member;
  /** Time between two ticks, and time of the next one, in thousandths of a nominal tick. */
  readonly interval: number;
  due: number;
  ticks: number;
}

export class Clocks {
  readonly #clocks: readonly Clock[];
  readonly #tickMs: number;
  #now = 0;

  constructor(members: readonly Member[], config: MemberConfig, random: Random) {
    const driftMax = Math.floor((490 * (config.leaseAllowanceTicks - 1)) / config.electionTicks);
    this.#tickMs = config.tickMs;
    this.#clocks = members.map((member) => {
      const interval = 1_000 + driftMax * (random.below(3) - 1);
      return { member, interval, due: 1 + random.below(interval), ticks: 0 };
    });
  }

  nowMs(member: Member): number {
    const { ticks, interval, due } = this.#clockOf(member);
    const sinceTick = this.#now === 0 ? 0 : this.#now + interval - due;
    return ticks * this.#tickMs + Math.floor((sinceTick * this.#tickMs) / interval);
  }

  /** Advances only this member's clock. */
  advance(member: Member, ticks: number): void {
    this.#clockOf(member).ticks += ticks;
  }

  /** The member whose tick is due first. */
  get next(): Member {
    return this.#clocks.reduce((first, clock) => (clock.due < first.due ? clock : first)).member;
  }

  /** Advances the common time to the next tick, and returns its member. */
  advanceToNext(): Member {
    const clock = this.#clockOf(this.next);
    this.#now = clock.due;
    clock.due += clock.interval;
    clock.ticks += 1;
    return clock.member;
  }

  #clockOf({ slot }: Member): Clock {
    const clock = this.#clocks[slot];
    assert(clock !== undefined, "each member has a clock", slot);
    return clock;
  }
}
