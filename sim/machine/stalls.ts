/*
 * Decides which goroutines of a machine stall before a lock, a send or a select.
 *
 * A site is a function of the program in one kind of goroutine. The hashes of both names give it a number, which is the
 * same in all releases that have these names. The sites of one kind of goroutine are neighbours. A stall selects a range
 * of numbers, so narrowing the range finds the goroutine, and then the function that matters.
 */

import type { Random } from "../../core/index.ts";
import { type Frame, frameText } from "../../scenarios/history/logs/go-stacks.ts";
import { lastSite } from "../../scenarios/plan/faults/fault-fields.ts";
import { withProbability } from "../../scenarios/random-values.ts";
import { hashName } from "./random.ts";
import { nsPerMs, nsPerUs } from "./timeline.ts";

/** A frame of a goroutine, or the system call of a native thread. */
export interface StalledFrame extends Frame {
  readonly isOfThread?: true;
}

export interface Stall {
  readonly firstSite: number;
  readonly lastSite: number;
  /** A goroutine sleeps between half of this time and all of it. */
  readonly byMs: number;
  /** The mean time after which a site stalls again. So a rare site always stalls, and a busy one only at times. */
  readonly restMs: number;
  /** A site that a goroutine passes before this time never stalls. Absent: 0. */
  readonly fromNs?: number;
  /** The share of the other sites that stall. Absent: all. */
  readonly percent?: number;
  readonly random: Random;
  /** Reports each stall. The first one at a site has its stack, the innermost frame first. */
  onStall(stalled: {
    readonly site: number;
    readonly durationMs: number;
    readonly stack?: readonly StalledFrame[];
  }): void;
}

/** A site that a goroutine or a thread is about to pass. */
export interface Point {
  readonly site: number;
  /** Its function, or its system call. */
  readonly name: string;
  /** It is a system call that waits for work. */
  readonly waits: boolean;
}

/** The guest reports its stack, and then sleeps. */
export interface Sleep {
  readonly durationNs: number;
  onStack(stack: readonly StalledFrame[]): void;
}

/** Selects its sites by what happens at them, and not only by their numbers. */
export interface SleepRule {
  sleepAt(point: Point, nowNs: number): Sleep | undefined;
}

/** Sites for each kind of goroutine, and kinds of goroutines. */
const hashValues = Math.sqrt(lastSite);

interface SiteState {
  readonly random: Random;
  restsUntilNs: number;
}

export class Stalls {
  readonly #isOwnFunction: (name: string) => boolean;
  /** Each site has its own stream, so a stall with a narrower range makes the same decisions there. */
  #active: { readonly stall: Stall; readonly sites: Map<number, SiteState> }[] = [];
  readonly #rules = new Set<SleepRule>();
  readonly #names = new Map<number, string>();
  #reporting: { readonly frames: StalledFrame[]; readonly end: (stack: readonly StalledFrame[]) => void } | undefined;

  /** @param isOwnFunction a stall in a library, such as gRPC, differs little from a slow network */
  constructor(isOwnFunction: (name: string) => boolean) {
    this.#isOwnFunction = isOwnFunction;
  }

  /** Whether the guest must report the sites that it passes. */
  get isActive(): boolean {
    return this.#active.length > 0 || this.hasRules;
  }

  get hasRules(): boolean {
    return this.#rules.size > 0;
  }

  /** Returns the function that ends it. Goroutines that sleep already do not wake earlier. */
  add(stall: Stall): () => void {
    this.#active.push({ stall, sites: new Map() });
    return () => {
      this.#active = this.#active.filter((each) => each.stall !== stall);
    };
  }

  /** As `add`. */
  addRule(rule: SleepRule): () => void {
    this.#rules.add(rule);
    return () => void this.#rules.delete(rule);
  }

  clear(): void {
    this.#rules.clear();
    this.#active = [];
  }

  /** From 1 to `lastSite`; 0 if the function never stalls. */
  siteOf(name: string, goroutine: string): number {
    // Reading a directory takes a lock, which is the only point before some changes of files.
    if (!this.#isOwnFunction(name.startsWith("os.") ? goroutine : name)) return 0;
    const site = 1 + (hashName(goroutine) % hashValues) * hashValues + (hashName(name) % hashValues);
    this.#names.set(site, name);
    return site;
  }

  /** Returns the nanoseconds for which the goroutine sleeps, negated if the guest must report its stack first. */
  pass(site: number, nowNs: number): number {
    for (const { stall, sites } of this.#active) {
      if (site < stall.firstSite || site > stall.lastSite) continue;
      const isFirst = !sites.has(site);
      const state = sites.get(site) ?? firstStateOf(stall, site, nowNs);
      if (isFirst) sites.set(site, state);
      if (nowNs < state.restsUntilNs) continue;
      const halfUs = stall.byMs * 500;
      const durationNs = (1 + halfUs + state.random.below(halfUs + 1)) * nsPerUs;
      state.restsUntilNs = nowNs + durationNs + state.random.below(2 * stall.restMs + 1) * nsPerMs;
      const stalled = { site, durationMs: durationNs / nsPerMs };
      if (isFirst) this.#reporting = { frames: [], end: (stack) => stall.onStall({ ...stalled, stack }) };
      else stall.onStall(stalled);
      return isFirst ? -durationNs : durationNs;
    }
    return 0;
  }

  /** As `pass`, for the rules. They also see the calls that only wait, at which no other stall applies. */
  passRules(site: number, nowNs: number, waits = false): number {
    const name = this.hasRules ? this.#names.get(site) : undefined;
    if (name === undefined) return 0;
    for (const rule of this.#rules) {
      const sleep = rule.sleepAt({ site, name, waits }, nowNs);
      if (sleep === undefined) continue;
      this.#reporting = { frames: [], end: sleep.onStack };
      return -sleep.durationNs;
    }
    return 0;
  }

  /** A frame with line 0 ends the stack. */
  addFrame(frame: StalledFrame): void {
    if (frame.line > 0) this.#reporting?.frames.push(frame);
    else this.#reporting?.end(this.#reporting.frames);
  }
}

function firstStateOf({ random: ofStall, fromNs = 0, percent = 100 }: Stall, site: number, nowNs: number): SiteState {
  const random = ofStall.fork(String(site));
  const stalls = nowNs >= fromNs && withProbability(random.fork("share"), percent);
  return { random, restsUntilNs: stalls ? 0 : Number.POSITIVE_INFINITY };
}

/** The innermost function often only wraps a lock. */
const framesMax = 3;

/** `backend.(*batchTx).Lock (batch_tx.go:57), called by …` */
export function placeOf(stack: readonly StalledFrame[]): string {
  const own = stack.filter((frame) => !/^(?:sync|runtime)\./.test(frame.function)).slice(0, framesMax);
  return own.map(frameText).join(", called by ");
}
