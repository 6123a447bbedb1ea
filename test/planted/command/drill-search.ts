/*
 * Searches for one planted bug of the real member: `faultline drill --search-s` runs with members that have the bug, until
 * its first finding. The plan of that finding then runs without the bug, because the finding could be a false alarm.
 */

import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, watch } from "node:fs";
import { join } from "node:path";
import type { RunSummary } from "../../../scenarios/verdict/run-result.ts";
import { argumentsOf, endOf, type MemberSearch, type SearchedBug, startCommand } from "./member-command.ts";
import { checkout, type PlantedBug } from "./planted-bugs.ts";

/** The part of search.json that is used here. */
interface SearchSummary {
  readonly seconds: number;
  readonly runs: number;
  readonly undecided: readonly unknown[];
  readonly causes: readonly {
    readonly cause: string;
    readonly foundAfterS: number;
    readonly scenario: string;
    readonly run: string;
  }[];
}

/**
 * @param member the script of a member that has the bug
 * @throws Error when the search ends without a result, or when its finding does not need the bug
 */
export async function searchByDrills(bug: PlantedBug, member: string, order: MemberSearch): Promise<SearchedBug> {
  const out = join(checkout, "reports", "out", `bug-${bug.name}`);
  const summaryPath = join(out, "search.json");
  const causesPath = join(out, "causes");
  rmSync(out, { recursive: true, force: true });
  mkdirSync(causesPath, { recursive: true });
  const flags = [...argumentsOf(order), "--shrink-s=0", `--excuse=${causesPath}`];
  const search = startCommand(["drill", ...flags, `--out=${out}`], member);
  // The search stores each new cause at once, in a directory of its own.
  const watcher = watch(causesPath, () => {
    if (!search.killed && readdirSync(causesPath, { withFileTypes: true }).some((entry) => entry.isDirectory()))
      search.kill("SIGINT");
  });
  const { lastLine } = await endOf(search).finally(() => watcher.close());
  if (!existsSync(summaryPath)) throw new Error(`the search ends with exit code ${search.exitCode}: ${lastLine}`);
  const { seconds, runs, undecided, causes }: SearchSummary = JSON.parse(readFileSync(summaryPath, "utf8"));
  const [first] = causes;
  const isComplete = order.searchRuns === undefined ? seconds >= order.budgetS : runs >= order.searchRuns;
  if (first === undefined && !isComplete) throw new Error(`the search was interrupted after ${seconds} s`);
  if (first !== undefined) await requireNeedsBug(first, join(out, "without-bug"));
  return {
    bug: bug.name,
    found: first !== undefined,
    seconds: first?.foundAfterS ?? seconds,
    runs,
    undecided: undecided.length,
    cause: first?.cause.split("\n")[0] ?? null,
    scenario: first?.scenario ?? null,
    run: first?.run ?? null,
  };
}

const controlRunsMax = 3;

/** One run cannot prove that a rare finding needs the bug, but it shows every false alarm that repeats. */
async function requireNeedsBug({ cause, run }: SearchSummary["causes"][number], out: string): Promise<void> {
  for (let attempt = 1; attempt <= controlRunsMax; attempt++) {
    const { output, lastLine } = await endOf(
      startCommand(["drill", `--plan=${join(run, "plan.json")}`, `--out=${out}`, "--json"]),
    );
    if (output === "") throw new Error(`the run without the bug has no result: ${lastLine}`);
    const { verdict }: RunSummary = JSON.parse(output);
    if (verdict === "holds") return;
    if (verdict === "violated") throw new Error(`the plan of "${cause}" also fails without the bug; see ${out}`);
  }
  throw new Error(`the plan of "${cause}" has no verdict without the bug; see ${out}`);
}
