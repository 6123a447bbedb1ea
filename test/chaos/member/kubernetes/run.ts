/*
 * `npm run test:kubernetes`: runs a Kubernetes API server on a stock etcd and on Faultline, and compares its answers.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { startCluster } from "../../../../chaos/cluster/start-cluster.ts";
import { ApiServer } from "./api-server.ts";
import { runFailover } from "./failover.ts";
import { findPrograms, type Programs } from "./programs.ts";
import { runSession } from "./session.ts";
import { runUnderFaults } from "./under-faults.ts";

const say = (line: string): void => void process.stdout.write(`${line}\n`);

/**
 * @param expected the transcript on etcd
 * @returns the transcript of the session
 */
async function runOn(
  programs: Programs,
  store: { readonly target: "etcd" | "faultline"; readonly members: number },
  expected?: readonly string[],
): Promise<readonly string[]> {
  say(`${store.target}, ${store.members === 1 ? "1 member" : `${store.members} members`}`);
  const cluster = await startCluster(store);
  const server = new ApiServer(programs);
  try {
    await server.start(cluster.endpoints);
    const transcript = await runSession(server);
    if (expected !== undefined) assert.deepEqual(transcript, expected);
    say(`  session: ${transcript.length} answers and events${expected === undefined ? "" : ", the same as on etcd"}`);
    const outcome = await runFailover(server, async () => {
      const leader = await cluster.leader();
      await leader.kill();
      if (store.members === 1) await leader.restart();
    });
    say(`  leader killed: ${outcome}`);
    return transcript;
  } finally {
    await server.close();
    await cluster.close();
  }
}

try {
  const programs = findPrograms();
  say(execFileSync(programs.apiServer, ["--version"], { encoding: "utf8" }).trim());
  const expected = await runOn(programs, { target: "etcd", members: 3 });
  for (const members of [1, 3]) await runOn(programs, { target: "faultline", members }, expected);
  const server = new ApiServer(programs);
  say(`faultline run: ${await runUnderFaults(server).finally(() => server.close())}`);
  say("passed");
} catch (error) {
  process.stderr.write(`failed: ${error instanceof Error ? error.message : String(error)}\n`);
  process.exit(1);
}
