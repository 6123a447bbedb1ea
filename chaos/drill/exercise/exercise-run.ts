/*
 * Runs the exercises of a plan: beside the load under the faults, then on the healed cluster. At the end it compares the
 * replicated state of all members, also after the procedures of the plan. The result is the check `exercises`.
 *
 * Under faults only a wrong answer counts. On the healed cluster a story must also succeed, in one of three attempts. All
 * attempts make the same random choices. Otherwise a retry would avoid the member, the route or the size that fails.
 */

import { setMaxListeners } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { defaultMemberConfig, type Random } from "../../../core/index.ts";
import { Maintenance } from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { type CheckResult, resultOf, type Violation, withoutValues } from "../../../scenarios/check/verdict.ts";
import { type ExerciseName, exercises, type PlannedExercises } from "../../../scenarios/plan/exercises.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { enablesV2 } from "../../../scenarios/plan/plan-shape.ts";
import { someOf, withProbability } from "../../../scenarios/random-values.ts";
import { administration, disarmAlarms } from "./administration.ts";
import { backups, download } from "./backups.ts";
import type { ExercisedCluster } from "./exercised-cluster.ts";
import { keys, refusedRead } from "./keys.ts";
import { leases } from "./leases.ts";
import { type ApiOptions, MemberApi, MemberSession } from "./member-api.ts";
import { monitoring } from "./monitoring.ts";
import { type EarlyEnd, lostRevision, Mismatch, Mismatches, Unsettled } from "./outcomes.ts";
import { followProcedure, followUps } from "./procedures.ts";
import { queues } from "./queues.ts";
import { defragmentAll } from "./quota.ts";
import { reads } from "./reads.ts";
import { records } from "./records.ts";
import { agreedState } from "./replicated-state.ts";
import { rights } from "./rights.ts";
import { type Exercise, type Fact, type Stage, Story } from "./story.ts";
import { v2 } from "./v2.ts";
import { watches } from "./watches.ts";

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
};

/** These change or measure the whole cluster, so they run after the others, one at a time. */
const inTurn: readonly ExerciseName[] = ["administration", "rights", "monitoring"];
const attemptsMax = 3;
/** The newest facts are the most likely to be lost. */
const factsVerifiedMax = 24;
const disturbanceGapMs = 600;
/** A call may take this long, or a quarter of the time that the plan allows for progress if that is longer. */
const answerMsMin = 5_000;

/** What all stories of one phase share. */
type Phase = Omit<Stage, "members">;

export interface ExerciseOptions extends Pick<ApiOptions, "onRequest"> {
  readonly plan: Pick<Plan, "members" | "clients" | "phases"> & { readonly exercises: PlannedExercises };
  readonly cluster: ExercisedCluster;
  readonly random: Random;
  readonly signal: AbortSignal;
  /** Makes the fault `defragment`, so that the history shows it. */
  readonly defragment: (member: string) => Promise<void>;
}

/** Starts the exercises of a plan. Returns undefined if it has none, or if the cluster allows none. */
export function beginExercises(
  plan: Plan,
  cluster: ExercisedCluster | undefined,
  options: Omit<ExerciseOptions, "plan" | "cluster">,
): ExerciseRun | undefined {
  if (plan.exercises === undefined || cluster === undefined) return undefined;
  const run = new ExerciseRun({ ...options, cluster, plan: { ...plan, exercises: plan.exercises } });
  run.begin();
  return run;
}

export class ExerciseRun {
  readonly #options: ExerciseOptions;
  readonly #sessions: readonly MemberSession[];
  readonly #facts: Fact[] = [];
  readonly #violations: Violation[] = [];
  readonly #faultsOver = new AbortController();
  readonly #closing = new AbortController();
  /** Stories beside the load, and background tasks. */
  readonly #running: Promise<unknown>[] = [];
  /** Keeps the names of two runs on one cluster apart. */
  readonly #suffix: number;
  #stories = 0;
  /** Counts the stories that must succeed. A retry does not count, so it changes no choice of a later story. */
  #required = 0;
  #finished = 0;
  #disturbedAtMs = 0;

  constructor(options: ExerciseOptions) {
    this.#options = options;
    const { cluster, random } = options;
    this.#suffix = random.fork("names").below(1_000_000);
    this.#sessions = cluster.addresses.map((member) => new MemberSession(member, cluster.certificates));
  }

  /** Starts the exercises that run beside the load. They end with the faults. */
  begin(): void {
    const { during, pauseMs } = this.#options.plan.exercises;
    setTimeout(this.endFaults, this.#options.plan.phases.safetyMs).unref();
    const mayWrite = during.some((name) => exercises[name].beside === "unordered");
    const phase = this.#phaseOf({ isCalm: false, mayWrite, pauseMs }, this.#faultsOver.signal);
    const verifyOne: Exercise = async (story) => {
      for (const fact of someOf(story.random, this.#facts, 1)) await story.read(fact);
    };
    for (const name of during) this.#inBackground(this.#repeat(name, exerciseOf[name], phase));
    if (during.length > 0) this.#inBackground(this.#repeat("facts", verifyOne, phase));
  }

  /** Call this if the fault phase ends before its limit. */
  readonly endFaults = (): void => this.#faultsOver.abort();

  /** Call this when the history is complete and the cluster is healthy. It stops at the first violation. */
  async finish(): Promise<void> {
    const { plan, cluster, signal } = this.#options;
    const { during, after, procedures } = plan.exercises;
    await Promise.all([...this.#running, cluster.stopDisarming()]);
    await cluster.notePromotions();
    const phase = this.#phaseOf({ isCalm: true, mayWrite: true, pauseMs: 0 }, signal);
    const tell = (name: ExerciseName) => this.#mustSucceed(name, exerciseOf[name], phase);
    const verifyFacts = () =>
      this.#mustSucceed(
        "facts",
        async ({ stage: { members } }) =>
          void (await Promise.all(this.#facts.slice(-factsVerifiedMax).flatMap((fact) => members().map(fact)))),
        phase,
      );
    // A disk may have been full until the faults ended.
    await this.#mustSucceed("state", disarmAlarms, phase);
    // A task that failed under a fault must leave nothing behind that fails the next one.
    await this.#mustSucceed("state", async (story) => void (await defragmentAll(story)), phase, 1);
    await Promise.all(after.filter((name) => !inTurn.includes(name)).map(tell));
    await Promise.all(this.#running);
    // A learner that caught up after the faults may have been promoted during the exercises.
    await cluster.notePromotions();
    for (const name of inTurn.filter((each) => after.includes(each))) await tell(name);
    await verifyFacts();
    if (procedures.length === 0)
      await this.#mustSucceed("state", async (story) => void (await agreedState(story)), phase, 1);
    const hasUsers = plan.clients.some(({ user }) => user !== undefined);
    for (const name of procedures) {
      await this.#mustSucceed(name, (story) => followProcedure(name, story, cluster, hasUsers), phase, 1);
      const followUp = followUps[name];
      if (followUp !== undefined) await this.#mustSucceed(name, followUp, phase);
    }
    if (procedures.length > 0) {
      await verifyFacts();
      // The cluster must also take writes again.
      await tell("leases");
    }
    if ([...during, ...after].includes("keys")) await this.#mustSucceed("keys", refusedRead, phase);
  }

  /** Ends all calls, and returns the check. */
  async close(): Promise<CheckResult> {
    this.#closing.abort();
    for (const session of this.#sessions) session.close();
    await Promise.all(this.#running);
    return resultOf(
      "exercises",
      this.#violations,
      this.#finished,
      `${this.#finished} sequences of calls beside the history had the expected answers`,
    );
  }

  #phaseOf(kind: Pick<Stage, "isCalm" | "mayWrite" | "pauseMs">, end: AbortSignal): Phase {
    const { plan, cluster, signal } = this.#options;
    const { during, after } = plan.exercises;
    const phase: Phase = {
      ...kind,
      config: { ...defaultMemberConfig, ...plan.members[0]?.config },
      isOwn: cluster.isOwn,
      // The user can also enable API v2 in a plan without that exercise.
      hasV2: [...during, ...after].includes("v2") || (cluster.isOwn && enablesV2(plan.members[0]?.flags)),
      signal: AbortSignal.any([signal, end, this.#closing.signal]),
      disturb: () => this.#disturb(phase),
      keep: (fact) => void this.#facts.push(fact),
    };
    // Each call of a story listens to it.
    setMaxListeners(0, phase.signal);
    return phase;
  }

  /** Starts a task that takes a view of the backend, or replaces it. */
  #disturb(phase: Phase): void {
    if (performance.now() < this.#disturbedAtMs + disturbanceGapMs || phase.signal.aborted) return;
    this.#disturbedAtMs = performance.now();
    const task: Exercise = async (story) => {
      const member = story.anyMember();
      if (withProbability(story.random, 30)) await download(member, 0);
      else
        await (phase.isCalm ? member.call(Maintenance.method.defragment, {}) : this.#options.defragment(member.name));
    };
    this.#inBackground(this.#attempt("disturbance", task, phase));
  }

  #inBackground(work: Promise<unknown>): void {
    // `finish` and `close` report the error.
    work.catch(() => undefined);
    this.#running.push(work);
  }

  async #repeat(name: string, exercise: Exercise, phase: Phase): Promise<void> {
    while (!phase.signal.aborted && this.#violations.length === 0) {
      const cpuFromMs = performance.eventLoopUtilization().active;
      await this.#attempt(name, exercise, phase);
      // The load shares this thread, so a costly story waits longer.
      const busyMs = Math.min(1_000, performance.eventLoopUtilization().active - cpuFromMs);
      await delay(phase.pauseMs + 2 * busyMs, undefined, { signal: phase.signal }).catch(() => undefined);
    }
  }

  async #mustSucceed(name: string, exercise: Exercise, phase: Phase, attempts = attemptsMax): Promise<void> {
    const choices = `${name}/${++this.#required}`;
    for (let attempt = 1; this.#violations.length === 0; attempt++) {
      const unsettled = await this.#attempt(name, exercise, phase, choices);
      if (unsettled === undefined || phase.signal.aborted) return;
      if (attempt < attempts) continue;
      // A slow story can lose its revision to an automatic compaction in every attempt.
      if (phase.config.autoCompactionPeriodMs > 0 && unsettled.rule === lostRevision) return;
      this.#report(name, unsettled, `${unsettled.rule}-when-healed`);
    }
  }

  /**
   * Tells one story. Returns why it could not finish, unless that is a violation.
   *
   * @param choices the name of its random stream; absent: a new one
   */
  async #attempt(name: string, exercise: Exercise, phase: Phase, choices?: string): Promise<Unsettled | undefined> {
    const storyName = `${name}${++this.#stories}-${this.#suffix}`;
    const random = this.#options.random.fork(choices ?? storyName);
    try {
      await exercise(new Story({ ...phase, members: this.#votersOf(random) }, storyName, random));
      this.#finished += 1;
    } catch (error) {
      if (error instanceof Unsettled) return error;
      if (!(error instanceof Mismatch || error instanceof Mismatches)) throw error;
      for (const mismatch of error instanceof Mismatches ? error.all : [error]) this.#report(name, mismatch);
    }
    return undefined;
  }

  #votersOf(random: Random): Stage["members"] {
    const { cluster, plan, onRequest } = this.#options;
    const { certificates, isOwn } = cluster;
    const answerMs = Math.max(answerMsMin, plan.phases.progressBoundMs / 4);
    const options = { certificates, isOwn, answerMs, gatewayPercent: plan.exercises.gatewayPercent, onRequest };
    const apis = this.#sessions.map((each) => new MemberApi(each, { ...options, random: random.fork(each.name) }));
    return () => {
      const running = cluster.running();
      return apis.filter(({ name }) => running.includes(name) && cluster.isVoter(name));
    };
  }

  #report(name: string, end: EarlyEnd, rule = end.rule): void {
    const place = end.call === undefined ? name : `${name}: ${withoutValues(end.call)}`;
    const text = `${name}: ${end.message}. The history does not show the calls of exercises`;
    this.#violations.push({ rule, text, place, calls: [], watches: [] });
  }
}
