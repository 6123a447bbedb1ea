/*
 * The budgets of one run. A world reports the use of each node to its meter, and ends the run at the first excess.
 *
 * Events and output are leaky buckets: time and the messages of clients drain them. So a run may be as long and have as
 * much load as it likes, and only a burst that neither explains exceeds them. The other budgets limit what is held at once.
 */

import {
  type BudgetLimits,
  type BudgetName,
  type BudgetTerms,
  budgetNames,
  budgetRanges,
} from "../../plan/budget-limits.ts";
import { type Excess, excessOf } from "./excess.ts";
import { bytesPerEvent, bytesPerMb, eventsRefillMs, Meter } from "./meter.ts";

/** What the budgets need of their world. */
export interface BudgetWorld {
  readonly defaults: BudgetLimits;
  /** They replace the defaults of the budgets in `enlarged`. */
  readonly large: BudgetLimits;
  readonly nowMs: () => number;
  /** Runs once, possibly inside a call of the node. */
  readonly onExcess?: (excess: Excess) => void;
}

/** Each node regains its whole budget after that time, or after so many messages of clients. */
const refills = [
  { name: "events", ms: eventsRefillMs, messages: 625 },
  { name: "outputMb", ms: 60_000, messages: 2_000 },
] as const;
/** Faults and a longer load add to the use, so a target that needs this share of a default gets the large budget. */
const demandingShare = 1 / 4;
/** All nodes use these together, so a storm among five nodes ends as soon as a loop in one. */
const shared: readonly BudgetName[] = ["diskMb", "outputMb", "events"];
/** A message of a client counts once more for each such size, because the nodes copy its bytes many times. */
const messageBytes = 2 * bytesPerEvent;

/** Has one meter for each node. */
export class Budgets {
  /** Set it before the first node starts. */
  terms: BudgetTerms = { stated: {} };
  excess: Excess | undefined;
  /** All, unless a run without faults has shown which ones the target needs. */
  enlarged = budgetNames;
  readonly #demanded = new Set<BudgetName>();
  readonly #world: BudgetWorld;
  readonly #meters = new Map<string, Meter>();
  #reviewedMs: number;
  #messages = 0;

  constructor(world: BudgetWorld) {
    this.#world = world;
    this.#reviewedMs = world.nowMs();
  }

  get isExceeded(): boolean {
    return this.excess !== undefined;
  }

  /** The budgets whose usual defaults leave too little room for what the run has used so far. */
  get demanded(): readonly BudgetName[] {
    return budgetNames.filter((name) => this.#demanded.has(name));
  }

  /** The node with the most work so far. */
  get busiest(): string | undefined {
    return [...this.#meters.values()].sort((a, b) => b.work - a.work)[0]?.node;
  }

  limitOf(name: BudgetName): number {
    return this.enlarged.includes(name) ? (this.terms.stated[name] ?? this.#world.large[name]) : this.usualOf(name);
  }

  /** A node with less memory needs no exact measurement, and counts as empty. */
  get memoryShareMb(): number {
    return this.limitOf("residentMb") / (this.#isShared("residentMb") ? this.#meters.size : 1);
  }

  /** The large default of memory for each node would fill the machine, because a leak hits all nodes alike. */
  #isShared(name: BudgetName): boolean {
    return name === "residentMb" ? this.limitOf(name) > this.usualOf(name) : shared.includes(name);
  }

  /** Time and starts give only this much back, or a slow loop would never reach a large budget. */
  usualOf(name: BudgetName): number {
    const { stated, tester } = this.terms;
    return stated[name] ?? this.#world[name === "outputMb" && tester !== undefined ? "large" : "defaults"][name];
  }

  /** Takes the present use of that budget, or an upper bound. */
  noteDemand(name: BudgetName, used: number): void {
    if (used > demandingShare * this.#world.defaults[name]) this.#demanded.add(name);
  }

  meterOf(node: string): Meter {
    const meter = this.#meters.get(node) ?? new Meter(node, this);
    this.#meters.set(node, meter);
    return meter;
  }

  /** All nodes serve. */
  endFirstStart(): void {
    for (const meter of this.#meters.values()) meter.endFirstStart();
  }

  /** A client has sent a message of that size. */
  noteLoad(bytes: number): void {
    this.#messages += 1 + bytes / messageBytes;
  }

  /** Compares the use with the budgets. */
  review(): void {
    if (this.isExceeded) return;
    const meters = [...this.#meters.values()];
    this.#refill(meters);
    for (const { used, volumes } of meters)
      used.diskMb = [...volumes.values()].reduce((sum, { usedBytes }) => sum + usedBytes(), 0) / bytesPerMb;
    for (const name of budgetNames) {
      const most = meters.reduce((one, other) => (other.used[name] > one.used[name] ? other : one));
      const counted = this.#isShared(name) ? meters : [most];
      const used = counted.reduce((sum, meter) => sum + Math.max(0, meter.used[name]), 0);
      this.noteDemand(name, used);
      if (used > this.limitOf(name)) this.exceed(this.#excessOf(most, name));
    }
  }

  /** Only the first excess counts. A world calls this for a limit that it enforces itself. */
  exceed(excess: Excess): void {
    if (this.isExceeded) return;
    this.excess = excess;
    this.#world.onExcess?.(excess);
  }

  #refill(meters: readonly Meter[]): void {
    const nowMs = this.#world.nowMs();
    for (const { name, ms, messages } of refills) {
      const byTime = (this.usualOf(name) * (nowMs - this.#reviewedMs)) / ms;
      const byLoad = (this.limitOf(name) * this.#messages) / messages;
      for (const { node, used } of meters)
        if (used[name] > 0) used[name] = Math.max(0, used[name] - byTime - (node === this.terms.tester ? 0 : byLoad));
    }
    this.#reviewedMs = nowMs;
    this.#messages = 0;
  }

  #excessOf(meter: Meter, name: BudgetName): Excess {
    const limit = this.limitOf(name);
    // A stated budget also replaces the large default of the baseline run.
    const advised = Math.max(4 * limit, this.terms.stated[name] ?? this.#world.large[name]);
    const how = this.terms.howToState?.(name, Math.min(advised, budgetRanges[name].max));
    return {
      ...excessOf(meter.node, name, limit, meter.culpritOf(name)),
      isViolation: this.terms.stated[name] !== undefined || (name === "outputMb" && meter.node === this.terms.tester),
      ...(how && { remedy: `if it needs that much, ${how}` }),
    };
  }
}
