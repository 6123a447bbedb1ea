/*
 * The order in which the points of services get their faults.
 *
 * Each kind of step gets each fault before any kind gets it at a second point. Within such a turn, the forms of faults
 * share the effort. So a long outage comes early if waiting is cheap, and rarely if heartbeats make it costly.
 */

import type { PointFault, PointFaultKind } from "../../plan/folder-plan.ts";
import type { Plan } from "../../plan/plan.ts";
import type { TestFolder } from "../folder.ts";
import { pointFaultTable } from "../point-fault-table.ts";
import { delayMsOf, isLong, shortOutageMs } from "../run/outages.ts";
import type { Point } from "../run/port.ts";
import { faultsAt } from "./faults-at.ts";
import { commandsIn, withCommands } from "./plans.ts";
import { spread } from "./points.ts";
import { isRequest, isWithCommands, type StepKind } from "./step-kinds.ts";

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
  readonly point: Point;
  readonly fault: PointFault;
  /** 0 for the first point of its kind. */
  readonly turn: number;
  /** No limit of turns applies to it, because steps of one kind can still differ in their meaning. */
  readonly isBasic: boolean;
  /** Grows with each attempt of the same form, and faster if that form has a small share. */
  readonly rank: number;
}

/** A default search gives all faults to this many points of each kind. */
export const defaultTurns = 3;
/** The first turn has at most this many kinds of steps that need an earlier fault. */
const firstReactionsMax = 12;
/** A second fault, and a second state of a power loss, get this part of the share. */
const minorShare = 0.2;
/** Even the search of a costly system reaches each kind of fault. */
const firstRankMax = 0.4;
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
  readonly #ranks = new Map<string, number>();
  #attempts: Attempt[] = [];
  #reactions = 0;
  /** What the runs have taken beyond their references. */
  readonly #waiting = { effort: 0, ms: 0 };
  /** The effort for each millisecond of a long outage. It is high if a client polls the missing service. */
  readonly #rates = new Map<string, number>();

  constructor(folder: TestFolder) {
    this.#folder = folder;
  }

  /** Returns the new attempts. @param isOwn chooses the points of a shard */
  add(
    origin: Pick<Attempt, "reference" | "earlier">,
    kinds: readonly StepKind[],
    isOwn: (position: number) => boolean = () => true,
  ): Attempt[] {
    const isReaction = origin.earlier.length > 0;
    // The drivers take turns, so that one with many steps does not use up the effort.
    const ranks = isReaction ? this.#ranks : new Map<string, number>();
    const seen = new Set<PointFaultKind>();
    const places = placesOf(kinds).filter((_, position) => isOwn(position));
    return places.flatMap(({ point, turn, isMinor }) => {
      const delay = isReaction && this.#reactions++ >= firstReactionsMax ? 1 : 0;
      const forms = new Set<string>();
      const faults = faultsAt(point, this.#folder).filter(
        (it) => !isReaction || isSecondFault(it, point, origin.reference),
      );
      const attempts = faults.map((fault): Attempt => {
        const form = [fault.by, fault.forMs, fault.jumpMs, fault.atUs === undefined].join();
        const share = this.#shareOf(fault, point) * (isReaction || forms.has(form) ? minorShare : 1);
        const queue = [form, share, turn + delay].join();
        const rank = (ranks.get(queue) ?? 0) + 1 / share;
        forms.add(form);
        ranks.set(queue, rank);
        const isFirst = !isReaction && !seen.has(fault.by);
        seen.add(fault.by);
        const isBasic = !isMinor && !isLong(fault);
        return {
          ...origin,
          point,
          fault,
          isBasic,
          turn: turn + delay,
          rank: isFirst ? Math.min(rank, firstRankMax) : rank,
        };
      });
      this.#attempts.push(...attempts);
      return attempts;
    });
  }

  /** Removes the next attempts. The last one may exceed the effort, unless it is a costly outage. */
  take(limits: { readonly count: number; readonly effort: number; readonly turns: number }): Attempt[] {
    const queue = this.#attempts.map((attempt) => {
      const effort = this.effortOf(attempt);
      const runs = effort / attempt.reference.effort;
      const isCostly = isLong(attempt.fault) && effort > costlyOutage.effort && runs > costlyOutage.runs;
      // A form that costs two runs or more gets half of its share, so the short forms reach more kinds of steps.
      return { attempt, effort, isCostly, due: attempt.rank * effort * Math.min(runs, 2) };
    });
    const turnOf = ({ attempt, isCostly }: (typeof queue)[number]) => attempt.turn + (isCostly ? defaultTurns : 0);
    queue.sort((a, b) => turnOf(a) - turnOf(b) || a.due - b.due);
    const taken: Attempt[] = [];
    const probed = new Set<string | undefined>();
    let left = limits.effort;
    for (const { attempt, effort, isCostly } of queue) {
      if (taken.length === limits.count || left <= 0) break;
      const outage = longOutageOf(attempt.fault);
      if ((attempt.turn >= limits.turns && !attempt.isBasic) || probed.has(outage)) continue;
      if (isCostly && effort > left) continue;
      // One run shows the cost of such an outage, before further ones can exceed the effort.
      if (outage !== undefined && !this.#rates.has(outage) && left < Infinity) probed.add(outage);
      taken.push(attempt);
      left -= effort;
    }
    this.#attempts = this.#attempts.filter((it) => !taken.includes(it));
    return taken;
  }

  dropLongOutages(): void {
    this.#attempts = this.#attempts.filter(({ earlier, fault }) => ![...earlier, fault].some(isLong));
  }

  /** An estimate. Until runs show the cost of waiting, a short outage adds a fifth. */
  effortOf({ reference, earlier, fault }: Attempt): number {
    const effortPerMs = (this.#waiting.effort + reference.effort / 5) / (this.#waiting.ms + shortOutageMs);
    const rateOf = (it: PointFault): number => this.#rates.get(longOutageOf(it) ?? "") ?? effortPerMs;
    return earlier.concat(fault).reduce((sum, it) => sum + rateOf(it) * delayMsOf(it), reference.effort);
  }

  /** Takes the real effort of an attempt. A restart has a cost of its own, so only other faults show that of waiting. */
  noteEffort({ reference, earlier, fault }: Attempt, effort: number): void {
    const outage = longOutageOf(fault);
    const rate = (effort - reference.effort) / delayMsOf(fault);
    if (outage !== undefined) this.#rates.set(outage, Math.max(this.#rates.get(outage) ?? 0, rate));
    if (earlier.length > 0 || ["kill", "powerLoss", "shutDown"].includes(fault.by)) return;
    // A driver that has given up hides that cost.
    if (effort < reference.effort) return;
    this.#waiting.effort += effort - reference.effort;
    this.#waiting.ms += delayMsOf(fault);
  }

  #shareOf(fault: PointFault, point: Point): number {
    const { by, forMs } = fault;
    // A paused holder of a lock sends a stale request, and a deposed primary confirms a write to a client.
    const fits =
      by === "pause"
        ? isRequest(point)
        : by === "peerPartition"
          ? isWithCommands(point)
          : by !== "kill" || !isLong(fault);
    const isAskedFor = forMs !== undefined && this.#folder.outageMs?.includes(forMs);
    return (fits ? (pointFaultTable[by].share ?? 1) : 1) * (isAskedFor ? 4 : 1);
  }
}

/** Long outages with the same value cost about the same for each second. */
const longOutageOf = (fault: PointFault): string | undefined =>
  isLong(fault) ? `${fault.node}.${fault.by}` : undefined;

/** A second fault is short. A power loss would equal a kill at a service that has only ever sent data. */
function isSecondFault({ by, forMs, jumpMs }: PointFault, { node, call }: Point, { kinds }: Reference): boolean {
  if (by !== "powerLoss") return forMs === undefined && jumpMs === undefined;
  return call !== "send" || kinds.some(({ points: [first] }) => first?.node === node && first.losses?.length);
}

/** The machines take turns. Routines and sends within a machine come last, and most of them only in the second turn. */
function placesOf(
  kinds: readonly StepKind[],
): { readonly point: Point; readonly turn: number; readonly isMinor: boolean }[] {
  const groups = new Map<string, { readonly points: readonly Point[]; readonly isMinor: boolean }[]>();
  for (const { points, isRoutine } of kinds) {
    const [first] = points;
    if (first === undefined) continue;
    const isMinor = isRoutine || (first.call === "send" && first.receiver === undefined);
    const key = [first.node, first.call, isMinor, isWithCommands(first)].join();
    groups.set(key, [...(groups.get(key) ?? []), { points, isMinor }]);
  }
  const places = [...groups.values()].flatMap((group) =>
    spread(group).flatMap(({ points, isMinor }, position) =>
      spread(points).map((point, sample) => {
        const turn = isMinor ? sample * defaultTurns + Math.min(position, 1) : sample;
        return { point, turn, isMinor, position: point.call === "end" ? 1.5 : position };
      }),
    ),
  );
  return places.sort((a, b) => a.turn - b.turn || Number(a.isMinor) - Number(b.isMinor) || a.position - b.position);
}
