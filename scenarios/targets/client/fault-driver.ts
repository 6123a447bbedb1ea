/*
 * Makes the faults of a program at their times or messages, records them, and repairs them. It has no clock of its
 * own, so it works in virtual and in real time.
 */
import { type FaultTargets, recordFault, unknownName } from "./fault-targets.ts";
import {
  type ClientFault,
  memberRepairOf,
  type ProcessFault,
  type ProgramFault,
  type ProgramTarget,
} from "./faults.ts";
import { type Message, momentText } from "./moments.ts";
import { ProcessFaults } from "./process-faults.ts";

/** A fault that has begun. */
export interface MadeFault extends Pick<ProgramFault, "fault" | "forMs"> {
  /** The time of the history. */
  readonly atMs: number;
  /** The message that it waited for, in words. */
  readonly moment?: string;
}

const isName = (target: ProgramTarget | undefined): target is string => typeof target === "string" && target !== "self";

export class FaultDriver {
  /** The faults of the plan and of the program itself, in the order in which they began. */
  readonly made: MadeFault[] = [];
  readonly #targets: FaultTargets;
  readonly #processes: ProcessFaults;
  #plan: readonly ProgramFault[] = [];
  readonly #added: ProgramFault[] = [];
  readonly #begun = new Set<ProgramFault>();
  /** For each target, its newest fault. The repair of an older one would end it early. */
  readonly #newest = new Map<string, ProgramFault>();
  /** Counts the calls of `stop`, which cancel all faults and repairs that are still to come. */
  #epoch = 0;
  #armedEpoch = 0;
  #isHealed = false;
  #aloneUntilMs = 0;
  #refusesAll = false;

  constructor(targets: FaultTargets) {
    this.#targets = targets;
    this.#processes = new ProcessFaults(targets);
  }

  /** The faults of the plan that have begun. A run with only these is the same run. */
  get begun(): readonly ProgramFault[] {
    return this.#plan.filter((planned) => this.#begun.has(planned));
  }

  /** True from `heal` until the next fault. */
  get isHealed(): boolean {
    return this.#isHealed;
  }

  /** Times count from now. Call this before the program starts, so that faults can wait for its first message. */
  arm(plan: readonly ProgramFault[]): void {
    this.#armedEpoch = this.#epoch;
    this.#plan = plan.toSorted((a, b) => a.atMs - b.atMs);
    for (const planned of this.#plan) if (planned.when !== undefined) this.add(planned);
  }

  /** Starts the faults of the plan that wait for no message. Call this when the program has its first clients. */
  start(): void {
    if (this.#epoch > this.#armedEpoch) return;
    const timed = this.#plan.filter(({ when }) => when === undefined);
    // A generated fault of a process may not apply, and then must not change the order of other timers.
    for (const planned of timed) if ("process" in planned.fault) this.add(planned);
    const queue = timed.filter(({ fault }) => !("process" in fault));
    const startMs = this.#targets.cluster.nowMs();
    const makeDue = (): void => {
      for (let next = queue[0]; next !== undefined; next = queue[0]) {
        const leftMs = startMs + next.atMs - this.#targets.cluster.nowMs();
        if (leftMs > 0) {
          this.#after(leftMs, makeDue);
          return;
        }
        this.#make(next);
        queue.shift();
      }
    };
    makeDue();
  }

  /** Goes on with the plan after `stop` or `heal`, of which that much time has passed. */
  resume(passedMs: number): void {
    for (const planned of this.#plan) {
      const isAhead = planned.when !== undefined || planned.atMs >= passedMs;
      if (isAhead && !this.#begun.has(planned)) this.add(planned, Math.max(0, planned.atMs - passedMs));
    }
  }

  /** Makes one more fault. @param atMs counts from now */
  add(planned: ProgramFault, atMs = planned.atMs): void {
    this.#added.push(planned);
    const { when } = planned;
    const { moments, cluster, spared } = this.#targets;
    if (when !== undefined) {
      const fire = (message: Message): boolean => {
        if (when.client === undefined && spared.has(message.client)) return false;
        if (when.alone === true && cluster.nowMs() < this.#aloneUntilMs) return false;
        if (!this.#makeAtMessage(planned, message)) return false;
        if (when.alone === true) this.#aloneUntilMs = cluster.nowMs() + (planned.forMs ?? 0);
        return true;
      };
      moments.wait({ when, fromMs: cluster.nowMs() + atMs, fire });
    } else if (atMs > 0) this.#after(atMs, () => this.#make(planned));
    else this.#make(planned);
  }

  /** Call this at the end: ends the run if a fault has waited in vain, because its client or process never existed. */
  checkNames(): void {
    const { networks, processes, refuse } = this.#targets;
    for (const { fault, when } of this.#added) {
      const client = "client" in fault ? fault.client : undefined;
      for (const name of [when?.client, client]) {
        if (isName(name) && !networks.has(name)) refuse(unknownName(fault.fault, "client", name, networks));
      }
      if ("process" in fault && isName(fault.process) && !processes.has(fault.process)) {
        refuse(unknownName(fault.fault, "process", fault.process, processes));
      }
    }
  }

  /** Cancels the faults and repairs that are still to come. */
  stop(): void {
    this.#epoch += 1;
    this.#targets.moments.clear();
  }

  /** No further fault is made, not even one that the program asks for. */
  refuseAll(): void {
    this.#refusesAll = true;
  }

  /** Ends all faults. */
  heal(): void {
    const { cluster, networks } = this.#targets;
    if (!this.#isHealed) cluster.makeFault({ fault: "healAll" }, 0);
    this.#isHealed = true;
    this.stop();
    for (const network of networks.values()) network.heal();
    this.#processes.heal();
  }

  #makeAtMessage(planned: ProgramFault, message: Message): boolean {
    const { fault } = planned;
    if (!("process" in fault) || message.side === "before" || message.kind === "request") {
      return this.#make(planned, message);
    }
    if (this.#processes.nameOf(fault, message.client) === undefined) return false;
    // The process handles the reply first.
    this.#begun.add(planned);
    this.#after(0, () => this.#make(planned, message));
    return true;
  }

  /** Returns false if the fault does not apply, and has left no trace. */
  #make(planned: ProgramFault, message?: Message): boolean {
    if (this.#refusesAll) return false;
    const { atMs, fault, forMs } = planned;
    const { cluster } = this.#targets;
    const found = "process" in fault ? this.#processes.nameOf(fault, message?.client) : undefined;
    if ("process" in fault && found === undefined) return false;
    this.#isHealed = false;
    this.#begun.add(planned);
    this.made.push({
      atMs: cluster.nowMs(),
      fault,
      ...(forMs === undefined ? undefined : { forMs }),
      ...(message === undefined ? undefined : { moment: momentText(message) }),
    });
    if ("process" in fault) {
      if (found !== undefined) this.#makeOnProcess(planned, fault, found);
    } else if ("client" in fault) this.#makeOnClient(planned, fault, message);
    else if (fault.fault === "compact") {
      recordFault(this.#targets, fault.fault, "done", "");
      this.#targets.compact();
    } else {
      cluster.makeFault(fault, atMs);
      const repair = memberRepairOf(fault);
      if (repair !== undefined) this.#after(forMs, () => cluster.makeFault(repair, atMs));
    }
    return true;
  }

  #makeOnClient(planned: ProgramFault, fault: ClientFault, message: Message | undefined): void {
    const { networks, spared } = this.#targets;
    const names = [...networks.keys()].filter((name) => !spared.has(name));
    const { client } = fault;
    const own = client === "self" ? message?.client : undefined;
    const name = own ?? (typeof client === "string" ? client : names[client % names.length]);
    if (name === undefined) {
      recordFault(this.#targets, fault.fault, "skipped", "the program has no client yet");
      return;
    }
    const network = networks.get(name);
    if (network === undefined) {
      this.#targets.refuse(unknownName(fault.fault, "client", name, networks));
      return;
    }
    recordFault(this.#targets, fault.fault, "done", name);
    if (fault.fault === "slowClient") {
      network.slow(fault.byMs);
      this.#repair(planned, `speed of ${name}`, () => {
        recordFault(this.#targets, "speedUpClient", "done", name);
        network.slow(0);
      });
      return;
    }
    if (fault.fault === "disconnect") network.disconnect(this.#targets.cluster.members.indexOf(fault.except ?? ""));
    else network[fault.fault]();
    if (fault.fault === "loseReply") return;
    const reconnect = (): void => {
      recordFault(this.#targets, "reconnect", "done", name);
      network.reconnect();
    };
    this.#newest.set(`network of ${name}`, planned);
    // The repair of a timed fault ends any fault of the network, so that a plan can use it to end a lasting one.
    if (message === undefined) this.#after(planned.forMs, reconnect);
    else this.#repair(planned, `network of ${name}`, reconnect);
  }

  #makeOnProcess(planned: ProgramFault, fault: ProcessFault, name: string): void {
    if (!this.#processes.make(fault, name)) return;
    if (fault.fault === "moveClock") {
      this.#after(planned.forMs, () => this.#processes.make({ ...fault, byMs: -fault.byMs }, name));
    } else if (fault.fault === "stallProcess") {
      this.#repair(planned, `goroutines of ${name}`, () => this.#processes.endStall(name));
    } else {
      const repair = fault.fault === "killProcess" ? "restartProcess" : "resumeProcess";
      this.#repair(planned, `process ${name}`, () => this.#processes.make({ fault: repair, process: name }, name));
    }
  }

  /** Runs the repair after the duration of the fault, unless a newer fault of that target has replaced it. */
  #repair(planned: ProgramFault, target: string, repair: () => void): void {
    this.#newest.set(target, planned);
    this.#after(planned.forMs, () => {
      if (this.#newest.get(target) === planned) repair();
    });
  }

  #after(delayMs: number | undefined, work: () => void): void {
    if (delayMs === undefined) return;
    const epoch = this.#epoch;
    this.#targets.later(delayMs, () => {
      if (epoch === this.#epoch) work();
    });
  }
}
