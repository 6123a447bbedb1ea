/*
 * Measures the events of a core for each CPU second, in turns with the small simulator that was written for that core, and
 * the CPU time of a command that finds and shrinks a shallow bug. The times include all threads.
 *
 *     npm run build && node test/bench/cores.ts
 */

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isGuestPlan } from "../../scenarios/plan/any-plan.ts";
import { cpuS } from "./cost/cpu-time.ts";
import { printFigure } from "./cost/figure.ts";

const compiled = (path: string) => import(new URL(`../../dist/sim/${path}.js`, import.meta.url).href);
const { Pool }: typeof import("../../sim/search/pool.ts") = await compiled("search/pool");
const { storeTargetOf }: typeof import("../../sim/targets/store/store-target.ts") =
  await compiled("targets/store/store-target");
const { subjectOf }: typeof import("../../sim/targets/subject-of.ts") = await compiled("targets/subject-of");

const subject = join(import.meta.dirname, "../planted/viewstamped");
const program = join(import.meta.dirname, "../../dist/faultline.js");
const turnS = 10;
const medianOf = (values: readonly number[]): number => values.toSorted((a, b) => a - b)[1] ?? assert.fail();
const { planOf, searched } = subjectOf(await storeTargetOf(join(subject, "store.ts")));

/** It begins in a new thread, as a search does. */
async function ownRate(firstSeed: number): Promise<number> {
  const { signal } = new AbortController();
  const pool = new Pool({ jobs: 1, mode: { verify: false, invariants: true }, areRunsLong: true, signal });
  const beforeS = cpuS();
  let events = 0;
  try {
    for (let seed = firstSeed; cpuS() - beforeS < turnS; seed++) {
      const plan = planOf(searched, seed);
      assert(isGuestPlan(plan));
      const run = await pool.runOnGuests(plan);
      assert(run !== undefined && run.verdict !== "violated", `seed ${seed} fails`);
      events += run.events ?? assert.fail();
    }
    return events / (cpuS() - beforeS);
  } finally {
    await pool.close();
  }
}

function smallRate(firstSeed: number): number {
  const words = [join(subject, "simulator.ts"), "none", String(turnS), String(firstSeed)];
  const printed = execFileSync(process.execPath, words, { encoding: "utf8" });
  return Number(/(\d+) events\/CPU s/.exec(printed)?.[1] ?? assert.fail(printed));
}

/** Each seed gets a new project and an empty cache. */
function shrunkAfterS(firstSeed: number): number {
  using folder = mkdtempDisposableSync(join(tmpdir(), "faultline-cores-"));
  const env = { ...process.env, FAULTLINE_CACHE: join(folder.path, "cache") };
  const options = { cwd: folder.path, env, encoding: "utf8", stdio: "pipe" } as const;
  execFileSync(process.execPath, [program, "init", "--core", "paxos"], options);
  const search = ["sim", "--jobs", "1", "--seed", String(firstSeed), "--search-runs", "150", "--no-keep-going"];
  const beforeS = cpuS();
  const { stdout, stderr } = spawnSync(
    process.execPath,
    [program, ...search, "--target", "./paxos/messages.ts"],
    options,
  );
  assert.match(stdout + stderr, /shrunk from/);
  return cpuS() - beforeS;
}

const seeds = [1, 100_001, 200_001];
const turns: { readonly own: number; readonly small: number }[] = [];
for (const seed of seeds) turns.push({ own: await ownRate(seed), small: smallRate(seed) });
const unit = "events a CPU second";
printFigure({ what: "Viewstamped Replication as a core", unit, value: medianOf(turns.map(({ own }) => own)) });
printFigure({ what: "the same in its own simulator", unit, value: medianOf(turns.map(({ small }) => small)) });
printFigure({
  what: "Viewstamped Replication as a core",
  unit: "times the rate of its own simulator",
  value: medianOf(turns.map(({ own, small }) => own / small)),
});
printFigure({
  what: "the example of init --core, from the command's start to its shrunk failure",
  unit: "CPU s, median of 3 seeds",
  value: medianOf(seeds.map(shrunkAfterS)),
});
