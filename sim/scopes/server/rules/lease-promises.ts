/*
 * A lease must last for its time to live after each acknowledged grant or renewal, counted from the request.
 */
import type { LeaseGrant } from "../../store/model/lease-grant.ts";
import type { Followed, FollowedLog } from "../followed-log.ts";
import { fail } from "./failure.ts";

export class LeasePromises {
  readonly #untilMs = new Map<LeaseGrant, number>();

  promise(grant: LeaseGrant, sentMs: number): void {
    this.#untilMs.set(grant, Math.max(this.untilMs(grant), sentMs + 1_000 * grant.ttlSeconds));
  }

  untilMs(grant: LeaseGrant): number {
    return this.#untilMs.get(grant) ?? 0;
  }

  /** Call it when the entry is committed. Clocks of members count whole milliseconds. */
  checkExpiry({ index, command, identity }: Followed, log: FollowedLog, nowMs: number): void {
    if (command.op !== "leaseRevoke" || identity.type !== "member") return;
    const grant = log.stateAt(index - 1).leases.get(command.lease)?.grant;
    const earlyMs = grant === undefined ? 0 : Math.floor(this.untilMs(grant) - nowMs);
    if (earlyMs > 1) fail("the leader", "lease-ends-early", `it revokes lease ${command.lease} ${earlyMs} ms early`);
  }
}
