/*
 * Makes runs in virtual time on several threads. Results come in the order of the requests, so the output and the first
 * failure do not depend on the number of threads.
 */
import { setImmediate } from "node:timers/promises";
import { messageOf, stackOf } from "../../../../core/text.ts";
import { MisuseError, NoCallError, PlanError } from "../../../../scenarios/targets/client/misuse.ts";
import {
  CommandFailed,
  HostError,
  KeepsRunning,
  MembersFailed,
  RunStopped,
} from "../../../../scenarios/targets/client/run-errors.ts";
import { ClusterError } from "../../../cluster/cluster-error.ts";
import { Thread } from "../../../cluster/thread.ts";
import type { CommandResult } from "../command-run.ts";
import type { CommandRequest, TrialRunner } from "../trial-runner.ts";

/** What the worker serves. */
export type TrialApi<Setup> = {
  prepare(setup: Setup): void;
  run(request: CommandRequest): Promise<SentResult>;
};

/** An error loses its class between threads. Each class comes before the one that it extends. */
const errorClasses = [MembersFailed, RunStopped, PlanError, NoCallError, MisuseError, ClusterError, HostError] as const;

interface SentResult {
  readonly result: CommandResult;
  /** Only a `CommandFailed` has `kind`. For other errors, `type` is a position in {@link errorClasses}, or -1. */
  readonly error?: {
    readonly type: number;
    readonly text: string;
    readonly kind: string | undefined;
    readonly withoutFaults: string | undefined;
  };
}

export function sendable(result: CommandResult): SentResult {
  if (!("error" in result.outcome)) return { result };
  const { error } = result.outcome;
  const type = errorClasses.findIndex((each) => error instanceof each);
  const kind = error instanceof CommandFailed ? error.kind : undefined;
  const text = type < 0 && kind === undefined ? `internal error\n${stackOf(error)}` : messageOf(error);
  return {
    result: { ...result, outcome: { result: undefined } },
    error: { type, text, kind, withoutFaults: error instanceof KeepsRunning ? error.withoutFaults : undefined },
  };
}

export function received({ result, error: sent }: SentResult): CommandResult {
  if (sent === undefined) return result;
  const { type, text, kind, withoutFaults } = sent;
  if (kind === undefined) return { ...result, outcome: { error: new (errorClasses[type] ?? HostError)(text) } };
  const error =
    withoutFaults === undefined ? new CommandFailed(text, kind) : new KeepsRunning(text, kind, withoutFaults);
  return { ...result, outcome: { error } };
}

export class TrialThreads<Setup> {
  readonly #setup: Setup;
  readonly #threadsMax: number;
  /** Each with the number of its runs that have not ended. */
  readonly #threads: { readonly thread: Thread<TrialApi<Setup>>; runs: number }[] = [];
  #last: Promise<unknown> = Promise.resolve();

  constructor(setup: Setup, threadsMax: number) {
    this.#setup = setup;
    this.#threadsMax = threadsMax;
  }

  readonly run: TrialRunner = async (request, signal) => {
    const chosen = this.#leastBusy();
    chosen.runs += 1;
    const sent = chosen.thread.call("run", request).finally(() => chosen.runs--);
    // The campaign handles the previous result in the turn before this one.
    const inTurn = Promise.allSettled([sent, this.#last]).then(() => setImmediate());
    const { promise: ended, resolve } = Promise.withResolvers<void>();
    const abort = (): void => resolve();
    void inTurn.then(resolve);
    this.#last = ended;
    if (signal.aborted) abort();
    signal.addEventListener("abort", abort);
    await ended;
    signal.removeEventListener("abort", abort);
    signal.throwIfAborted();
    return received(await sent);
  };

  async close(): Promise<void> {
    await Promise.all(this.#threads.map(({ thread }) => thread.close()));
  }

  /** A new thread compiles the programs again, so it starts only if all others have work. */
  #leastBusy() {
    const [best] = this.#threads.toSorted((a, b) => a.runs - b.runs);
    if (best !== undefined && (best.runs === 0 || this.#threads.length >= this.#threadsMax)) return best;
    const fresh = { thread: new Thread<TrialApi<Setup>>("go-worker", process.env), runs: 0 };
    fresh.thread.tell("prepare", this.#setup);
    this.#threads.push(fresh);
    return fresh;
  }
}
