/*
 * Measures the CPU time of a put and of a linearizable get by component, on one real member with 64 clients. The member
 * runs with the profiler, so the totals are higher than those of pair.ts.
 *
 *     node test/bench/cost/request.ts
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import type { Profiler } from "node:inspector";
import { join } from "node:path";
import { bundle as writeBundle } from "../../planted/command/bundle.ts";
import { runLoad } from "../load.ts";
import { leaderOf, ours, root, type Server, startCluster } from "../servers.ts";
import { printCosts, sharesOf } from "./components.ts";
import { startCpuTimer } from "./cpu-time.ts";

const calls = 60_000;
const load = { clients: 64, connections: 4, keys: 1_000, valueBytes: 256, warmupMs: 0, durationMs: 0, callsMax: calls };

/** The clock of CPU profiles. */
const nowUs = (): number => Number(process.hrtime.bigint() / 1_000n);

/** Sends the load twice. The first time warms the member up. */
async function measure({ pid, clientPort }: Server, call: "put" | "range") {
  const options = { ...load, call, ports: [clientPort] };
  await runLoad(options);
  const fromUs = nowUs();
  const elapsed = startCpuTimer(pid);
  await runLoad(options);
  return { cpu: elapsed(), period: { fromUs, toUs: nowUs() } };
}

async function profileMember(directory: string): Promise<void> {
  // The released bundle lacks the comments that name its source files.
  const [path, main] = [join(directory, "member.mjs"), join(directory, "main.mjs")];
  await writeBundle("chaos/cli/etcd/etcd.ts", path);
  writeFileSync(main, 'import { run } from "./member.mjs";\nprocess.exit(await run(process.argv.slice(2)));\n');
  const flags = ["--cpu-prof", `--cpu-prof-dir=${directory}`, "--cpu-prof-name=profile.json"];
  const cluster = await startCluster({ name: ours.name, command: [process.execPath, ...flags, main] }, 1);
  try {
    const server = await leaderOf(cluster);
    const measured = { put: await measure(server, "put"), get: await measure(server, "range") };
    // Node writes the profile when the process ends.
    await server.kill("SIGTERM");
    const profile: Profiler.Profile = JSON.parse(readFileSync(join(directory, "profile.json"), "utf8"));
    const bundle = { path, text: readFileSync(path, "utf8") };
    for (const [what, { cpu, period }] of Object.entries(measured)) {
      printCosts(what, calls, cpu, sharesOf(profile, bundle, period));
    }
  } finally {
    await cluster.close();
  }
}

// The bundle imports packages, so it lies inside the checkout.
const directory = mkdtempSync(join(root, ".tsbuild", "bench-"));
try {
  await profileMember(directory);
} finally {
  rmSync(directory, { recursive: true });
}
