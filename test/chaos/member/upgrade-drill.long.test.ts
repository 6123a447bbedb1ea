/*
 * A cluster of the newest release is upgraded to this version, one member at a time, under the load and the checks of a
 * drill. The release is built from the history of Git, unless FAULTLINE_RELEASE_BUILD names a built checkout of it.
 */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { faultlineCommand } from "../../../chaos/cluster/programs.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import {
  type Cluster,
  firstAnswer,
  healthy,
  leaderOf,
  ours,
  pause,
  root,
  type Server,
  startCluster,
} from "../../bench/servers.ts";
import { buildRelease } from "../../kit/release.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { snapshotsReceivedBy } from "./snapshot-counts.ts";

/** 0.6.0 */
const release = "d652286";
// The test relies on a stable leader, also on a busy machine.
const flags = ["--snapshot-count", "20", "--snapshot-catchup-entries", "5", "--election-timeout", "3000"];
/** Enough for two compactions of the log. */
const missedEntries = 50;

async function statusOf({ clientPort }: Server) {
  const { header, answer } = await firstAnswer(clientPort, { type: "status" });
  if (answer.type !== "status") throw new Error(`expected a status, not ${answer.type}`);
  return { memberId: header.memberId, appliedIndex: answer.appliedIndex };
}

/** Runs a drill whose procedure only waits, while `procedure` changes the cluster. */
async function underDrill({ servers }: Cluster, procedure: () => Promise<void>) {
  const nodes = servers.map(({ clientPort }) => ({ endpoint: `http://127.0.0.1:${clientPort}` }));
  const cwd = temporaryFolder({ "nodes.json": JSON.stringify({ nodes, "failover-limit": 30_000 }) });
  const waiting = ["sh", "-c", "echo procedure began; read line"];
  const { command, args } = faultlineCommand("drill", "--target", "nodes:nodes.json", "--json", "--", ...waiting);
  const drill = spawn(command, args, { cwd });
  onTestFinished(() => {
    drill.stdin.destroy();
    drill.kill("SIGKILL");
  });
  let stderr = "";
  const began = new Promise<void>((resolve) => {
    drill.stderr.on("data", (bytes) => {
      stderr += bytes;
      if (stderr.includes("procedure began\n")) resolve();
    });
  });
  const ended = Promise.all([text(drill.stdout), once(drill, "exit")]);
  await Promise.race([began.then(procedure).then(() => drill.stdin.end("\n")), ended]);
  const [stdout, [code]] = await ended;
  expect(drill.stdin.writableEnded, `the drill ended before the procedure: ${stderr}`).toBe(true);
  const run: Pick<RunResult, "checks" | "impacts"> = JSON.parse(stdout);
  return { code, stderr, run };
}

test("a cluster of the newest release is upgraded under a drill, with snapshots in both directions", async ({
  skip,
}) => {
  const hasRelease = spawnSync("git", ["cat-file", "-e", release], { cwd: root }).status === 0;
  const given = process.env["FAULTLINE_RELEASE_BUILD"];
  skip(given === undefined && !hasRelease, `the history of this checkout lacks commit ${release}`);
  const built = given ?? buildRelease(release, temporaryFolder());
  const released = [process.execPath, join(built, "dist/faultline.js"), "etcd"];
  // A member runs the command that the target has at its start.
  const target: { name: string; command: readonly string[] } = { name: "upgrade", command: released };
  const cluster = await startCluster(target, 3, flags);
  onTestFinished(() => cluster.close());
  const oldLeader = await leaderOf(cluster);
  const [first, second] = cluster.servers.filter((server) => server !== oldLeader);
  if (first === undefined || second === undefined) throw new Error("expected two followers");

  const restart = async (server: Server, command: readonly string[], whileDown?: () => Promise<void>) => {
    await server.kill("SIGTERM");
    await whileDown?.();
    target.command = command;
    server.start();
    await healthy(server);
  };
  const returnBySnapshot = async (server: Server, command: readonly string[], sender: Server) => {
    await restart(server, command, async () => {
      const { appliedIndex } = await statusOf(sender);
      while ((await statusOf(sender)).appliedIndex < appliedIndex + missedEntries) await pause(200);
    });
    expect(await snapshotsReceivedBy(server)).toBeGreaterThan(0);
    expect(await leaderOf(cluster)).toBe(sender);
  };

  const { code, stderr, run } = await underDrill(cluster, async () => {
    await returnBySnapshot(first, ours.command, oldLeader);
    await firstAnswer(oldLeader.clientPort, { type: "moveLeader", targetId: (await statusOf(first)).memberId });
    await returnBySnapshot(second, released, first);
    // These two stay away for a moment only. The drill must see each outage.
    await restart(second, ours.command, () => pause(1_000));
    await restart(oldLeader, ours.command, () => pause(1_000));
  });
  const failed = run.checks.filter(({ verdict }) => verdict !== "holds");
  expect({ code, failed }, stderr).toEqual({ code: 0, failed: [] });
  expect(run.checks.map(({ name }) => name)).toEqual(
    expect.arrayContaining(["linearizable", "watch", "durable", "replicas", "procedure", "failover-limit"]),
  );
  expect(new Set(run.impacts?.flatMap(({ nodes }) => nodes)).size).toBe(3);
}, 900_000);
