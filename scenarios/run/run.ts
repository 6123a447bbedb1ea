/*
 * One run of a plan on real programs, in the simulator or in a drill: the load and the faults, the final reads, the checks
 * and the verdict. A world supplies the clock and the machines, and reports each start and end of a process.
 *
 * Call `begin` when the nodes serve, then `carryOut`, and then `result`.
 */

import { checkFlags } from "../check/flags.ts";
import { withRemedies } from "../check/remedies.ts";
import type { CheckResult } from "../check/verdict.ts";
import type { HistoryEvent, HistoryMeta } from "../history/history.ts";
import { procedureEvent } from "../history/procedure.ts";
import { lossChecks } from "../plan/checks.ts";
import { type Fault, isRepair } from "../plan/faults/faults.ts";
import type { LeftOut, Plan } from "../plan/plan.ts";
import type { Mask } from "../secrets/mask.ts";
import type { RunResult } from "../verdict/run-result.ts";
import { tallyOfHistory } from "../verdict/run-tally.ts";
import { verdictOfRun } from "../verdict/run-verdict.ts";
import { checkSituations, situationsOf } from "../verdict/situations.ts";
import type { Untested } from "../verdict/untested.ts";
import { takesWrite } from "./audited.ts";
import { assertBalance, partsLeftOut } from "./balance.ts";
import { type CheckpointWorld, problemAtCheckpoint } from "./checkpoint.ts";
import type { Results } from "./checks/conclusion.ts";
import { isAllowedExit } from "./checks/crashes.ts";
import type { Offers, RunEnd } from "./checks/row.ts";
import { RunChecks } from "./checks/run-checks.ts";
import { nodeChecksOf } from "./checks/table.ts";
import type { NodeEvent } from "./events.ts";
import { settled } from "./excuses/allowed-errors.ts";
import { sumExcused } from "./excuses/ledger.ts";
import { statusText } from "./exit.ts";
import { faultEventOf } from "./faults/fault-effect.ts";
import { FaultLog, type LogWorld } from "./faults/fault-log.ts";
import { Faults } from "./faults/faults.ts";
import type { FaultCycle, Machines } from "./faults/machines.ts";
import type { TableWorld } from "./faults/makers/maker.ts";
import { withOpenEnd } from "./faults/paced-faults.ts";
import { News, waitsForNews } from "./logs/news.ts";
import type { NodeLogs } from "./logs/node-logs.ts";
import { type PlanOutcome, PlanRunner, type PlanWorld } from "./plan-runner.ts";
import { type End, ProcessEnds } from "./process-ends.ts";
import { isCrash } from "./process-exit.ts";
import type { BesideLoad, MakeFault, Server } from "./server.ts";
import { Recorder } from "./session/recorder.ts";
import { Supervisor } from "./supervisor.ts";
import { atOnce, Signal, type Work, waitFor } from "./work.ts";

export interface RunWorld
  extends Pick<TableWorld, "nowMs" | "later" | "launch" | "missed">,
    Pick<LogWorld, "signs">,
    Pick<PlanWorld, "broken"> {
  /** The world passes the lines of the nodes on to it. Absent: it cannot read them. */
  readonly logs?: NodeLogs | undefined;
  /** Receives each event of the history before the next one happens. */
  readonly sink?: (event: HistoryEvent) => void;
  /** For the texts that the run changes before its result is masked. Absent: there are no secrets. */
  readonly mask?: Mask;
  machinesOf(run: Run): Machines;
  /** Lets the world act before and after each fault. */
  aroundFault?(fault: Fault, making: Work): Work;
  /** Runs a fault that begins beside those of the plan, in a world whose healing must wait for it. */
  track?(making: Work<unknown>): Work<unknown>;
  readonly offers: Pick<Offers, "activity" | "holdings">;
  /** Runs the work of the checks after the plan, if all nodes serve and none has failed. Absent: it is left out. */
  readonly inspect?: ((work: Work) => Work) | undefined;
}

/** The first event of the history, without what the run knows itself. */
export type Origin = Pick<HistoryMeta, "world" | "target" | "tested" | "startRevision" | "promises">;

/** What the world has found out when the run is over. */
export interface WorldFindings {
  /** The checks of the plan. A drill runs them on another thread. */
  readonly ofHistory: readonly CheckResult[];
  /** The checks that only this world has. They must include `run-complete` unless the run is complete. */
  readonly ofWorld: readonly CheckResult[];
  /** What this world cannot see of the checks that it has. */
  readonly untested?: readonly Untested[];
  /** Returns the functions in which a node is blocked. Only the simulator knows them. */
  readonly blockedIn?: (name: string) => readonly string[];
  readonly installedSnapshots?: number | undefined;
  /** Withdraws the violations that this world cannot prove, for example because the machine was too busy. */
  readonly revise?: (checks: readonly CheckResult[]) => readonly CheckResult[];
}

const withoutStoreFile = { lack: "it needs a store file", doesNotApply: true } as const;

export class Run {
  readonly plan: Plan;
  readonly recorder: Recorder;
  readonly log: FaultLog;
  readonly ends = new ProcessEnds();
  readonly table: Faults;
  /** Undefined until the final reads and the work beside the load have ended. */
  outcome: PlanOutcome | undefined;
  readonly #server: Server;
  readonly #world: RunWorld;
  /** Undefined if the world has not started the nodes. */
  readonly #machines: Machines | undefined;
  readonly #cycle: FaultCycle | undefined;
  readonly #checks: RunChecks;
  readonly #supervisor: Supervisor;
  readonly #interruption = new Signal();
  /** The history has the events of the second phase only, and the crashes of the third. */
  #phase: "start" | "plan" | "afterPlan" = "start";
  #runner: PlanRunner | undefined;
  #areFaultsOver = false;
  #beside: BesideLoad | undefined;
  /** Set if a checkpoint has failed. */
  #droppedRounds: Untested | undefined;
  #faultChecks: readonly CheckResult[] = [];
  /** Set if the checks of the nodes have ended before the run. */
  #ofNodes: Results | undefined;

  constructor(plan: Plan, server: Server, world: RunWorld) {
    this.plan = plan;
    this.#server = server;
    this.#world = world;
    this.recorder = new Recorder({ plan, sink: world.sink });
    this.log = new FaultLog({ ...world, record: this.record });
    const makeFault: MakeFault = (fault) => world.track?.(this.makeFault(fault)) ?? this.makeFault(fault);
    this.#supervisor = new Supervisor(world.later, (target) => world.launch(makeFault({ fault: "restart", target })));
    const machines = world.machinesOf(this);
    this.table = new Faults(machines, this.log, { ...world, makeFault, server: server.audited });
    this.#machines = machines.areForeign ? undefined : machines;
    this.#cycle = machines.cycle;
    this.#checks = this.#beginChecks(machines);
  }

  get hasBegun(): boolean {
    return this.#phase !== "start";
  }

  /** The run has carried out its whole plan. */
  get isComplete(): boolean {
    return this.outcome?.interrupted === false;
  }

  /** Drops an event that comes before or after the plan. */
  readonly record = (event: HistoryEvent): void => {
    if (this.#phase === "plan") this.recorder.record(event);
  };

  /** Passes an event on to the checks. */
  note(event: NodeEvent): void {
    this.#checks.note(event);
  }

  /** Lets the checks measure the nodes before any call or fault. Call it before `begin`. */
  beforePlan(): Work {
    return this.#checks.enter("beforePlan");
  }

  /** Begins the history. @param running the nodes that serve */
  begin(origin: Origin, running: readonly string[]): void {
    const { scenario, seed } = this.plan;
    this.#phase = "plan";
    this.#server.ownCheck?.begin(this.#world.nowMs);
    const { names: members, groups } = this.#server;
    this.record({ type: "meta", format: 1, scenario, seed, ...origin, members, ...(groups && { groups }) });
    for (const name of running) this.started(name, "serves clients");
  }

  started(member: string, detail = "process started"): void {
    this.ends.started(member);
    this.#supervisor.started(member);
    this.#world.logs?.started(member);
    this.record({ type: "life", atMs: this.#world.nowMs(), member, event: "started", detail });
  }

  ended(member: string, given: End): void {
    if (this.hasEndedChecks) {
      this.ends.ended(member, given);
      return;
    }
    const atMs = this.#world.nowMs();
    const isStranded = given.reason === "prematureJoin" && this.#machines?.operator?.repeatJoin(member) !== true;
    const end: End = isStranded ? { ...given, reason: "crash" } : this.#supervise(member, given);
    const byItself = end.reason !== "killed" && !end.wasAsked;
    const event = {
      type: "life",
      atMs,
      member,
      event: "ended",
      detail: statusText(end.status),
      ...(byItself && { byItself }),
    } as const;
    if (this.#phase === "afterPlan" && isCrash(end.reason)) this.recorder.record(event);
    else this.record(event);
    this.ends.ended(member, end);
    this.note({ type: "ended", node: member, end, atMs });
    if (this.#phase === "afterPlan" && end.reason === "supervised") {
      // A loop of allowed exits is a violation, whose report needs this end in the history.
      const violations = this.#checks.results(this.#end).checks.flatMap((check) => check.violations);
      if (violations.some((it) => it.member === member && it.endedAtMs === atMs)) this.recorder.record(event);
    }
    this.table.noticeEnd(member, end.reason);
  }

  readonly makeFault: MakeFault = (fault) => {
    const making = this.#checks.aroundFault(this.#make(fault));
    return this.#world.aroundFault?.(fault, making) ?? making;
  };

  /** Ends the plan early and in order. */
  readonly interrupt = this.#interruption.abort;

  /** @param given replaces the run's own plan, after a program has made the calls and faults of the first phase */
  *carryOut(given = this.plan): Work {
    const plan = this.#cycle === undefined ? given : withOpenEnd(given);
    const { inspect, nowMs, signs } = this.#world;
    const faults = this.log.expect(plan);
    const beside = this.#server.besideLoad?.(this.makeFault, 0);
    this.#beside = beside;
    if (waitsForNews(plan)) this.#followLogs();
    const { ownLoad } = this.#server;
    const outcome = yield* ownLoad
      ? this.#driveOwn(ownLoad.drive(this, faults))
      : this.#drive({ plan: { ...plan, faults }, recorder: this.recorder, nowMs }, beside);
    this.#machines?.recordIdleFaults?.();
    const isDurable = this.plan.checks.some((name) => lossChecks.includes(name));
    this.#faultChecks = this.log.conclude({ history: this.recorder.history, signs: yield* signs(), isDurable });
    this.#phase = "afterPlan";
    const isHealthy = !outcome.interrupted && outcome.missing.length === 0;
    const beforeRestarts = this.#unlessFailed(isHealthy ? this.#checks.enter("beforeRestarts") : undefined);
    if (beside !== undefined) yield* beside.end({ isHealthy, beforeRestarts });
    this.outcome = outcome;
    const wasInterrupted = this.#interruption.isAborted;
    yield* this.#unlessFailed(isHealthy ? inspect?.(this.#checks.afterPlan(this.#end)) : undefined);
    if (this.#interruption.isAborted && !wasInterrupted) this.outcome = { ...outcome, interrupted: true };
    const mayStudy = isHealthy && !this.ends.hasCrashes;
    yield* this.#unlessFailed(
      mayStudy ? this.#machines && this.#server.study?.(plan, this.#machines, this.#endChecks) : undefined,
    );
  }

  /** Whether the nodes may now fail without a consequence for the verdict. */
  get hasEndedChecks(): boolean {
    return this.#ofNodes !== undefined;
  }

  readonly #endChecks = (): void => {
    this.#ofNodes = this.#resultsOfNodes();
  };

  #resultsOfNodes(): Results {
    this.#world.logs?.close();
    return this.#checks.results(this.#end);
  }

  /** Runs a plan on the nodes as they are, without a history. Repetitions count from 1. */
  *repeat(plan: Plan, repetition: number): Work {
    const { nowMs } = this.#world;
    const zeroMs = nowMs();
    const beside = this.#server.besideLoad?.(this.makeFault, repetition);
    const load = { plan, recorder: new Recorder({ plan }), nowMs: () => nowMs() - zeroMs };
    const { missing } = yield* this.#drive(load, beside);
    if (beside !== undefined) yield* beside.end({ isHealthy: missing.length === 0, beforeRestarts: atOnce() });
  }

  /** Ends all calls after an error. */
  close(): void {
    this.#runner?.close();
  }

  /** @throws Error if a complete run has lost track of a part of its plan */
  result(found: WorldFindings): Omit<RunResult, "world" | "target" | "wallMs"> {
    const { plan, isComplete } = this;
    const { history } = this.recorder;
    const situations = situationsOf(history, found.installedSnapshots);
    const { logs } = this.#world;
    const ofNodes = this.#ofNodes ?? this.#resultsOfNodes();
    const all = [
      ...(this.#server.ownCheck?.checks(history) ?? []),
      ...found.ofHistory.filter(this.#checks.isWanted),
      ...(this.#server.ownLoad?.checks() ?? []),
      ...ofNodes.checks,
      ...(this.#beside?.checks() ?? []),
      ...(isComplete ? this.#faultChecks : []),
      ...found.ofWorld,
      ...checkFlags(history),
      ...(plan.meets === undefined || !isComplete ? [] : [checkSituations(plan.meets, situations)]),
    ].map(this.#withRemedies);
    const explained = logs?.explainHalts(all, found.blockedIn) ?? all;
    const checks = found.revise?.(explained) ?? explained;
    const untested = [this.#server, this.#server.ownLoad, ofNodes, this.#beside, found]
      .flatMap((each) => each?.untested ?? [])
      .concat(this.#server.doubtsAfter?.(history) ?? [])
      .map((entry) => settled(entry, this.#server.allowedErrors, this.#world.mask ?? String));
    if (this.#droppedRounds !== undefined) untested.push(this.#droppedRounds);
    const leftOut = [...(plan.leftOut ?? []), ...(isComplete ? [] : checksCutOff(plan, checks))];
    const verdict = verdictOfRun({
      ...{ checks, history, plan: { ...plan, leftOut } },
      untested: [...untested, ...(isComplete ? partsLeftOut(plan, [...checks, ...untested]) : [])],
    });
    const [counted, machines] = [[...this.ends.running], this.#machines];
    const running = { counted, seen: machines?.names.filter((name) => machines.stateOf(name) !== "down") ?? counted };
    if (isComplete) assertBalance({ plan, ...verdict, openFaults: this.log.open, running });
    const { ownLoad } = this.#server;
    const excused = ownLoad ? ownLoad.excused(ofNodes.excused) : sumExcused([ofNodes.excused]);
    return {
      ...{ scenario: plan.scenario, seed: plan.seed, plan, history, ...verdict, situations },
      ...(excused && { excused }),
      ...(this.#server.baseline && { baseline: this.#server.baseline }),
      tally: tallyOfHistory(history, this.log.sources),
      operations: history.filter(({ type }) => type === "call").length,
    };
  }

  /** Whether the node has crashed, and only a fault of the plan would start it again. */
  staysDown(name: string): boolean {
    return this.ends.hasCrashed(name) && !this.#supervisor.isRestarting(name);
  }

  /**
   * Lets the node of a store restart after a crash or an allowed exit, and returns its end with that excuse. A folder starts
   * its services itself. A member of etcd waits for the next healing, because its operator may be replacing it.
   */
  #supervise(name: string, given: End): End {
    const { audited } = this.#server;
    const isOfStore = audited !== undefined && this.#machines !== undefined && this.#machines.operator === undefined;
    if (!isOfStore || this.#phase === "start" || given.wasAsked || !isCrash(given.reason)) return given;
    const isAllowed = isAllowedExit(given, this.#excepts);
    const end: End = isAllowed ? { ...given, reason: "supervised" } : given;
    if (isAllowed || (audited.survivesKills && this.#phase === "plan")) this.#supervisor.ended(name, end.reason);
    return end;
  }

  readonly #excepts = (name: string): boolean =>
    this.#server.exceptions?.some((entry) => entry.kind === "check" && entry.name === name) === true;

  #driveOwn(load: Work): Work<PlanOutcome> {
    return waitFor((ended) => {
      this.#world.launch(load, () => ended({ missing: [], interrupted: false }));
      this.#interruption.listen(() => ended({ missing: [], interrupted: true }));
    });
  }

  #drive(load: Pick<PlanWorld, "plan" | "recorder" | "nowMs">, beside: BesideLoad | undefined): Work<PlanOutcome> {
    const { later, launch, broken } = this.#world;
    const [server, table] = [this.#server, this.table];
    const members = server.calledNames ?? server.names;
    const isAudited = this.#phase === "plan";
    const procedure = this.#cycle?.procedure;
    const recordStep = (detail: string): void =>
      this.record(faultEventOf(procedureEvent, { members: [], detail }, load.nowMs()));
    return waitFor((ended) => {
      const runner = new PlanRunner({
        ...{ ...load, finalReads: server.finalReads, members, later, ended, broken },
        clientsOf: ({ user }) => server.clientsOf(user),
        servesClients: (position) => this.isAsked(server.names.indexOf(members[position] ?? "")),
        isDamaged: table.isDamaged,
        progressWrite: server.progressWrite,
        makeFault: (fault, done) => launch(this.#makeInTurn(fault), () => done()),
        afterFinalReads: isAudited ? (answer) => launch(this.#checks.afterFinalReads(), answer) : undefined,
        checkpoint: isAudited ? (read, answer) => launch(this.#checkpoint(read), answer) : undefined,
        dropFaults: this.log.drop,
        missed: isAudited ? this.#world.missed : undefined,
        takesWrite: this.#writeAtAll(members),
        skipFault: this.log.skip,
        cycle: this.#cycle,
        procedure: procedure && ((done) => launch(procedure(recordStep), done)),
        faultsEnded: () => {
          this.#areFaultsOver = true;
          table.endPhase();
          beside?.endFaults?.();
        },
        allServe: (answer) => launch(server.allServe(), answer),
      });
      this.#runner = runner;
      runner.begin();
      this.#interruption.listen(() => runner.interrupt());
    });
  }

  *#checkpoint(read: CheckpointWorld["read"]): Work<boolean> {
    const problem = yield* problemAtCheckpoint({
      ...this.#world,
      read,
      limitMs: this.plan.phases.progressBoundMs,
      server: this.#server,
      isAsked: (node) => this.isAsked(node),
      hasCrashes: () => this.ends.downByCrash.some((name) => this.staysDown(name)),
      audit: () => this.#checks.atCheckpoint(),
    });
    if (problem === undefined) {
      this.#supervisor.beginRound();
      return true;
    }
    this.#droppedRounds = { kind: "situation", name: "later rounds", reason: `${problem} after an earlier round` };
    return false;
  }

  /** Undefined if the server has no write outside the history. */
  #writeAtAll(members: readonly string[]): PlanWorld["takesWrite"] {
    const { audited, names } = this.#server;
    if (audited === undefined || audited.whyNoWrite !== undefined) return undefined;
    return () =>
      takesWrite(
        audited,
        members.map((name) => names.indexOf(name)),
      );
  }

  /** Whether the final reads include that node. Those of a crashed node would only delay the verdict. */
  isAsked(position: number): boolean {
    const name = this.#server.names[position] ?? "";
    const isGone = this.staysDown(name) || this.table.refusesDamage(name) || this.#cycle?.isAway(name) === true;
    return this.#server.servesClients?.(position) !== false && !isGone;
  }

  #followLogs(): void {
    const [{ logs, nowMs }, news] = [this.#world, new News()];
    if (logs === undefined) return;
    logs.onLine = (node, line) => {
      if (!news.isNew(node, line, nowMs())) return;
      this.#runner?.noticeNews(node);
      this.table.notice("newLineLogged", { member: node });
    };
  }

  #beginChecks(machines: Machines): RunChecks {
    const { nowMs, later, launch, logs, missed = () => atOnce() } = this.#world;
    const { names, audited, exceptions = [] } = this.#server;
    const { phases } = this.plan;
    // An audit pauses and kills nodes beside the plan.
    const audits = machines.areForeign ? [] : (this.plan.audits ?? []);
    const seesEnds = !machines.areForeign || logs !== undefined;
    const offers: Offers = {
      machines: seesEnds
        ? machines
        : { lack: "Faultline has not started these nodes, so it cannot see their processes" },
      logs: logs ?? { lack: "Faultline cannot read the logs of these nodes" },
      server: audited ?? { lack: "Faultline cannot ask this server for its leader and for a write of its own" },
      writer: this.#server.writer ?? { lack: "it needs the calls of a store file", doesNotApply: true },
      ...(this.#server.states ?? { raft: withoutStoreFile, invariants: withoutStoreFile }),
      ...this.#world.offers,
    };
    const run = {
      names,
      boundMs: phases.progressBoundMs,
      nowMs,
      later,
      launch,
      missed,
      makeFault: this.makeFault,
      isInterrupted: () => this.#interruption.isAborted,
      outcomes: () => this.log.outcomes,
      isRestarting: this.#supervisor.isRestarting,
      excepts: this.#excepts,
      isDamaged: this.table.isDamaged,
    };
    return new RunChecks(run, { offers, audits, exceptions, rows: nodeChecksOf(this.plan) });
  }

  get #end(): RunEnd {
    return { history: this.recorder.history, outcome: this.isComplete ? this.outcome : undefined };
  }

  /** Makes a fault of the plan, or its healing. */
  *#makeInTurn(fault: Fault): Work {
    const mayGoOn = (yield* this.#checks.mayGoOn()) || isRepair(fault);
    if (this.#areFaultsOver) this.#checks.beforeHealing();
    if (mayGoOn) yield* this.makeFault(fault);
    else this.log.skip(fault, "the cluster had stopped taking writes before its turn");
  }

  *#make(fault: Fault): Work {
    yield* this.table.make(fault);
  }

  /** The calls of a node that does not serve pile up, which is no leak. A failed exercise may leave it in any state. */
  *#unlessFailed(work: Work | undefined): Work {
    const hasCrashes = this.ends.downByCrash.length > 0;
    const hasFailed = hasCrashes || this.#beside?.checks().some(({ verdict }) => verdict === "violated");
    if (work !== undefined && !hasFailed) yield* work;
  }

  readonly #withRemedies = (check: CheckResult): CheckResult =>
    withRemedies(
      check,
      (violation) => this.#server.advised?.(check.name, violation, this.recorder.history) ?? violation,
    );
}

const checksCutOff = (plan: Plan, made: readonly CheckResult[]): LeftOut[] =>
  plan.checks
    .filter((name) => !made.some((check) => check.name === name))
    .map((name) => ({ kind: "check", name, reason: "the run ended before its history was complete" }));
