/*
 * Measures the recording proxy of `faultline run`: the same load through the proxy and directly, in turns.
 *
 *     node --import tsx test/bench/proxy.ts
 */
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { startCluster } from "../../chaos/cluster/start-cluster.ts";
import { shellWord } from "../../core/text.ts";
import { builtProgram } from "../kit/build.ts";
import { printFigure } from "./cost/figure.ts";
import { median } from "./servers.ts";

const node = (args: readonly string[]) => promisify(execFile)(process.execPath, args);
const rateOf = (output: string): number => JSON.parse(output.trim().split("\n").at(-1) ?? "").callsPerSecond;
const load = (port: string, clients: number): string[] => [
  ...["--import", "tsx", join(import.meta.dirname, "load.ts")],
  ...["--port", port, "--clients", `${clients}`, "--seconds", "3", "--warmup", "2"],
];

async function direct(clients: number): Promise<number> {
  const cluster = await startCluster({ members: 3 });
  try {
    return rateOf((await node(load(new URL(cluster.member("m1").endpoint).port, clients))).stdout);
  } finally {
    await cluster.close();
  }
}

async function proxied(clients: number): Promise<number> {
  const folder = mkdtempSync(join(tmpdir(), "faultline-bench-"));
  try {
    const output = join(folder, "output");
    const options = [
      "--seed",
      "1",
      "--faults",
      "none",
      "--out",
      folder,
      "--then",
      `cp {dir}/instance-1.out ${shellWord(output)}`,
    ];
    await node([builtProgram, "run", ...options, "--", process.execPath, ...load("{port}", clients)]);
    return rateOf(readFileSync(output, "utf8"));
  } finally {
    rmSync(folder, { recursive: true });
  }
}

for (const clients of [1, 64]) {
  const rounds: { readonly direct: number; readonly proxied: number }[] = [];
  for (let round = 0; round < 3; round++)
    rounds.push({ direct: await direct(clients), proxied: await proxied(clients) });
  const what = `puts of ${clients} clients to three members`;
  printFigure({ what: `${what}, directly`, unit: "calls/s", value: median(rounds.map((each) => each.direct)) });
  const share = median(rounds.map((each) => each.proxied / each.direct));
  printFigure({ what: `${what}, through the proxy`, unit: "share of the direct calls/s", value: share, atLeast: 0.5 });
}
