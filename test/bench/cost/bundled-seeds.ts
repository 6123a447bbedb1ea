/*
 * Loads seeds.ts as a bundle that records coverage points, like the one that `faultline sim` runs. The code of the
 * TypeScript loader is slower. V8 gets the flags of a long campaign.
 */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { recordingPlugin } from "../../../sim/search/guided/recording-plugin.ts";
import { setV8Flags } from "../../../sim/search/v8-flags.ts";
import { bundle } from "../../planted/command/bundle.ts";
import { checkout } from "../../planted/command/planted-bugs.ts";
import type { Bundle } from "./components.ts";
import type { runSeeds } from "./seeds.ts";

export async function loadSeeds(): Promise<{ readonly runSeeds: typeof runSeeds; readonly bundle: Bundle }> {
  setV8Flags();
  // The bundle imports packages, so it lies inside the checkout.
  const directory = mkdtempSync(join(checkout, ".tsbuild", "bench-"));
  const path = join(directory, "seeds.mjs");
  try {
    await bundle("test/bench/cost/seeds.ts", path, undefined, [recordingPlugin]);
    const loaded: { readonly runSeeds: typeof runSeeds } = await import(path);
    return { runSeeds: loaded.runSeeds, bundle: { path, text: readFileSync(path, "utf8") } };
  } finally {
    rmSync(directory, { recursive: true });
  }
}
