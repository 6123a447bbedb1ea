/*
 * Searches each bug of the sync engine once, on one thread, until the first failure or the end of its CPU time. A
 * failure counts if its plan holds without the bug. It needs Linux.
 *
 *     npm run build && node test/planted/sync-engine/score.ts [--cpu-s 60] [--bugs FOLDER] [NAME...]
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { cpuOfTreeS, cpuS } from "../../bench/cost/cpu-time.ts";
import { checkout, type PlantedBug, readBugs } from "../command/planted-bugs.ts";
import { bugsFolder, writeCopy } from "./copy.ts";

/** A line of `--json`. */
interface Printed {
  readonly verdict: string;
  readonly run?: string | null;
  readonly checks?: readonly { readonly name: string; readonly verdict: string }[];
  readonly command?: { readonly runs: number };
}

const { values, positionals: names } = parseArgs({
  allowPositionals: true,
  options: { "cpu-s": { type: "string", default: "60" }, bugs: { type: "string", default: bugsFolder } },
});
const budgetS = Number(values["cpu-s"]);
if (!(budgetS > 0)) throw new Error(`--cpu-s needs a positive number, not ${values["cpu-s"]}`);
const all = readBugs(values.bugs);
if (all.length === 0) throw new Error(`${values.bugs} has no file NAME.change`);
const missing = names.find((name) => !all.some((bug) => bug.name === name));
if (missing !== undefined) throw new Error(`${values.bugs} has no file ${missing}.change`);
const bugs = all.filter(({ name }) => names.length === 0 || names.includes(name));

// The copies lie in the checkout, where their store files can import "faultline".
mkdirSync(join(checkout, "reports/out"), { recursive: true });
const out = mkdtempSync(join(checkout, "reports/out/sync-engine-"));
let found = 0;
for (const bug of bugs) {
  const { isFound, detail } = await search(bug);
  if (isFound) found++;
  console.log(`${bug.name}: ${detail}`);
}
console.log(`found ${found} of ${bugs.length} with ${budgetS} CPU s for each; the logs are in ${out}`);

async function search(bug: PlantedBug): Promise<{ isFound: boolean; detail: string }> {
  const folder = join(out, bug.name);
  writeCopy(folder, bug);
  const flags = ["--search-s", "3000", "--jobs", "1", "--no-keep-going", "--no-shrink", "--drills", "0"];
  const { printed, spentS, wasStopped } = await faultline(folder, ["sim", "--target", "./store.ts", ...flags], budgetS);
  const cost = `${printed.at(-1)?.command?.runs ?? "an unknown number of"} runs, ${spentS.toFixed(1)} CPU s`;
  const failure = printed.find(({ verdict }) => verdict === "violated");
  if (!failure?.run) {
    if (!wasStopped) process.exitCode = 1;
    return { isFound: false, detail: `${wasStopped ? "missed" : "no result, see sim.log"} (${cost})` };
  }
  writeCopy(folder);
  const control = (await faultline(folder, ["replay", failure.run])).printed.at(-1)?.verdict;
  writeCopy(folder, bug);
  if (control !== "holds") {
    process.exitCode = 1;
    return { isFound: false, detail: `failed, but the verdict without the bug is ${control} (${cost})` };
  }
  const checks = failure.checks?.filter(({ verdict }) => verdict === "violated").map(({ name }) => name);
  return { isFound: true, detail: `found by ${checks?.join(", ")} (${cost})` };
}

/** Interrupts the command at its limit of CPU time, and keeps both its outputs in the folder. */
async function faultline(folder: string, args: readonly string[], limitS = Number.POSITIVE_INFINITY) {
  const [json, log] = [join(folder, `${args[0]}.jsonl`), join(folder, `${args[0]}.log`)];
  const files = [openSync(json, "w"), openSync(log, "w")];
  const command = [join(checkout, "chaos/package/bin/faultline.mjs"), ...args, "--json", "--out", join(folder, "out")];
  const beforeS = cpuS();
  const child = spawn(process.execPath, command, { cwd: folder, stdio: ["ignore", ...files] });
  const meter = setInterval(() => {
    if (!child.killed && (cpuOfTreeS(Number(child.pid)) ?? 0) >= limitS) child.kill("SIGINT");
  }, 500);
  await once(child, "exit");
  clearInterval(meter);
  for (const file of files) closeSync(file);
  const lines = readFileSync(json, "utf8").split("\n").filter(Boolean);
  return {
    printed: lines.map((line): Printed => JSON.parse(line)),
    spentS: cpuS() - beforeS,
    wasStopped: child.killed,
  };
}
