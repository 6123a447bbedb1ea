/*
 * Finds the moments of `interrupt` faults on real processes: in a member's log, at its disk, or in a defragmentation that
 * the drill requested. At a moment of its disk the member is held in that call until a fault without delay has been made.
 */
import { type FaultResult, skipped } from "../../../scenarios/drive/fault-effect.ts";
import { diskTraps, Interrupts as PlannedInterrupts } from "../../../scenarios/drive/interrupts.ts";
import type { Fault, Interrupt } from "../../../scenarios/plan/faults.ts";
import { isDiskMoment, isLogMoment, type RequestMoment } from "../../../scenarios/plan/moments.ts";
import { Timers } from "../load/timers.ts";
import type { MemberProcesses } from "../members/member-processes.ts";
import { followLog } from "./log-moments.ts";

export interface InterruptWorld {
  nowMs(): number;
  /** Returns the name of the member that has this role or name now. */
  nameOf(target: string): Promise<string | undefined>;
  makeFault(fault: Fault): Promise<void>;
  record(fault: Fault, result: FaultResult): void;
}

export interface Job extends InterruptWorld {
  /** Aborts when the cluster is healed or closed. */
  readonly signal: AbortSignal;
}

export class Interrupts {
  readonly #world: InterruptWorld;
  readonly #timers = new Timers();
  readonly #planned: PlannedInterrupts;
  /** Each ends the wait for a moment, and lets a held call go on. Bounded by the faults of the plan, as is `#running`. */
  readonly #releases: (() => Promise<void>)[] = [];
  readonly #running: Promise<void>[] = [];
  #cancelling = new AbortController();

  constructor(world: InterruptWorld) {
    this.#world = world;
    this.#planned = new PlannedInterrupts({
      nowMs: world.nowMs,
      later: this.#timers.later,
      makeFault: (fault, done) => this.inBackground(() => world.makeFault(fault).finally(done)),
      nameOf: (target, answer) => this.inBackground(() => world.nameOf(target).then(answer)),
      record: (interrupt, { member, detail, skipped: isSkipped }) =>
        world.record(interrupt, isSkipped ? skipped(detail, [member]) : { members: [member], detail }),
    });
  }

  /** Returns when it waits. Its result is recorded at its moment, or when it is cancelled. */
  async arm(interrupt: Interrupt, processes: MemberProcesses): Promise<void> {
    const { after, count } = interrupt;
    const begin = this.#planned.arm(interrupt);
    if (isDiskMoment(after)) {
      const trap = processes.servedDisks.setTrap({ ...diskTraps[after], count }, (member) =>
        begin({ member, release: () => this.inBackground(async () => (await trap)()) }),
      );
      this.#releases.push(await trap);
    } else if (isLogMoment(after)) {
      let momentsLeft = count;
      const see = (member: string): void => {
        if (--momentsLeft === 0) begin({ member, release: stop });
      };
      const stops = processes.names.map((name) => followLog(processes.logFileOf(name), after, () => see(name)));
      const stop = (): void => {
        for (const each of stops.splice(0)) each();
      };
      this.#releases.push(async () => stop());
    }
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
    const due = this.#planned.count(moment);
    if (due !== undefined) this.#planned.begin(due, { member });
  }

  /**
   * Drops all faults and repairs that have not begun, except the repairs of slow disks, and waits for the others.
   *
   * @throws the error of a fault that could not be made
   */
  async cancel(): Promise<void> {
    this.#cancelling.abort();
    this.#cancelling = new AbortController();
    for (const { interrupt, detail } of this.#planned.cancel()) this.#world.record(interrupt, skipped(detail));
    await Promise.all([...this.#releases.splice(0).map((release) => release()), ...this.#running.splice(0)]);
  }

  /** Also drops the repairs of slow disks. */
  close(): Promise<void> {
    this.#timers.close();
    return this.cancel();
  }
}
