/*
 * Learns from a run without faults which situations apply to a program, and when it has finished its start.
 */
import { kindsNamed } from "../../../plan/faults/fault-names.ts";
import type { ProgramFaultKind } from "../seeds/program-faults.ts";
import type { Scene } from "./scene.ts";
import { type SituationName, situationNames, situationOf, situations } from "./situations.ts";

/** A situation that applies. */
export interface Aim {
  readonly situation: SituationName;
  /** The faults wait for this time since the start of the faults, and for these habits of the program. */
  readonly afterMs: number;
  readonly habits: readonly string[];
  /** It takes its weaker form. */
  readonly isFallback?: true;
  /** In a pair: the situation that follows the recovery from this one. */
  readonly next?: Aim;
}

export interface Lessons {
  readonly aims: readonly Aim[];
  /** The other situations, each with the reason why it does not apply. */
  readonly leftOut: readonly { readonly situation: SituationName; readonly reason: string }[];
  /** For the situations that have only their weaker form, or not even that. */
  readonly advice?: readonly { readonly situation: SituationName; readonly text: string }[];
}

/** A program has finished its start so long after its last new habit. */
const settleMs = 1_000;

export class Learner {
  readonly #scene: Scene;
  readonly #startMs: number;
  /** The last time at which each situation had a target. */
  readonly #seenMs = new Map<SituationName, number>();
  /** What the last look has found out about the weaker forms, and when it was taken. */
  readonly #fallbacks = new Map<
    SituationName,
    { readonly applies: boolean; readonly advice: string; readonly atMs: number }
  >();

  constructor(scene: Scene) {
    this.#scene = scene;
    this.#startMs = scene.nowMs();
  }

  /** The time from the start to the last new habit. */
  get newHabitMs(): number {
    return Math.max(this.#startMs, ...this.#scene.activity.habits.values()) - this.#startMs;
  }

  /** Call this after each message, and periodically. */
  look(): void {
    const atMs = this.#scene.nowMs() - this.#startMs;
    for (const name of situationNames) {
      const isFresh = atMs - (this.#seenMs.get(name) ?? Number.NEGATIVE_INFINITY) < settleMs / 4;
      if (!isFresh && situations[name].findOpening(this.#scene) !== undefined) this.#seenMs.set(name, atMs);
      const { findFallback, adviceOf } = situationOf(name);
      if (atMs - (this.#fallbacks.get(name)?.atMs ?? Number.NEGATIVE_INFINITY) < settleMs / 4) continue;
      const advice = adviceOf?.(this.#scene);
      if (advice !== undefined)
        this.#fallbacks.set(name, { applies: findFallback?.(this.#scene) !== undefined, advice, atMs });
    }
  }

  lessons(names: readonly ProgramFaultKind[]): Lessons {
    // The faults at critical moments have times of their own, and allow no situation.
    const kinds = names.flatMap((name) => (name === "criticalMoments" ? [] : kindsNamed(name, "program")));
    const afterMs = Math.ceil(this.newHabitMs) + settleMs;
    const habits = [...this.#scene.activity.habits.keys()];
    const aims: Aim[] = [];
    const leftOut: Lessons["leftOut"][number][] = [];
    const advice: { situation: SituationName; text: string }[] = [];
    for (const situation of situationNames) {
      const seenMs = this.#seenMs.get(situation);
      // A target that exists only during the start is taken as soon as it appears.
      const isRoutine = seenMs !== undefined && seenMs >= afterMs + settleMs;
      const fallback = this.#fallbacks.get(situation);
      const missing = situations[situation].kinds.filter((kind) => !kinds.includes(kind));
      if (missing.length > 0) leftOut.push({ situation, reason: `it needs the faults ${missing.join(" and ")}` });
      else if (isRoutine) aims.push({ situation, afterMs, habits });
      else if (fallback !== undefined && fallback.atMs >= afterMs + settleMs) {
        advice.push({ situation, text: fallback.advice });
        if (fallback.applies) aims.push({ situation, afterMs, habits, isFallback: true });
        else leftOut.push({ situation, reason: this.#lackOf(situation) });
      } else if (seenMs !== undefined && !("needsRoutine" in situations[situation])) {
        aims.push({ situation, afterMs: 0, habits: [] });
      } else leftOut.push({ situation, reason: this.#lackOf(situation) });
    }
    return { aims, leftOut, advice };
  }

  #lackOf(situation: SituationName): string {
    const { activity, ttlMsMax } = this.#scene;
    const isLong = [...activity.leases.all.values()].some(({ ttlMs, keys }) => ttlMs > ttlMsMax && keys.length > 0);
    const limit = isLong && /^(?:holder|waiter)-/.test(situation) ? ` with a TTL of at most ${ttlMsMax / 1_000} s` : "";
    return `${situations[situation].lack}${limit}`;
  }
}
