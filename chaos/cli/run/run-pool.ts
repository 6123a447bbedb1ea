/*
 * Makes the runs of a campaign, several at a time if that is safe. Without --jobs, the first run is alone and shows
 * whether the command uses a fixed port or file. If it does not, the others get one job for each core.
 */

export interface PoolOptions {
  /** The value of --jobs. */
  readonly jobs: number | undefined;
  readonly cores: number;
  /** Called once if runs stay alone because of what the command shares. */
  readonly onSharing: (what: string) => void;
}

export type PooledRun = () => Promise<void>;

export class RunPool {
  /** True: runs have overlapped, although the user has not asked for it. */
  hasOverlapped = false;
  /** Whether the present runs may overlap. */
  isParallel = false;
  readonly #options: PoolOptions;
  readonly #ended = new AbortController();
  /** Undefined before the end of the first run. */
  #first: { readonly shares: string | undefined } | undefined;

  constructor(options: PoolOptions) {
    this.#options = options;
  }

  /** Ends the runs that have begun. */
  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  /** Whether the next run must look for what the command shares. */
  get needsProbe(): boolean {
    return this.#first === undefined && this.#options.jobs === undefined && this.#options.cores > 1;
  }

  /** @param shares what the command of a finished run would share with another run */
  learn(shares: string | undefined): void {
    this.#first ??= { shares };
  }

  /** No further run begins, and the others are ended. */
  end(): void {
    this.#ended.abort();
  }

  /**
   * Waits for all runs that have begun, also after an error, so that no process is left.
   *
   * @param mayOverlap false: only --jobs lets them overlap
   */
  async all(runs: readonly PooledRun[], { mayOverlap }: { readonly mayOverlap: boolean }): Promise<void> {
    const alone = mayOverlap && this.needsProbe ? runs.slice(0, 1) : [];
    await this.#work(alone, 1);
    const rest = runs.slice(alone.length);
    const overlaps = mayOverlap && rest.length > 1 && !this.signal.aborted;
    await this.#work(rest, this.#options.jobs ?? (overlaps ? this.#defaultJobs() : 1));
  }

  #defaultJobs(): number {
    const { cores, onSharing } = this.#options;
    const shares = this.#first?.shares;
    if (shares !== undefined) onSharing(shares);
    const jobs = shares === undefined ? cores : 1;
    this.hasOverlapped ||= jobs > 1;
    return jobs;
  }

  async #work(runs: readonly PooledRun[], jobs: number): Promise<void> {
    this.isParallel = jobs > 1 && runs.length > 1;
    const waiting = runs.values();
    const errors: unknown[] = [];
    const work = async (): Promise<void> => {
      for (const run of waiting) {
        if (this.signal.aborted) return;
        await run().catch((error: unknown) => {
          if (!this.signal.aborted) errors.push(error);
          this.end();
        });
      }
    };
    await Promise.all(Array.from({ length: jobs }, work));
    if (errors.length > 0) throw errors[0];
  }
}
