/*
 * Shrinks a plan for Go servers. A run takes seconds, so the cuts with the highest expected gain come first, and a run
 * ends soon after the time at which the last one failed. Each stall is narrowed to the functions that matter.
 */
import { fewerExercises } from "../../../scenarios/findings/exercise-cuts.ts";
import { failureOf } from "../../../scenarios/findings/first-sign.ts";
import { LikelyCuts } from "../../../scenarios/findings/likely-cuts.ts";
import { callIdOf, type Failure, partsOf, withoutParts } from "../../../scenarios/findings/plan-parts.ts";
import {
  callsOf,
  firstHalf,
  lowerThresholds,
  mergeClients,
  resetOptions,
  simplifyCalls,
  simplifyLinks,
  withoutSpan,
} from "../../../scenarios/findings/shrink-plan.ts";
import type { Attempts, SmallestPlan } from "../../../scenarios/findings/smallest-plan.ts";
import {
  schedulesOf,
  withoutBeginning,
  withoutIdleTime,
  withPromptInterrupt,
} from "../../../scenarios/findings/time-cuts.ts";
import type { FaultOf } from "../../../scenarios/plan/faults.ts";
import type { Plan, PlannedCall, PlannedClient } from "../../../scenarios/plan/plan.ts";
import type { RunResult } from "../../../scenarios/run.ts";

/** The expected gain of the last cut of each kind, in calls. */
const gainMin = { large: 4, small: 0.2 };
/** Another schedule can show the violation so much later. */
const slackMs = 1_000;
/** Many failures need only their last moments. Such a short run is cheap, so it gets the most schedules. */
const beginnings = [
  { leadMs: 500, count: 6 },
  { leadMs: 2_000, count: 3 },
];

export function* shrinkOnGuests(smallest: SmallestPlan<Plan>, failedRun: () => RunResult): Attempts<Plan> {
  const { plan } = smallest;
  smallest.plan = { ...plan, faults: plan.faults.map((planned) => ({ ...planned, fault: { ...planned.fault } })) };
  const shrinking = new GuestShrinking(smallest, failedRun);
  for (const attempt of shrinking.attempts()) {
    if (!shrinking.keepsProbes(attempt.plan)) continue;
    attempt.untilMs = shrinking.endMsOf(attempt.plan);
    yield attempt;
  }
}

class GuestShrinking {
  readonly #smallest: SmallestPlan<Plan>;
  readonly #failedRun: () => RunResult;
  readonly #probes: ReadonlySet<ReturnType<typeof callIdOf>>;
  readonly #failsOver: boolean;
  readonly #cuts: LikelyCuts;
  #last: { readonly run: RunResult; readonly failure: Failure } | undefined;
  #endsEarly = true;
  #idleMissesLeft = 2;

  constructor(smallest: SmallestPlan<Plan>, failedRun: () => RunResult) {
    const { probes, failover } = probesOf(smallest.plan);
    this.#smallest = smallest;
    this.#failedRun = failedRun;
    this.#probes = new Set(probes.map(callIdOf));
    this.#failsOver = failover;
    this.#cuts = new LikelyCuts(smallest, this.#failure, this.#probes);
  }

  *attempts(): Attempts<Plan> {
    const smallest = this.#smallest;
    // The first cut changes no event before the violation. If it loses the cause, that needs the end of the run.
    if (!(yield* smallest.offer(this.#usedPart()))) this.#endsEarly = false;
    yield* fewerExercises(smallest, this.#failure());
    while (this.#failure().shownMs === undefined && (yield* smallest.offer(firstHalf(smallest.plan))));
    for (const { leadMs, count } of beginnings) {
      const rest = withoutBeginning(smallest.plan, this.#failure(), leadMs);
      if (yield* smallest.offer(...schedulesOf(rest, { count }))) break;
    }
    yield* this.#cut(gainMin.large);
    yield* smallest.repeat(
      () => smallest.offer(withAlikeClientsMerged(smallest.plan)),
      () => narrowStalls(smallest, this.#failure),
      () => promptInterrupts(smallest, this.#failure),
      lowerThresholds,
      () => fewerExercises(smallest, this.#failure()),
      () => this.#cut(gainMin.small),
    );
    // A store may lack the calls into which others would be simplified.
    const ofEtcd = smallest.plan.store === undefined ? [resetOptions, simplifyCalls] : [];
    yield* smallest.repeat(mergeClients, simplifyLinks, ...ofEtcd);
  }

  keepsProbes({ clients }: Plan): boolean {
    const able = clients.filter(({ failover }) => failover || !this.#failsOver);
    return (
      callsOf(able).filter((call) => isWrite(call) && this.#probes.has(callIdOf(call))).length >= this.#probes.size
    );
  }

  /** Undefined: the violation needs the whole run. */
  endMsOf({ phases }: Plan): number | undefined {
    const { shownMs } = this.#failure();
    if (!this.#endsEarly || shownMs === undefined) return undefined;
    return phases.safetyMs + Math.ceil(Math.max(0, shownMs - this.#smallest.plan.phases.safetyMs)) + slackMs;
  }

  readonly #failure = (): Failure => {
    const run = this.#failedRun();
    if (this.#last?.run !== run) this.#last = { run, failure: failureOf(run) };
    return this.#last.failure;
  };

  /** After each cut, it also removes the time that has become unnecessary, because that makes all further runs faster. */
  *#cut(gain: number): Attempts<Plan> {
    const smallest = this.#smallest;
    for (let before = smallest.plan; yield* this.#cuts.tryNext(gain); before = smallest.plan) {
      if (smallest.plan === before) continue;
      const { safetyMs } = smallest.plan.phases;
      if ((this.#failure().shownMs ?? safetyMs) < 0.75 * safetyMs - slackMs) yield* smallest.offer(this.#usedPart());
      const shorter = this.#idleMissesLeft > 0 ? withoutIdleTime(smallest.plan) : undefined;
      if (shorter !== undefined && !(yield* smallest.offer(shorter))) this.#idleMissesLeft -= 1;
    }
  }

  /** The plan up to its violation, without the calls that the run has not made. */
  #usedPart(): Plan | undefined {
    const { plan } = this.#smallest;
    const failure = this.#failure();
    const { safetyMs } = plan.phases;
    const endMs = Math.ceil(failure.shownMs ?? Infinity);
    const unused = partsOf(plan, failure).filter(
      ({ id, family, role, atMs }) => family === "call" && !this.#probes.has(id) && (role === "unused" || atMs > endMs),
    );
    const used = withoutParts(plan, new Set(unused.map(({ id }) => id)));
    return used && withoutSpan(used, { fromMs: Math.min(safetyMs, endMs + 200), toMs: safetyMs });
  }
}

const isWrite = ({ operation: { op } }: PlannedCall): boolean => op === "put" || op === "append" || op === "txn";

/**
 * The writes after the faults that must stay. Without them the check `progress` is undecided, so the plan could not hold
 * on a repaired release. An early one ends most runs soon. An election may make it fail, and then each member gets another.
 */
function probesOf({ clients, members, phases: { safetyMs, progressBoundMs } }: Plan) {
  const candidates = clients.map(({ calls, failover }) => {
    const writes = calls.filter((call) => call.atMs >= safetyMs && isWrite(call));
    const plain = writes.filter(({ operation }) => operation.op !== "txn");
    return { failover, writes: plain.length > 0 ? plain : writes };
  });
  const rankOf = ({ failover, writes }: (typeof candidates)[number]): number => writes.length * (failover ? 100 : 1);
  const [{ writes, failover } = { writes: [], failover: false }] = candidates.sort((a, b) => rankOf(b) - rankOf(a));
  const late = Math.max(3, members.length);
  const shares = [0.05, ...Array.from({ length: late }, (_, turn) => 0.25 + (0.6 * turn) / (late - 1))];
  const probes = new Set<PlannedCall>();
  for (const share of shares) {
    const left = writes.filter((call) => !probes.has(call));
    const probe = left.find(({ atMs }) => atMs >= safetyMs + share * progressBoundMs) ?? left.at(-1);
    if (probe !== undefined) probes.add(probe);
  }
  return { probes: [...probes], failover };
}

/** Gives the calls of all clients that begin at the same member, and behave alike, to the first of them. */
function withAlikeClientsMerged(plan: Plan): Plan | undefined {
  const kindOf = ({ home, user, failover }: PlannedClient): string => `${home} ${user} ${failover}`;
  const clients = plan.clients.flatMap((client) => {
    const alike = plan.clients.filter((other) => kindOf(other) === kindOf(client));
    return alike[0] === client ? { ...client, calls: callsOf(alike) } : [];
  });
  return clients.length < plan.clients.length ? { ...plan, clients } : undefined;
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
