/*
 * A watch hub without a member. It runs the steps that a member would run.
 */
import type { MemberConfig } from "../../core/config.ts";
import type { Revision, StreamId } from "../../core/ids.ts";
import type { Change } from "../../core/mvcc/change.ts";
import { hasWork, StepBudget } from "../../core/step-budget.ts";
import { WatchHub } from "../../core/watch/hub.ts";

type Options = Omit<ConstructorParameters<typeof WatchHub>[0], "budget"> & { readonly config: MemberConfig };

/** Ticks and received replies are followed by steps until no work is left. */
export class TestHub extends WatchHub {
  readonly #budget: StepBudget;

  constructor(options: Options) {
    const budget = new StepBudget(options.config);
    super({ ...options, budget });
    this.#budget = budget;
  }

  /** Each revision begins a step. */
  override notify(changes: readonly Change[], revision: Revision): void {
    this.#budget.beginStep();
    super.notify(changes, revision);
  }

  override tick(nowMs: number): void {
    super.tick(nowMs);
    this.#settle();
  }

  override drained(streamId: StreamId, replies: number): void {
    super.drained(streamId, replies);
    this.#settle();
  }

  /** Runs one step without inputs. */
  step(): void {
    this.#budget.beginStep();
    this.#budget.runBackground(this.background);
  }

  #settle(): void {
    while (hasWork(this.background)) this.step();
  }
}
