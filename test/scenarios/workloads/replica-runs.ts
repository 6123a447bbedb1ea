/*
 * Runs replicas/store.mjs through `runScenario`.
 */
import { join } from "node:path";
import { at, scenario } from "../../../index.ts";
import { runScenario } from "../../../sim.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

export const replicas = join(import.meta.dirname, "replicas");

/** n2 takes writes while it is cut off. */
export const offline = scenario({
  name: "offline",
  durationMs: 2_000,
  faults: [at(300).isolate("n2"), at(1_990).healNetwork()],
});

/** Stops at the first run that fails. @param settings those of the store file */
export const runsOf = (plans: Parameters<typeof runScenario>[0], settings: string, seeds = 1) =>
  runScenario(plans, { target: `${replicas}/store.mjs:${settings}`, seeds, out: temporaryFolder() });
