/*
 * Carries out `interrupt` faults: it waits for a critical moment, makes the fault then, and repairs it later. A moment
 * comes from a member's log, from its disk, or from a defragmentation that the drill requested. At a moment of its disk
 * the member is held in that call until a fault without delay has been made.
 */
import { setTimeout as pause } from "node:timers/promises";
import type { Trap } from "../../../scenarios/disk/call-faults.ts";
import type { Fault, Interrupt } from "../../../scenarios/plan/faults.ts";
import { faultsOfInterrupt } from "../../../scenarios/plan/interrupt-faults.ts";
import {
  criticalMoments,
  type DiskMoment,
  isDiskMoment,
  isLogMoment,
  type RequestMoment,
} from "../../../scenarios/plan/moments.ts";
import type { MemberProcesses } from "../member-processes.ts";
import { type FaultResult, skipped } from "./fault-targets.ts";
import { followLog } from "./log-moments.ts";

export interface InterruptWorld {
  /** Returns the name of the member that has this role or name now. */
  nameOf(target: string): Promise<string | undefined>;
  makeFault(fault: Fault): Promise<void>;
  record(fault: Fault, result: FaultResult): void;
}

export interface Job extends InterruptWorld {
  /** Aborts when the cluster is healed or closed. */
  readonly signal: AbortSignal;
}

const traps: { readonly [Moment in DiskMoment]: Omit<Trap, "id" | "count"> } = {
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
};

/** Ends the wait for a moment, and lets a held call go on. It may be called again. */
type Release = () => Promise<void>;

export class Interrupts {
  readonly #world: InterruptWorld;
  /** Bounded by the faults of the plan, as is `#running`. */
  readonly #waiting = new Map<Release, Interrupt>();
  readonly #running: Promise<void>[] = [];
  readonly #listeners = new Set<(moment: RequestMoment, member: string) => void>();
  #cancelling = new AbortController();

  constructor(world: InterruptWorld) {
    this.#world = world;
  }

  /** Returns when it waits. Its result is recorded at its moment, or when it is cancelled. */
  async arm(interrupt: Interrupt, processes: MemberProcesses): Promise<void> {
    const { promise: moment, resolve } = promiseOf<string>();
    const release = await this.#listen(interrupt, processes, resolve);
    this.#waiting.set(release, interrupt);
    void moment.then((member) => {
      if (!this.#waiting.delete(release)) return;
      this.inBackground((job) => run(interrupt, { member, release }, job).finally(release));
    });
  }

  /** Runs work beside the faults of the plan. It must end soon after its signal aborts. */
  inBackground(work: (job: Job) => Promise<void>): void {
    const running = work({ ...this.#world, signal: this.#cancelling.signal });
    // `cancel` reports the error.
    running.catch(() => undefined);
    this.#running.push(running);
  }

  /** Reports a moment of a request that the drill makes itself. */
  notice(moment: RequestMoment, member: string): void {
    for (const listener of [...this.#listeners]) listener(moment, member);
  }

  /**
   * Drops all faults and repairs that have not begun, except the repairs of disks, and waits for the others.
   *
   * @throws the error of a fault that could not be made
   */
  async cancel(): Promise<void> {
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    this.#cancelling.abort();
    this.#cancelling = new AbortController();
    for (const [, interrupt] of waiting) {
      const often = interrupt.count === 1 ? "" : ` ${interrupt.count} times`;
      this.#world.record(
        interrupt,
        skipped(`it waited in vain until a member ${criticalMoments[interrupt.after]}${often}`),
      );
    }
    await Promise.all([...waiting.map(([release]) => release()), ...this.#running.splice(0)]);
  }

  async #listen(
    { after, count }: Interrupt,
    processes: MemberProcesses,
    onMoment: (member: string) => void,
  ): Promise<Release> {
    if (isDiskMoment(after)) return processes.servedDisks.setTrap({ ...traps[after], count }, onMoment);
    let momentsLeft = count;
    const see = (member: string): void => {
      momentsLeft -= 1;
      if (momentsLeft === 0) onMoment(member);
    };
    if (isLogMoment(after)) {
      const stops = processes.names.map((name) => followLog(processes.logFileOf(name), after, () => see(name)));
      return async () => {
        for (const stop of stops) stop();
      };
    }
    const listener = (moment: RequestMoment, member: string): void => void (moment === after && see(member));
    this.#listeners.add(listener);
    return async () => void this.#listeners.delete(listener);
  }
}

/** A member that is held in a call cannot shut down or defragment, and stops for SIGSTOP only after the call. */
const needRunningMember: readonly Interrupt["by"][] = ["pause", "terminate", "defragment"];

async function run(
  interrupt: Interrupt,
  { member, release }: { readonly member: string; readonly release: Release },
  { nameOf, makeFault, record, signal }: Job,
): Promise<void> {
  const { after, by, target, delayMs, forMs } = interrupt;
  const moment = `it ${criticalMoments[after]}`;
  if (target !== "self" || delayMs > 0 || needRunningMember.includes(by)) await release();
  const name = target === "self" ? member : await nameOf(target);
  if (name === undefined) return record(interrupt, skipped(`${moment}, but there is no ${target}`, [member]));
  record(interrupt, { members: [member], detail: moment });
  const { fault, repair } = faultsOfInterrupt(interrupt, name);
  if (delayMs > 0 && !(await hasWaited(delayMs, signal))) return;
  await makeFault(fault);
  await release();
  // A slow leader outside of a healed quorum would stay in office and delay every write.
  const isOfDisk = by === "slowDisk" || by === "stallDisk";
  if (repair !== undefined && ((await hasWaited(forMs, signal)) || isOfDisk)) await makeFault(repair);
}

/** Returns false as soon as the signal aborts. */
export const hasWaited = (ms: number, signal: AbortSignal): Promise<boolean> =>
  pause(ms, true, { signal }).catch(() => false);

function promiseOf<Value>(): { readonly promise: Promise<Value>; readonly resolve: (value: Value) => void } {
  let resolve: (value: Value) => void = () => undefined;
  const promise = new Promise<Value>((own) => {
    resolve = own;
  });
  return { promise, resolve };
}
