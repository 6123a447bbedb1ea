/*
 * Disaster recovery with real members: one member survives the loss of the majority, or a directory with data is
 * started with the flags of a new cluster.
 */

import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "vitest";
import { EtcdClient } from "../../../chaos/client/client.ts";
import { plainRange } from "../../../chaos/client/plain-range.ts";
import { freePorts } from "../../../chaos/cluster/link/free-ports.ts";
import { memberIdOf, utf8Decode, utf8Encode } from "../../../core/index.ts";
import { type RealCluster, RealMember, startCluster } from "../../kit/real-members.ts";
import { putOf } from "../../kit/requests.ts";
import { replyOf } from "./reply.ts";

const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

async function start(size: number): Promise<RealCluster> {
  const cluster = await startCluster(size);
  closers.push(() => cluster.close());
  await cluster.ready();
  return cluster;
}

function again(cluster: RealCluster, position: number, extra: readonly string[]): RealMember {
  const old = cluster.members[position];
  if (old === undefined) throw new Error("no such member");
  const member = new RealMember({ name: old.name, args: [...old.args, ...extra], logFile: `${old.logFile}.again` });
  closers.push(() => member.close());
  member.start();
  return member;
}

function clientOf(port: number | undefined): EtcdClient {
  const client = new EtcdClient({ endpoint: `127.0.0.1:${port}` });
  closers.push(() => client.close());
  return client;
}

async function heldAt(client: EtcdClient, key: string): Promise<string> {
  const { answer } = await replyOf(client, {
    ...plainRange,
    key: utf8Encode(key),
  });
  return answer.type === "range" ? utf8Decode(answer.keyValues[0]?.value ?? new Uint8Array()) : "";
}

async function namesAt(client: EtcdClient): Promise<readonly string[]> {
  const { answer } = await replyOf(client, { type: "memberList", linearizable: true });
  return answer.type === "memberList" ? answer.members.map(({ name }) => name) : [];
}

/** Adds member `name` to the cluster of `position` and waits until it serves clients. */
async function joins(cluster: RealCluster, position: number, name: string) {
  const [clientPort = 0, peerPort = 0] = await freePorts(2);
  const [clientUrl, peerUrl] = [`http://127.0.0.1:${clientPort}`, `http://127.0.0.1:${peerPort}`];
  const client = clientOf(cluster.clientPorts[position]);
  await replyOf(client, { type: "memberAdd", memberId: memberIdOf(0n), peerUrls: [peerUrl], isLearner: false });
  const member = new RealMember({
    name,
    logFile: join(cluster.directory, `${name}.log`),
    args: [
      ...["--name", name, "--data-dir", join(cluster.directory, name), "--initial-cluster-state", "existing"],
      ...["--listen-client-urls", clientUrl, "--advertise-client-urls", clientUrl],
      ...["--listen-peer-urls", peerUrl, "--initial-advertise-peer-urls", peerUrl],
      ...["--initial-cluster", `m${position + 1}=http://127.0.0.1:${cluster.peerPorts[position]},${name}=${peerUrl}`],
    ],
  });
  closers.push(() => member.close());
  member.start();
  await member.logged("serving client traffic insecurely");
  return { member, clientPort };
}

describe("force-new-cluster", () => {
  test("the surviving member continues with all its data; old members are refused, and new ones can join", async () => {
    const cluster = await start(3);
    const client = clientOf(cluster.clientPorts[1]);
    for (let number = 0; number < 20; number++) await replyOf(client, putOf(`k${number}`, `v${number}`));
    for (const member of cluster.members) await member.end("SIGKILL");
    const forced = again(cluster, 1, ["--force-new-cluster"]);
    await forced.logged("serving client traffic insecurely");
    expect(forced.log).toMatch(
      /force-new-cluster: members [0-9a-f]+, [0-9a-f]+ are removed; this member continues alone/,
    );
    expect(await namesAt(client)).toEqual(["m2"]);
    for (let number = 0; number < 20; number++) expect(await heldAt(client, `k${number}`)).toBe(`v${number}`);
    await replyOf(client, putOf("after", "alone"));
    // A second start with the flag and one without it change nothing.
    await forced.end("SIGTERM");
    forced.start();
    await forced.logged("this member is already the only one; nothing was changed");
    await forced.logged("serving client traffic insecurely", 2);
    await forced.end("SIGKILL");
    const plain = again(cluster, 1, []);
    await plain.logged("serving client traffic insecurely");
    expect(await namesAt(client)).toEqual(["m2"]);
    expect(await heldAt(client, "after")).toBe("alone");
    // The remaining members of the old cluster stop by themselves.
    const old = again(cluster, 0, []);
    await old.logged("the member has been permanently removed from the cluster");
    expect(await old.ended()).toEqual({ exitCode: 0, signal: null });
    // A new member gets the same history.
    const { clientPort } = await joins(cluster, 1, "m4");
    expect(await heldAt(clientOf(clientPort), "after")).toBe("alone");
    expect([...(await namesAt(client))].sort()).toEqual(["m2", "m4"]);
  });

  test("without data it is refused and creates no member", async () => {
    const [clientPort = 0, peerPort = 0] = await freePorts(2);
    const directory = mkdtempSync(join(tmpdir(), "faultline-disaster-"));
    closers.push(() => rmSync(directory, { recursive: true, force: true }));
    const peerUrl = `http://127.0.0.1:${peerPort}`;
    const clientUrl = `http://127.0.0.1:${clientPort}`;
    const data = join(directory, "data");
    const member = new RealMember({
      name: "m1",
      logFile: join(directory, "log"),
      args: [
        ...["--name", "m1", "--data-dir", data, "--force-new-cluster", "--initial-cluster", `m1=${peerUrl}`],
        ...["--listen-client-urls", clientUrl, "--advertise-client-urls", clientUrl],
        ...["--listen-peer-urls", peerUrl, "--initial-advertise-peer-urls", peerUrl],
      ],
    });
    closers.push(() => member.close());
    member.start();
    expect(await member.ended()).toEqual({ exitCode: 1, signal: null });
    expect(member.log).toContain("--force-new-cluster needs the data of an existing member, but");
    expect(readdirSync(join(data, "member"))).not.toContain("identity.json");
  });
});

test("a directory with data ignores the flags of a new cluster and logs that", async () => {
  const cluster = await start(1);
  const client = clientOf(cluster.clientPorts[0]);
  await replyOf(client, putOf("k", "v"));
  await cluster.members[0]?.end("SIGTERM");
  const over = again(cluster, 0, ["--initial-cluster-state", "new"]);
  await over.logged("serving client traffic insecurely");
  expect(over.log).toContain("the server is already initialized as member before, starting as etcd member...");
  expect(over.log).toContain("initial-cluster-state");
  expect(await heldAt(client, "k")).toBe("v");
});
