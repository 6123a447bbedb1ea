/*
 * Members of an earlier release and of this version work in one cluster. The release is built from the history of Git.
 */

import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { Answer, Request } from "../../../core/index.ts";
import { catchUp, missWrites } from "../../bench/returning-follower.ts";
import { BenchClient, healthy, leaderOf, ours, putOf, root, type Server, startCluster } from "../../bench/servers.ts";
import { buildRelease } from "../../kit/release.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { snapshotsReceivedBy } from "./snapshot-counts.ts";

const release = "9586b32";
const shortLog = ["--snapshot-count", "20", "--snapshot-catchup-entries", "5"];

/** @returns the command that starts a member */
function releasedCommand(): readonly string[] {
  const directory = buildRelease(release, temporaryFolder());
  return [process.execPath, join(directory, "dist/faultline.js"), "etcd"];
}

async function ask(server: Server, request: Request) {
  const client = new BenchClient(server.clientPort);
  return await client.ask(request, 60_000).finally(() => client.close());
}

/** Writes at each member, and compares their histories. */
async function expectAgreement(servers: readonly Server[]): Promise<void> {
  let revision = 0;
  for (const server of servers) {
    await healthy(server);
    revision = (await ask(server, putOf(server.name, new Uint8Array(1_000_000)))).header.revision;
  }
  const answers: Answer[] = [];
  for (const server of servers) {
    // The read of the health check waits until the member has applied all writes.
    await healthy(server);
    answers.push((await ask(server, { type: "hashKv", revision })).answer);
  }
  expect(answers).toEqual(servers.map(() => answers[0]));
}

test("each version catches up from the other by a snapshot, and this one opens the other's directory", async ({
  skip,
}) => {
  const hasRelease = spawnSync("git", ["cat-file", "-e", release], { cwd: root }).status === 0;
  skip(!hasRelease, `the history of this checkout lacks commit ${release}`);
  const released = releasedCommand();
  // A member runs the command that the target has at its start.
  const target = { name: "mixed", command: released };
  // The test relies on a stable leader, also on a busy machine.
  const cluster = await startCluster(target, 3, [...shortLog, "--election-timeout", "5000"]);
  onTestFinished(() => cluster.close());
  const returnBySnapshot = async (command: readonly string[]) => {
    const absence = await missWrites(cluster, 50, 100_000);
    target.command = command;
    await catchUp(absence);
    expect(await snapshotsReceivedBy(absence.away)).toBeGreaterThan(0);
    await expectAgreement(cluster.servers);
    return absence;
  };

  const { leader, away: upgraded } = await returnBySnapshot(ours.command);
  const { memberId } = (await ask(upgraded, { type: "status" })).header;
  await ask(leader, { type: "moveLeader", targetId: memberId });
  expect(await leaderOf(cluster)).toBe(upgraded);
  expect((await returnBySnapshot(released)).leader).toBe(upgraded);

  target.command = ours.command;
  for (const server of cluster.servers) {
    await server.kill("SIGTERM");
    server.start();
    await expectAgreement(cluster.servers);
  }
}, 900_000);
