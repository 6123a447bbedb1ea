/*
 * Counts the entries that a report has for one bug, and how often one bug would hide behind another.
 *
 *     node test/bench/entries.ts TARGET... --out FOLDER [--seed 1]
 *
 * Each target is a server with one bug, such as `store.ts:bug=NAME`. The built command searches and shrinks it, unless the
 * folder has that result already. So give a new folder after a change to the search or to traits. A bug is hidden if no entry
 * has its run as the example, when its runs are reported together with those of another bug of the same server.
 */

import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, renameSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseArgs } from "node:util";
import { causesOf, type ListedRun } from "../../reports/explain/campaign/causes.ts";
import { readBlob } from "../../reports/files/blob.ts";
import { exitCodes } from "../../reports/host/exit-code.ts";
import { printFigure } from "./cost/figure.ts";

const entriesMax = 2;
const runsTotal = 40;
const limits = ["--search-runs", `${runsTotal}`, "--shrink-runs", "40", "--drills", "0"];

const { values, positionals: targets } = parseArgs({
  allowPositionals: true,
  options: { seed: { type: "string", default: "1" }, out: { type: "string", default: "" } },
});
if (targets.length === 0 || values.out === "") throw new Error("give one or more targets, and a folder with --out");

/** The command also writes its result before it shrinks, so only a command that has ended gives the file its final name. */
function search(target: string, blob: string): void {
  const [directory, partial] = [dirname(blob), `${blob}.partial`];
  mkdirSync(directory, { recursive: true });
  const flags = ["--target", target, "--seed", values.seed, "--out", directory, "--shard", "1/1", "--blob", partial];
  const { status, stderr } = spawnSync(process.execPath, ["dist/faultline.js", "sim", ...flags, ...limits]);
  if (status !== exitCodes.passed && status !== exitCodes.failed)
    throw new Error(`the search of ${target} has no result: ${stderr}`);
  renameSync(partial, blob);
}

function measure(target: string) {
  const directory = join(values.out, `${target.replaceAll(/\W+/g, "-")}-${values.seed}`);
  const blob = join(directory, "result.json");
  if (!existsSync(blob)) search(target, blob);
  const failed = readBlob(blob).runs.filter(({ verdict }) => verdict === "violated");
  const runs = failed.map((summary): ListedRun => ({ summary, directory }));
  const entries = causesOf(runs).length;
  const signatures = causesOf(runs, undefined, { isSeparate: true }).length;
  console.error(`${target}: ${runs.length} failed runs, ${signatures} signatures, ${entries} entries`);
  return { server: target.split(":")[0], runs, entries };
}

// Fewer failed runs could hardly give more entries than that.
const bugs = targets.map(measure).filter(({ runs }) => runs.length > entriesMax);
if (bugs.length === 0) throw new Error("too few runs have failed; give other targets or another --seed");
const pairs = bugs.flatMap((bug, position) =>
  bugs.slice(0, position).flatMap((other) => (other.server === bug.server ? [[...bug.runs, ...other.runs]] : [])),
);
const hiding = pairs
  .map((runs) => causesOf(runs))
  .filter((entries) => new Set(entries.map(({ example }) => example.directory)).size === 1);
console.error(`one bug hides the other in ${hiding.length} of ${pairs.length} pairs`);
printFigure({
  what: `of ${bugs.length} bugs, those with at most ${entriesMax} entries`,
  unit: "%",
  value: (100 * bugs.filter(({ entries }) => entries <= entriesMax).length) / bugs.length,
});
