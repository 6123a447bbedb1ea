/*
 * Runs the operator's command `steady`, which tests their application.
 */
import { runProgram } from "../../../cluster/process/run-program.ts";
import { hasWaited } from "../../../drill/load/timers.ts";
import type { NodesFile } from "../file/nodes-file.ts";

const pauseMs = 1_000;
const steadyMs = 30_000;

/** Runs the command `steady`. Returns undefined if it succeeds, or if the file has none. */
export async function problemOfSteady({ steady }: NodesFile): Promise<string | undefined> {
  if (steady === undefined) return undefined;
  const { exitCode, stderr } = await runProgram(["sh", "-c", steady], { signal: AbortSignal.timeout(steadyMs) });
  if (exitCode === 0) return undefined;
  const how = exitCode === null ? `does not end within ${steadyMs / 1_000} s` : `fails with exit code ${exitCode}`;
  const lastLine = stderr.trim().split("\n").at(-1);
  return `the command steady ${how}${lastLine ? `: ${lastLine}` : ""}`;
}

/** Repeats the command from its creation until `close`, or until its first failure. */
export class Steady {
  readonly #file: NodesFile;
  readonly #onFailure: (problem: string) => void;
  readonly #ending = new AbortController();
  #last = Promise.resolve();

  constructor(file: NodesFile, onFailure: (problem: string) => void) {
    this.#file = file;
    this.#onFailure = onFailure;
    if (file.steady !== undefined) void this.#repeat();
  }

  /** Runs the command once more. It waits for the previous run, because two copies may disturb each other. */
  run(): Promise<void> {
    this.#last = this.#last.then(async () => {
      const problem = this.#ending.signal.aborted ? undefined : await problemOfSteady(this.#file);
      if (problem === undefined) return;
      this.#ending.abort();
      this.#onFailure(problem);
    });
    return this.#last;
  }

  /** Waits for the run in progress, whose failure still counts. */
  close(): Promise<void> {
    this.#ending.abort();
    return this.#last;
  }

  async #repeat(): Promise<void> {
    while (await hasWaited(pauseMs, this.#ending.signal)) await this.run();
  }
}
