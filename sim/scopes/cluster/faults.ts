/*
 * Gives the faults of the core's cluster to the makers that all worlds share. It decides where in a step a kill comes, and
 * finds the moments of interrupts.
 */

import type { Output } from "../../../core/index.ts";
import type { Fault } from "../../../scenarios/plan/faults/faults.ts";
import { FaultLog } from "../../../scenarios/run/faults/fault-log.ts";
import { Faults } from "../../../scenarios/run/faults/faults.ts";
import { atOnce, launch, ready } from "../../../scenarios/run/work.ts";
import type { FaultSources } from "../../../scenarios/verdict/run-tally.ts";
import { combine32 } from "../../machine/random.ts";
import { interruptOf } from "./interrupts.ts";
import type { MemberHost } from "./machine/member-host.ts";
import { CoreMachines, type MachinesWorld, whyUnsimulated } from "./machines.ts";

interface FaultWorld extends MachinesWorld {
  /** Calls the action in an event of its own, after that simulated time. */
  later(afterMs: number, action: () => void): void;
  makeFault(fault: Fault): void;
}

export const whyNotOnCore = ({ fault }: Pick<Fault, "fault">): string | undefined =>
  fault === "shutDown"
    ? "the simulated core has no process whose orderly end could be checked; plan a kill, or use --target faultline-native"
    : whyUnsimulated(fault);

/** Half of all kills happen within a step, after 0 to 5 of its outputs. */
const outputsMax = 6;

/** The core has neither signals nor files, so these faults count as those that the simulator makes instead. */
function asSimulated(fault: Fault): Fault {
  if (fault.fault === "failFile") return { ...fault, call: "sync" };
  const isShutdown = fault.fault === "terminate" || fault.fault === "shutDown";
  return isShutdown ? { fault: "kill", target: fault.target, powerLoss: false } : fault;
}

export class CoreFaults {
  readonly log: FaultLog;
  readonly #world: FaultWorld;
  readonly #machines: CoreMachines;
  readonly #faults: Faults;

  constructor(world: FaultWorld) {
    const nowMs = (): number => Math.floor(world.timeUs / 1_000);
    this.#world = world;
    this.#machines = new CoreMachines(world);
    this.log = new FaultLog({ nowMs, record: (event) => world.recorder.record(event), signs: () => ready(undefined) });
    this.#faults = new Faults(this.#machines, this.log, {
      nowMs,
      launch,
      later: (afterMs, action) => world.later(afterMs, action),
      makeFault: (fault) => atOnce(() => world.makeFault(fault)),
    });
  }

  /** The fault behind each event that it has recorded. */
  get sources(): FaultSources {
    return new Map([...this.log.sources].map(([event, fault]) => [event, asSimulated(fault)]));
  }

  /** @param salt determines the random details of the fault. Default: the next number after the previous salt */
  make(fault: Fault, salt = this.#machines.salt + 1): void {
    this.#machines.salt = salt;
    for (const host of this.#world.hosts) host.settleCrash();
    const randomValue = combine32(this.#world.plan.seed, salt);
    const isWithinStep = (randomValue & 1) === 1 && fault.fault !== "killAll";
    this.#launch(fault, isWithinStep ? (randomValue >>> 1) % outputsMax : undefined);
  }

  /** Call this before the host carries out the outputs of a step. */
  beforeOutputs(host: MemberHost, outputs: readonly Output[]): void {
    const { interrupts } = this.#faults;
    const due = interruptOf(interrupts, outputs);
    if (due === undefined) return;
    const makeAtOnce = (fault: Fault): boolean => {
      if (fault.fault === "kill") this.#launch(fault, due.afterOutputs);
      return fault.fault === "kill";
    };
    interrupts.begin(due.interrupt, { member: host.name, makeAtOnce });
  }

  #launch(fault: Fault, afterOutputs: number | undefined): void {
    this.#machines.afterOutputs = afterOutputs;
    launch(this.#faults.make(fault));
  }
}
