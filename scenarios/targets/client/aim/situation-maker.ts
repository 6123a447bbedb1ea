/*
 * Makes one situation: it waits until the program has started and offers a target, makes the faults, and keeps them
 * until the situation is reached.
 */
import type { Aim } from "./lessons.ts";
import type { PairName } from "./pairs.ts";
import type { Opening, Scene } from "./scene.ts";
import { type SituationName, situationOf, situations } from "./situations.ts";

export interface SituationResult {
  readonly situation: SituationName | PairName;
  /** Why it was not reached. Undefined: it was. */
  readonly miss: string | undefined;
  readonly warning?: string;
}

/** A habit of the calm run may be rare, so the wait for it is limited. */
const habitsWaitMs = 10_000;
const targetWaitMs = 30_000;

export class SituationMaker {
  readonly #aim: Aim;
  readonly #scene: Scene;
  readonly #startMs: number;
  #opening: (Opening & { readonly atMs: number }) | undefined;
  #reachedMs: number | undefined;
  #isLate = false;
  #warning: string | undefined;

  constructor(aim: Aim, scene: Scene) {
    this.#aim = aim;
    this.#scene = scene;
    this.#startMs = scene.nowMs() + aim.afterMs;
  }

  /** Whether its faults are made, or wait for their messages. */
  get isUnderWay(): boolean {
    return this.#opening !== undefined && !this.isOver;
  }

  /** Whether the faults can be repaired. */
  get isOver(): boolean {
    const healsMs = this.#reachedMs === undefined ? undefined : this.#opening?.healsAt(this.#reachedMs);
    return this.#isLate || this.#scene.nowMs() >= (healsMs ?? Number.POSITIVE_INFINITY);
  }

  /** The second situation of a pair, if this one is reached. */
  get next(): Aim | undefined {
    return this.#reachedMs === undefined ? undefined : this.#aim.next;
  }

  get result(): Omit<SituationResult, "situation"> {
    if (this.#reachedMs !== undefined && this.next === undefined)
      return { miss: undefined, ...(this.#warning && { warning: this.#warning }) };
    if (!this.#isLate) return { miss: "the program ended too early; let it run longer" };
    if (this.#opening === undefined)
      return { miss: `unlike in the baseline run, ${situations[this.#aim.situation].lack}` };
    return { miss: `its faults did not have that effect within ${this.#opening.waitMs / 1_000} s` };
  }

  /** Makes the faults if the program offers a target. Call this after each message, because a lock may be held briefly. */
  aim(): void {
    const { activity, nowMs, make } = this.#scene;
    const waitedMs = nowMs() - this.#startMs;
    if (this.#opening !== undefined || this.#isLate || waitedMs < 0) return;
    if (waitedMs < habitsWaitMs && !this.#aim.habits.every((habit) => activity.habits.has(habit))) return;
    const { findOpening, findFallback } = situationOf(this.#aim.situation);
    const opening = this.#aim.isFallback ? findFallback?.(this.#scene) : findOpening(this.#scene);
    this.#isLate = opening === undefined && waitedMs > targetWaitMs;
    this.#opening = opening && { ...opening, atMs: nowMs() };
    for (const fault of opening?.faults ?? []) make(fault);
  }

  /** Call this when the program ends. Its last calls may have reached the situation. */
  end(): void {
    if (this.#opening?.isReached() === true) this.#reachedMs ??= this.#scene.nowMs();
  }

  /** Call this when the situation is over, before the healing. */
  conclude(): void {
    this.#warning = this.#opening?.warning?.();
  }

  /** Call this periodically. */
  step(): void {
    this.aim();
    if (this.#opening === undefined || this.#reachedMs !== undefined || this.#isLate) return;
    const nowMs = this.#scene.nowMs();
    if (this.#opening.isReached()) this.#reachedMs = nowMs;
    else if (nowMs > this.#opening.atMs + this.#opening.waitMs) this.#isLate = true;
    else this.#opening.proceed?.();
  }
}
