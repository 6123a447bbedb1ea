/*
 * Measures the real time that a search needs for one unit of effort.
 */

interface Sample {
  readonly atMs: number;
  readonly spent: number;
}

/** A pace needs at least so much effort, in so many steps. */
const measuredMin = { effort: 1_000, steps: 4 };

/** Only the later half of the samples counts. The first runs also pay for controls, and find no remembered programs. */
export class Pace {
  readonly #samples: Sample[] = [];

  /** Ignores a sample without new effort, so that the pace does not grow during a run. */
  note(sample: Sample): void {
    if (sample.spent !== this.#samples.at(-1)?.spent) this.#samples.push(sample);
  }

  /** Undefined until enough runs are measured. */
  get msPerEffort(): number | undefined {
    const steps = this.#samples.length >> 1;
    const [first, last] = [this.#samples.at(-1 - steps), this.#samples.at(-1)];
    if (first === undefined || last === undefined || steps < measuredMin.steps) return undefined;
    const effort = last.spent - first.spent;
    return effort < measuredMin.effort ? undefined : (last.atMs - first.atMs) / effort;
  }
}
