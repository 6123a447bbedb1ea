/*
 * The signs that a fault has reached an instance. Without one, a rule does not accuse it: a program may end a lease or a
 * watch on purpose while some unrelated fault occurs.
 *
 * A lost lease or lock needs a sign from the time when its renewal was due: a call or a watch that failed or was slow,
 * or a fault of the instance or of its member.
 */
import type { FaultEvent } from "../../../history/history.ts";
import type { Lease } from "./leases.ts";
import type { Call, Instance, Watch } from "./records.ts";

interface Period {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** A healthy cluster answers far sooner. */
const slowCallMs = 1_000;
/** A drill records a fault when it is complete, which can be after its first effect. */
const recordingMsMax = 5_000;

/** The lasting faults of clients and processes, by the repair that ends them. All end with the healing. */
const repairs = new Map([
  ["cutOff", "reconnect"],
  ["disconnect", "reconnect"],
  ["slowClient", "speedUpClient"],
  ["pauseProcess", "resumeProcess"],
  ["stallProcess", "healAll"],
  ["moveClock", "healAll"],
]);

export class Disturbances {
  #firstMs = Number.POSITIVE_INFINITY;
  readonly #ofInstances: {
    readonly name: string;
    readonly repair: string;
    readonly fromMs: number;
    untilMs: number;
  }[] = [];
  readonly #ofMembers: { readonly member: string; readonly atMs: number }[] = [];

  /** @param target the instance that the fault names, if it is one of a client or a process */
  noteFault({ fault, members, atMs }: FaultEvent, target: string): void {
    for (const lasting of this.#ofInstances) {
      const isEnded = fault === "healAll" || (fault === lasting.repair && target === lasting.name);
      if (isEnded) lasting.untilMs = Math.min(lasting.untilMs, atMs);
    }
    if (fault === "healAll") return;
    this.#firstMs = Math.min(this.#firstMs, atMs);
    const repair = repairs.get(fault);
    if (repair !== undefined)
      this.#ofInstances.push({ name: target, repair, fromMs: atMs, untilMs: Number.POSITIVE_INFINITY });
    for (const member of members) this.noteMember(member, atMs);
  }

  /** The member has ended or has lost its leader, which breaks streams on which no call waits. */
  noteMember(member: string, atMs: number): void {
    this.#ofMembers.push({ member, atMs });
  }

  /** Whether the watch worked, and ended after a fault without the program's doing. */
  hasInterrupted({ isEstablished, end }: Watch): boolean {
    if (!isEstablished || end === undefined || end.how === "closed") return false;
    return this.#firstMs <= end.atMs + (end.how === "broken" ? recordingMsMax : 0);
  }

  /** Whether a fault can explain why the lease was not renewed within its time to live. */
  hasStoppedRenewal({ renewedMs, ttlMs, member }: Lease, instance: Instance): boolean {
    return this.hasReached(instance, member, { fromMs: renewedMs, untilMs: renewedMs + ttlMs });
  }

  /** Whether the instance or that member had a fault in the period, or a call or a watch of the instance has felt one. */
  hasReached(instance: Instance, member: string, { fromMs, untilMs }: Period): boolean {
    const overlaps = (other: Period): boolean => other.fromMs <= untilMs && other.untilMs >= fromMs;
    const isWithin = (atMs: number): boolean => overlaps({ fromMs: atMs, untilMs: atMs });
    const hasSuffered = ({ event, returned }: Call): boolean => {
      const call = { fromMs: event.atMs, untilMs: returned?.atMs ?? Number.POSITIVE_INFINITY };
      return overlaps(call) && (returned?.outcome !== "ok" || call.untilMs - call.fromMs > slowCallMs);
    };
    return (
      this.#firstMs <= untilMs + recordingMsMax &&
      (this.#ofInstances.some((fault) => fault.name === instance.name && overlaps(fault)) ||
        this.#ofMembers.some((change) => change.member === member && isWithin(change.atMs)) ||
        instance.watches.some((watch) => this.hasInterrupted(watch) && isWithin(watch.end?.atMs ?? 0)) ||
        instance.calls.some(hasSuffered))
    );
  }
}
