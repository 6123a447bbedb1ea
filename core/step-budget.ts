/*
 * Limits the work of one step, so that heartbeats and other inputs never wait long. Costs are counted in the units of
 * sliced.ts. Work that does not fit continues in the next step, which the world runs at once; no work waits for a tick.
 *
 * The budget has three shares, so that no kind of work can starve another:
 *
 *     writes       committed entries and their events           keysPerStepMax
 *     reads        ranges, transactions and hashes of clients   readEntriesPerStepMax, answerBytesPerStepMax
 *     background   all other work, at the end of the step       a quarter of keysPerStepMax, plus what the writes used
 *
 * Writes cause the background work, so its share grows with them. While there are few, it is small and delays no call
 * for long. A share is tested before each piece of work, so the last piece may exceed it.
 */
import type { MemberConfig } from "./config.ts";

/** Work that continues at the end of each step. */
export interface BackgroundWork {
  /** True when `advance` would make progress. */
  readonly hasWork: boolean;
  /** Does at least one piece, and further ones until their cost reaches the limit. */
  advance(costMax: number): void;
}

type BudgetConfig = Pick<MemberConfig, "keysPerStepMax" | "readEntriesPerStepMax" | "answerBytesPerStepMax">;

export class StepBudget {
  readonly #config: BudgetConfig;
  /** Without a limit during the start, when the member has nothing else to do. */
  #writesLeft = Number.POSITIVE_INFINITY;
  #areWritesEnded = false;
  #readCost = 0;
  /** Size of the keys and values in the answers. */
  #answerBytes = 0;

  constructor(config: BudgetConfig) {
    this.#config = config;
  }

  beginStep(): void {
    this.#writesLeft = this.#config.keysPerStepMax;
    this.#areWritesEnded = false;
    this.#readCost = 0;
    this.#answerBytes = 0;
  }

  get mayWrite(): boolean {
    return this.#writesLeft > 0 && !this.#areWritesEnded;
  }

  /** True while the writes have used less than half of their share. */
  get hasFewWrites(): boolean {
    return this.#writesLeft * 2 > this.#config.keysPerStepMax;
  }

  noteWrite(cost: number): void {
    this.#writesLeft -= cost;
  }

  /** Further writes wait for the next step. */
  endWrites(): void {
    this.#areWritesEnded = true;
  }

  get mayRead(): boolean {
    const { answerBytesPerStepMax, readEntriesPerStepMax } = this.#config;
    return this.#answerBytes < answerBytesPerStepMax && this.#readCost < readEntriesPerStepMax;
  }

  noteRead(cost: number): void {
    this.#readCost += cost;
  }

  noteAnswer(bytes: number): void {
    this.#answerBytes += bytes;
  }

  /** Divides the background share equally among the kinds that have work. Call it once, at the end of a step. */
  runBackground(kinds: readonly BackgroundWork[]): void {
    let busy = 0;
    for (const kind of kinds) if (kind.hasWork) busy += 1;
    if (busy === 0) return;
    const { keysPerStepMax } = this.#config;
    const written = keysPerStepMax - Math.max(0, this.#writesLeft);
    const costMax = (keysPerStepMax / 4 + written) / busy;
    for (const kind of kinds) if (kind.hasWork) kind.advance(costMax);
  }
}

export function hasWork(kinds: readonly BackgroundWork[]): boolean {
  for (const kind of kinds) if (kind.hasWork) return true;
  return false;
}
