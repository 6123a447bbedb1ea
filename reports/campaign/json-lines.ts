/*
 * The output of `--json` for the runs of a campaign. Scripts expect one object for each seed. So the trial of a store gets
 * one only at the end, and only if no other run has shown its new causes.
 */
import { isTrial } from "../../scenarios/store/trial.ts";
import { jsonOfRun } from "../explain/verdict.ts";
import type { FinishedRun } from "./world.ts";

/** Prints one object for each run to standard output. */
export class JsonLines {
  readonly #shown = new Set<string>();
  #trial = { causes: [] as string[], line: "" };

  /** @param directory undefined if the run was not kept */
  print(run: FinishedRun["run"], directory: string | undefined): void {
    const causes = run.causes?.flatMap(({ cause, known }) => (known === undefined ? cause : [])) ?? [];
    const line = `${JSON.stringify(jsonOfRun(run, directory))}\n`;
    if (isTrial(run)) this.#trial = { causes, line };
    else {
      for (const cause of causes) this.#shown.add(cause);
      process.stdout.write(line);
    }
  }

  end(): void {
    if (this.#trial.causes.some((cause) => !this.#shown.has(cause))) process.stdout.write(this.#trial.line);
  }
}
