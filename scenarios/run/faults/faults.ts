/*
 * The one table that makes faults on real programs, in the simulator and in drills. A row finds the members, skips a
 * fault that would change nothing, calls one method of the world's `Machines`, and describes the result.
 */

import { peerPartitionText } from "../../plan/faults/fault-traits.ts";
import type { Fault, FaultName, FaultOf, FaultTarget } from "../../plan/faults/faults.ts";
import type { CriticalMoment } from "../../plan/faults/moments.ts";
import { testMachine } from "../../plan/folder-plan.ts";
import type { AuditedServer } from "../audited.ts";
import { ElectionWatch } from "../elections.ts";
import { statusText } from "../exit.ts";
import { crashReasonIn } from "../logs/crash-log.ts";
import type { End } from "../process-ends.ts";
import { type ExitReason, isCrash } from "../process-exit.ts";
import type { OnMissedLimit } from "../run-on.ts";
import { type MembershipFault, memberChangeOf, namesOf } from "../session/operator.ts";
import { atOnce, computed, ready, Turns, type Work } from "../work.ts";
import { damage } from "./disk-damage.ts";
import { type FaultResult, phaseEnded, skipped, terminateWithinMs } from "./fault-effect.ts";
import { type FaultLog, skippedFault } from "./fault-log.ts";
import {
  memberNow,
  memberOfTarget,
  roleNote,
  roleRemark,
  withMember,
  withMembers,
  withoutLeader,
  withoutMember,
} from "./fault-targets.ts";
import { Interrupts, type InterruptWorld, type Occasion } from "./interrupts.ts";
import { type Link, linksBetween, type Machines, type Operator } from "./machines.ts";
import { type Groups, hasRoles, inOneGroup, resolveGroups } from "./partition-groups.ts";

/** What the table needs for the faults that it begins itself. */
export interface TableWorld extends Pick<InterruptWorld, "nowMs" | "later"> {
  /** With `leads`, the table sees the elections itself. */
  readonly server?: Pick<AuditedServer, "leads" | "failoverMs" | "dropClient"> | undefined;
  /** It must lead to `Faults.make`. */
  readonly makeFault: (fault: Fault) => Work<unknown>;
  /** Absent: the run goes on at once after a missed time limit. */
  readonly missed?: OnMissedLimit | undefined;
  /** Starts the work beside the faults of the plan. Its error ends the run. */
  readonly launch: <Result>(work: Work<Result>, done?: (result: Result) => void) => void;
}

/** The state of the faults of one run. */
interface Run {
  readonly world: TableWorld;
  readonly machines: Machines;
  readonly log: FaultLog;
  readonly interrupts: Interrupts;
  readonly elections: ElectionWatch | undefined;
  /** The members that have had neither a failing disk nor a shutdown since a healing. */
  readonly healed: Set<string>;
  readonly damaged: Set<string>;
  /** The members whose disks have had errors since their last repair. */
  readonly failing: Set<string>;
  /** A cut has been made since the network was healed. */
  isCut: boolean;
  /** Of membership changes and operations. */
  readonly turns: Turns;
  /** The check `leaks` repeats a plan, so a run can have several fault phases. */
  endedPhases: number;
}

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
    const elections =
      server?.leads &&
      new ElectionWatch({
        names: machines.names,
        failoverMs: server.failoverMs,
        later,
        leads: server.leads,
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

/** Returns undefined if the result is recorded later. */
type Row<Of> = (fault: Of, run: Run) => Work<FaultResult | undefined>;

const makeRow = <Name extends FaultName>(name: Name, fault: FaultOf<Name>, run: Run) => rows[name](fault, run);

/** A store without etcd's API may need seconds for an election. Meanwhile, a random fault of its leader hits a follower. */
function* makeAtAnyRole(fault: Fault, run: Run): Work<FaultResult | undefined> {
  const result = yield* makeRow(fault.fault, fault, run);
  const { cycle } = run.machines;
  if (cycle !== undefined) return result && (yield* cycle.carryOut(fault, result));
  const hitsFollower = result === withoutLeader && run.machines.operator === undefined && "target" in fault;
  if (!hitsFollower || run.log.isWritten(fault)) return result;
  // The result of a stall comes later, and must count for the planned one.
  return yield* makeRow(fault.fault, run.log.inPlaceOf(fault, { ...fault, target: "follower" }), run);
}

const skip = (reason: string, members?: readonly string[]) => ready(skipped(reason, members));

/** Gives a change of the machines its result. */
function* described<Result>(change: Work, result: Result): Work<Result> {
  yield* change;
  return result;
}

/** For a fault that hits one member. `make` returns the result, or only its detail, to which the role is then added. */
const onMember =
  <Of extends { readonly target: FaultTarget }>(
    make: (name: string, fault: Of, run: Run) => Work<FaultResult | string | undefined>,
  ): Row<Of> =>
  (fault, run) =>
    withMember(fault.target, run.machines, function* (name) {
      const made = yield* make(name, fault, run);
      return typeof made === "string" ? { members: [name], detail: made + roleRemark(fault.target) } : made;
    });

const ifLinked =
  <Of>(make: Row<Of>): Row<Of> =>
  (fault, run) =>
    run.machines.names.length === 1 ? skip("a sole member has no links") : make(fault, run);

const withOperator = <Result>(
  { machines: { operator } }: Run,
  make: (operator: Operator) => Work<Result>,
): Work<Result | FaultResult> => (operator === undefined ? skip("it needs the API of etcd") : make(operator));

const lacking = () => skip("this world does not have the fault");

const cut = ifLinked<Cut>((fault, run) => {
  run.isCut = true;
  return makeCut(fault, run.machines);
});

const shutDown = onMember<FaultOf<"terminate" | "shutDown">>(function* (name, fault, run) {
  const { machines } = run;
  if (machines.stateOf(name) === "down") return skipped("it is down already", [name]);
  // Another fault may have cut the links of the member.
  const peersMs = machines.shutdownMsPerPeer * (machines.names.length - 1);
  const withinMs =
    fault.fault === "shutDown"
      ? fault.withinMs + peersMs
      : Math.max(fault.withinMs ?? terminateWithinMs, machines.stopMs ?? 0);
  run.healed.delete(name);
  const end = yield* machines.shutDown(name, withinMs, fault.fault === "shutDown" ? run.world.missed : undefined);
  // A healing does not wait for the shutdown of an interrupt.
  restartIfHealed(name, run);
  const signal = machines.stopSignalOf?.(name);
  return yield* ifSilent(shutdownResultOf(name, end, { withinMs, target: fault.target }, signal), machines);
});

const hitConnection: Row<FaultOf<"dropReply" | "delayRequest">> = (fault, { machines }) =>
  withLink(fault, machines, ({ from, to }) => {
    if (machines.own.hitConnection === undefined) return lacking();
    machines.own.hitConnection({ from, to }, fault);
    return ready({ members: [from, to], detail: `${from} → ${to}, with the client's port ${fault.clientPort}` });
  });

const slowDisk = onMember<FaultOf<"slowDisk" | "slowFile">>((name, fault, { machines }) =>
  described(machines.slowDisk(name, fault), `each ${callText(fault)} takes ${fault.byMs} ms longer`),
);

const failDisk = onMember<FaultOf<"failSync" | "failFile" | "failRead">>((name, fault, run) => {
  noteFailingDisk(name, run);
  if (fault.fault === "failRead") return described(run.machines.failDisk(name, fault), "the next read fails with EIO");
  const error = "error" in fault ? ` with ${fault.error}` : "";
  const detail = `${fault.persistent ? "each" : "the next"} ${callText(fault)} fails${error}`;
  return described(run.machines.failDisk(name, fault), detail);
});

const restoreDisk: Row<FaultOf<"restoreDisk" | "rollBackDisk">> = (fault, { machines }) =>
  machines.own.restoreDisk?.(fault) ?? lacking();

const rows: { readonly [Name in FaultName]: Row<FaultOf<Name>> } = {
  kill: onMember((name, fault, { machines }) => kill([name], machines, fault, roleNote(fault.target))),
  killAll: (fault, { machines }) => kill(machines.names, machines, fault, " to all"),
  terminate: shutDown,
  shutDown,
  restart: ({ target }, { machines }) =>
    withMembers(target, machines, (names) => startDown(names, machines, { isHealing: false })),
  pause: onMember((name, { target }, { machines }) =>
    machines.pause(name)
      ? ifSilent({ members: [name], detail: `SIGSTOP${roleNote(target)}` }, machines)
      : skip("it is down or paused already", [name]),
  ),
  resume: ({ target }, { machines }) =>
    withMembers(target, machines, (names) =>
      ready(
        resumed(
          names.filter((name) => machines.resume(name)),
          noneOf(names, machines),
        ),
      ),
    ),

  isolate: cut,
  cutOneWay: cut,
  partition: cut,
  clogLinks: ifLinked(
    onMember((name, _, { machines }) => described(machines.clog(name), "links from and to it hold all data back")),
  ),
  linkLaw: ifLinked(function* ({ law }, { machines }) {
    return { members: [], detail: yield* machines.setLinks(law) };
  }),
  slowLinks: ifLinked((fault, { machines }) => {
    const { target, delayMs, bytesPerSecond } = fault;
    const limit = bytesPerSecond === 0 ? "" : ` and carry ${bytesPerSecond} bytes a second`;
    const detail = `links from and to it have a delay of ${delayMs} ms${limit}${roleRemark(target)}`;
    return withMembers(target, machines, (members) =>
      described(machines.slowLinks(members, fault), { members, detail }),
    );
  }),
  delayLink: ifLinked((fault, { machines }) =>
    withLink(fault, machines, ({ from, to }) => {
      if (machines.own.delayLink === undefined) return lacking();
      machines.own.delayLink({ from, to }, fault.delayMs);
      return ready({ members: [from, to], detail: `${from} → ${to} has a delay of ${fault.delayMs} ms` });
    }),
  ),
  lagConnections: ifLinked(
    onMember(function* (name, { percent }, { machines }) {
      if (machines.own.lagConnections === undefined) return yield* lacking();
      machines.own.lagConnections(name, percent);
      return `${percent} % of its open connections hold their data back`;
    }),
  ),
  dropReply: hitConnection,
  delayRequest: hitConnection,
  silenceConnections: ifLinked(
    onMember((name, fault, { machines }) => machines.own.silenceConnections?.(name, fault) ?? lacking()),
  ),
  lateFileCalls: onMember(function* (name, fault, { machines }) {
    if (machines.own.lateFileCalls === undefined) return yield* lacking();
    machines.own.lateFileCalls(name, fault);
    return `${fault.percent} % of its asynchronous file calls begin up to ${fault.byMs} ms late`;
  }),
  healNetwork: (_, run) => {
    run.isCut = false;
    return described(run.machines.healLinks(run.machines.names), { members: [], detail: "every link works" });
  },

  slowDisk,
  slowFile: slowDisk,
  failSync: failDisk,
  failFile: failDisk,
  failRead: failDisk,
  fillDisk: onMember((name, _, run) => {
    noteFailingDisk(name, run);
    return run.machines.fillDisk(name);
  }),
  mendDisk: onMember(function* (name, _, run) {
    yield* run.machines.repairDisk(name);
    if (!(yield* killIfStuck(name, run))) return "its disk works again";
    yield* run.machines.start([name], { isHealing: false });
    return "its disk works again, and it is restarted";
  }),
  damageDisk: onMember(damageDisk),
  copyDisk: onMember((name, fault, { machines }) => machines.own.copyDisk?.(name, fault) ?? lacking()),
  restoreDisk,
  rollBackDisk: restoreDisk,
  wipeDisk: onMember((name, _, { machines }) => machines.own.wipeDisk?.(name) ?? lacking()),
  damageLog: onMember((name, _, { machines }) => machines.own.damageLog?.(name) ?? lacking()),
  damageRecord: onMember((name, _, { machines }) => machines.own.damageRecord?.(name) ?? lacking()),
  flipValue: onMember((name, _, { machines }) => machines.own.flipValue?.(name) ?? lacking()),

  clockJump: onMember((name, { byMs }, { machines }) =>
    computed(() => {
      machines.jumpClock(name, byMs);
      return `its wall clock jumps by ${byMs} ms`;
    }),
  ),
  clockDrift: onMember((name, { ppm }, { machines }) =>
    computed(() => {
      machines.driftClock(name, ppm);
      return `its clock runs ${ppm} ppm faster`;
    }),
  ),

  stall: (fault, { machines }) =>
    withMembers<FaultResult | undefined>(fault.target, machines, (names) => {
      for (const name of names) machines.own.stall?.(name, fault);
      return machines.own.stall === undefined ? lacking() : ready(undefined);
    }),
  failpoint: onMember((name, fault, { machines }) => machines.own.failpoint?.(name, fault) ?? lacking()),
  *interrupt(fault, { machines, interrupts, elections, world }) {
    const begin = interrupts.arm(fault);
    if (fault.after === "leaderElected" && elections !== undefined) world.launch(elections.follow());
    else yield* machines.watch(fault, begin);
    return undefined;
  },

  addMember: changeMembers,
  removeMember: changeMembers,
  promoteMember: changeMembers,
  changeMembers,
  transferLeader: changeMembers,
  defragment: onMember((member, _, run) =>
    withOperator(run, (operator) =>
      run.machines.stateOf(member) === "running" ? operator.defragment(member) : skip("it is down or paused", [member]),
    ),
  ),
  changeRelease: onMember((name, { version }, run) =>
    withOperator(run, (operator) =>
      run.machines.stateOf(name) === "down" ? skip("it is down", [name]) : operator.changeRelease(name, version),
    ),
  ),
  enableDowngrade: ({ version }, run) =>
    withOperator(run, (operator) =>
      withMember("leader", run.machines, (leader) => operator.enableDowngrade(leader, version)),
    ),
  disarmAlarms: (_, { machines }) =>
    computed(() => {
      machines.operator?.disarm({ isHealing: false });
      return { members: machines.names, detail: "NOSPACE alarms are disarmed for some seconds" };
    }),
  dropClient: (fault, { machines, world: { server } }) =>
    withMembers(fault.target, machines, function* (names) {
      if (server?.dropClient === undefined) return skipped("only the client of a store file has this fault");
      const name = yield* server.dropClient(names, fault);
      return name === undefined
        ? skipped("the clients sent too few requests over TCP meanwhile", names)
        : { members: [name], detail: "a client has closed its connection after a request" };
    }),
  operation: (fault, run) => {
    const { machines } = run;
    const { operations } = machines;
    if (operations === undefined) return skip("only a store file defines operations");
    return besideOthers(
      fault,
      run,
      withMember(fault.target, machines, (name) =>
        machines.stateOf(name) === "running" ? operations.run(fault.name, name) : skip("it is down or paused", [name]),
      ),
    );
  },

  // A damaged member may refuse to start, so the planned members may be no quorum. All members are healed then.
  healCore: ({ members }, run) =>
    heal(
      run.machines.names.filter((name) => members.includes(name) || run.damaged.size > 0),
      run,
    ),
  healAll: (_, run) => heal(run.machines.names, run),
};

/** A process that has ended leaves its unsynced data behind, which a power loss still destroys. */
function* kill(
  names: readonly string[],
  machines: Machines,
  { powerLoss }: { readonly powerLoss: boolean },
  note: string,
): Work<FaultResult> {
  const losesData = (name: string): boolean => powerLoss && machines.keepsUnsyncedData && machines.isMember(name);
  const members = names.filter((name) => machines.stateOf(name) !== "down" || losesData(name));
  if (members.length === 0) return skipped(names.length === 1 ? "it is down already" : "all are down already", names);
  if (!powerLoss) {
    yield* machines.kill(members);
    return yield* ifSilent({ members, detail: `SIGKILL${note}` }, machines);
  }
  const losses = yield* machines.losePower(members);
  const detail = `power lost${note}: ${members.map((name, at) => `${name}: ${losses[at]}`).join("; ")}`;
  return yield* ifSilent({ members, powerLoss, losses, detail }, machines);
}

/** A program that starts its server elsewhere, for example in a container, ignores kills and pauses. */
function* ifSilent(result: FaultResult, machines: Machines): Work<FaultResult> {
  const members = yield* machines.stillAnswering?.(result.members) ?? ready([]);
  const detail = `it still answers after ${result.detail}; the program must run its server in its own process group`;
  return members.length === 0 ? result : { members, detail, skipped: true, wasIgnored: true };
}

/** A service manager kills a member that hangs in its shutdown, and reports an error as a failure of the service. */
export function shutdownResultOf(
  name: string,
  end: End | undefined,
  { withinMs, target }: Pick<FaultOf<"shutDown">, "withinMs" | "target">,
  signal = "SIGTERM",
): FaultResult {
  const result = (how: string) => ({ members: [name], detail: `${signal}${roleNote(target)}; ${how}` });
  if (end === undefined) return { ...result(`it was killed after ${withinMs} ms`), brokenRule: "shutdown-late" };
  if (end.reason !== "errorAtStop" && !isCrash(end.reason)) return result(`it ended (${statusText(end.status)})`);
  const reason = crashReasonIn(end.log) ?? "its log is empty";
  return { ...result(`it ended (${statusText(end.status)}): ${reason}`), brokenRule: "shutdown-error", end };
}

function* startDown(
  names: readonly string[],
  machines: Machines,
  how: { readonly isHealing: boolean },
): Work<FaultResult> {
  const members = names.filter((name) => machines.stateOf(name) === "down" && machines.isMember(name));
  const started = members.length === 0 ? `${noneOf(names, machines)} was down` : `started ${members.join(", ")}`;
  return { members, detail: [started, ...(yield* machines.start(members, how))].join("; ") };
}

/** A repair of some members says nothing about the others. */
const noneOf = (names: readonly string[], machines: Machines): string =>
  names.length === machines.names.length ? "no member" : `no member of {${names.join(", ")}}`;

const resumed = (members: readonly string[], none: string): FaultResult => ({
  members,
  detail: members.length === 0 ? `${none} was paused` : `SIGCONT to ${members.join(", ")}`,
});

type Cut = FaultOf<"isolate" | "cutOneWay" | "partition">;
type Cutter = Pick<Machines, "names" | "candidates" | "cut">;

function makeCut(fault: Cut, machines: Cutter): Work<FaultResult> {
  const { names } = machines;
  const made = (links: readonly Link[], result: FaultResult) => described(machines.cut(links), result);
  if (fault.fault === "cutOneWay") {
    return withLink(fault, machines, ({ from, to }) =>
      made([{ from, to }], { members: [from, to], detail: `${from} → ${to} cut` }),
    );
  }
  if (fault.fault === "isolate") {
    const detail = `it is cut off from all other members${roleRemark(fault.target)}`;
    return withMember(fault.target, machines, (name) =>
      made(
        linksBetween(names, (from, to) => from === name || to === name),
        { members: [name], detail },
      ),
    );
  }
  return partition(fault.groups, machines);
}

function* partition(planned: Groups, machines: Cutter): Work<FaultResult> {
  const found = hasRoles(planned) ? resolveGroups(planned, yield* machines.candidates()) : { sides: planned };
  if (!("sides" in found)) return found;
  const [{ names }, groups] = [machines, found.sides];
  // A member that is in no group is cut off from all others.
  const links = linksBetween(names, (a, b) => !groups.some((group) => group.includes(a) && group.includes(b)));
  if (links.length === 0) return skipped(inOneGroup, names);
  yield* machines.cut(links);
  const [service, bridge] = groups[0] ?? [];
  if (service !== undefined && bridge === testMachine && groups[1]?.includes(bridge))
    return { members: [service], detail: peerPartitionText, groups };
  return { members: groups.flat(), detail: groups.map((group) => `{${group.join(", ")}}`).join(" | "), groups };
}

function withLink(ends: Link, machines: Cutter, make: (link: Link) => Work<FaultResult>): Work<FaultResult> {
  return withMember(ends.from, machines, (from) =>
    withMember(ends.to, machines, (to) =>
      from === to ? skip("both ends are one member", [from]) : make({ from, to }),
    ),
  );
}

function callText(fault: FaultOf<"slowDisk" | "slowFile" | "failSync" | "failFile">): string {
  if (!("call" in fault)) return "sync";
  return `${fault.call === "any" ? "change" : fault.call} of its ${fault.file === "any" ? "files" : fault.file}`;
}

/** No store can survive the damage of a majority, so the members that a run damages stay a minority. */
function damageDisk(name: string, fault: FaultOf<"damageDisk">, { machines, damaged }: Run): Work<FaultResult> {
  if (2 * new Set([...damaged, name]).size >= machines.names.length) {
    const others = damaged.size === 0 ? "" : `, and ${[...damaged].join(", ")} had damage before`;
    return skip(`only a minority of the members is damaged${others}`, [name]);
  }
  return machines.damageFiles(name, (files, random) => {
    const detail = damage(files, fault.how, random.fork(`damage/${fault.seed}`));
    if (detail === undefined) return skipped("killed, but it had written no file", [name]);
    damaged.add(name);
    return { members: [name], detail };
  });
}

function changeMembers(fault: MembershipFault, run: Run): Work<FaultResult | undefined> {
  const { machines } = run;
  return withOperator(run, (operator) => {
    // A transfer to a member that is cut off would hold back the repair that it waits for, until it is given up.
    const mayNeedRepair = fault.fault === "transferLeader" && run.isCut;
    const making = askOperator(fault, operator, machines);
    return operator.delaysFaults && !mayNeedRepair ? making : besideOthers(fault, run, making);
  });
}

function* askOperator(fault: MembershipFault, operator: Operator, machines: Machines): Work<FaultResult> {
  const candidates = yield* machines.candidates();
  const [leader, follower] = [candidates.leader(), memberOfTarget("follower", candidates)];
  const nameOf = (target: FaultTarget) => (target === "leader" ? leader : target === "follower" ? follower : target);
  const change = memberChangeOf(fault, nameOf);
  if (change === undefined) return withoutMember(leader === undefined ? "leader" : "follower");
  const unknown = namesOf(change).find((name) => !machines.names.includes(name));
  return unknown === undefined ? yield* operator.change(change, leader) : withoutMember(unknown);
}

/** Makes the fault after all earlier ones of this sort. Of the other faults, only `healAll` waits for it. */
function besideOthers(fault: Fault, run: Run, making: Work<FaultResult>): Work<undefined> {
  return computed(() => {
    const phase = run.endedPhases;
    function* inTurn(): Work {
      run.log.record(fault, run.endedPhases === phase ? yield* making : skipped(phaseEnded));
    }
    run.world.launch(run.turns.take(inTurn()));
    return undefined;
  });
}

const restore = ({ machines, log }: Run): Work =>
  machines.operations?.afterHealing((target, result) =>
    log.record({ fault: "operation", target, name: "restore" }, result),
  ) ?? atOnce();

function* cancel({ machines, interrupts, log }: Run): Work {
  for (const { interrupt, detail } of interrupts.cancel()) log.record(interrupt, skipped(detail));
  yield* machines.endWaits();
}

function restartIfHealed(target: string, { healed, world }: Run): void {
  if (healed.has(target)) world.later(0, () => world.launch(world.makeFault({ fault: "restart", target })));
}

function noteFailingDisk(name: string, { healed, failing }: Run): void {
  healed.delete(name);
  failing.add(name);
}

/** Kills a member that needs a restart after its disk errors, and returns true then. A paused one waits for the healing. */
function* killIfStuck(name: string, { machines, failing }: Run): Work<boolean> {
  const state = machines.stateOf(name);
  if (state === "paused") return false;
  const hadErrors = failing.delete(name);
  const isStuck = hadErrors && state === "running" && machines.restartsAfterDiskError === true;
  if (isStuck) yield* machines.kill([name]);
  return isStuck;
}

/** Every disk gets space, because one full disk stops the writes of all members. */
function* heal(members: readonly string[], run: Run): Work<FaultResult> {
  const { machines } = run;
  yield* cancel(run);
  yield* machines.healLinks(members);
  if (members.length === machines.names.length) run.isCut = false;
  for (const name of machines.names) yield* machines.freeDisk(name);
  const woken: string[] = [];
  for (const name of members) {
    yield* machines.repairDisk(name);
    run.healed.add(name);
    machines.restorePace(name);
    if (machines.resume(name)) woken.push(name);
    yield* killIfStuck(name, run);
  }
  const started = yield* startDown(members, machines, { isHealing: true });
  machines.operator?.disarm({ isHealing: true });
  const detail = `links healed; ${resumed(woken, noneOf(members, machines)).detail}; ${started.detail}`;
  return { members, detail, ...(started.members.length > 0 && { started: started.members }) };
}
