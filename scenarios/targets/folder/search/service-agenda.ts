/*
 * The order in which the points of services get their faults.
 *
 * Each kind of step gets each fault before any kind gets a plain fault at a second point. Within such a turn, each aim and
 * each other form of a fault is a queue, and the queues share the effort by their grades. So a long outage comes often if
 * waiting is cheap, and rarely if heartbeats make it costly.
 *
 * A suite has many more kinds of steps than its search has runs, so it begins with the faults of first-losses.ts.
 */

import type { PointFault, PointFaultKind } from "../../../plan/folder-plan.ts";
import { commandsIn, type Plan } from "../../../plan/plan.ts";
import type { TestFolder } from "../folder.ts";
import { isCrash } from "../point-fault-table.ts";
import { delayMsOf, isLong, shortOutageMs } from "../run/outages.ts";
import type { Point } from "../run/port.ts";
import { aimOf, isShortKill, plainGrade } from "./aims.ts";
import { faultsAt, longOutagesMs } from "./faults-at.ts";
import { firstKillsOf, firstLossesOf } from "./first-losses.ts";
import { defaultTurns, type Place, placesOf } from "./places.ts";
import { withCommands } from "./plans.ts";
import type { KnownPoint, StepKind } from "./step-kinds.ts";

/** A run without faults. */
export interface Reference {
  readonly plan: Plan;
  readonly kinds: readonly StepKind[];
  readonly effort: number;
}

/** One run that a search can make. */
export interface Attempt {
  readonly reference: Reference;
  /** The fault that leads to the point, if the reference lacks it. */
  readonly earlier: readonly PointFault[];
  readonly point: KnownPoint;
  readonly fault: PointFault;
  /** 0 for the first point of its kind, or one of `firstTurns`. */
  readonly turn: number;
  /** No limit of turns applies to it, because steps of one kind can still differ in their meaning. */
  readonly isBasic: boolean;
  /** Grows with each attempt of the same queue, and faster if that has a higher grade. */
  readonly rank: number;
}

type Origin = Pick<Attempt, "reference" | "earlier">;

/** A fault at a place, before it has a position in its queue. */
interface Queued {
  readonly place: Place;
  readonly fault: PointFault;
  readonly queue: string;
  readonly isAimed: boolean;
  readonly grade: number;
  readonly turn: number;
}

/** These turns of a suite precede all others. */
const firstTurns = { lostReply: -2, kill: -1 };
/** The first turn has at most this many kinds of steps that need an earlier fault. */
const firstReactionsMax = 12;
/** A queue gets so many times the effort of one with the next grade. */
const gradeRatio = 4;
/** Each kind of fault has an attempt of at most this rank, so even the search of a costly system reaches it. */
const earlyRank = 3;
/** An outage that exceeds both limits follows the default turns. It has that cost if a client polls without a pause. */
const costlyOutage = { effort: 30_000, runs: 10 };

/** The points go on until that of the fault, so no check runs during an outage. */
export const planOf = ({ reference, earlier, point, fault }: Attempt): Plan =>
  withCommands(reference.plan, {
    pointFaults: [...commandsIn(reference.plan).pointFaults, ...earlier, fault],
    pointsUntilMs: Math.floor(point.atMs) + (point.call === "end" ? 0 : 1),
  });

/** The untried faults of one seed. */
export class ServiceAgenda {
  readonly #folder: TestFolder;
  /** The lengths of the queues of second faults. */
  readonly #lengths = new Map<string, number>();
  readonly #shard: { readonly index: number; readonly count: number };
  /** Whether each point of a reference belongs to this shard. */
  readonly #owned = new Map<string, boolean>();
  readonly #plans: Plan[] = [];
  readonly #listed = new Set<string>();
  readonly #untried = new Map<string, Attempt>();
  #reactions = 0;
  /** What the runs have taken beyond their references. */
  readonly #waiting = { effort: 0, ms: 0 };
  /** The effort for each millisecond of a long outage. It is high if a client polls the missing service. */
  readonly #rates = new Map<string, number>();
  /** For each delay by faults: the summed efforts of its runs, and those of their references. */
  readonly #measured = new Map<number, { readonly effort: number; readonly ofReferences: number }>();

  /** @param shard its `index` counts from 1 */
  constructor(folder: TestFolder, shard = { index: 1, count: 1 }) {
    this.#folder = folder;
    this.#shard = shard;
  }

  /** The number of untried attempts that `take` never holds back. */
  get basicAttempts(): number {
    return [...this.#untried.values()].filter(({ isBasic }) => isBasic).length;
  }

  /** The number of untried attempts that precede all other faults. */
  get firstLosses(): number {
    return [...this.#untried.values()].filter(({ turn }) => turn < 0).length;
  }

  /** Returns the new attempts. A second call with a longer run of the same plan also reorders the untried ones. */
  add(origin: Origin, kinds: readonly StepKind[]): Attempt[] {
    const { plan } = origin.reference;
    if (!this.#plans.includes(plan)) this.#plans.push(plan);
    const keyOf = ({ node, call, point, atMs }: Point, fault?: PointFault): string =>
      JSON.stringify([this.#plans.indexOf(plan), origin.earlier, node, call, point, atMs, fault]);
    const places = placesOf(kinds).filter(({ point }) => origin.earlier.length > 0 || this.#owns(keyOf(point)));
    const added: Attempt[] = [];
    for (const attempt of this.#attemptsAt(places, origin)) {
      const key = keyOf(attempt.point, attempt.fault);
      const known = this.#untried.get(key);
      if (known !== undefined) this.#untried.set(key, { ...attempt, fault: known.fault });
      if (this.#listed.has(key)) continue;
      this.#listed.add(key);
      this.#untried.set(key, attempt);
      added.push(attempt);
    }
    return added;
  }

  /** Removes the next attempts. The last one may exceed the effort, unless it is a costly outage. */
  take(limits: { readonly count: number; readonly effort: number; readonly turns: number }): Attempt[] {
    const queue = [...this.#untried].map(([key, attempt]) => {
      const { reference, rank, fault } = attempt;
      const effort = this.effortOf(attempt);
      const isCostly = isLong(fault) && effort > costlyOutage.effort && effort > costlyOutage.runs * reference.effort;
      // A mere estimate of its cost must not hold back an early attempt.
      const isEarly = rank <= earlyRank && !this.#rates.has(longOutageOf(fault) ?? "");
      return { key, attempt, effort, isCostly, due: rank * (isEarly ? reference.effort : effort) };
    });
    const turnOf = ({ attempt, isCostly }: (typeof queue)[number]) => attempt.turn + (isCostly ? defaultTurns : 0);
    queue.sort((a, b) => turnOf(a) - turnOf(b) || a.due - b.due);
    const taken: Attempt[] = [];
    const probed = new Set<string | undefined>();
    let left = limits.effort;
    for (const { key, attempt, effort, isCostly } of queue) {
      if (taken.length === limits.count || left <= 0) break;
      const outage = longOutageOf(attempt.fault);
      if (isBeyond(attempt, limits.turns) || probed.has(outage)) continue;
      if (isCostly && effort > left) continue;
      // One run shows the cost of such an outage, before further ones can exceed the effort.
      if (outage !== undefined && !this.#rates.has(outage) && left < Infinity) probed.add(outage);
      taken.push(attempt);
      this.#untried.delete(key);
      left -= effort;
    }
    return taken;
  }

  /**
   * The likely effort of the untried and the running attempts, and the part beyond these turns. An attempt costs as much
   * as its reference, until runs with the same delay have shown more. `effortOf` would be several times too high for most
   * systems, because it guards against the worst long outage.
   */
  forecast(running: readonly Attempt[], turns: number): { readonly untried: number; readonly omitted: number } {
    const likelyOf = (attempt: Attempt): number => {
      const { effort = 1, ofReferences = 1 } = this.#measured.get(delayOf(attempt)) ?? {};
      return (attempt.reference.effort * effort) / ofReferences;
    };
    const sumOf = (attempts: readonly Attempt[]): number => attempts.reduce((sum, it) => sum + likelyOf(it), 0);
    const all = [...running, ...this.#untried.values()];
    return { untried: sumOf(all), omitted: sumOf(all.filter((it) => isBeyond(it, turns))) };
  }

  dropLongOutages(): void {
    for (const [key, { earlier, fault }] of this.#untried)
      if ([...earlier, fault].some(isLong)) this.#untried.delete(key);
  }

  /** A cautious estimate. Until runs show the cost of waiting, a short outage adds a fifth. */
  effortOf({ reference, earlier, fault }: Attempt): number {
    const effortPerMs = (this.#waiting.effort + reference.effort / 5) / (this.#waiting.ms + shortOutageMs);
    const rateOf = (it: PointFault): number => this.#rates.get(longOutageOf(it) ?? "") ?? effortPerMs;
    return earlier.concat(fault).reduce((sum, it) => sum + rateOf(it) * delayMsOf(it), reference.effort);
  }

  /** Takes the real effort of an attempt. A restart has a cost of its own, so only other faults show that of waiting. */
  noteEffort(attempt: Attempt, effort: number): void {
    const { reference, earlier, fault } = attempt;
    const sums = this.#measured.get(delayOf(attempt)) ?? { effort: 0, ofReferences: 0 };
    this.#measured.set(delayOf(attempt), {
      effort: sums.effort + effort,
      ofReferences: sums.ofReferences + reference.effort,
    });
    const outage = longOutageOf(fault);
    const rate = (effort - reference.effort) / delayMsOf(fault);
    if (outage !== undefined) this.#rates.set(outage, Math.max(this.#rates.get(outage) ?? 0, rate));
    if (earlier.length > 0 || isCrash(fault) || fault.by === "shutDown") return;
    // A driver that has given up hides that cost.
    if (effort < reference.effort) return;
    this.#waiting.effort += effort - reference.effort;
    this.#waiting.ms += delayMsOf(fault);
  }

  #owns(point: string): boolean {
    const { index, count } = this.#shard;
    const isOwn = this.#owned.get(point) ?? this.#owned.size % count === index - 1;
    this.#owned.set(point, isOwn);
    return isOwn;
  }

  *#attemptsAt(places: readonly Place[], origin: Origin): Generator<Attempt> {
    const isReaction = origin.earlier.length > 0;
    const all = [...this.#queuedAt(places, origin)];
    const { isSuite } = this.#folder;
    const losable = all.flatMap(({ fault, place }) => (fault.by === "lostReply" ? place : []));
    const [firstLosses, firstKills] =
      isSuite && !isReaction ? [firstLossesOf(losable), firstKillsOf(places)] : [[], []];
    // The drivers take turns, so that one with many steps does not use up the effort.
    const lengths = isReaction ? this.#lengths : new Map<string, number>();
    const seen = new Set<PointFaultKind>();
    for (const { place, fault, queue, grade, turn } of isSuite ? staggered(all) : all) {
      const position = lengths.get(queue) ?? 0;
      const rankMax = isReaction || seen.has(fault.by) ? Infinity : earlyRank;
      const order = [
        { turn: firstTurns.lostReply, rank: fault.by === "lostReply" ? firstLosses.indexOf(place.point) : -1 },
        { turn: firstTurns.kill, rank: isShortKill(fault) ? firstKills.indexOf(place.point) : -1 },
      ].find(({ rank }) => rank >= 0) ?? { turn, rank: Math.min((position + 0.5) * gradeRatio ** grade, rankMax) };
      lengths.set(queue, position + 1);
      seen.add(fault.by);
      yield { ...origin, ...order, point: place.point, fault, isBasic: !place.isMinor && !isLong(fault) };
    }
  }

  *#queuedAt(places: readonly Place[], origin: Origin): Generator<Queued> {
    const isReaction = origin.earlier.length > 0;
    for (const place of places) {
      const { point } = place;
      const delay = Number(isReaction && place.turn === 0 && this.#reactions++ >= firstReactionsMax);
      const forms = new Set<string>();
      for (const fault of faultsAt(point, this.#folder)) {
        if (isReaction && !isSecondFault(fault, point, origin.reference)) continue;
        const form = [fault.by, fault.forMs, fault.jumpMs, fault.atUs === undefined, point.call === "send"].join();
        const { bug, grade, turn } = this.#queueOf(fault, place, isReaction || forms.has(form));
        const queue = [bug ?? form, grade, turn + delay].join();
        forms.add(form);
        yield { place, fault, queue, isAimed: bug !== undefined, grade, turn: turn + delay };
      }
    }
  }

  /** @param isSecond it is a second fault, or a second state of a power loss */
  #queueOf(fault: PointFault, { point, turn, isMinor }: Place, isSecond: boolean) {
    const aim = aimOf(fault, point, this.#folder.isSuite === true);
    const { forMs = 0 } = fault;
    // A second payment may fail where the first one has not. So repeated changes get the faults of grade 0 in the first turn.
    const isAhead = aim?.grade === 0 && point.exchange?.role !== "read" && turn > 0 && turn < defaultTurns;
    const ofLength = this.#folder.outageMs?.includes(forMs) ? -1 : Number(forMs > longOutagesMs[0]);
    const ofAim = isSecond ? plainGrade + Number(aim === undefined) : (aim?.grade ?? plainGrade);
    const grade = ofAim + ofLength + Number(isAhead) + Number(isMinor);
    return { bug: aim?.bug, grade: Math.max(0, grade), turn: isAhead ? 0 : turn };
  }
}

const delayOf = ({ earlier, fault }: Attempt): number =>
  earlier.reduce((sum, it) => sum + delayMsOf(it), delayMsOf(fault));

const isBeyond = ({ turn, isBasic }: Attempt, turns: number): boolean => turn >= turns && !isBasic;

/** Lets each plain queue begin at another place of its first role. Otherwise their first faults would all hit one exchange. */
function staggered(all: readonly Queued[]): Queued[] {
  const roleOf = ({ place }: Queued) => place.point.exchange?.role;
  let plainQueues = 0;
  return [...Map.groupBy(all, ({ queue }) => queue).values()].flatMap((queue) => {
    if (queue[0].isAimed) return queue;
    const leading = queue.filter((it) => roleOf(it) === roleOf(queue[0]));
    return [...new Set([...leading.slice(plainQueues++ % leading.length), ...queue])];
  });
}

/** Long outages with the same value cost about the same for each second. */
const longOutageOf = (fault: PointFault): string | undefined =>
  isLong(fault) ? `${fault.node}.${fault.by}` : undefined;

/** A second fault is short. A power loss would equal a kill at a service that has only ever sent data. */
function isSecondFault({ by, forMs, jumpMs }: PointFault, { node, call }: Point, { kinds }: Reference): boolean {
  if (by !== "powerLoss") return forMs === undefined && jumpMs === undefined;
  return call !== "send" || kinds.some(({ points: [first] }) => first?.node === node && first.losses?.length);
}
