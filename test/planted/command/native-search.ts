/*
 * Searches for one planted bug of the real member in the simulator, until the first finding. The plan of that finding
 * then runs without the bug, because the finding could be a false alarm.
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { exitCodes } from "../../../reports/host/exit-code.ts";
import { nativeMemberTarget } from "../../../scenarios/history/tested.ts";
import type { RunSummary } from "../../../scenarios/verdict/run-result.ts";
import { argumentsOf, endOf, type MemberSearch, type SearchedBug, startCommand } from "./member-command.ts";
import { checkout, type PlantedBug } from "./planted-bugs.ts";

/** The parts of the lines of `faultline sim --json` that are used here. */
type RunLine = Pick<RunSummary, "verdict" | "scenario" | "causes"> & {
  readonly run: string;
  readonly command?: { readonly runs: number };
};

const onMember = [`--target=${nativeMemberTarget}`, "--no-shrink", "--json"];

/**
 * @param member the script of a member that has the bug
 * @throws Error when the search ends without a result, or when its finding does not need the bug
 */
export async function searchNatively(bug: PlantedBug, member: string, order: MemberSearch): Promise<SearchedBug> {
  const out = join(checkout, "reports", "out", `bug-${bug.name}`);
  rmSync(out, { recursive: true, force: true });
  const startedMs = performance.now();
  const search = startCommand(
    ["sim", ...argumentsOf(order), ...onMember, "--no-keep-going", "--jobs=1", `--out=${out}`],
    member,
  );
  const { output, lastLine } = await endOf(search);
  const seconds = Math.round((performance.now() - startedMs) / 1_000);
  const lines = output.split("\n").flatMap((line): RunLine[] => (line === "" ? [] : [JSON.parse(line)]));
  const runs = lines.at(-1)?.command?.runs;
  if (runs === undefined || search.exitCode === exitCodes.interrupted)
    throw new Error(`the search ends with exit code ${search.exitCode}: ${lastLine}`);
  // If no run has failed, the only line is that of the command.
  const failed = lines.filter((line) => "scenario" in line);
  const first = failed.find(({ verdict }) => verdict === "violated");
  if (first !== undefined) await requireNeedsBug(first.run, join(out, "without-bug"));
  return {
    bug: bug.name,
    found: first !== undefined,
    seconds,
    runs,
    undecided: failed.filter(({ verdict }) => verdict === "unknown").length,
    cause: first?.causes?.[0]?.cause.split("\n")[0] ?? null,
    scenario: first?.scenario ?? null,
    run: first?.run ?? null,
  };
}

/** Other code has another schedule, so this shows only the false alarms that follow from the plan. */
async function requireNeedsBug(run: string, out: string): Promise<void> {
  const replay = startCommand(["replay", join(run, "plan.json"), ...onMember, `--out=${out}`]);
  const { lastLine } = await endOf(replay);
  if (replay.exitCode !== exitCodes.passed)
    throw new Error(`the plan in ${run} does not hold without the bug either: ${lastLine}`);
}
