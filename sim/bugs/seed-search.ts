/*
 * Searches for one planted bug with random seeds, in the cheapest simulation first. A bug in Raft gets half of the time in
 * the simulation of Raft alone. The remaining time goes to whole clusters.
 */
import { join } from "node:path";
import { scenarios } from "../../scenarios/index.ts";
import type { BugReport } from "./bugs-report.ts";
import type { PlantedBug } from "./planted-bugs.ts";
import type { PlantedCopy, TimeLimit } from "./planted-copy.ts";

export type SeedResult = Omit<BugReport, "bug" | "found" | "exhaustive">;

export interface SeedSearch {
  readonly limit: TimeLimit;
  readonly jobs: number | undefined;
  /** False: check only what clients observe. Raft alone has no clients, so only clusters are simulated. */
  readonly invariants: boolean;
  readonly onSeed: (seeds: number) => void;
}

/** The fields of a run's JSON line that are used here. */
interface RunLine {
  readonly checks: readonly { readonly name: string; readonly verdict: string; readonly detail: string }[];
}

/** `mixed-everything` has short runs. With so many for each run of another scenario, it gets half of the time. */
const mixedRuns = 6;
const clusterScenarios = scenarios
  .filter(({ worlds }) => worlds.includes("sim"))
  .flatMap(({ name }) => [name, ...Array.from({ length: mixedRuns }, () => "mixed-everything")]);

const isInRaft = ({ change }: PlantedBug): boolean =>
  change.replacements.some(({ path }) => path.startsWith("core/raft/") || path === "core/server/log-writer.ts");

/** @throws Error when the simulator does not start with the bug */
export async function searchSeeds(bug: PlantedBug, copy: PlantedCopy, search: SeedSearch): Promise<SeedResult> {
  if (!search.invariants || !isInRaft(bug)) return searchScope("cluster", copy, search);
  const half = { ...search, limit: { wallMs: search.limit.wallMs / 2, cpuMs: search.limit.cpuMs / 2 } };
  const raft = await searchScope("raft", copy, half);
  if (raft.check !== null) return raft;
  const cluster = await searchScope("cluster", copy, half);
  const cpuMs = raft.cpuMs === null || cluster.cpuMs === null ? null : raft.cpuMs + cluster.cpuMs;
  return { ...cluster, seeds: raft.seeds + cluster.seeds, wallMs: raft.wallMs + cluster.wallMs, cpuMs };
}

async function searchScope(scope: "raft" | "cluster", copy: PlantedCopy, search: SeedSearch): Promise<SeedResult> {
  const runs = scope === "raft" ? ["--scope", "raft", "--seeds", `${2 ** 40}`] : clusterArguments(search);
  const args = ["sim", ...runs, "--json", "--out", join(copy.path, "out")];
  let seeds = 0;
  let violated: RunLine["checks"][number] | undefined;
  const { code, errors, wallMs, cpuMs, wasStopped } = await copy.run(args, search.limit, (line) => {
    const { checks }: RunLine = JSON.parse(line);
    search.onSeed(++seeds);
    violated = checks.find(({ verdict }) => verdict === "violated");
    return violated === undefined;
  });
  // A slow machine may not finish one run within the limit.
  if (seeds === 0 && !wasStopped) throw new Error(`the simulator ends with exit code ${code}:\n${errors}`);
  const cost = { seeds, wallMs, cpuMs: cpuMs ?? null };
  if (violated === undefined) return { ...cost, scope: null, check: null, detail: null };
  return { ...cost, scope, check: violated.name, detail: violated.detail };
}

function clusterArguments({ limit, jobs, invariants }: SeedSearch): readonly string[] {
  // The command lists all of its runs before it starts, and no run is faster than a millisecond.
  const seeds = Math.min(1_000_000, limit.wallMs, limit.cpuMs);
  return [
    ...clusterScenarios,
    ...["--seeds", `${seeds}`, "--shard", "1/1"],
    ...(jobs === undefined ? [] : ["--jobs", `${jobs}`]),
    ...(invariants ? [] : ["--without-invariants"]),
  ];
}
