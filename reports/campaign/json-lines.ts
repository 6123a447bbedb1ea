/*
 * The output of `--json` for the runs of a campaign. Scripts expect one object for each seed. So the trial of a store gets
 * one only at the end, and only if no other run has shown its new causes.
 */

import { isTrial } from "../../scenarios/targets/store/trial/trial.ts";
import type { Judgement } from "../../scenarios/verdict/command-verdict.ts";
import { jsonOfRun } from "../explain/verdict.ts";
import { JsonOutput } from "./json-output.ts";
import type { FinishedRun } from "./world.ts";

/** Prints one object for each run to standard output. */
export class JsonLines {
  readonly #shown = new Set<string>();
  readonly #output = new JsonOutput();
  #trial: { readonly causes: readonly string[]; readonly line: object } | undefined;

  /**
   * @param directory undefined if the run was not kept
   * @param mayBeLast its object then waits for the result of the campaign
   */
  print(run: FinishedRun["run"], directory: string | undefined, mayBeLast: boolean): void {
    const causes = run.causes?.flatMap(({ cause, known }) => (known === undefined ? cause : [])) ?? [];
    const line = jsonOfRun(run, directory);
    if (isTrial(run)) this.#trial = { causes, line };
    else {
      for (const cause of causes) this.#shown.add(cause);
      this.#output.add(line);
      if (!mayBeLast) this.#output.flush();
    }
  }

  /** @param judgement of the whole campaign. Undefined if it has ended early, and for a shard without seeds */
  end(judgement: Judgement | undefined, page: string | undefined): void {
    if (this.#trial?.causes.some((cause) => !this.#shown.has(cause))) this.#output.add(this.#trial.line);
    if (judgement !== undefined) this.#output.conclude("command", judgement, page);
    this.#output.flush();
  }
}
