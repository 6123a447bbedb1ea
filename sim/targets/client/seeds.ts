/*
 * Chooses the seeds of a simulation from its options and the environment, and reports their progress.
 */

import type { CampaignSettings } from "../../../scenarios/targets/client/campaign.ts";
import { MisuseError } from "../../../scenarios/targets/client/misuse.ts";
import { isAimedRunName } from "../../../scenarios/targets/client/program-checks.ts";
import { seedVariable } from "../../../scenarios/targets/client/program-failure.ts";

/** The environment variable that replaces a number of seeds: `1000` or `501..1000` as in `--seeds`, or `501-1000`. */
const seedsVariable = "FAULTLINE_SEEDS";
export const seedsMax = 1_000_000;
/** The default of `progress` prints a line so often. */
const progressEveryMs = 10_000;

/** The state of a simulation after a seed has passed. */
export interface Progress {
  readonly seed: number;
  /** The number of seeds that have passed. */
  readonly passed: number;
  /** The number of all seeds. Undefined if only `budgetMs` limits them. */
  readonly total: number | undefined;
  /** Real time since the start. */
  readonly elapsedMs: number;
}

export type SeedChoice = Pick<CampaignSettings, "seeds" | "selected" | "isRepeat" | "aimed">;

const range = (first: number, last: number): number[] =>
  Array.from({ length: last - first + 1 }, (_none, position) => first + position);

/** A list of seeds is a regression test, so only `FAULTLINE_SEED` replaces it. @throws MisuseError */
export function chooseSeeds(seeds: number | readonly number[]): SeedChoice {
  const one = process.env[seedVariable]?.trim() ?? "";
  if (one !== "") return { ...choiceOf(one), isRepeat: true };
  if (typeof seeds !== "number") {
    if (seeds.length === 0) throw new MisuseError("options.seeds: the list is empty; give at least one seed");
    return { seeds, selected: undefined };
  }
  const many = process.env[seedsVariable]?.trim() ?? "";
  return { seeds: many === "" ? range(1, seeds) : rangeOf(many), selected: undefined };
}

function choiceOf(text: string): SeedChoice {
  if (isAimedRunName(text)) return { seeds: [], selected: undefined, aimed: text };
  const [, seed, positions] = /^(\d{1,16})(?::(none|\d+(?:,\d+)*))?$/.exec(text) ?? [];
  if (seed === undefined) {
    throw new MisuseError(
      `${seedVariable}=${text} is not a seed; write 17, 17:2,5 or the name of a situation, as a failure prints it`,
    );
  }
  const selected = positions === "none" ? [] : positions?.split(",").map(Number);
  return { seeds: [Number(seed)], selected };
}

function rangeOf(text: string): readonly number[] {
  const [, first = "1", last = "0"] = /^(?:(\d{1,15})(?:\.\.|-))?(\d{1,15})$/.exec(text) ?? [];
  const count = Number(last) - Number(first) + 1;
  if (count >= 1 && count <= seedsMax) return range(Number(first), Number(last));
  const remedy = `write a number such as 1000 or a range such as 501..1000, of at most ${seedsMax} seeds`;
  throw new MisuseError(`${seedsVariable}=${text} selects no seeds; ${remedy}`);
}

/** Returns a listener that prints a line to standard error from time to time, so a short simulation prints nothing. */
export function progressPrinter(): (progress: Progress) => void {
  let printedMs = 0;
  return ({ passed, total, elapsedMs }) => {
    if (elapsedMs - printedMs < progressEveryMs || passed === total) return;
    printedMs = elapsedMs;
    const of = total === undefined ? "" : ` of ${total}`;
    process.stderr.write(`simulate: ${passed}${of} seeds have passed in ${Math.round(elapsedMs / 1_000)} s\n`);
  };
}
