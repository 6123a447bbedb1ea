/*
 * Searches each built-in store in settings that must hold and in settings that must fail, and prints a table of
 * the results. It takes about 40 minutes, and fails if a verdict is not the expected one.
 *
 *   npm run drill:stores -- [--jobs 2] [--seed 1] [TARGET…]
 *
 * With targets, it searches only those.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { parseArgs } from "node:util";
import type { SearchSummary } from "../../chaos/cli/drill/summary.ts";

const root = join(import.meta.dirname, "../..");
const searchS = { holds: 600, violated: 300 };

/** A target, and the check that it must violate. The long searches come first. */
const rows: readonly (readonly [target: string, violates?: string])[] = [
  ["consul"],
  ["redis"],
  ["zookeeper:reads=linearizable", "linearizable"],
  ["zookeeper:forceSync=no", "(?:durable|linearizable)"],
  ["consul:reads=stale", "linearizable"],
  ["redis-sentinel", "durable"],
];

const { values, positionals } = parseArgs({
  options: { jobs: { type: "string", default: "1" }, seed: { type: "string", default: "1" } },
  allowPositionals: true,
});

/** Stops a search that must fail when it has broken its check. The seconds include the start and the run without faults. */
async function measure([target, violates]: (typeof rows)[number]): Promise<void> {
  const expected = violates === undefined ? "holds" : "violated";
  const failure = new RegExp(`^cause +(?:signature: )?${violates ?? ""}`);
  const out = join(root, "reports/out/stores", target.replace(/\W/g, "-"));
  rmSync(out, { recursive: true, force: true });
  const flags = [
    "--search-s",
    `${searchS[expected]}`,
    "--shrink-s",
    "0",
    "--jobs",
    "1",
    "--seed",
    values.seed,
    "--verbose",
  ];
  const words = [join(root, "dist/faultline.js"), "drill", "--target", target, ...flags, "--out", out];
  const beganMs = performance.now();
  let foundMs: number | undefined;
  const drill = spawn(process.execPath, words, { stdio: ["ignore", "inherit", "pipe"] });
  createInterface(drill.stderr).on("line", (line) => {
    process.stderr.write(`${target}: ${line}\n`);
    if (foundMs !== undefined || !failure.test(line)) return;
    foundMs = performance.now();
    if (expected === "violated") drill.kill("SIGINT");
  });
  await once(drill, "close");
  const seconds = Math.round(((foundMs ?? performance.now()) - beganMs) / 1_000);
  const { verdict, tested, runs, faults, causes }: SearchSummary = JSON.parse(
    readFileSync(join(out, "search.json"), "utf8"),
  );
  if (verdict !== expected || (expected === "violated" && (foundMs === undefined || seconds > searchS.violated)))
    process.exitCode = 1;
  const found = [...new Set(causes.map(({ check }) => `\`${check}\``))].join(", ");
  const cells = [`\`${target}\``, tested[0]?.version, verdict, seconds, runs, faults, found || "–"];
  console.log(`| ${cells.join(" | ")} |`);
}

const unknown = positionals.find((name) => !rows.some(([target]) => target === name));
if (unknown !== undefined) throw new Error(`${unknown} is no row; use ${rows.map(([target]) => target).join(", ")}`);
const waiting = rows.filter(([target]) => positionals.length === 0 || positionals.includes(target));
console.log(
  "| target | version | verdict | seconds | runs | faults | violated checks |\n|---|---|---|---|---|---|---|",
);
await Promise.all(
  Array.from({ length: Number(values.jobs) }, async () => {
    for (let row = waiting.shift(); row !== undefined; row = waiting.shift()) await measure(row);
  }),
);
