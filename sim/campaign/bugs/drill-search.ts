/*
 * Searches for one planted bug of the real member: `faultline drill --search-s` runs with members that have the bug, until
 * its first finding.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { checkout, type PlantedBug } from "./planted-bugs.ts";

export interface DrilledBug {
  readonly bug: string;
  readonly found: boolean;
  /** Time until the end of the failed run, or of the search. */
  readonly seconds: number;
  readonly runs: number;
  /** Runs without a verdict, for example on a busy machine. */
  readonly undecided: number;
  /** The first finding, with its scenario and run directory; null if there is none. */
  readonly cause: string | null;
  readonly scenario: string | null;
  readonly run: string | null;
}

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
 * @throws Error when the search ends without a result
 */
export async function searchByDrills(
  bug: PlantedBug,
  member: string,
  order: { readonly budgetS: number; readonly seed: number },
): Promise<DrilledBug> {
  const out = join(checkout, "reports", "out", `bug-${bug.name}`);
  const summaryPath = join(out, "search.json");
  rmSync(out, { recursive: true, force: true });
  const flags = [`--search-s=${order.budgetS}`, `--seed=${order.seed}`, "--shrink-s=0", `--out=${out}`];
  const drill = spawn(process.execPath, [join(checkout, "dist", "faultline.js"), "drill", ...flags], {
    env: { ...process.env, FAULTLINE_MEMBER: member },
    stdio: ["ignore", "ignore", "pipe"],
  });
  const ended = once(drill, "close");
  let lastLine = "";
  for await (lastLine of createInterface({ input: drill.stderr })) {
    if (/^ *\d+ s {2}violated/.test(lastLine) && !drill.killed) drill.kill("SIGINT");
  }
  const [code] = await ended;
  if (!existsSync(summaryPath)) throw new Error(`the search ends with exit code ${code}: ${lastLine}`);
  const { seconds, runs, undecided, causes }: SearchSummary = JSON.parse(readFileSync(summaryPath, "utf8"));
  const [first] = causes;
  if (first === undefined && seconds < order.budgetS) throw new Error(`the search was interrupted after ${seconds} s`);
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

/** The results as a Markdown table. */
export const tableOfDrilledBugs = (results: readonly DrilledBug[]): string =>
  [
    "| bug | seconds | runs | scenario | first finding |",
    "|---|--:|--:|---|---|",
    ...results.map(
      ({ bug, seconds, runs, scenario, cause }) =>
        `| \`${bug}\` | ${seconds} | ${runs} | ${scenario ?? "–"} | ${cause?.replaceAll("|", "\\|") ?? "**none**"} |`,
    ),
    "",
  ].join("\n");
