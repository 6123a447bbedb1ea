/*
 * The standard output of a command with `--json`. Scripts take each line for a run, so the result of the whole command is
 * no further line, but a field of the last one.
 */
import type { Judgement } from "../../scenarios/verdict/command-verdict.ts";
import { toolVersion } from "../../scenarios/version.ts";

/** Keeps the newest object until the next one, because it may be the last. */
export class JsonOutput {
  #newest: object | undefined;

  add(run: object): void {
    this.flush();
    this.#newest = run;
  }

  /**
   * Adds a result to the newest object. If no run has got one, the result gets an object of its own.
   *
   * @param field "packages" for the result over several Go packages, each of which is a command
   */
  conclude(
    field: "command" | "packages",
    { verdict, total, account, untested }: Judgement,
    page: string | undefined,
  ): void {
    // The newest object then belongs to an earlier package.
    if (this.#newest !== undefined && field in this.#newest) this.flush();
    this.#newest = {
      ...(this.#newest ?? { verdict, tool: toolVersion }),
      [field]: { verdict, runs: total, account, untested, page: page ?? null },
    };
  }

  /** Call this last, also after an error. */
  flush(): void {
    if (this.#newest !== undefined) process.stdout.write(`${JSON.stringify(this.#newest)}\n`);
    this.#newest = undefined;
  }
}
