/*
 * Lists the code of core that the search of `faultline sim --search-s` never runs. More time finds no bug there.
 *
 *   node test/bench/unreached-code.ts [--cpu-s 600] [--scope cluster]
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { Session } from "node:inspector/promises";
import { SourceMap } from "node:module";
import { join, relative, resolve } from "node:path";
import { parseArgs } from "node:util";
import { build } from "esbuild";
import { scopeNames } from "../../scenarios/plan/step-plan.ts";
import { recordingPlugin } from "../../sim/search/guided/recording-plugin.ts";
import type * as SearchProcess from "../planted/command/search-process.ts";

const { values } = parseArgs({ options: { "cpu-s": { type: "string", default: "600" }, scope: { type: "string" } } });
// The bundle imports packages, so it lies inside the checkout.
mkdirSync(".tsbuild", { recursive: true });
const folder = mkdtempSync(resolve(".tsbuild", "unreached-"));
const bundle = join(folder, "search.mjs");
try {
  await build({
    entryPoints: ["test/planted/command/search-process.ts"],
    outfile: bundle,
    bundle: true,
    platform: "node",
    sourcemap: true,
    format: "esm",
    packages: "external",
    logLevel: "error",
    plugins: [recordingPlugin],
  });
  print(linesOfCore(await charactersThatRan()));
} finally {
  rmSync(folder, { recursive: true });
}

/** Runs the search. Returns 1 for each character of the bundle that ran. */
async function charactersThatRan(): Promise<Uint8Array> {
  const session = new Session();
  session.connect();
  await session.post("Profiler.enable");
  await session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: true });
  const scopes = scopeNames.filter((name) => name === (values.scope ?? name));
  const order = {
    search: { scopes, firstSeed: 1, seedStep: 1, isGuided: true, inherited: [] },
    mode: { verify: false, invariants: true },
    wallMs: Number.MAX_SAFE_INTEGER,
    cpuMs: 1_000 * Number(values["cpu-s"]),
    shrinkMs: 0,
  } satisfies SearchProcess.SearchOrder;
  const search: typeof SearchProcess = await import(bundle);
  await search.run([JSON.stringify(order)]);
  const { user, system } = process.cpuUsage();
  if ((user + system) / 1_000 < order.cpuMs) throw new Error("the search ended early at a failed run; see above");
  const { result } = await session.post("Profiler.takePreciseCoverage");
  const ran = new Uint8Array(readFileSync(bundle, "utf8").length);
  // V8 lists a range after the ranges that contain it.
  for (const { ranges } of result.find(({ url }) => url.endsWith("search.mjs"))?.functions ?? [])
    for (const { startOffset, endOffset, count } of ranges) ran.fill(Math.min(count, 1), startOffset, endOffset);
  return ran;
}

/** For each file of core: whether the statement at the start of each line ran. */
function linesOfCore(ran: Uint8Array): Map<string, Map<number, boolean>> {
  const sources = new SourceMap(JSON.parse(readFileSync(`${bundle}.map`, "utf8")));
  const files = new Map<string, Map<number, boolean>>();
  let offset = 0;
  for (const [line, text] of readFileSync(bundle, "utf8").split("\n").entries()) {
    const column = text.search(/\w/);
    const origin = sources.findEntry(line, column);
    if (column >= 0 && "originalSource" in origin && origin.generatedLine === line) {
      const path = relative(".", resolve(folder, origin.originalSource));
      const lines = files.get(path) ?? new Map<number, boolean>();
      const number = origin.originalLine + 1;
      if (path.startsWith("core/"))
        files.set(path, lines.set(number, ran[offset + column] === 1 && lines.get(number) !== false));
    }
    offset += text.length + 1;
  }
  return files;
}

function print(files: Map<string, Map<number, boolean>>): void {
  const rows = [...files].map(([path, lines]) => ({ path, missed: [...lines.keys()].filter((at) => !lines.get(at)) }));
  for (const { path, missed } of rows.toSorted((a, b) => b.missed.length - a.missed.length))
    if (missed.length > 0) console.log(`${path}: ${missed.join(" ")}`);
  const all = [...files.values()].reduce((sum, lines) => sum + lines.size, 0);
  console.log(`${rows.flatMap(({ missed }) => missed).length} of ${all} lines never ran`);
}
