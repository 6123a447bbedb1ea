/*
 * Shrinks a plan for guests. A run takes seconds, so the cuts with the highest expected gain come first, and a run ends
 * soon after the time at which the last one failed. Each stall is narrowed to the functions that matter.
 *
 * 1. It runs a failed exercise or round alone.
 * 2. It removes all that follows the violation. Calls keep the times at which the run made them.
 * 3. For a store, it tries only the calls of the violation, and then removes single rounds. The plans of etcd have no
 *    rounds, so it tries their last seconds, a far smaller load, and simpler faults.
 * 4. It removes faults and calls in large groups. Reads go first, and the parts that are furthest from the violation in
 *    time and key. If a large removal loses the failure, it is tried again with other random numbers.
 * 5. Between those cuts, a store gets an operation for its backlog, and milder outages.
 *
 * An attempt looks for leaks only if the failure is a leak. A whole run confirms the result.
 */

import { findsHangs } from "../../../scenarios/check/verdict.ts";
import { isInspection } from "../../../scenarios/drive/checks/table.ts";
import {
  withEarlierWrites,
  withOperationForBacklog,
  withOperationForSnapshot,
} from "../../../scenarios/findings/shrink/backlog-cuts.ts";
import {
  fewerExercises,
  keepingExercises,
  withNamedExercise,
  withoutExercises,
} from "../../../scenarios/findings/shrink/exercise-cuts.ts";
import { failureOf } from "../../../scenarios/findings/shrink/first-sign.ts";
import { LikelyCuts } from "../../../scenarios/findings/shrink/likely-cuts.ts";
import { asMade, withAlikeClientsMerged } from "../../../scenarios/findings/shrink/made-plan.ts";
import {
  callIdOf,
  type Failure,
  type Part,
  partsOf,
  withoutParts,
} from "../../../scenarios/findings/shrink/plan-parts.ts";
import { suspectedRounds, withOnly, withoutRound } from "../../../scenarios/findings/shrink/round-cuts.ts";
import {
  callsOf,
  firstHalf,
  lowerThresholds,
  mergeClients,
  resetOptions,
  shortenValues,
  simplifyCalls,
  simplifyLinks,
  sizeOf,
  withoutSpan,
  withSnapshotsAfter,
} from "../../../scenarios/findings/shrink/shrink-plan.ts";
import {
  withLaggingMember,
  withMilderOutages,
  withTimedInterrupts,
} from "../../../scenarios/findings/shrink/simpler-faults.ts";
import type { Attempts, SmallestPlan } from "../../../scenarios/findings/shrink/smallest-plan.ts";
import {
  schedulesOf,
  withoutBeginning,
  withoutIdleTime,
  withPromptInterrupt,
} from "../../../scenarios/findings/shrink/time-cuts.ts";
import type { FaultOf } from "../../../scenarios/plan/faults.ts";
import type { Plan, PlannedCall, PlannedStore } from "../../../scenarios/plan/plan.ts";
import { roundsOf } from "../../../scenarios/plan/rounds.ts";
import type { RunResult } from "../../../scenarios/run.ts";
import { conditions } from "../../../scenarios/workload/conditions/conditions.ts";
import { provesProgress } from "../../../scenarios/workload/index.ts";

/** The expected gain of the last cut of each kind, in calls. */
const gainMin = { large: 4, medium: 1, small: 0.2 };
/** A plan with more parts is worth a second series of cuts. */
const readableParts = 20;
/** Merging two clients costs an attempt and removes only one part, so the shrinker tries it early only in small plans. */
const mergeable = { clients: 6, parts: 30 };
/** Other faults can make a plan larger at first, so only plans above both sizes get them. */
const tangled = { faults: 4, parts: 60 };
/** Another schedule can show the violation so much later. */
const slackMs = 1_000;
/** The final reads wait for an election and a write, and must outlast the usual lag of a follower. */
const finalSlackMs = 6_000;
/** No plan lasts so long. A run with any such limit leaves out the search for leaks, which can repeat the plan three times. */
const wholePlanMs = 86_400_000;
/** A store may take a snapshot after every n-th write. The number of earlier writes then decides which fault meets it. */
const writeCounts = [8, 4, 12, 2, 10, 6, 14, 1, 20, 28];
/** Operations with these names probably take a snapshot. If a store has none, the shrinker tries all its operations. */
const snapshotNames = /snap|compact|checkpoint|rewrite|flush|save/i;
/** Many failures need only their last moments. Such a short run is cheap, so it gets the most schedules. */
const beginnings = [
  { leadMs: 500, count: 3 },
  { leadMs: 2_000, count: 3 },
  { leadMs: 4_000, count: 2 },
  { leadMs: 8_000, count: 2 },
];

/** Returns the names of the operations in the file of a store. */
type OperationsOf = (store: PlannedStore) => readonly string[];

export function* shrinkOnGuests(
  smallest: SmallestPlan<Plan>,
  failedRun: () => RunResult,
  operationsOf: OperationsOf,
): Attempts<Plan> {
  const { plan } = smallest;
  smallest.plan = { ...plan, faults: plan.faults.map((planned) => ({ ...planned, fault: { ...planned.fault } })) };
  const shrinking = new GuestShrinking(smallest, failedRun, operationsOf);
  for (const attempt of shrinking.attempts()) {
    attempt.untilMs = shrinking.endMsOf(attempt.plan);
    yield attempt;
  }
}

class GuestShrinking {
  readonly #smallest: SmallestPlan<Plan>;
  readonly #failedRun: () => RunResult;
  readonly #operationsOf: OperationsOf;
  /** The plan before shrinking. */
  readonly #found: Plan;
  readonly #probes: ReadonlySet<ReturnType<typeof callIdOf>>;
  readonly #check: string | undefined;
  /** The failure shows only while the world inspects the nodes after the plan. */
  readonly #needsInspection: boolean;
  #cuts: LikelyCuts;
  #last: { readonly run: RunResult; readonly failure: Failure } | undefined;
  #endsEarly = true;
  #idleMissesLeft = 2;
  /** The size of the plan when its rounds were last tried. */
  #sizeAtRounds = 0;

  constructor(smallest: SmallestPlan<Plan>, failedRun: () => RunResult, operationsOf: OperationsOf) {
    this.#smallest = smallest;
    this.#operationsOf = operationsOf;
    this.#failedRun = failedRun;
    this.#found = smallest.plan;
    this.#probes = new Set(probesOf(smallest.plan).map(callIdOf));
    this.#check = violatedCheckOf(failedRun())?.name;
    const { violation } = this.#failure();
    const isAfterPlan = (violation?.endedAtMs ?? violation?.atMs ?? 0) >= (failedRun().simulatedMs ?? Infinity);
    this.#needsInspection = isAfterPlan || isInspection(this.#check);
    this.#cuts = new LikelyCuts(smallest, this.#failure, this.#probes);
  }

  *attempts(): Attempts<Plan> {
    const smallest = this.#smallest;
    if (this.#check === "exercises") yield* this.#isolateExercise();
    yield* this.#isolateRound();
    yield* this.#dropAudits();
    const whole = smallest.plan;
    yield* this.#shorten();
    if (whole.store === undefined) {
      yield* this.#dropBeginning();
      yield* this.#simplifyLoad();
      yield* this.#simplifyFaults(whole);
    } else yield* this.#keepEvidence();
    yield* this.#dropRounds();
    yield* this.#dropExercises();
    for (const gain of [gainMin.large, gainMin.medium]) {
      yield* this.#hastenSnapshots();
      yield* this.#replaceBacklog();
      yield* this.#cut(gain);
      yield* this.#dropExercises();
      yield* this.#dropBeginning();
      yield* this.#mergeAlikeClients();
    }
    yield* this.#replaceBacklog();
    yield* this.#softenOutages();
    // The page of a short run needs each change of a role.
    const { asksSeldom, ...asking } = smallest.plan;
    if (asksSeldom) yield* smallest.offer(...schedulesOf(asking, { count: 2 }));
    yield* smallest.repeat(
      () => this.#cut(gainMin.small),
      () => this.#dropExercises(),
      () => this.#mergeAlikeClients(),
      () => narrowStalls(smallest, this.#failure),
      () => promptInterrupts(smallest, this.#failure),
      () => this.#softenOutages(),
      lowerThresholds,
      fewerExercises,
      () => this.#beginAgain(),
    );
    yield* smallest.repeat(mergeClients, simplifyLinks, dropHazards, resetOptions, shortenValues, simplifyCalls);
  }

  /** Undefined: the violation needs the inspection after the plan. */
  endMsOf(plan: Plan): number | undefined {
    const { history, shownMs: signMs } = this.#failure();
    if (this.#needsInspection) return undefined;
    const finalMs = history.filter((it) => it.type === "phase").find(({ phase }) => phase === "final")?.atMs;
    const check = violatedCheckOf(this.#failedRun());
    // After a halt, each member uses up the time limit of the final reads, which are no part of that failure.
    const isHalt = check?.name === "progress";
    // These checks fail only when their time limit has passed, which is long after the call that they name.
    if (!isHalt && check !== undefined && (findsHangs(check) || check.name === conditions.name)) return wholePlanMs;
    const shownMs = isHalt ? (finalMs ?? signMs) : signMs;
    // No plan says how long its checkpoints take.
    if (!this.#endsEarly || shownMs === undefined || roundsOf(plan).length > 1) return wholePlanMs;
    const { safetyMs, progressBoundMs } = plan.phases;
    const failed = this.#smallest.plan;
    const needsFinal = shownMs > (finalMs ?? Infinity) || roundsOf(failed).length > 1;
    const lateMs = Math.ceil(Math.max(0, shownMs - failed.phases.safetyMs));
    return safetyMs + lateMs + (needsFinal ? Math.max(finalSlackMs, progressBoundMs >> 3) : slackMs);
  }

  readonly #failure = (): Failure => {
    const run = this.#failedRun();
    if (this.#last?.run !== run) this.#last = { run, failure: failureOf(run) };
    return this.#last.failure;
  };

  /** An exercise makes its own calls, so most of its failures need neither the load nor the faults. */
  *#isolateExercise(): Attempts<Plan> {
    const { plan } = this.#smallest;
    const failure = this.#failure();
    const load = partsOf(plan, failure).filter(({ id, family }) => family !== "fault" && !this.#probes.has(id));
    const unloaded = withoutParts(plan, new Set(load.map(({ id }) => id)));
    const calm = unloaded && withoutSpan(unloaded, { fromMs: 0, toMs: plan.phases.safetyMs });
    const plans = [calm, unloaded].flatMap((it) => (it ? [withNamedExercise(it, failure.violation), it] : []));
    yield* this.#smallest.offer(...plans);
  }

  /** Tries single rounds, each with several schedules. Earlier rounds are included, because harm can show much later. */
  *#isolateRound(): Attempts<Plan> {
    const [{ plan }, failure] = [this.#smallest, this.#failure()];
    const made = asMade(plan, failure.history);
    const suspected = suspectedRounds(plan, failure);
    const [failing] = suspected;
    if (failing === undefined) return;
    const likely = suspected.flatMap((round) => [
      withOnly(round, made, failure),
      withEarlierWrites(round, made, failure),
    ]);
    const earlier = roundsOf(plan)
      .filter(({ untilMs }) => untilMs <= failing.fromMs)
      .reverse();
    yield* this.#smallest.offer(
      ...schedulesOf(likely[0], { count: 2 }),
      ...likely,
      ...earlier.map((round) => withOnly(round, made, failure)),
      ...writeCounts.flatMap((count, turn) =>
        [withEarlierWrites(failing, made, failure, count), likely.at(-1 - (turn % likely.length))].flatMap((it) =>
          schedulesOf(it, { first: 2 + turn, count: 1 }),
        ),
      ),
    );
  }

  *#replaceBacklog(): Attempts<Plan> {
    if (this.#found.store === undefined || sizeOf(this.#smallest.plan) <= readableParts) return;
    // Removing writes would change when an interrupt fires, so each interrupt first gets a fixed time.
    yield* this.#smallest.offer(withTimedInterrupts(this.#smallest.plan, this.#failure().history));
    const names = this.#operationsOf(this.#found.store);
    const likely = names.filter((name) => snapshotNames.test(name));
    const { plan } = this.#smallest;
    const plans = [withOperationForBacklog, withOperationForSnapshot]
      .flatMap((cut) => cut(plan, this.#failure(), likely.length > 0 ? likely : names))
      .filter((it) => sizeOf(it) < sizeOf(plan));
    if (yield* this.#smallest.offer(...plans)) this.#cuts = new LikelyCuts(this.#smallest, this.#failure, this.#probes);
  }

  *#softenOutages(): Attempts<Plan> {
    if (this.#found.store === undefined) return;
    yield* this.#smallest.offer(
      ...withMilderOutages(this.#smallest.plan, this.#found).flatMap((it) => schedulesOf(it, { count: 2 })),
    );
  }

  /** Tries each round but the last, which shows the failure. */
  *#dropRounds(): Attempts<Plan> {
    for (const round of roundsOf(this.#smallest.plan).slice(0, -1).reverse())
      yield* this.#smallest.offer(withoutRound(round, this.#smallest.plan, this.#failure()));
    this.#sizeAtRounds = sizeOf(this.#smallest.plan);
  }

  /** Keeps only the calls that the violation names: first without faults, then with them, and then with their support. */
  *#keepEvidence(): Attempts<Plan> {
    const { plan } = this.#smallest;
    const load = partsOf(plan, this.#failure()).filter(({ id, family }) => family === "call" && !this.#probes.has(id));
    const keeping = (...roles: readonly Part["role"][]) =>
      withoutParts(plan, new Set(load.flatMap(({ id, role }) => (roles.includes(role) ? [] : id))));
    const bare = keeping("evidence");
    yield* this.#smallest.offer(bare && { ...bare, faults: [] }, bare, keeping("evidence", "support"));
  }

  /** Each attempt is shorter without them. */
  *#dropAudits(): Attempts<Plan> {
    const { plan } = this.#smallest;
    const audits =
      plan.audits?.filter((name) => name === this.#check || name === "agreement" || name === "checkpoints") ?? [];
    if (audits.length < (plan.audits?.length ?? 0)) yield* this.#smallest.offer({ ...plan, audits });
  }

  *#dropExercises(): Attempts<Plan> {
    const { plan } = this.#smallest;
    if (plan.exercises === undefined || this.#check === "exercises") return;
    yield* this.#smallest.offer(...schedulesOf(withoutExercises(plan), { count: 2 }));
  }

  /** Removes what follows the violation. */
  *#shorten(): Attempts<Plan> {
    const smallest = this.#smallest;
    const made = asMade(smallest.plan, this.#failure().history);
    // These cuts change no event before the violation. If they lose the cause, that needs the end of the run.
    if (!(yield* smallest.offer(this.#usedPart(made), this.#usedPart(smallest.plan)))) this.#endsEarly = false;
    const isLate = (): boolean => (this.#failure().shownMs ?? Infinity) > smallest.plan.phases.safetyMs;
    while (isLate() && (yield* smallest.offer(firstHalf(smallest.plan))));
  }

  *#dropBeginning(): Attempts<Plan> {
    const smallest = this.#smallest;
    const plain = this.#plain(asMade(smallest.plan, this.#failure().history));
    for (const { leadMs, count } of beginnings) {
      const rest = withoutBeginning(plain, this.#failure(), leadMs);
      if (yield* smallest.offer(...schedulesOf(rest, { count: plain.store ? 1 : count })))
        return yield* this.#dropEnd();
    }
  }

  /** Another schedule can show the violation far earlier. */
  *#dropEnd(): Attempts<Plan> {
    const { plan } = this.#smallest;
    const isEarly = (this.#failure().shownMs ?? Infinity) < 0.8 * plan.phases.safetyMs - 200;
    if (isEarly && (yield* this.#smallest.offer(this.#usedPart(plan)))) this.#endsEarly = true;
  }

  /** A violation without calls, such as a halt, often needs no load, or only enough writes of any kind. */
  *#simplifyLoad(): Attempts<Plan> {
    const { plan } = this.#smallest;
    const { history, violation } = this.#failure();
    if (violation === undefined || violation.calls.length + violation.watches.length > 0) return;
    const succeeded = new Set(history.flatMap((it) => (it.type === "return" && it.outcome === "ok" ? it.id : [])));
    const load = callsOf(plan.clients).filter((call) => !this.#probes.has(callIdOf(call)));
    const [none, fewer] = [load, load.filter(({ id }) => !succeeded.has(id))].map((calls) =>
      withoutParts(asMade(plan, history), new Set(calls.map(callIdOf))),
    );
    if (yield* this.#smallest.offer(...schedulesOf(none, { count: 2 }))) return;
    yield* this.#smallest.offer(fewer && withAlikeClientsMerged(fewer, []), fewer);
  }

  /** @param whole has the calls at their planned times, which no fault has delayed */
  *#simplifyFaults(whole: Plan): Attempts<Plan> {
    const { plan } = this.#smallest;
    if (plan.faults.length <= tangled.faults || sizeOf(plan) <= tangled.parts) return;
    const failure = this.#failure();
    const lagging = this.#hasSnapshot ? withLaggingMember(this.#plain(whole), failure) : [];
    if (yield* this.#smallest.offer(...lagging, withTimedInterrupts(plan, failure.history))) yield* this.#dropEnd();
  }

  get #hasSnapshot(): boolean {
    return (this.#failedRun().situations?.snapshotInstalled ?? 0) > 0;
  }

  /** A cut that changes the whole schedule anyway also removes the exercises. */
  #plain(plan: Plan): Plan {
    return this.#check === "exercises" ? plan : withoutExercises(plan);
  }

  /** A failure that needs a snapshot needs as many writes as the settings say. */
  *#hastenSnapshots(): Attempts<Plan> {
    if (!this.#hasSnapshot || callsOf(this.#smallest.plan.clients).length <= this.#probes.size) return;
    const plans = [2, 6].map((entries) => withSnapshotsAfter(this.#smallest.plan, entries));
    if (yield* this.#smallest.offer(...plans)) yield* this.#dropEnd();
  }

  /** The first attempt also merges clients whose calls overlap. */
  *#mergeAlikeClients(): Attempts<Plan> {
    const { plan } = this.#smallest;
    yield* this.#smallest.offer(
      withAlikeClientsMerged(plan, []),
      withAlikeClientsMerged(plan, this.#failure().history),
    );
    // Each client of a round has only a few calls, so clients can be a third of the parts of a plan.
    const merged = this.#smallest.plan;
    if (plan.store !== undefined && merged.clients.length <= mergeable.clients && sizeOf(merged) <= mergeable.parts)
      yield* mergeClients(this.#smallest);
  }

  /** The estimates have learnt from larger plans. If many parts are left, some of their cuts have missed by chance. */
  *#beginAgain(): Attempts<Plan> {
    if (sizeOf(this.#smallest.plan) <= readableParts) return;
    this.#cuts = new LikelyCuts(this.#smallest, this.#failure, this.#probes);
    yield* this.#cut(gainMin.small);
  }

  /** After each cut, it also removes the time that has become unnecessary, because that makes all further runs faster. */
  *#cut(gain: number): Attempts<Plan> {
    const smallest = this.#smallest;
    for (let before = smallest.plan; yield* this.#cuts.tryNext(gain); before = smallest.plan) {
      if (smallest.plan === before) continue;
      yield* this.#dropEnd();
      if (sizeOf(smallest.plan) < 0.75 * this.#sizeAtRounds) yield* this.#dropRounds();
      const shorter = this.#idleMissesLeft > 0 ? withoutIdleTime(smallest.plan) : undefined;
      if (shorter !== undefined && !(yield* smallest.offer(shorter))) this.#idleMissesLeft -= 1;
    }
  }

  /** The plan up to its violation, without the calls that the run has not made. */
  #usedPart(plan: Plan): Plan | undefined {
    const failure = this.#failure();
    const { safetyMs } = plan.phases;
    const endMs = Math.ceil(failure.shownMs ?? Infinity);
    const lastMs = Math.min(endMs, failure.reachedMs ?? safetyMs);
    const roundEndMs = roundsOf(plan).find(({ untilMs }) => lastMs <= untilMs)?.untilMs ?? safetyMs;
    const unused = partsOf(plan, failure).filter(
      ({ id, family, role, atMs }) => family === "call" && !this.#probes.has(id) && (role === "unused" || atMs > endMs),
    );
    // The later exercises follow the history, so they can only fail themselves, leak, or end a member.
    const needsLater =
      this.#check === "exercises" ||
      isInspection(this.#check) ||
      (this.#check === "members-stay-up" && endMs > safetyMs);
    const early = keepingExercises(plan, (_, list) => list === "during" || needsLater);
    const used = withoutParts(early, new Set(unused.map(({ id }) => id)));
    return used && withoutSpan(used, { fromMs: Math.min(roundEndMs, endMs + 200), toMs: safetyMs });
  }
}

const violatedCheckOf = ({ checks }: RunResult) => checks.find(({ verdict }) => verdict === "violated");

/** One early write after the faults stays, because it ends most runs soon. If it fails, the run makes writes of its own. */
function probesOf({ clients, phases: { safetyMs, progressBoundMs } }: Plan): PlannedCall[] {
  const writes = callsOf(clients).filter(
    (call) => call.atMs >= safetyMs + progressBoundMs / 20 && provesProgress(call.operation),
  );
  return [...writes.filter(({ operation }) => operation.op !== "txn"), ...writes].slice(0, 1);
}

function* promptInterrupts(smallest: SmallestPlan<Plan>, failure: () => Failure): Attempts<Plan> {
  for (const position of smallest.plan.faults.keys()) {
    yield* smallest.offer(...withPromptInterrupt(smallest.plan, position, failure()));
  }
}

/** Bisects the sites at which goroutines have stalled. Most numbers of a range belong to no function. */
function* narrowStalls(smallest: SmallestPlan<Plan>, failure: () => Failure): Attempts<Plan> {
  for (const [position, { atMs, fault }] of smallest.plan.faults.entries()) {
    if (fault.fault !== "stall" || fault.firstSite === fault.lastSite) continue;
    const stalled = failure().history.flatMap((event) => (event.type === "fault" ? (event.site ?? []) : []));
    let sites = [...new Set(stalled)].filter((site) => site >= fault.firstSite && site <= fault.lastSite);
    const planOf = (kept: readonly number[]): Plan => {
      const narrowed: FaultOf<"stall"> = { ...fault, firstSite: Math.min(...kept), lastSite: Math.max(...kept) };
      return { ...smallest.plan, faults: smallest.plan.faults.with(position, { atMs, fault: narrowed }) };
    };
    sites.sort((a, b) => a - b);
    if (sites.length === 1) yield* smallest.offer(planOf(sites));
    for (let cut = sites.length >> 1; cut > 0; cut = Math.min(cut, sites.length >> 1)) {
      if (yield* smallest.offer(planOf(sites.slice(cut)))) sites = sites.slice(cut);
      else if (yield* smallest.offer(planOf(sites.slice(0, -cut)))) sites = sites.slice(0, -cut);
      else cut >>= 1;
    }
  }
}

/** The report names the hazards that stay. */
function* dropHazards(smallest: SmallestPlan<Plan>): Attempts<Plan> {
  const { hazards: all = [], ...plain } = smallest.plan;
  if (all.length === 0 || (yield* smallest.offer(plain)) || all.length === 1) return;
  for (const name of all) {
    const { hazards = [] } = smallest.plan;
    yield* smallest.offer({ ...smallest.plan, hazards: hazards.filter((other) => other !== name) });
  }
}
