/*
 * Begins the calls of one process that change its disk. For a call that takes time, the guest gets a ticket, and asks
 * for the result later. So only one goroutine waits. See `simAwait` in `overlay/std/syscall`.
 */
import type { Change, DiskCall } from "../../machine/disk.ts";
import { errno } from "../../machine/errno.ts";
import { nsPerMs } from "../../machine/timeline.ts";
import type { Guest } from "./guest.ts";

export const firstTicket = 1 << 16;
/** A guest whose call is held or delayed asks again after a time in this range. */
const askAgainNs = { min: nsPerMs / 10, max: 10 * nsPerMs };

export class DiskCalls {
  readonly #guest: Guest;
  readonly #tickets = new Map<number, DiskCall>();
  #nextTicket = firstTicket;

  constructor(guest: Guest) {
    this.#guest = guest;
  }

  /** Returns 0, an error number or a ticket. */
  begin(change: Change): number {
    this.#guest.beforeEffect();
    const call = this.#guest.machine.disk.begin(change);
    if (call.result !== undefined) return call.result;
    this.#tickets.set(this.#nextTicket, call);
    return this.#nextTicket++;
  }

  /** Returns the nanoseconds after which the guest asks again, or the negated result. */
  ask(ticket: number): number {
    const call = this.#tickets.get(ticket);
    if (call !== undefined && call.result === undefined) {
      const leftNs = Math.abs(call.expectedEndNs - this.#guest.machine.timeline.nowNs);
      return Math.min(Math.max(leftNs, askAgainNs.min), askAgainNs.max);
    }
    this.#tickets.delete(ticket);
    return -(call?.result ?? errno.EINVAL);
  }
}
