/*
 * Runs tasks after a delay each, in the order in which they were added. While its link is clogged it runs none.
 */

export class DelayLine {
  readonly #isClogged: () => boolean;
  readonly #waiting: { readonly dueMs: number; readonly work: () => void }[] = [];
  #timer: NodeJS.Timeout | undefined;

  constructor(isClogged: () => boolean) {
    this.#isClogged = isClogged;
  }

  after(delayMs: number, work: () => void): void {
    if (delayMs === 0 && this.#waiting.length === 0 && !this.#isClogged()) {
      work();
      return;
    }
    const dueMs = Math.max(performance.now() + delayMs, this.#waiting.at(-1)?.dueMs ?? 0);
    this.#waiting.push({ dueMs, work });
    this.#timer ??= setTimeout(() => this.#run(), delayMs);
  }

  release(): void {
    if (this.#waiting.length > 0) this.#timer ??= setTimeout(() => this.#run(), 0);
  }

  close(): void {
    clearTimeout(this.#timer);
    this.#waiting.length = 0;
  }

  #run(): void {
    this.#timer = undefined;
    if (this.#isClogged()) return;
    const nowMs = performance.now();
    for (let next = this.#waiting[0]; next !== undefined && next.dueMs <= nowMs; next = this.#waiting[0]) {
      this.#waiting.shift();
      next.work();
    }
    const next = this.#waiting[0];
    if (next !== undefined) this.#timer = setTimeout(() => this.#run(), Math.max(1, next.dueMs - nowMs));
  }
}
