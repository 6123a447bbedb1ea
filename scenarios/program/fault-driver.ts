/*
 * Makes the faults of a program at their times or messages, records them, and repairs them. It has no clock of its
 * own, so it works in virtual and in real time.
 */
import { unreachable } from "../../core/index.ts";
import { didYouMean } from "../similar-names.ts";
import type { ClientNetwork, Later } from "./client-network.ts";
import { type ClientFault, memberRepairOf, type ProcessFault, type ProgramFault } from "./faults.ts";
import { type Message, type Moments, momentText } from "./moments.ts";
import type { ProgramCluster } from "./program-cluster.ts";

/** A process of the program, as faults see it. Each method is called only in a state in which it applies. */
export interface TargetProcess {
  /** "exited": it has ended by itself. */
  readonly state: "running" | "paused" | "killed" | "exited";
  /** The names of the clients that it has used. */
  readonly clients: ReadonlySet<string>;
  kill(): void;
  restart(): void;
  pause(): void;
  resume(): void;
  /** Absent: the world cannot move the clock, and the fault is skipped. */
  moveClock?(byMs: number): void;
}

/** All that faults can reach. The maps grow while the program runs; their order is that of positions in a plan. */
export interface FaultTargets {
  readonly cluster: Pick<ProgramCluster, "recorder" | "nowMs" | "makeFault">;
  readonly networks: ReadonlyMap<string, ClientNetwork>;
  /** Clients that only a fault with their name affects. */
  readonly spared: ReadonlySet<string>;
  readonly processes: ReadonlyMap<string, TargetProcess>;
  readonly moments: Moments;
  readonly later: Later;
  /** Compacts at the current revision. */
  readonly compact: () => void;
  /** Ends the run, because a fault names a client or process that does not exist. */
  readonly refuse: (problem: string) => void;
}

/** A fault that has begun. */
export interface MadeFault extends Pick<ProgramFault, "fault" | "forMs"> {
  /** The time of the history. */
  readonly atMs: number;
  /** The message that it waited for, in words. */
  readonly moment?: string;
}

/** The states of a process in which each fault applies. */
const statesOf: { readonly [Name in ProcessFault["fault"]]: readonly TargetProcess["state"][] } = {
  killProcess: ["running", "paused"],
  restartProcess: ["killed", "exited"],
  pauseProcess: ["running"],
  resumeProcess: ["paused"],
  moveClock: ["running", "paused", "killed", "exited"],
};

export class FaultDriver {
  /** The faults of the plan and of the program itself, in the order in which they began. */
  readonly made: MadeFault[] = [];
  readonly #targets: FaultTargets;
  #plan: readonly ProgramFault[] = [];
  readonly #begun = new Set<ProgramFault>();
  /** For each target, its newest fault. The repair of an older one would end it early. */
  readonly #newest = new Map<string, ProgramFault>();
  readonly #clockOffsetsMs = new Map<TargetProcess, number>();
  /** Counts the calls of `stop`, which cancel all faults and repairs that are still to come. */
  #epoch = 0;
  #isHealed = false;

  constructor(targets: FaultTargets) {
    this.#targets = targets;
  }

  /** The faults of the plan that have begun. A run with only these is the same run. */
  get begun(): readonly ProgramFault[] {
    return this.#plan.filter((planned) => this.#begun.has(planned));
  }

  /** Times count from now. Call this before the program starts, so that faults can wait for its first message. */
  arm(plan: readonly ProgramFault[]): void {
    this.#plan = plan.toSorted((a, b) => a.atMs - b.atMs);
    for (const planned of this.#plan) if (planned.when !== undefined) this.add(planned);
  }

  /** Starts the faults of the plan that wait for no message. Call this when the program has its first clients. */
  start(): void {
    if (this.#epoch > 0) return;
    const timed = this.#plan.filter(({ when }) => when === undefined);
    // A generated fault of a process may not apply, and then must not change the order of other timers.
    for (const planned of timed) if ("process" in planned.fault) this.add(planned);
    const queue = timed.filter(({ fault }) => !("process" in fault));
    const startMs = this.#targets.cluster.nowMs();
    const makeDue = (): void => {
      for (let next = queue[0]; next !== undefined; next = queue[0]) {
        const leftMs = startMs + next.atMs - this.#targets.cluster.nowMs();
        if (leftMs > 0) return this.#after(leftMs, makeDue);
        this.#make(next);
        queue.shift();
      }
    };
    makeDue();
  }

  /** Makes one more fault. Its `atMs` counts from now. */
  add(planned: ProgramFault): void {
    const { atMs, when } = planned;
    const { moments, cluster, spared } = this.#targets;
    if (when !== undefined) {
      const fire = (message: Message): boolean =>
        (when.client !== undefined || !spared.has(message.client)) && this.#makeAtMessage(planned, message);
      moments.wait({ when, fromMs: cluster.nowMs() + atMs, fire });
    } else if (atMs > 0) this.#after(atMs, () => this.#make(planned));
    else this.#make(planned);
  }

  /** Cancels the faults and repairs that are still to come. */
  stop(): void {
    this.#epoch += 1;
    this.#targets.moments.clear();
  }

  /** Ends all faults. */
  heal(): void {
    const { cluster, networks, processes } = this.#targets;
    if (!this.#isHealed) cluster.makeFault({ fault: "healAll" }, 0);
    this.#isHealed = true;
    this.stop();
    for (const network of networks.values()) network.heal();
    for (const [name, target] of [...processes]) {
      const offsetMs = this.#clockOffsetsMs.get(target) ?? 0;
      if (offsetMs !== 0) this.#apply({ fault: "moveClock", process: name, byMs: -offsetMs }, name, target);
      if (target.state === "paused") this.#apply({ fault: "resumeProcess", process: name }, name, target);
      if (target.state === "killed") this.#apply({ fault: "restartProcess", process: name }, name, target);
    }
  }

  #makeAtMessage(planned: ProgramFault, message: Message): boolean {
    const { fault } = planned;
    if (!("process" in fault) || message.side === "before" || message.kind === "request") {
      return this.#make(planned, message);
    }
    if (this.#processOf(fault, message) === undefined) return false;
    // The process handles the reply first.
    this.#begun.add(planned);
    this.#after(0, () => this.#make(planned, message));
    return true;
  }

  /** Returns false if the fault does not apply, and has left no trace. */
  #make(planned: ProgramFault, message?: Message): boolean {
    const { atMs, fault, forMs } = planned;
    const { cluster } = this.#targets;
    const found = "process" in fault ? this.#processOf(fault, message) : undefined;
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
      if (found !== undefined) this.#makeOnProcess(planned, fault, ...found);
    } else if ("client" in fault) this.#makeOnClient(planned, fault, message);
    else if (fault.fault === "compact") {
      this.#record(fault.fault, "done", "");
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
    if (name === undefined) return this.#record(fault.fault, "skipped", "the program has no client yet");
    const network = networks.get(name);
    if (network === undefined) return this.#targets.refuse(unknownName(fault.fault, "client", name, networks));
    this.#record(fault.fault, "done", name);
    if (fault.fault === "slowClient") {
      network.slow(fault.byMs);
      return this.#repair(planned, `speed of ${name}`, () => {
        this.#record("speedUpClient", "done", name);
        network.slow(0);
      });
    }
    network[fault.fault]();
    if (fault.fault === "loseReply") return;
    const reconnect = (): void => {
      this.#record("reconnect", "done", name);
      network.reconnect();
    };
    this.#newest.set(`network of ${name}`, planned);
    // The repair of a timed fault ends any fault of the network, so that a plan can use it to end a lasting one.
    if (message === undefined) this.#after(planned.forMs, reconnect);
    else this.#repair(planned, `network of ${name}`, reconnect);
  }

  /** A fault with a name always has a process or ends the run. Any other needs a process in which it applies. */
  #processOf(fault: ProcessFault, message: Message | undefined): readonly [string, TargetProcess] | undefined {
    const { processes, refuse } = this.#targets;
    const { process: wanted } = fault;
    const all = [...processes];
    if (typeof wanted === "string" && (wanted !== "self" || message === undefined)) {
      if (!processes.has(wanted)) refuse(unknownName(fault.fault, "process", wanted, processes));
      return all.find(([name]) => name === wanted);
    }
    const found =
      typeof wanted === "number"
        ? all[wanted % all.length]
        : all.find(([, { clients }]) => clients.has(message?.client ?? ""));
    return found !== undefined && statesOf[fault.fault].includes(found[1].state) ? found : undefined;
  }

  #makeOnProcess(planned: ProgramFault, fault: ProcessFault, name: string, target: TargetProcess): void {
    if (!this.#apply(fault, name, target)) return;
    if (fault.fault === "moveClock") {
      this.#after(planned.forMs, () => this.#apply({ ...fault, byMs: -fault.byMs }, name, target));
    } else {
      const repair = fault.fault === "killProcess" ? "restartProcess" : "resumeProcess";
      this.#repair(planned, `process ${name}`, () => this.#apply({ fault: repair, process: name }, name, target));
    }
  }

  /** Returns false if the fault is skipped. */
  #apply(fault: ProcessFault, name: string, target: TargetProcess): boolean {
    const canMove = fault.fault !== "moveClock" || target.moveClock !== undefined;
    if (!canMove || !statesOf[fault.fault].includes(target.state)) {
      this.#record(fault.fault, "skipped", canMove ? `${name} is ${target.state}` : `the clock of ${name} is real`);
      return false;
    }
    this.#record(fault.fault, "done", name);
    const networks = [...target.clients].flatMap((client) => this.#targets.networks.get(client) ?? []);
    switch (fault.fault) {
      case "killProcess": {
        const wasPaused = target.state === "paused";
        target.kill();
        if (wasPaused) for (const network of networks) network.resume();
        return true;
      }
      case "restartProcess":
        target.restart();
        return true;
      case "pauseProcess":
        target.pause();
        for (const network of networks) network.pause();
        return true;
      case "resumeProcess":
        target.resume();
        // As in an event loop, overdue timers run before the process reads its sockets.
        this.#targets.later(1, () => {
          if (target.state !== "paused") for (const network of networks) network.resume();
        });
        return true;
      case "moveClock":
        this.#clockOffsetsMs.set(target, (this.#clockOffsetsMs.get(target) ?? 0) + fault.byMs);
        target.moveClock?.(fault.byMs);
        return true;
      default:
        return unreachable(fault);
    }
  }

  /** Runs the repair after the duration of the fault, unless a newer fault of that target has replaced it. */
  #repair(planned: ProgramFault, target: string, repair: () => void): void {
    this.#newest.set(target, planned);
    this.#after(planned.forMs, () => {
      if (this.#newest.get(target) === planned) repair();
    });
  }

  #record(fault: string, result: "done" | "skipped", detail: string): void {
    const { recorder, nowMs } = this.#targets.cluster;
    recorder.record({ type: "fault", atMs: nowMs(), fault, members: [], result, detail });
  }

  #after(delayMs: number | undefined, work: () => void): void {
    if (delayMs === undefined) return;
    const epoch = this.#epoch;
    this.#targets.later(delayMs, () => {
      if (epoch === this.#epoch) work();
    });
  }
}

/** The problem and the remedy for a fault that names an unknown client or process. */
export function unknownName(
  fault: string,
  kind: "client" | "process",
  name: string,
  known: ReadonlyMap<string, unknown>,
): string {
  const names = [...known.keys()];
  const others = names.length === 0 ? "" : `, or use one of: ${names.join(", ")}`;
  const remedy = didYouMean(name, names, `${kind === "client" ? "connect" : "start"} it before the fault${others}`);
  return `the fault ${fault} names the ${kind} "${name}", which does not exist; ${remedy}`;
}
