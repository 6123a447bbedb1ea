/*
 * How many elections a search of a Raft server with `inProcess` sees for each CPU second. An election is a term that gets
 * a leader. The CPU time is that of the whole command, with its start and its baseline runs, on an empty cache.
 *
 *     npm run build && node test/bench/elections.ts
 */
import assert from "node:assert";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { cpuS } from "./cost/cpu-time.ts";
import { printFigure } from "./cost/figure.ts";

const program = join(import.meta.dirname, "../../dist/faultline.js");
const storeFile = join(import.meta.dirname, "../planted/ts-raft/elections.mts");
const clients = { fetch: "a Raft with a client that uses fetch", sockets: "a Raft with a client on plain sockets" };
/** About a minute. */
const runs = 60;

function search(client: string): { readonly elections: number; readonly seconds: number } {
  const folder = mkdtempSync(join(tmpdir(), "faultline-bench-"));
  const counter = join(folder, "elections");
  const target = `${storeFile}:client=${client},counter=${counter}`;
  const flags = ["--target", target, "--search-runs", String(runs), "--jobs", "1", "--out", join(folder, "out")];
  const env = { ...process.env, FAULTLINE_CACHE: join(folder, "cache") };
  try {
    const beforeS = cpuS();
    const { status, stdout, stderr } = spawnSync(process.execPath, [program, "sim", ...flags], { env });
    assert.equal(status, 0, `${stderr}${stdout}`);
    return { elections: statSync(counter).size, seconds: cpuS() - beforeS };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

for (const [client, what] of Object.entries(clients)) {
  const { elections, seconds } = search(client);
  printFigure({ what, unit: "elections a CPU second", value: elections / seconds });
  printFigure({ what, unit: "elections a run", value: elections / runs });
}
