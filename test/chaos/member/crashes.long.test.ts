/*
 * Three members as processes, of which some crash.
 */

import { rmSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "vitest";
import { type RealCluster, type RealMember, startCluster } from "../../kit/real-members.ts";
import { PlainClient } from "./plain-client.ts";

describe("after a crash", () => {
  let cluster: RealCluster;
  const clients: PlainClient[] = [];
  const clientOf = (position: number): PlainClient => {
    const client = new PlainClient(cluster.clientPorts[position] ?? 0);
    clients.push(client);
    return client;
  };
  const memberAt = (position: number): RealMember => {
    const member = cluster.members[position];
    if (member === undefined) throw new Error("no such member");
    return member;
  };
  afterEach(async () => {
    for (const client of clients.splice(0)) client.close();
    await cluster.close();
  });

  test("three members tolerate the crash of one, which catches up after its restart", async () => {
    cluster = await startCluster(3);
    await cluster.ready();
    await clientOf(0).putSurely("before", "1");
    await memberAt(2).end("SIGKILL");
    await clientOf(0).putSurely("while", "2");
    memberAt(2).start();
    await memberAt(2).logged("serving client traffic insecurely", 2);
    expect(await clientOf(2).get("while")).toBe("2");
    expect(await clientOf(2).get("before")).toBe("1");
  });

  test("a member that missed more than the log contains is restored by a snapshot", async () => {
    cluster = await startCluster(3, ["--snapshot-count", "100", "--snapshot-catchup-entries", "10"]);
    await cluster.ready();
    await memberAt(2).end("SIGKILL");
    const client = clientOf(0);
    for (let round = 0; round < 10; round++) {
      await Promise.all(
        Array.from({ length: 50 }, (_none, number) => client.putSurely(`s/${round}/${number}`, `${round}`)),
      );
    }
    for (const position of [0, 1]) await memberAt(position).logged(/compacted Raft logs|applied snapshot/);
    memberAt(2).start();
    await memberAt(2).logged("serving client traffic insecurely", 2);
    await memberAt(2).logged("applied snapshot");
    const back = clientOf(2);
    expect(await back.get("s/9/49")).toBe("9");
    const hashes = await Promise.all(
      [0, 2].map(async (position) => {
        const { answer } = await clientOf(position).call({ type: "hashKv", revision: 0 });
        return answer.type === "hashKv" ? answer.hash : undefined;
      }),
    );
    expect(hashes[0]).toBe(hashes[1]);
    // And again from its own disk.
    await memberAt(2).end("SIGKILL");
    memberAt(2).start();
    await memberAt(2).logged("serving client traffic insecurely", 3);
    expect(await clientOf(2).get("s/9/49")).toBe("9");
  });

  test("a member that lost its directory cannot join with its old id", async () => {
    cluster = await startCluster(3);
    await cluster.ready();
    await clientOf(0).putSurely("k", "v");
    await memberAt(2).end("SIGKILL");
    rmSync(join(cluster.directory, "m3"), { recursive: true });
    memberAt(2).start();
    const { exitCode } = await memberAt(2).ended();
    expect(exitCode).toBe(1);
    expect(memberAt(2).log).toMatch(/"error":"member [0-9a-f]+ has already been bootstrapped, /);
  });
});

test("a member without its peers logs waiting reads and unreachable peers", async () => {
  const cluster = await startCluster(3);
  try {
    await cluster.ready();
    const [alone, ...others] = cluster.members;
    await Promise.all(others.map((member) => member.end("SIGKILL")));
    const asking = fetch(`http://127.0.0.1:${cluster.clientPorts[0]}/v3/kv/range`, {
      method: "POST",
      body: JSON.stringify({ key: "YQ==" }),
    });
    await alone?.logged('"msg":"waiting for ReadIndex response took too long, retrying"', 2);
    await alone?.logged('"msg":"prober detected unhealthy status"', 2);
    expect(alone?.log).toMatch(
      /prober detected unhealthy status.*"error":"dial tcp 127.0.0.1:\d+: connect: connection refused"/,
    );
    expect((await asking).status).toBe(503);
    await alone?.logged('"msg":"timed out waiting for read index response', 1);
  } finally {
    await cluster.close();
  }
});
