/*
 * `faultline bugs --by drills`: searches the planted bugs of the real member, which no simulation runs.
 */

import { join } from "node:path";
import { exitCodes } from "../../../reports/exit-code.ts";
import { replaceTextFile, requireWritableDirectory } from "../../../reports/files/output.ts";
import { type DrilledBug, searchByDrills, tableOfDrilledBugs } from "./drill-search.ts";
import { bugsNamed, searchEach } from "./each-bug.ts";
import { type PlantedBug, readMemberBugs } from "./planted-bugs.ts";
import { withPlantedMember } from "./planted-member.ts";

interface DrillFlags {
  readonly budgetS: number;
  readonly seed: number;
  readonly jobs?: number;
  readonly out?: string;
  readonly json?: true;
}

/** @returns the exit code */
export async function drillBugs(names: readonly string[], flags: DrillFlags): Promise<number> {
  const bugs = bugsNamed(names, readMemberBugs());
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
  const print = (line: string): void => void process.stderr.write(`${line}\n`);
  const search = (bug: PlantedBug) => withPlantedMember(bug, (member) => searchByDrills(bug, member, flags));
  // One cluster keeps several cores busy.
  await searchEach(bugs, { jobs: flags.jobs ?? 1, search, onResult, print });
  if (results.length < bugs.length) return exitCodes.broken;
  return results.every(({ found }) => found) ? exitCodes.passed : exitCodes.failed;
}
