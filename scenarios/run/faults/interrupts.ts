/*
 * Carries out `interrupt` faults: it waits for a critical moment, makes the fault then, and repairs it later. Such a
 * moment lasts less than a millisecond, so a fault at a random time rarely meets it. Each world reports the moments that
 * it can see.
 */
import type { FileCall, Trap } from "../../disk/call-faults.ts";
import type { Fault, Interrupt } from "../../plan/faults/faults.ts";
import { faultsOfInterrupt } from "../../plan/faults/interrupt-faults.ts";
import { type CriticalMoment, criticalMoments, type DiskMoment } from "../../plan/faults/moments.ts";
import type { FaultWorld } from "./paced-faults.ts";

export interface InterruptWorld extends Pick<FaultWorld, "nowMs" | "later" | "makeFault"> {
  /** Answers with the name of the member that has this role or name now, at once or later. */
  readonly nameOf: (target: string, answer: (name: string | undefined) => void) => void;
  /** Records that the moment has come at that member. `skipped`: no member has the role of the target. */
  readonly record: (interrupt: Interrupt, result: { member: string; detail: string; skipped: boolean }) => void;
}

/** A member at its moment. */
export interface Occasion {
  readonly member: string;
  /** For a moment of a disk. */
  readonly call?: FileCall;
  /** Lets a member go on that is held in a call. It may be called again. */
  readonly release?: () => void;
  /** Offered a fault of this member without delay. Returns true if it has made the fault within the member's step. */
  readonly makeAtOnce?: (fault: Fault) => boolean;
}

/** The call at which each moment of a disk occurs. */
export const diskTraps: { readonly [Moment in DiskMoment]: Omit<Trap, "id" | "count"> } = {
  logWriteStarted: { when: "before", calls: ["write"], file: "log" },
  logWritten: { when: "after", calls: ["write"], file: "log" },
  logSyncStarted: { when: "before", calls: ["sync"], file: "log" },
  logSynced: { when: "after", calls: ["sync"], file: "log" },
  segmentsChanged: { when: "after", calls: ["create", "resize", "rename", "remove"], file: "log" },
  backendWriteStarted: { when: "before", calls: ["write"], file: "backend" },
  backendSyncStarted: { when: "before", calls: ["sync"], file: "backend" },
  backendSynced: { when: "after", calls: ["sync"], file: "backend" },
  snapshotWritten: { when: "after", calls: ["write"], file: "snapshot" },
  snapshotSynced: { when: "after", calls: ["sync"], file: "snapshot" },
  renameStarted: { when: "before", calls: ["rename"], file: "any" },
  renamed: { when: "after", calls: ["rename"], file: "any" },
  fileRemoved: { when: "after", calls: ["remove"], file: "any" },
  directorySyncStarted: { when: "before", calls: ["directorySync"], file: "any" },
  syncStarted: { when: "before", calls: ["sync"], file: "any" },
  synced: { when: "after", calls: ["sync"], file: "any" },
  snapshotWriteStarted: { when: "before", calls: ["write"], file: "snapshot" },
  snapshotSyncStarted: { when: "before", calls: ["sync"], file: "snapshot" },
  snapshotChanged: { when: "after", calls: ["sync", "rename", "remove"], file: "snapshot" },
};

/** A member that is held in a call cannot shut down or defragment, and stops for SIGSTOP only after the call. */
const needRunningMember: readonly Interrupt["by"][] = ["pause", "terminate", "defragment"];

/** Names the file if the world knows it. */
function momentText(moment: CriticalMoment, { call, path, from }: Partial<FileCall> = {}): string {
  const text = criticalMoments[moment];
  if (path === undefined) return text;
  const files = call === "rename" ? `${from ?? "a file"} to ${path}` : path;
  const unnamed = /a (?:file|directory)$/;
  return unnamed.test(text) ? text.replace(unnamed, () => files) : `${text} (${files})`;
}

export class Interrupts {
  readonly #world: InterruptWorld;
  /** Bounded by the faults of the plan. */
  #waiting: { readonly interrupt: Interrupt; momentsLeft: number }[] = [];
  #cancellations = 0;

  constructor(world: InterruptWorld) {
    this.#world = world;
  }

  get isWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  awaits(moment: CriticalMoment): boolean {
    return this.#waiting.some(({ interrupt }) => interrupt.after === moment);
  }

  /** Returns the function that begins the interrupt, for a world that counts its moments elsewhere. */
  arm(interrupt: Interrupt): (occasion: Occasion) => void {
    const waiting = { interrupt, momentsLeft: interrupt.count };
    this.#waiting.push(waiting);
    return (occasion) => {
      const position = this.#waiting.indexOf(waiting);
      if (position < 0) return;
      this.#waiting.splice(position, 1);
      this.begin(interrupt, occasion);
    };
  }

  /** Counts a moment. Returns the interrupt that is due, which the caller must `begin`. One moment begins at most one. */
  count(moment: CriticalMoment): Interrupt | undefined {
    const position = this.#waiting.findIndex((each) => each.interrupt.after === moment && --each.momentsLeft <= 0);
    return position < 0 ? undefined : this.#waiting.splice(position, 1)[0]?.interrupt;
  }

  begin(interrupt: Interrupt, occasion: Occasion): void {
    const { after, by, target, delayMs } = interrupt;
    const { member, release } = occasion;
    const cancellations = this.#cancellations;
    const aim = (name: string | undefined): void => {
      const detail = `it ${momentText(after, occasion.call)}${name === undefined ? `, but there is no ${target}` : ""}`;
      this.#world.record(interrupt, { member, detail, skipped: name === undefined });
      if (name !== undefined) this.#make(interrupt, name, occasion, () => cancellations !== this.#cancellations);
    };
    if (target !== "self" || delayMs > 0 || needRunningMember.includes(by)) release?.();
    if (target === "self") aim(member);
    else this.#world.nameOf(target, aim);
  }

  /**
   * Drops all faults and repairs that have not begun, except the repairs of slow disks.
   *
   * @returns the interrupts whose moment never came
   */
  cancel(): readonly { readonly interrupt: Interrupt; readonly detail: string }[] {
    this.#cancellations += 1;
    return this.#waiting.splice(0).map(({ interrupt }) => {
      const often = interrupt.count === 1 ? "" : ` ${interrupt.count} times`;
      return { interrupt, detail: `it waited in vain until a member ${criticalMoments[interrupt.after]}${often}` };
    });
  }

  #make(interrupt: Interrupt, name: string, occasion: Occasion, isCancelled: () => boolean): void {
    const { nowMs, later, makeFault } = this.#world;
    const { by, delayMs, forMs } = interrupt;
    const { fault, repair } = faultsOfInterrupt(interrupt, name);
    let madeAtMs: number | undefined;
    let isRepairDue = false;
    // The repair follows `forMs` after the fault is complete, which can take seconds on real processes.
    const maybeRepair = (): void => {
      if (repair === undefined || !isRepairDue || madeAtMs === undefined) return;
      const leftMs = madeAtMs + forMs - nowMs();
      if (leftMs >= 1) later(leftMs, maybeRepair);
      // A slow leader outside of a healed quorum would stay in office and delay every write.
      else if (by === "slowDisk" || by === "stallDisk" || !isCancelled()) makeFault(repair, () => undefined);
    };
    const made = (): void => {
      madeAtMs = nowMs();
      occasion.release?.();
      maybeRepair();
    };
    if (delayMs === 0 && name === occasion.member && occasion.makeAtOnce?.(fault) === true) made();
    else later(delayMs, () => (isCancelled() ? made() : makeFault(fault, made)));
    if (repair === undefined) return;
    later(delayMs + forMs, () => {
      isRepairDue = true;
      maybeRepair();
    });
  }
}
