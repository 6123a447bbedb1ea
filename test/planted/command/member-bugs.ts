/*
 * `faultline bugs --by drills` and `--by native`: searches the planted bugs of the real member, which lie outside its core.
 */

import { join } from "node:path";
import { exitCodes } from "../../../reports/host/exit-code.ts";
import { replaceTextFile, requireWritableDirectory } from "../../../reports/host/output.ts";
import { searchByDrills } from "./drill-search.ts";
import { bugsNamed, searchEach } from "./each-bug.ts";
import type { MemberSearch, SearchedBug } from "./member-command.ts";
import { searchNatively } from "./native-search.ts";
import { type PlantedBug, readMemberBugs } from "./planted-bugs.ts";
import { withPlantedMember } from "./planted-member.ts";

interface Flags extends MemberSearch {
  readonly by?: string;
  readonly jobs?: number;
  readonly out?: string;
  readonly json?: true;
}

/** @returns the exit code */
export async function searchMemberBugs(names: readonly string[], flags: Flags): Promise<number> {
  const bugs = bugsNamed(names, readMemberBugs());
  const { out } = flags;
  if (out !== undefined) requireWritableDirectory("--out", out);
  const [searchWith, unit] = flags.by === "native" ? [searchNatively, "runs"] : [searchByDrills, "drills"];
  const results: SearchedBug[] = [];
  const onResult = (result: SearchedBug): void => {
    const { bug, found, runs, seconds, cause } = result;
    results.push(result);
    if (flags.json) process.stdout.write(`${JSON.stringify(result)}\n`);
    process.stderr.write(
      `${found ? "found " : "missed"}   ${bug}: ${runs} ${unit}, ${seconds} s, ${cause ?? "no violation"}\n`,
    );
    // Written after each bug, so that an interrupted search leaves its results.
    if (out !== undefined) replaceTextFile(join(out, "member-bugs.md"), tableOf(results));
  };
  const print = (line: string): void => void process.stderr.write(`${line}\n`);
  const search = (bug: PlantedBug) => withPlantedMember(bug, (member) => searchWith(bug, member, flags));
  // The cluster of a drill keeps several cores busy.
  await searchEach(bugs, { jobs: flags.jobs ?? 1, search, onResult, print });
  if (results.length < bugs.length) return exitCodes.broken;
  return results.every(({ found }) => found) ? exitCodes.passed : exitCodes.failed;
}

/** The results as a Markdown table. */
const tableOf = (results: readonly SearchedBug[]): string =>
  [
    "| bug | seconds | runs | scenario | first finding |",
    "|---|--:|--:|---|---|",
    ...results.map(
      ({ bug, seconds, runs, scenario, cause }) =>
        `| \`${bug}\` | ${seconds} | ${runs} | ${scenario ?? "–"} | ${cause?.replaceAll("|", "\\|") ?? "**none**"} |`,
    ),
    "",
  ].join("\n");
