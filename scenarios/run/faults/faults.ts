/*
 * Makes the faults of a run, in the simulator and in drills. `makers/` has one file for each subject of the table of faults.
 */

import type { Fault, FaultName, FaultOf } from "../../plan/faults/faults.ts";
import type { CriticalMoment } from "../../plan/faults/moments.ts";
import { ElectionWatch } from "../elections.ts";
import type { ExitReason } from "../process-exit.ts";
import { atOnce, ready, Turns, type Work } from "../work.ts";
import type { FaultResult } from "./fault-effect.ts";
import { type FaultLog, skippedFault } from "./fault-log.ts";
import { memberNow, withoutLeader } from "./fault-targets.ts";
import { Interrupts, type Occasion } from "./interrupts.ts";
import type { Machines } from "./machines.ts";
import { clockMakers } from "./makers/clock.ts";
import { cancel, controlMakers } from "./makers/control.ts";
import { diskMakers } from "./makers/disk.ts";
import type { Makers, Run, TableWorld } from "./makers/maker.ts";
import { messageMakers } from "./makers/messages.ts";
import { networkMakers } from "./makers/network.ts";
import { operatorMakers } from "./makers/operator.ts";
import { processMakers, restartIfHealed } from "./makers/processes.ts";
import { storedDataMakers } from "./makers/stored-data.ts";

const makers: Makers<FaultName> = {
  ...processMakers,
  ...networkMakers,
  ...messageMakers,
  ...diskMakers,
  ...storedDataMakers,
  ...clockMakers,
  ...operatorMakers,
  ...controlMakers,
};

export class Faults {
  readonly #run: Run;
  readonly #refusing = new Set<string>();

  constructor(machines: Machines, log: FaultLog, world: TableWorld) {
    const { nowMs, later, launch, makeFault, server } = world;
    const interrupts = new Interrupts({
      ...{ nowMs, later },
      makeFault: (fault, done) => launch(makeFault(fault), done),
      nameOf: (target, answer) => launch(memberNow(target, machines), answer),
      record: (interrupt, { member, ...result }) => log.record(interrupt, { members: [member], ...result }),
    });
    const leads = server?.reportsElections ? undefined : server?.leads;
    const elections =
      server &&
      leads &&
      new ElectionWatch({
        names: machines.names,
        failoverMs: server.failoverMs,
        later,
        leads,
        isAwaited: () => interrupts.awaits("leaderElected"),
        onElected: (member) => this.notice("leaderElected", { member }),
      });
    const members = { healed: new Set<string>(), damaged: new Set<string>(), failing: new Set<string>() };
    this.#run = {
      world,
      machines,
      log,
      interrupts,
      elections,
      ...members,
      wrongClocksMs: new Map(),
      isCut: false,
      turns: new Turns(),
      endedPhases: 0,
    };
  }

  /** The faults of a plan come one after the other. Those of interrupts come at any time. */
  *make(fault: Fault): Work<FaultResult | undefined> {
    const run = this.#run;
    const { cycle } = run.machines;
    const reason = run.machines.whyNot(fault) ?? run.log.whyNoRepair(fault) ?? (cycle && (yield* cycle.prepare(fault)));
    const making = reason === undefined ? makeAtAnyRole(run.log.aimed(fault), run) : ready(skippedFault(fault, reason));
    const result = yield* run.log.observe(fault, making);
    if (cycle !== undefined) yield* cycle.settle();
    if (fault.fault !== "healAll") return result;
    // Waits for membership changes and operations, because the final reads must know the members.
    yield* run.turns.take(atOnce());
    yield* restore(run);
    return result;
  }

  /** Skips the membership changes and operations that still wait for their turn. */
  readonly endPhase = (): void => {
    this.#run.endedPhases += 1;
  };

  /** For a world that counts the moments of interrupts itself. */
  get interrupts(): Interrupts {
    return this.#run.interrupts;
  }

  /** Reports a moment that the world sees without `Machines.watch`. */
  notice(moment: CriticalMoment, occasion: Occasion): void {
    const { interrupts } = this.#run;
    const due = interrupts.isWaiting ? interrupts.count(moment) : undefined;
    if (due !== undefined) interrupts.begin(due, occasion);
  }

  /** A member has ended without a kill. One that got a disk error just before its healing is started again. */
  noticeEnd(name: string, reason: ExitReason): void {
    if (reason === "damage") this.#refusing.add(name);
    if (reason === "disk") restartIfHealed(name, this.#run);
  }

  /** Whether the member is down because it refuses its damaged files. The final reads leave it out. */
  refusesDamage(name: string): boolean {
    return this.#refusing.has(name) && this.#run.machines.stateOf(name) === "down";
  }

  readonly isDamaged = (name: string): boolean => this.#run.damaged.has(name);

  /** Drops the faults that wait for a moment, and their repairs. */
  cancel(): Work {
    return cancel(this.#run);
  }
}

const makeNamed = <Name extends FaultName>(name: Name, fault: FaultOf<Name>, run: Run) => makers[name](fault, run);

/** A store without etcd's API may need seconds for an election. Meanwhile, a random fault of its leader hits a follower. */
function* makeAtAnyRole(fault: Fault, run: Run): Work<FaultResult | undefined> {
  const result = yield* makeNamed(fault.fault, fault, run);
  const { cycle } = run.machines;
  if (cycle !== undefined) return result && (yield* cycle.carryOut(fault, result));
  const hitsFollower = result === withoutLeader && run.machines.operator === undefined && "target" in fault;
  if (!hitsFollower || run.log.isWritten(fault)) return result;
  // The result of a stall comes later, and must count for the planned one.
  return yield* makeNamed(fault.fault, run.log.inPlaceOf(fault, { ...fault, target: "follower" }), run);
}

const restore = ({ machines, log }: Run): Work =>
  machines.operations?.afterHealing((target, result) =>
    log.record({ fault: "operation", target, name: "restore" }, result),
  ) ?? atOnce();
