/*
 * The form of the programs in this folder. Each has one bug that teams write, and a repair.
 */
import type { Program, SimulateOptions } from "../../../../../sim.ts";

export interface Example {
  /** The first line of the failure, without its label. */
  readonly error: RegExp;
  readonly options?: SimulateOptions;
  readonly program: (isRepaired: boolean) => Program;
}

export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Runs the work again and again. As in a service, an error only delays the next round. */
export async function forever(pauseMs: number, work: () => Promise<unknown>): Promise<never> {
  for (;;) {
    await Promise.allSettled([work()]);
    await sleep(pauseMs);
  }
}

/** Repeats the call until it succeeds. */
export async function retried<Result>(call: () => Promise<Result>): Promise<Result> {
  for (;;) {
    const [settled] = await Promise.allSettled([call()]);
    if (settled.status === "fulfilled") return settled.value;
    await sleep(200);
  }
}
