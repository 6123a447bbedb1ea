/*
 * Measures a restart of a sole member behind a Kubernetes API server: the time from SIGKILL until the API server creates an
 * object again. Our member and a stock etcd have one API server each, and are restarted in turns. test/kubernetes/README.md
 * says where kube-apiserver comes from.
 *
 *     npm run build && node --import tsx test/bench/kubernetes.ts [--restarts 5]
 */
import { parseArgs } from "node:util";
import { ApiServer, limitMs } from "../kubernetes/api-server.ts";
import { findPrograms } from "../kubernetes/programs.ts";
import { type Cluster, pause } from "./servers.ts";
import { onlyServer, printMedians, sideBySide } from "./side-by-side.ts";

const { values } = parseArgs({ options: { restarts: { type: "string", default: "5" } } });
const programs = findPrograms();
const apiServers = new Map<Cluster, ApiServer>();

/** Repeats the call until the API server has created an object. */
async function create(cluster: Cluster): Promise<void> {
  const object = { metadata: { generateName: "bench-" } };
  for (const endMs = performance.now() + limitMs; ; await pause(5)) {
    const response = await apiServers.get(cluster)?.call("POST", "/api/v1/namespaces", object);
    if (response?.status === 201) return;
    if (performance.now() > endMs) throw new Error(`no object was created: ${JSON.stringify(response)}`);
  }
}

async function restart(cluster: Cluster): Promise<{ readonly firstWriteMs: number }> {
  await create(cluster);
  const server = onlyServer(cluster);
  await server.kill("SIGKILL");
  const killedMs = performance.now();
  server.start();
  await create(cluster);
  const firstWriteMs = performance.now() - killedMs;
  // The API server has a connection for each kind of object. Their return must not slow down the next turn.
  await pause(1_500);
  return { firstWriteMs };
}

await sideBySide(1, [], async (pair) => {
  try {
    await pair.each(async (cluster) => {
      const apiServer = new ApiServer(programs);
      apiServers.set(cluster, apiServer);
      await apiServer.start([`http://127.0.0.1:${onlyServer(cluster).clientPort}`]);
    });
    const restarts = await pair.inTurns(Number(values.restarts), restart);
    const what = "SIGKILL of a sole member to the first write of a Kubernetes API server";
    printMedians(restarts, "firstWriteMs", { what, unit: "ms, median", better: "less" });
  } finally {
    for (const apiServer of apiServers.values()) await apiServer.close();
  }
});
process.exit(0);
