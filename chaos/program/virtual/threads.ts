/*
 * Makes runs in virtual time on several threads. Results come in the order of the requests, so the output and the first
 * failure do not depend on the number of threads.
 */
import { setImmediate } from "node:timers/promises";
import { messageOf } from "../../../core/text.ts";
import { MisuseError } from "../../../scenarios/program/misuse.ts";
import { ClusterError } from "../../cluster/cluster-error.ts";
import { Thread } from "../../cluster/thread.ts";
import type { CommandResult } from "../command-run.ts";
import { CommandFailed } from "../processes/job.ts";
import type { TrialRequest, TrialRunner } from "../trial-runner.ts";

/** What the worker serves. */
export type TrialApi<Setup> = {
  prepare(setup: Setup): void;
  run(request: TrialRequest): Promise<SentResult>;
};

/** An error loses its class between threads. */
interface SentResult {
  readonly result: CommandResult;
  readonly error?: { readonly type: "misuse" | "cluster" | "program"; readonly text: string; readonly kind: string };
}

export function sendable(result: CommandResult): SentResult {
  if (!("error" in result.outcome)) return { result };
  const { error } = result.outcome;
  const type = error instanceof MisuseError ? "misuse" : error instanceof ClusterError ? "cluster" : "program";
  const text = messageOf(error);
  const kind = error instanceof CommandFailed ? error.kind : text.replace(/\n.*/s, "");
  return { result: { ...result, outcome: { result: undefined } }, error: { type, text, kind } };
}

function received({ result, error: sent }: SentResult): CommandResult {
  if (sent === undefined) return result;
  const { type, text, kind } = sent;
  const error =
    type === "program"
      ? new CommandFailed(text, kind)
      : type === "misuse"
        ? new MisuseError(text)
        : new ClusterError(text);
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
    let abort = (): void => {};
    const ended = new Promise<void>((resolve) => {
      abort = resolve;
      void inTurn.then(resolve);
    });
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
