/*
 * Makes the faults of a plan on simulated machines, and records their results. A fault that this world cannot make,
 * or that would change nothing, is recorded as skipped, with the reason.
 */

import { unreachable } from "../../../core/index.ts";
import type { CheckResult } from "../../../scenarios/check/verdict.ts";
import { allSyncs, type CallRule, patternOf } from "../../../scenarios/disk/call-faults.ts";
import {
  concludeFaults,
  etcdShutdownMsPerPeer,
  type FaultResult,
  faultEventOf,
  type Outcome,
  phaseEnded,
  skipped,
  terminateWithinMs,
} from "../../../scenarios/drive/fault-effect.ts";
import { leaderAmong, memberOfTarget, withoutMember } from "../../../scenarios/drive/fault-targets.ts";
import { diskTraps, Interrupts, type Occasion } from "../../../scenarios/drive/interrupts.ts";
import { crashReasonIn } from "../../../scenarios/drive/member-log.ts";
import type { Signs } from "../../../scenarios/drive/observed-effect.ts";
import { isCrash } from "../../../scenarios/drive/process-exit.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { Fault, FaultOf, FaultTarget, Interrupt } from "../../../scenarios/plan/faults.ts";
import { type CriticalMoment, isDiskMoment } from "../../../scenarios/plan/moments.ts";
import { type MembershipFault, memberChangeOf, needsOperator } from "../../../scenarios/session/operator.ts";
import { everyLink, Links, linksOf, settingsOf } from "./links.ts";
import type { GuestNode } from "./node.ts";
import { whyNotSimulated } from "./profile.ts";
import type { Done, Operator } from "./server.ts";
import type { Exit, Stage } from "./stage.ts";
import { beginStall } from "./stall-fault.ts";

type Members = readonly GuestNode[];
const namesOf = (members: Members): string[] => members.map(({ name }) => name);
const made = (members: Members, detail = ""): FaultResult => ({ members: namesOf(members), detail });
/** A shell reports an end by SIGTERM as 143. */
const orderlyExitCodes = [0, 143];

const lacksApi = skipped("it needs the API of etcd");
const withoutOperator: Operator = {
  inTurn: (work) => work(() => undefined),
  change: (_change, done) => done(lacksApi),
  transfer: (_nodes, done) => done(lacksApi),
  disarm: () => undefined,
  defragment: (_node, _notice, done) => done(lacksApi),
  enableDowngrade: (_node, _version, done) => done(lacksApi),
  changeRelease: (_node, _fault, done) => done(lacksApi),
};

export class Faults {
  /** Empty until `conclude`. */
  checks: readonly CheckResult[] = [];
  readonly #stage: Stage;
  readonly #members: Members;
  readonly #operator: Operator;
  readonly #links: Links;
  readonly #interrupts: Interrupts;
  readonly #outcomes: Outcome[] = [];
  /** The function that begins each interrupt that waits at a trap of the disks, by the trap's id. */
  readonly #traps: ((occasion: Occasion) => void)[] = [];
  /** The stalls that no goroutine has met so far. */
  readonly #idleStalls = new Set<Outcome>();
  readonly #healed = new Set<GuestNode>();

  constructor(stage: Stage, members: Members, operator: Operator = withoutOperator) {
    this.#stage = stage;
    this.#members = members;
    this.#operator = operator;
    this.#links = new Links(stage, members);
    this.#interrupts = new Interrupts({
      nowMs: stage.nowMs,
      later: stage.timeline.later,
      makeFault: this.make,
      nameOf: (target, answer) => answer(this.#resolve(target)[0]?.name),
      record: (interrupt, { member, ...result }) => this.#record(interrupt, { members: [member], ...result }),
    });
  }

  readonly make = (fault: Fault, done: () => void): void => {
    const beganMs = this.#stage.nowMs();
    const finish = (result?: FaultResult): void => {
      if (result !== undefined) this.#record(fault, result, beganMs);
      done();
    };
    const reason = whyNotSimulated(fault);
    const targets = "target" in fault && fault.fault !== "interrupt" ? this.#resolve(fault.target) : this.#members;
    if (reason !== undefined) finish(skipped(reason));
    else if (targets.length === 0) finish(withoutMember("target" in fault ? fault.target : "all"));
    else {
      const result = this.#make(fault, targets, finish);
      if (result !== "later") finish(result);
    }
  };

  readonly skip = (fault: Fault, reason: string): void => this.#record(fault, skipped(reason));

  /** A member has reached a moment. It is inside a call to its host, so a kill comes before that call. */
  notice(member: GuestNode, moment: CriticalMoment): void {
    const due = this.#interrupts.isWaiting ? this.#interrupts.count(moment) : undefined;
    if (due === undefined) return;
    const makeAtOnce = (fault: Fault): boolean => {
      const isKill = fault.fault === "kill" || fault.fault === "killAll";
      if (isKill) this.make(fault, () => undefined);
      return isKill;
    };
    this.#interrupts.begin(due, { member: member.name, makeAtOnce });
  }

  /** A disk holds a call of that member. */
  noticeTrap(id: number, member: string): void {
    this.#traps[id]?.({ member, release: () => this.#stage.diskFaults.removeTrap(id) });
  }

  /** A member that got a disk error or a signal just before its repair ends after it, and is started again. */
  noticeLateEnd(member: GuestNode): void {
    if (this.#healed.has(member)) {
      this.#stage.timeline.later(0, () => this.make({ fault: "restart", target: member.name }, () => undefined));
    }
  }

  /** Records the faults that had no observed effect. Call it once, after the last event of the run. */
  conclude(history: readonly HistoryEvent[]): void {
    for (const { fault, result } of this.#idleStalls) this.#record(fault, result);
    const isDurable = this.#stage.plan.checks.includes("durable");
    const { events, checks } = concludeFaults(this.#outcomes, { history, signs: this.#signs(), isDurable });
    for (const event of events) this.#stage.record(event);
    this.checks = checks;
  }

  #signs(): Signs {
    const disks = new Map(this.#members.map(({ name }) => [name, this.#stage.diskUses.of(name)]));
    return { disks, stoppedData: this.#links.stoppedPackets };
  }

  /** No member runs while a fault is made that needs signs, so those before and after it are the same. */
  #outcomeOf(fault: Fault, result: FaultResult, beganMs = this.#stage.nowMs()): Outcome {
    return { fault, result, beganMs, atMs: this.#stage.nowMs(), signs: this.#signs() };
  }

  #record(fault: Fault, result: FaultResult, beganMs?: number): void {
    this.#outcomes.push(this.#outcomeOf(fault, result, beganMs));
    this.#stage.record(faultEventOf(fault.fault, result, this.#stage.nowMs()));
  }

  /** Returns "later" if it will call `done`, and undefined for a fault that records its results itself. */
  #make(fault: Fault, targets: Members, done: (result?: FaultResult) => void): FaultResult | "later" | undefined {
    switch (fault.fault) {
      case "kill":
      case "killAll":
        return kill(targets, fault);
      case "restart":
        return made(startDown(targets));
      case "pause":
        return targets.every((member) => member.pause())
          ? made(targets, "SIGSTOP")
          : skipped("it is down or paused already", namesOf(targets));
      case "resume":
        return made(targets.filter((member) => member.resume()));
      case "terminate":
      case "shutDown":
      case "defragment":
      case "changeRelease":
        for (const member of targets) this.#ask(fault, member, done);
        return "later";
      case "isolate":
      case "clogLinks":
      case "cutOneWay":
      case "partition":
      case "healNetwork":
      case "linkLaw":
      case "slowLinks":
      case "delayLink":
        return this.#makeLinkFault(fault, targets);
      case "slowDisk":
      case "slowFile":
      case "failSync":
      case "failFile":
        for (const { name } of targets) this.#stage.diskFaults.addRule(name, ruleOf(fault));
        if (!("byMs" in fault)) for (const { times } of targets) times.isDiskRepaired = false;
        return made(targets);
      case "fillDisk":
        for (const { machine, times } of targets) {
          machine.disk.tree.freeBytes = 0;
          times.isDiskRepaired = false;
        }
        return made(targets);
      case "mendDisk":
        for (const member of targets) this.#repairDisk(member);
        return made(targets);
      case "clockJump":
        for (const { machine } of targets) machine.clock.jump(fault.byMs);
        return made(targets);
      case "clockDrift":
        for (const { machine } of targets) machine.clock.setDrift(fault.ppm);
        return made(targets);
      case "stall":
        for (const member of targets) this.#stall(fault, member);
        return undefined;
      case "interrupt":
        this.#arm(fault);
        return undefined;
      case "disarmAlarms":
        this.#operator.disarm();
        return made(targets, "NOSPACE alarms are disarmed for some seconds");
      case "enableDowngrade": {
        const [leader] = this.#resolve("leader");
        if (leader === undefined) return withoutMember("leader");
        this.#operator.enableDowngrade(leader, fault.version, done);
        return "later";
      }
      case "addMember":
      case "removeMember":
      case "promoteMember":
      case "transferLeader":
        this.#operator.inTurn((next) => this.#change(fault, next));
        return undefined;
      case "healCore":
        return this.#heal(targets.filter(({ name }) => fault.members.includes(name)));
      case "healAll":
        this.#record(fault, this.#heal(targets));
        // The final reads must know the members.
        this.#operator.inTurn((next) => {
          next();
          done();
        });
        return "later";
      case "copyDisk":
      case "restoreDisk":
      case "rollBackDisk":
      case "wipeDisk":
      case "damageLog":
      case "flipValue":
      case "changeMembers":
      case "failpoint":
      case "silenceConnections":
        throw new Error(`the profile of this world allows ${fault.fault}, which it cannot make`);
      default:
        return unreachable(fault);
    }
  }

  #change(fault: MembershipFault, done: () => void): void {
    const finish = (result: FaultResult): void => {
      this.#record(fault, result);
      done();
    };
    const change = memberChangeOf(fault, (target) => this.#resolve(target)[0]?.name);
    const [[from], [to]] = [this.#resolve("leader"), this.#resolve(change?.transferTo[0] ?? "")];
    if (this.#healed.size > 0) finish(skipped(phaseEnded));
    else if (change === undefined) finish(skipped("there is no such member now"));
    else if (from !== undefined && to !== undefined) this.#operator.transfer({ from, to }, finish);
    else this.#operator.change(change, finish);
  }

  /** The faults that need a member that runs, and take time. */
  #ask(fault: FaultOf<"terminate" | "shutDown" | "defragment" | "changeRelease">, member: GuestNode, done: Done): void {
    const members = [member.name];
    if (member.process === undefined) done(skipped("it is down", members));
    else if (fault.fault === "defragment" && !member.isRunning) done(skipped("it is down or paused", members));
    else if (fault.fault === "defragment") {
      this.#operator.defragment(member, (moment) => this.notice(member, moment), done);
    } else if (fault.fault === "changeRelease") this.#operator.changeRelease(member, fault, done);
    else {
      const peersMs = etcdShutdownMsPerPeer * (this.#members.length - 1);
      const withinMs = fault.fault === "shutDown" ? fault.withinMs + peersMs : terminateWithinMs;
      member.shutDown(withinMs, (exit) => {
        this.noticeLateEnd(member);
        done({ members, ...shutdownResultOf(exit, withinMs) });
      });
    }
  }

  #makeLinkFault(fault: LinkFault, targets: Members): FaultResult {
    const links = this.#links;
    if (fault.fault !== "healNetwork" && this.#members.length === 1) return skipped("a sole member has no links");
    switch (fault.fault) {
      case "isolate":
      case "clogLinks":
        links.block(linksOf(targets), fault.fault === "isolate" ? "cut" : "clogged");
        return made(targets);
      case "cutOneWay":
      case "delayLink": {
        const ends = [...this.#resolve(fault.from), ...this.#resolve(fault.to)];
        if (new Set(ends).size < 2) return skipped("there is no such pair of members");
        const isBetween = (from: GuestNode, to: GuestNode): boolean => from === ends[0] && to === ends[1];
        if (fault.fault === "cutOneWay") links.block(isBetween);
        else links.delay(isBetween, fault.delayMs);
        return made(ends);
      }
      case "partition": {
        // A member that is in no group is cut off from all others.
        const { groups } = fault;
        const isCut = links.block((a, b) => !groups.some((group) => group.includes(a.name) && group.includes(b.name)));
        const detail = groups.map((group) => `{${group.join(", ")}}`).join(" | ");
        return isCut ? { members: groups.flat(), detail } : skipped("all members are in one group");
      }
      case "healNetwork":
        links.heal(everyLink);
        return made([]);
      case "linkLaw":
        links.set(everyLink, settingsOf(fault.law));
        return made([]);
      case "slowLinks":
        links.delay(linksOf(targets), fault.delayMs);
        links.set(linksOf(targets), { bytesPerSecond: fault.bytesPerSecond });
        return made(targets);
      default:
        return unreachable(fault);
    }
  }

  #stall(fault: FaultOf<"stall">, member: GuestNode): void {
    const idle = this.#outcomeOf(fault, skipped("no goroutine passed its sites", [member.name]));
    this.#idleStalls.add(idle);
    beginStall(fault, member, this.#stage, () => {
      if (this.#idleStalls.delete(idle)) this.#outcomes.push(this.#outcomeOf(fault, made([member])));
      this.notice(member, "goroutineStalled");
    });
  }

  #arm(interrupt: Interrupt): void {
    const { after, count } = interrupt;
    const begin = this.#interrupts.arm(interrupt);
    if (isDiskMoment(after))
      this.#stage.diskFaults.addTrap({ ...diskTraps[after], count, id: this.#traps.push(begin) - 1 });
  }

  /** Every disk gets space, because one full disk stops the writes of all members. */
  #heal(healed: Members): FaultResult {
    for (const { interrupt, detail } of this.#interrupts.cancel()) this.skip(interrupt, detail);
    for (const id of this.#traps.keys()) this.#stage.diskFaults.removeTrap(id);
    this.#links.heal((from, to) => healed.includes(from) && healed.includes(to));
    for (const { machine } of this.#members) machine.disk.tree.freeBytes = Number.POSITIVE_INFINITY;
    for (const member of healed) {
      this.#healed.add(member);
      this.#repairDisk(member);
      member.machine.stalls.clear();
      member.resetDrift();
      member.resume();
    }
    startDown(healed);
    if (needsOperator(this.#stage.plan)) this.#operator.disarm();
    return made(healed);
  }

  #repairDisk({ name, machine, times }: GuestNode): void {
    times.isDiskRepaired = true;
    this.#stage.diskFaults.repair(name);
    machine.disk.tree.freeBytes = Number.POSITIVE_INFINITY;
  }

  #resolve(target: FaultTarget): Members {
    const members = this.#members;
    if (target === "all") return members;
    const found = memberOfTarget(target, {
      names: namesOf(members),
      leader: () => leaderAmong(members, ({ belief }) => belief),
      isRunning: (name) => members.some((each) => each.name === name && each.isRunning && each.membership === "now"),
      // The stream depends on the time, so that removing another fault does not change the choice.
      choose: (count) => this.#stage.random.fork(`follower/${Math.floor(this.#stage.nowMs())}`).below(count),
    });
    return members.filter(({ name }) => name === found);
  }
}

type LinkFault = FaultOf<
  "isolate" | "clogLinks" | "cutOneWay" | "partition" | "healNetwork" | "linkLaw" | "slowLinks" | "delayLink"
>;

/** A process that has ended leaves its unsynced data behind, which a power loss still destroys. */
function kill(targets: Members, { powerLoss }: { readonly powerLoss: boolean }): FaultResult {
  const members = targets.filter(({ process, membership }) => process ?? (powerLoss && membership === "now"));
  if (members.length === 0) return skipped("it is down already", namesOf(targets));
  const losses = members.map((member) => member.kill({ powerLoss }));
  return powerLoss ? { ...made(members, losses.join("; ")), powerLoss } : made(members, "SIGKILL");
}

function startDown(members: Members): Members {
  const down = members.filter(({ process, membership }) => process === undefined && membership === "now");
  for (const member of down) member.start();
  return down;
}

function shutdownResultOf(exit: Exit | undefined, withinMs: number): Omit<FaultResult, "members"> {
  if (exit === undefined) return { detail: `SIGTERM; it was killed after ${withinMs} ms`, brokenRule: "shutdown-late" };
  const detail = `SIGTERM; it ended (exit code ${exit.code})`;
  if (orderlyExitCodes.includes(exit.code) || !isCrash(exit.reason)) return { detail };
  return { detail: `${detail}: ${crashReasonIn(exit.lines)}`, brokenRule: "shutdown-error" };
}

function ruleOf(fault: FaultOf<"slowDisk" | "slowFile" | "failSync" | "failFile">): CallRule {
  const pattern = "call" in fault ? patternOf(fault) : allSyncs;
  if ("byMs" in fault) return { ...pattern, delayMs: fault.byMs };
  return { ...pattern, error: "error" in fault ? fault.error : "EIO", once: !fault.persistent };
}
