/*
 * Chooses a few of the goroutines or threads that wait for work, and lets each sleep once. An event loop then finds
 * several of its events ready, and may take them in an order that a node without faults never sees.
 *
 * A native thread shows by its system call that it waits. For goroutines, their stacks at the beginning name the functions
 * that wait. A place is chosen only when it gets work, because most places of a large server never get any work.
 */
import type { Random } from "../../core/index.ts";
import type { Frame, Goroutine } from "../../scenarios/history/logs/go-stacks.ts";
import { between } from "../../scenarios/random-values.ts";
import type { Point, Sleep, SleepRule, Stall } from "./stalls.ts";
import { nsPerMs, nsPerUs } from "./timeline.ts";

/** `percent` applies to each of the first places that get work. */
export interface SleeperOptions extends Required<Omit<Stall, "byMs" | "restMs" | "fromNs">> {
  /** Each sleeper wakes at a time of its own in this range. */
  readonly wakeNs: { readonly min: number; readonly max: number };
  /** Empty for a native guest. */
  readonly goroutines: readonly Goroutine[];
  isOwn(name: string): boolean;
}

/** Later places get ever smaller shares. At 35 %, about 3 of 8 places sleep, and 12 of 200. */
const placesAtFullShare = 8;
const waitingStates = ["select", "chan receive", "sync.Cond.Wait"];

/** The rule of a stall with `where: "waiting"`. */
export class Sleepers implements SleepRule {
  readonly #options: SleeperOptions;
  readonly #waitingFunctions = new Set<string>();
  /**
   * A receive and a condition are no sites, so a function that waits in one may have none. The first site that it reaches
   * through its calls then stands for it. These functions still lack a site.
   */
  readonly #withoutSite = new Set<string>();
  readonly #sites = new Map<number, "waits" | "decided">();
  #places = 0;

  constructor(options: SleeperOptions) {
    this.#options = options;
    for (const { state, frames } of options.goroutines) {
      const own = frames.find((frame) => options.isOwn(frame.function));
      if (own === undefined || !waitingStates.includes(state)) continue;
      this.#waitingFunctions.add(own.function);
      if (state !== "select") this.#withoutSite.add(own.function);
    }
  }

  sleepAt({ site, name, waits }: Point, nowNs: number): Sleep | undefined {
    const { firstSite, lastSite, random } = this.#options;
    const state = this.#sites.get(site);
    if (state === "decided") return undefined;
    this.#sites.set(site, "decided");
    if (!waits && state !== "waits" && !this.#waitingFunctions.has(name)) {
      // A goroutine reports its stack only before a sleep.
      return this.#withoutSite.size === 0 ? undefined : { durationNs: 1, onStack: (it) => this.#learn(site, it) };
    }
    this.#withoutSite.delete(name);
    return site < firstSite || site > lastSite ? undefined : this.#choose(site, random.fork(String(site)), nowNs);
  }

  #learn(site: number, stack: readonly Frame[]): void {
    if (stack.some((frame) => this.#withoutSite.delete(frame.function))) this.#sites.set(site, "waits");
  }

  /** A narrower range of sites only raises the shares, so the sleepers within it stay. */
  #choose(site: number, random: Random, nowNs: number): Sleep | undefined {
    const { percent, wakeNs, onStall } = this.#options;
    const share = percent * Math.min(1, placesAtFullShare / ++this.#places);
    if (random.below(10_000) >= 100 * share) return undefined;
    const laterMs = between(random, { min: 0, max: Math.floor((wakeNs.max - wakeNs.min) / nsPerMs) });
    const durationNs = Math.max(nsPerUs, wakeNs.min + laterMs * nsPerMs - nowNs);
    return { durationNs, onStack: (stack) => onStall({ site, durationMs: durationNs / nsPerMs, stack }) };
  }
}
