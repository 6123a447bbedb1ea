/*
 * `faultline bugs --by drills`: searches the planted bugs of the real member, which no simulation runs.
 */

import { join } from "node:path";
import { exitCodes, UsageError } from "../../reports/exit-code.ts";
import { replaceTextFile, requireWritableDirectory } from "../../reports/files/output.ts";
import { didYouMean } from "../../scenarios/similar-names.ts";
import { type DrilledBug, searchByDrills, tableOfDrilledBugs } from "../campaign/bugs/drill-search.ts";
import { bugsFolder, type PlantedBug, readBugs } from "../campaign/bugs/planted-bugs.ts";

interface DrillFlags {
  readonly budgetS: number;
  readonly seed: number;
  readonly jobs?: number;
  readonly out?: string;
  readonly json?: true;
}

export const memberBugs = (): readonly PlantedBug[] => readBugs(join(bugsFolder, "member"));

/** @returns the exit code */
export async function drillBugs(names: readonly string[], flags: DrillFlags): Promise<number> {
  const waiting = bugsNamed(names);
  const planned = waiting.length;
  const { out } = flags;
  if (out !== undefined) requireWritableDirectory("--out", out);
  const results: DrilledBug[] = [];
  const onResult = (result: DrilledBug): void => {
    const { bug, found, runs, seconds, cause } = result;
    results.push(result);
    if (flags.json) process.stdout.write(`${JSON.stringify(result)}\n`);
    process.stderr.write(
      `${found ? "found " : "missed"}   ${bug}: ${runs} drills, ${seconds} s, ${cause ?? "no violation"}\n`,
    );
    // Written after each bug, so that an interrupted search leaves its results.
    if (out !== undefined) replaceTextFile(join(out, "member-bugs.md"), tableOfDrilledBugs(results));
  };
  const work = async (): Promise<void> => {
    for (let bug = waiting.shift(); bug !== undefined; bug = waiting.shift()) {
      const { name } = bug;
      await searchByDrills(bug, flags).then(onResult, (error: Error) =>
        process.stderr.write(`error    ${name}: ${error.message}\n`),
      );
    }
  };
  // One cluster keeps several cores busy.
  await Promise.all(Array.from({ length: flags.jobs ?? 1 }, work));
  if (results.length < planned) return exitCodes.broken;
  return results.every(({ found }) => found) ? exitCodes.passed : exitCodes.failed;
}

function bugsNamed(names: readonly string[]): PlantedBug[] {
  if (memberBugs().length === 0) {
    throw new UsageError(`there are no planted bugs in ${bugsFolder}: run this command in a source checkout`);
  }
  if (names.length === 0) return [...memberBugs()];
  const known = [...memberBugs(), ...readBugs()];
  return names.map((name) => {
    const bug = known.find((one) => one.name === name);
    if (bug !== undefined) return bug;
    const all = known.map((one) => one.name);
    throw new UsageError(`no bug is named "${name}"; ${didYouMean(name, all, "see test/planted/member")}`);
  });
}
