/*
 * Measures the default searches of folders without a bug. Each search has one job and an empty cache.
 *
 *     npm run build && node test/bench/service-searches.ts [SUBJECT...]
 *
 * A ratio compares the first 60 CPU seconds of two searches: a usual one, and one with FAULTLINE_REMEMBER=0.
 */
import assert from "node:assert";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { printFigure } from "./cost/figure.ts";
import { type Outcome, searchUntilBug } from "./first-findings/search.ts";
import { requireNeedsOf } from "./needs.ts";
import { root } from "./servers.ts";

requireNeedsOf(import.meta.filename);

const subjects = [
  { name: "payment", target: "sim/examples/payment:CHARGE=once", hasLength: true, hasRatios: true },
  { name: "lock", target: "sim/examples/lock:FENCING=on", hasLength: true, hasRatios: false },
  { name: "sentinel", target: "sim/examples/sentinel:CONFIRM=both", hasLength: false, hasRatios: true },
  { name: "web-shop", target: "test/bench/web-shop", hasLength: false, hasRatios: true },
];
const comparedS = 60;

const chosen = process.argv.slice(2);

for (const { name, target, hasLength, hasRatios } of subjects) {
  if (chosen.length > 0 && !chosen.includes(name)) continue;
  const what = `the default search of ${target.replace(/.*\//, "")}`;
  const whole = hasLength ? await search(target, { capS: Infinity }) : undefined;
  if (whole) printFigure({ what, unit: "CPU s", value: whole.cpuS });
  if (!hasRatios) continue;
  const rate = rateOf(whole && whole.cpuS < comparedS ? whole : await search(target));
  const withoutTree = rateOf(await search(target, { remembers: false }));
  printFigure({ what, unit: "runs per CPU s, ratio to FAULTLINE_REMEMBER=0", value: rate / withoutTree });
}

function rateOf({ runs, cpuS }: Outcome): number {
  return runs / cpuS;
}

async function search(path: string, { remembers = true, capS = comparedS } = {}): Promise<Outcome> {
  const out = mkdtempSync(join(tmpdir(), "faultline-bench-searches-"));
  const env = { ...process.env, FAULTLINE_CACHE: join(out, "cache"), FAULTLINE_REMEMBER: remembers ? "1" : "0" };
  const outcome = await searchUntilBug({
    checkout: root,
    target: join(root, path),
    message: "",
    seed: 1,
    capS,
    env,
    out,
  });
  const holds = /^ *[\d.]+ holds /m.test(readFileSync(join(out, "output.log"), "utf8"));
  assert(holds || outcome.end === "capped", `${path} has the wrong verdict; see ${out}`);
  process.stderr.write(`${path}: ${outcome.runs} runs in ${outcome.cpuS.toFixed(1)} CPU s\n`);
  rmSync(out, { recursive: true });
  return outcome;
}
