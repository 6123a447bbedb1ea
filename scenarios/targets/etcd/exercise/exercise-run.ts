/*
 * Runs the exercises of a plan: beside the load under the faults, then on the healed cluster. At the end it compares the
 * replicated state of all members, also after the procedures of the plan. The result is the check `exercises`.
 *
 * Under faults only a wrong answer counts. On the healed cluster a story must also succeed, in one of three attempts. All
 * attempts make the same random choices. Otherwise a retry would avoid the member, the route or the size that fails.
 *
 * A story ends at its first failed call, so it always knows the right answer. Only `rights` tries all its forbidden
 * calls before it ends. A story may leave a fact, such as the roles of its user, which the run verifies again later. A
 * violation is:
 * - Beside the load: a wrong answer. Exercises that write keys run here only if the plan does not check
 *   linearizability.
 * - On the healed cluster, after the final reads: also a story that never succeeds, or a member that cannot defragment.
 *   Its rule ends in `-when-healed`, and is unknown on a busy machine.
 * - At the end: members that disagree on leases, users, roles, alarms, the membership or a downgrade.
 * - After each procedure: a change of that state or of the keys, or a failing probe. Faultline's member must also end
 *   in time and without an error at each SIGTERM.
 */

import { defaultMemberConfig, type Random } from "../../../../core/index.ts";
import { Maintenance } from "../../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { type CheckResult, resultOf, type Violation, withoutValues } from "../../../check/verdict.ts";
import { type ExerciseName, exercises, type PlannedExercises } from "../../../plan/exercises.ts";
import type { Plan } from "../../../plan/plan.ts";
import { enablesV2 } from "../../../plan/plan-shape.ts";
import { someOf, withProbability } from "../../../random-values.ts";
import { all, Signal, Task, type Work } from "../../../run/work.ts";
import type { Untested } from "../../../verdict/untested.ts";
import { administration, disarmAlarms } from "./administration.ts";
import { hasShortTokens, withAuthentication } from "./authentication.ts";
import { backups, download } from "./backups.ts";
import { httpOptions } from "./http/options.ts";
import { keys, refusedRead } from "./keys.ts";
import { leases } from "./leases.ts";
import { monitoring } from "./monitoring.ts";
import { oddRequests } from "./odd-requests.ts";
import { followProcedure, followUps } from "./procedures.ts";
import { queues } from "./queues.ts";
import { defragmentAll } from "./quota.ts";
import { reads } from "./reads.ts";
import { records } from "./records.ts";
import { agreedState } from "./replicated-state.ts";
import { rights } from "./rights.ts";
import type { ExercisedCluster } from "./story/exercised-cluster.ts";
import { Journal, withJournal } from "./story/journal.ts";
import { type ApiOptions, MemberApi, type MemberSession, sessionOf } from "./story/member-api.ts";
import { type EarlyEnd, lostRevision, Mismatch, Mismatches, NotRefused, Unsettled } from "./story/outcomes.ts";
import { type Exercise, type Fact, type Stage, Story, sleep, unless } from "./story/story.ts";
import { v2 } from "./v2.ts";
import { watches } from "./watches.ts";

/** A member makes some calls itself, for example to end a lease or to wait for a lock. Those need rights too. */
const asRoot: Exercise = function* (story) {
  if (hasShortTokens(story)) return story.stage.skip("the tokens of this plan expire too soon");
  yield* withAuthentication(story, function* () {
    const chosen = someOf(story.random, [records, watches, administration, leases, queues, oddRequests], 2);
    for (const [number, exercise] of chosen.entries())
      yield* exercise(new Story(story.stage, `${story.name}-${number}`, story.random));
  });
};

const exerciseOf: { readonly [Name in ExerciseName]: Exercise } = {
  records,
  reads,
  watches,
  backups,
  monitoring,
  administration,
  rights,
  keys,
  leases,
  queues,
  v2,
  oddRequests,
  asRoot,
  httpOptions,
};

/** These change or measure the whole cluster, so they run after the others, one at a time. */
const inTurn: readonly ExerciseName[] = [
  "administration",
  "rights",
  "oddRequests",
  "asRoot",
  "httpOptions",
  "monitoring",
];
const attemptsMax = 3;
/** The newest facts are the most likely to be lost. */
const factsVerifiedMax = 24;
const disturbanceGapMs = 600;
/** A call may take this long, or a quarter of the time that the plan allows for progress if that is longer. */
const answerMsMin = 5_000;

/** What all stories of one phase share. */
type Phase = Omit<Stage, "members" | "journal" | "skip">;

export interface ExerciseOptions extends Pick<ApiOptions, "onRequest"> {
  readonly plan: Pick<Plan, "members" | "clients" | "phases"> & { readonly exercises: PlannedExercises };
  readonly cluster: ExercisedCluster;
  readonly random: Random;
  /** The number of earlier runs on this cluster with the same `random`. */
  readonly repetition?: number;
}

export class ExerciseRun {
  readonly untested: Untested[] = [];
  readonly #options: ExerciseOptions;
  readonly #sessions: readonly MemberSession[];
  readonly #facts: Fact[] = [];
  readonly #violations: Violation[] = [];
  readonly #closing = new Signal();
  readonly #faultsOver = new Signal(this.#closing);
  /** Stories beside the load, and background tasks. */
  readonly #running: Task[] = [];
  /** Keeps the names of two runs on one cluster apart. */
  readonly #suffix: number;
  /** Voters that the world takes for learners. */
  readonly #promoted = new Set<string>();
  /** Stories and random streams are counted by name, so that a plan without one exercise has the same others. */
  readonly #counts = new Map<string, number>();
  #finished = 0;
  #disturbedAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: ExerciseOptions) {
    this.#options = options;
    const { cluster, random } = options;
    this.#suffix = random.fork("names").below(1_000_000) + (options.repetition ?? 0);
    this.#sessions = cluster.links.map(sessionOf);
  }

  /** Starts the exercises that run beside the load. They end with the faults. */
  begin(): this {
    const { during, pauseMs } = this.#options.plan.exercises;
    this.#options.cluster.later(this.#options.plan.phases.safetyMs, this.endFaults);
    const mayWrite = during.some((name) => exercises[name].beside === "unordered");
    const phase = this.#phaseOf({ isCalm: false, mayWrite, pauseMs }, this.#faultsOver);
    const facts = this.#facts;
    const verifyOne: Exercise = function* (story) {
      for (const fact of someOf(story.random, facts, 1)) yield* story.read(fact);
    };
    for (const name of during) this.#inBackground(this.#repeat(name, exerciseOf[name], phase));
    if (during.length > 0) this.#inBackground(this.#repeat("facts", verifyOne, phase));
    return this;
  }

  /** Call this if the fault phase ends before its limit. */
  readonly endFaults = (): void => this.#faultsOver.abort();

  /**
   * Call this when the history is complete. It ends all calls, and throws the error of a background task.
   *
   * @param load.isHealthy false: the exercises for the healed cluster do not run
   * @param load.beforeRestarts runs before the first procedure
   */
  *end({ isHealthy, beforeRestarts }: { readonly isHealthy: boolean; readonly beforeRestarts?: Work }): Work {
    try {
      if (isHealthy) yield* this.#finish(beforeRestarts);
    } finally {
      this.#closing.abort();
      for (const { link } of this.#sessions) link.close();
    }
    yield* Task.join(this.#running);
  }

  /** It stops at the first violation. */
  *#finish(beforeProcedures: Work | undefined): Work {
    const { plan, cluster } = this.#options;
    const { during, after, procedures } = plan.exercises;
    const phase = this.#phaseOf({ isCalm: true, mayWrite: true, pauseMs: 0 }, this.#closing);
    yield* all([Task.join(this.#running), cluster.operator.stopDisarming()]);
    yield* this.#notePromotions();
    const tell = (name: ExerciseName) => this.#mustSucceed(name, exerciseOf[name], phase);
    const verifyFacts = () =>
      this.#mustSucceed(
        "facts",
        ({ stage }) => all(this.#facts.slice(-factsVerifiedMax).flatMap((fact) => stage.members().map(fact))),
        phase,
      );
    // A disk may have been full until the faults ended.
    yield* this.#mustSucceed("state", disarmAlarms, phase);
    // A task that failed under a fault must leave nothing behind that fails the next one.
    yield* this.#mustSucceed("state", defragmentAll, phase, 1);
    yield* all(after.filter((name) => !inTurn.includes(name)).map(tell));
    yield* Task.join(this.#running);
    // A learner that caught up after the faults may have been promoted during the exercises.
    yield* this.#notePromotions();
    for (const name of inTurn.filter((each) => after.includes(each))) yield* tell(name);
    yield* verifyFacts();
    if (procedures.length === 0) yield* this.#mustSucceed("state", agreedState, phase, 1);
    else if (beforeProcedures !== undefined) yield* beforeProcedures;
    const hasUsers = plan.clients.some(({ user }) => user !== undefined);
    for (const name of procedures) {
      const isDone = yield* this.#mustSucceed(name, (story) => followProcedure(name, story, hasUsers), phase, 1);
      const followUp = followUps[name];
      // A procedure that ended early may not have set the quota that its follow-up expects.
      if (isDone && followUp !== undefined) yield* this.#mustSucceed(name, followUp, phase);
    }
    if (procedures.length > 0) {
      yield* verifyFacts();
      // The cluster must also take writes again.
      yield* tell("leases");
    }
    if ([...during, ...after].includes("keys")) yield* this.#mustSucceed("keys", refusedRead, phase);
  }

  /** Ends the stories early, so that `end` returns soon. */
  readonly interrupt = this.#closing.abort;

  checks(): readonly CheckResult[] {
    const holds = `${this.#finished} sequences of calls beside the history had the expected answers`;
    return [resultOf("exercises", this.#violations, this.#finished, holds)];
  }

  #phaseOf(kind: Pick<Stage, "isCalm" | "mayWrite" | "pauseMs">, signal: Signal): Phase {
    const { plan, cluster } = this.#options;
    const { during, after } = plan.exercises;
    const phase: Phase = {
      ...kind,
      cluster,
      config: { ...defaultMemberConfig, ...plan.members[0]?.config },
      isOwn: cluster.isOwn,
      isSmall: plan.exercises.isSmall === true,
      isThorough: plan.exercises.isThorough === true,
      // The user can also enable API v2 in a plan without that exercise.
      hasV2: [...during, ...after].includes("v2") || (cluster.isOwn && enablesV2(plan.members[0]?.flags)),
      signal,
      disturb: () => this.#disturb(phase),
      keep: (fact) => void this.#facts.push(fact),
    };
    return phase;
  }

  /** Starts a task that takes a view of the backend, or replaces it. */
  #disturb(phase: Phase): void {
    if (
      phase.cluster.nowMs() < this.#disturbedAtMs + disturbanceGapMs * (phase.isSmall ? 4 : 1) ||
      phase.signal.isAborted
    )
      return;
    this.#disturbedAtMs = phase.cluster.nowMs();
    const task: Exercise = function* (story) {
      const member = story.anyMember();
      if (withProbability(story.random, 30)) yield* download(member, 0);
      else
        yield* phase.isCalm
          ? member.call(Maintenance.method.defragment, {})
          : phase.cluster.makeFault({ fault: "defragment", target: member.name });
    };
    this.#inBackground(this.#attempt("disturbance", task, phase));
  }

  #inBackground(work: Work<unknown>): void {
    this.#running.push(new Task(work));
  }

  *#repeat(name: string, exercise: Exercise, phase: Phase): Work {
    while (!phase.signal.isAborted && this.#violations.length === 0) {
      const cpuFromMs = phase.cluster.busyMs();
      yield* this.#attempt(name, exercise, phase);
      // The load shares this thread, so a costly story waits longer.
      const busyMs = Math.min(1_000, phase.cluster.busyMs() - cpuFromMs);
      yield* sleep(phase, phase.pauseMs * (phase.isSmall ? 4 : 1) + 2 * busyMs);
    }
  }

  /** Returns false if the story did not reach its end, which need not be a violation. */
  *#mustSucceed(name: string, exercise: Exercise, phase: Phase, attempts = attemptsMax): Work<boolean> {
    // A retry does not count, so it changes no choice of a later story.
    const choices = this.#numbered(`${name}/`);
    const running = phase.cluster.running().length;
    for (let attempt = 1; this.#violations.length === 0 && !phase.signal.isAborted; attempt++) {
      const journal = new Journal(phase.cluster.nowMs);
      const unsettled = yield* this.#attempt(name, exercise, phase, { choices, journal });
      if (unsettled === undefined || phase.signal.isAborted) return unsettled === undefined;
      // After the crash of a member, the report needs the calls of this attempt.
      if (attempt < attempts && phase.cluster.running().length >= running) continue;
      // A slow story can lose its revision to an automatic compaction in every attempt.
      if (phase.config.autoCompactionPeriodMs > 0 && unsettled.rule === lostRevision) return false;
      this.#report(name, unsettled, journal, `${unsettled.rule}-when-healed`);
    }
    return false;
  }

  /**
   * Tells one story. Returns why it could not finish, unless that is a violation.
   *
   * @param options.choices the name of its random stream; absent: a new one
   */
  *#attempt(
    name: string,
    exercise: Exercise,
    phase: Phase,
    {
      choices,
      journal = new Journal(phase.cluster.nowMs),
    }: { readonly choices?: string; readonly journal?: Journal } = {},
  ): Work<Unsettled | undefined> {
    const storyName = `${this.#numbered(name)}-${this.#suffix}`;
    const random = this.#options.random.fork(choices ?? storyName);
    const stage: Stage = {
      ...{ ...phase, journal, cluster: withJournal(phase.cluster, journal) },
      members: this.#membersOf(random, { areVoters: true, journal }),
      skip: (reason) => void this.untested.push({ kind: "test", name, reason }),
    };
    try {
      yield* exercise(new Story(stage, storyName, random));
      this.#finished += 1;
    } catch (error) {
      if (error instanceof Unsettled) return error;
      if (!(error instanceof Mismatch || error instanceof Mismatches)) throw error;
      for (const mismatch of error instanceof Mismatches ? error.all : [error]) this.#report(name, mismatch, journal);
    }
    return undefined;
  }

  #numbered(name: string): string {
    const count = (this.#counts.get(name) ?? 0) + 1;
    this.#counts.set(name, count);
    return name + count;
  }

  /** Returns a function that lists the members that run, either the voters or the learners. */
  #membersOf(
    random: Random,
    { areVoters, ...observer }: Pick<ApiOptions, "journal"> & { readonly areVoters: boolean },
  ): Stage["members"] {
    const { cluster, plan, onRequest } = this.#options;
    const answerMs = Math.max(answerMsMin, plan.phases.progressBoundMs / 4);
    const options = { cluster, answerMs, gatewayPercent: plan.exercises.gatewayPercent, onRequest, ...observer };
    const apis = this.#sessions.map((each) => new MemberApi(each, { ...options, random: random.fork(each.link.name) }));
    const isVoter = (name: string): boolean => cluster.isVoter(name) || this.#promoted.has(name);
    return () => {
      const running = cluster.running();
      return apis.filter(({ name }) => running.includes(name) && isVoter(name) === areVoters);
    };
  }

  /** Finds the learners that became voters unnoticed: automatically, or by a request whose reply was lost. */
  *#notePromotions(): Work {
    for (const learner of this.#membersOf(this.#options.random, { areVoters: false })()) {
      // Unlike a read, the status needs no leader.
      const status = yield* unless(/./, learner.call(Maintenance.method.status, {}, { isGrpc: true }));
      if (status?.isLearner === false) this.#promoted.add(learner.name);
    }
  }

  #report(name: string, end: EarlyEnd, { steps }: Journal, rule = end.rule): void {
    const place = end.call === undefined ? name : `${name}: ${withoutValues(end.call)}`;
    const call = end instanceof NotRefused && { call: end.kind };
    this.#violations.push({ rule, text: `${name}: ${end.message}`, place, ...call, steps, calls: [], watches: [] });
  }
}
