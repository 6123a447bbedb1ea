/*
 * Runs one plan against members that it reaches through clients. The phase schedule decides when clients, watches and
 * faults act; faults are made one after the other. The world supplies the time, the clients and the faults.
 */

import { unreachable } from "../../core/index.ts";
import { defaultCheckOptions } from "../check/context.ts";
import type { Violation } from "../check/verdict.ts";
import type { Later } from "../later.ts";
import { isRepair, type PlannedFault } from "../plan/faults/faults.ts";
import type { PlannedClient } from "../plan/plan.ts";
import type { Untested } from "../verdict/untested.ts";
import type { CheckpointWorld } from "./checkpoint.ts";
import { ClientLinks, type LinkOptions } from "./clients/client-links.ts";
import { PlannedSessions } from "./clients/sessions.ts";
import { type FaultWorld, makePacedFaults } from "./faults/paced-faults.ts";
import { patientWriterOf, type WriterWorld } from "./patient-writer.ts";
import { type OnMissedLimit, patience } from "./run-on.ts";
import { callMsOf, type FinalReads } from "./session/final.ts";
import { type PhaseOutput, PhaseSchedule } from "./session/phase-schedule.ts";
import { steadyClients } from "./steady-clients.ts";
import { launch, sleep, type Work, waitFor } from "./work.ts";

export interface PlanWorld extends FaultWorld, WriterWorld, Pick<LinkOptions, "clientsOf"> {
  /** Names in the order of the clients. A cluster that was running before can have fewer members than the plan. */
  readonly members: readonly string[];
  /** Whether the final reads include the member at that position. */
  readonly servesClients: (member: number) => boolean;
  /** Whether a fault has damaged the member's files. It may then refuse the final reads, but not lack a write. */
  readonly isDamaged?: (name: string) => boolean;
  /** The fault phase is over, and its healing follows. A `healAll` among the faults of the plan does not end it. */
  readonly faultsEnded?: () => void;
  /** Takes the place of the plan's faults. The fault phase ends with it. */
  readonly procedure?: ((done: () => void) => void) | undefined;
  /** Runs after each round, and answers whether the next one may begin. Absent: it may. */
  readonly checkpoint?: ((read: CheckpointWorld["read"], answer: (isHealthy: boolean) => void) => void) | undefined;
  /** Receives the faults of the rounds that do not take place. */
  readonly dropFaults?: (faults: readonly PlannedFault[]) => void;
  /** Runs after the final reads, and answers with the nodes that it has restarted. If there are any, the reads are repeated. */
  readonly afterFinalReads?: ((answer: (restarted: readonly string[]) => void) => void) | undefined;
  /** Gets the limits for progress and for the final reads. Absent: the run goes on at once. */
  readonly missed?: OnMissedLimit | undefined;
  /** Makes a write that the history does not record. Only `missed` needs it. */
  readonly takesWrite?: (() => Work<boolean>) | undefined;
  /** Called once. The runner has ended its calls, and its remaining timers do nothing. */
  readonly ended: (outcome: PlanOutcome) => void;
  /** Receives an error that the runner's own code threw. Absent: the caller of a timer or handler gets it. */
  readonly broken?: ((error: unknown) => void) | undefined;
}

export interface PlanOutcome {
  /** Final reads without an answer. */
  readonly missing: readonly Violation[];
  readonly interrupted: boolean;
  /** The damaged members that gave no final reads. Absent: there are none. */
  readonly untested?: readonly Untested[];
}

interface EndOfReads {
  readonly hasGaps: boolean;
  readonly isStale: boolean;
}

/** Interval of the checks for calls in flight and for watches that catch up. */
const drainCheckMs = 10;
const catchUpMsMax = 120_000;
/** Silence after which a watch counts as caught up, if its range or filter leaves that unknown. */
const caughtUpAfterMs = 400;
/** Silence after which a watch that is behind counts as stuck. The watch check allows a little less. */
const stuckAfterMs = defaultCheckOptions.watchDelayMs + 500;

/** If a repair with a cycle takes longer, the plan's clients keep their remaining calls for the next fault. */
const plannedLoadInRepairMs = 2_000;
const heldCallCheckMs = 100;

export class PlanRunner {
  readonly #world: PlanWorld;
  readonly #schedule: PhaseSchedule;
  readonly #links: ClientLinks;
  readonly #sessions: PlannedSessions;
  #clients: readonly PlannedClient[];
  #pausedAtMs: number | undefined;
  /** From when the current repair holds the planned calls back, and how long the earlier repairs have done so. */
  readonly #held = { fromMs: Number.POSITIVE_INFINITY, totalMs: 0 };
  /** Faults, and the final reads after them. The first one is in progress. */
  readonly #jobs: ((done: () => void) => void)[] = [];
  #missing: readonly Violation[] = [];
  /** It counts even if the node has recovered by the end of the run. */
  #missingAtCheckpoint: readonly Violation[] = [];
  #untested: readonly Untested[] = [];
  #onFinalReads: ((end: EndOfReads) => void) | undefined;
  #isOpen = true;
  #hasEndedFaults = false;
  readonly #patientWriterAfter: ReturnType<typeof patientWriterOf>;

  constructor(world: PlanWorld) {
    const { plan, members, recorder, nowMs, clientsOf, servesClients } = world;
    this.#world = world;
    this.#clients = plan.clients;
    this.#patientWriterAfter = patientWriterOf(world);
    const isPaced = plan.phases.awaitsRestarts === true;
    this.#schedule = new PhaseSchedule({
      plan: isPaced ? { ...plan, faults: [] } : plan,
      recorder,
      awaitsRepairs: true,
    });
    this.#links = new ClientLinks({ clientsOf, nowMs, handle: this.#handle });
    this.#sessions = new PlannedSessions({
      ...{ plan, members, recorder, links: this.#links },
      world: {
        nowMs,
        servesClients,
        dueMsOf: (plannedMs) => {
          if (nowMs() >= this.#held.fromMs) return nowMs() + heldCallCheckMs;
          const heldMs = plannedMs < plan.phases.safetyMs ? this.#held.totalMs : 0;
          return this.#schedule.dueMsOf(plannedMs + heldMs, nowMs());
        },
        wakeAt: (caller, atMs) => this.#later(atMs - nowMs(), () => this.#sessions.wake(caller)),
        finalFinished: (missing, isStale) => {
          this.#noteFinalReads(missing);
          this.#onFinalReads?.({ hasGaps: missing.length > 0, isStale: isStale === true });
        },
      },
    });
  }

  begin(): void {
    const { plan, nowMs, cycle, members, procedure } = this.#world;
    if (plan.phases.awaitsRestarts === true) {
      const own = { later: this.#later, makeFault: this.#makePacedFault, isOver: () => this.#hasEndedFaults };
      const makeFaults = procedure ?? ((done) => makePacedFaults(plan, { ...this.#world, ...own }, done));
      this.#inTurn((done) =>
        makeFaults(() => {
          done();
          if (plan.phases.faultsMs === undefined) return;
          this.endFaults();
          // The calls that measure progress are due earlier now.
          this.#sessions.start();
        }),
      );
    }
    this.#carryOut(this.#schedule.wake(nowMs()));
    this.#sessions.start();
    if (cycle === undefined || (plan.faults.length === 0 && procedure === undefined)) return;
    for (const { client, nextCall } of steadyClients(this.#world, members.length, cycle.slowness))
      this.#sessions.startClient(client, nextCall);
  }

  readonly #makePacedFault: FaultWorld["makeFault"] = (fault, done) => {
    const [{ nowMs, cycle, makeFault }, held] = [this.#world, this.#held];
    if (cycle !== undefined && isRepair(fault)) held.fromMs = nowMs() + plannedLoadInRepairMs;
    makeFault(fault, () => {
      held.totalMs += Math.max(0, nowMs() - held.fromMs);
      held.fromMs = Number.POSITIVE_INFINITY;
      done();
    });
  };

  /** Starts no more calls, and calls `done` when none is in flight. Watches continue. */
  pauseClients(done: () => void): void {
    this.#pausedAtMs ??= this.#world.nowMs();
    this.#sessions.pauseClients();
    if (this.#sessions.haveClientsFinished) done();
    else this.#later(drainCheckMs, () => this.pauseClients(done));
  }

  /** Makes the calls that were not due before the pause, later by its length. Does nothing without a pause. */
  resumeClients(): void {
    const pausedAtMs = this.#pausedAtMs;
    if (pausedAtMs === undefined) return;
    this.#pausedAtMs = undefined;
    const pauseMs = this.#world.nowMs() - pausedAtMs;
    this.#clients = this.#clients.map((planned) => ({
      ...planned,
      client: this.#world.recorder.freshClient(),
      calls: planned.calls
        .filter(({ atMs }) => atMs > pausedAtMs)
        .map((call) => ({ ...call, atMs: call.atMs + pauseMs })),
    }));
    for (const client of this.#clients) this.#sessions.startClient(client);
  }

  /** That member has logged something new. */
  noticeNews(member: string): void {
    this.#handle(() => this.#sessions.noticeNews(this.#world.members.indexOf(member)));
  }

  /** Ends the fault phase now instead of at its planned time. */
  endFaults(): void {
    this.#hasEndedFaults = true;
    this.#handle(() => this.#carryOut(this.#schedule.endFaults(this.#world.nowMs())));
  }

  /** Ends the run now, and lets its sessions record their ends. */
  interrupt(): void {
    this.#handle(() => {
      this.#sessions.pauseClients();
      this.#end({ interrupted: true });
    });
  }

  /** Ends all calls now. Nothing more is recorded, and `ended` is not called. */
  close(): void {
    this.#isOpen = false;
    this.#links.close();
  }

  readonly #handle = (work: () => void): void => {
    if (!this.#isOpen) return;
    try {
      work();
    } catch (error) {
      if (this.#world.broken === undefined) throw error;
      this.#world.broken(error);
    }
  };

  /** Rounds up, so that a coarse clock has reached the time. */
  readonly #later: Later = (delayMs, work) =>
    this.#world.later(Math.max(0, Math.ceil(delayMs)), () => this.#handle(work));

  #inTurn(job: (done: () => void) => void): void {
    const next = (): void =>
      this.#handle(() => {
        this.#jobs.shift();
        this.#jobs[0]?.(next);
      });
    if (this.#jobs.push(job) === 1) job(next);
  }

  readonly #wake = (): void => {
    const { nowMs } = this.#world;
    this.#carryOut(this.#schedule.wake(nowMs()));
    const writer = this.#patientWriterAfter(this.#schedule.withoutProgressMs(nowMs()));
    if (writer !== undefined) this.#sessions.startClient(writer);
  };

  #checkpoint(done: () => void): void {
    const { plan, recorder, nowMs, checkpoint = (_, answer) => answer(true), dropFaults } = this.#world;
    const { safetyMs } = plan.phases;
    const end = (isHealthy: boolean): void => {
      const dropped = this.#schedule.endCheckpoint(nowMs(), isHealthy);
      if (!isHealthy) {
        dropFaults?.(dropped);
        this.#sessions.pauseClients();
        for (const planned of this.#clients) {
          const calls = planned.calls.filter(({ atMs }) => atMs >= safetyMs);
          if (calls.length > 0) this.#sessions.startClient({ ...planned, client: recorder.freshClient(), calls });
        }
      }
      this.#later(0, this.#wake);
      this.#sessions.start();
      done();
    };
    checkpoint(
      () => this.#readsSome(),
      (isHealthy) => this.#handle(() => end(isHealthy)),
    );
  }

  *#readsSome(): Work<boolean> {
    // The expected answers come from the history so far, so a write in flight would look like a wrong answer.
    while (this.#sessions.hasCallsInFlight) yield* sleep(this.#later, drainCheckMs);
    const { isStale } = yield* this.#read(undefined, { isCheckpoint: true });
    this.#missingAtCheckpoint = this.#missing;
    return this.#missing.length === 0 && !isStale;
  }

  *#finalPhase(): Work {
    const { plan, recorder, nowMs, missed, takesWrite, afterFinalReads } = this.#world;
    const { progressAfterMs, repairedAtMs } = this.#schedule;
    if (missed && takesWrite && progressAfterMs === undefined) {
      yield* missed({
        rule: "no-progress",
        sinceMs: repairedAtMs,
        limitMs: plan.phases.progressBoundMs,
        attempt: takesWrite,
      });
    }
    let reads = yield* this.#readInTime();
    // Each further series of reads would wait for the same answer until its time limit.
    while (afterFinalReads !== undefined && !reads.hasGaps && !reads.isStale) {
      const restarted = yield* waitFor<readonly string[]>((done) =>
        afterFinalReads((nodes) => this.#handle(() => done(nodes))),
      );
      if (restarted.length === 0) break;
      reads = yield* this.#readInTime(restarted);
    }
    // Watches have nothing to catch up with at a member that is broken.
    this.#endAfterWatches(reads.hasGaps ? 0 : recorder.revisions.newest, nowMs());
  }

  *#readInTime(restarted?: readonly string[]): Work<EndOfReads> {
    const { plan, nowMs, missed } = this.#world;
    const sinceMs = nowMs();
    const reads = yield* this.#read(restarted);
    const [first] = this.#missing;
    if (missed && first) {
      yield* missed({
        rule: first.rule,
        sinceMs,
        limitMs: plan.phases.progressBoundMs,
        attempt: () => this.#readsAll(),
      });
    }
    return reads;
  }

  *#readsAll(): Work<boolean> {
    const { isStale } = yield* this.#read(undefined, { timeFactor: patience });
    return this.#missing.length === 0 && !isStale;
  }

  /** Another store may need as long for each of its nodes as for its first write. */
  #read(restarted: readonly string[] | undefined, { timeFactor = 1, isCheckpoint = false } = {}): Work<EndOfReads> {
    const world = this.#world;
    const mustAgree = world.plan.audits?.includes("agreement");
    // Any member may forward its calls to a node that serves no clients, so all are read after such a restart.
    const positions = restarted?.map((name) => world.members.indexOf(name));
    const how: FinalReads = {
      ...world.finalReads,
      callMs: timeFactor * callMsOf(world.finalReads),
      ...(world.plan.audits?.includes("checkpoints") && {
        ofRounds: isCheckpoint ? "checkpoint" : "end",
      }),
      // A plan without audits begins its reads at the first member, as when it was recorded.
      ...(world.plan.audits === undefined && { likelyLeader: undefined }),
      ...{ mustAgree, restarted: positions?.includes(-1) ? undefined : positions },
    };
    return waitFor((done) => {
      this.#onFinalReads = done;
      this.#sessions.beginFinal(how, how.keyByKey && world.plan.phases.progressBoundMs);
    });
  }

  #carryOut(outputs: readonly PhaseOutput[]): void {
    const { nowMs, makeFault } = this.#world;
    for (const output of outputs) {
      switch (output.type) {
        case "fault":
          this.#inTurn((done) => {
            const isHealing = output.fault === this.#schedule.healing;
            if (isHealing) this.#world.faultsEnded?.();
            makeFault(output.fault, () => {
              if (isHealing) this.#schedule.repaired(nowMs());
              done();
            });
          });
          break;
        case "checkpoint":
          this.#inTurn((done) => this.#checkpoint(done));
          break;
        case "stopClients":
          this.#sessions.stopClients();
          break;
        case "beginFinal":
          // Wait for the faults: a membership change can take long, and healing follows it.
          this.#inTurn(() => launch(this.#finalPhase()));
          break;
        case "endRun":
          this.#end({ interrupted: false });
          break;
        case "wakeAt":
          this.#later(output.atMs - nowMs(), this.#wake);
          break;
        default:
          unreachable(output);
      }
    }
  }

  /** Ends the run when no watch is still receiving old events. Otherwise a slow machine would make it look stuck. */
  #endAfterWatches(revision: number, sinceMs: number): void {
    const nowMs = this.#world.nowMs();
    const isCatchingUp = this.#sessions.watches.some(([caller, session]) => {
      const silentMs = nowMs - Math.max(sinceMs, this.#links.lastEventMsOf(caller));
      return !session.hasSeen(revision) && silentMs < (session.seesEveryRevision ? stuckAfterMs : caughtUpAfterMs);
    });
    if (isCatchingUp && nowMs < sinceMs + catchUpMsMax) {
      this.#later(drainCheckMs, () => this.#endAfterWatches(revision, sinceMs));
    } else this.#carryOut(this.#schedule.finalDone());
  }

  #end({ interrupted }: Pick<PlanOutcome, "interrupted">): void {
    this.#sessions.closeWatches();
    this.close();
    const untested = this.#untested;
    const missing = this.#missing.length > 0 ? this.#missing : this.#missingAtCheckpoint;
    this.#world.ended({ missing, interrupted, ...(untested.length > 0 && { untested }) });
  }

  #noteFinalReads(missing: readonly Violation[]): void {
    const { members, servesClients, isDamaged = () => false } = this.#world;
    const refusals = missing.filter(({ member = "", calls }) => calls.length === 0 && isDamaged(member));
    this.#missing = missing.filter((violation) => !refusals.includes(violation));
    this.#untested = members
      .filter((name, at) => isDamaged(name) && (!servesClients(at) || refusals.some(({ member }) => member === name)))
      .map((name) => ({ kind: "check", name: "final-reads", reason: `${name} does not serve after its damage` }));
  }
}
