/*
 * Measures `startCluster`: the time from the call until every member has served a linearizable read. Our member and a
 * stock etcd take turns, with their default election timeout.
 *
 *     npm run build && node test/bench/start.ts
 */
import { startCluster } from "../../index.ts";
import { requireNeedsOf } from "./needs.ts";
import { median, print } from "./servers.ts";

requireNeedsOf(import.meta.filename);

const rounds = 3;

for (const members of [1, 3]) {
  const timesMs: Record<"faultline" | "etcd", number[]> = { faultline: [], etcd: [] };
  for (let round = 0; round < rounds; round++) {
    for (const target of ["faultline", "etcd"] as const) {
      const beganMs = performance.now();
      const cluster = await startCluster({ members, target });
      timesMs[target].push(performance.now() - beganMs);
      await cluster.close();
    }
  }
  print({
    what: `startCluster, ${members === 1 ? "one member" : "three members"}`,
    unit: "ms, median",
    ours: median(timesMs.faultline),
    reference: median(timesMs.etcd),
    better: "less",
  });
}
