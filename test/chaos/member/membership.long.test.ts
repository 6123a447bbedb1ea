/*
 * Membership changes as an operator makes them: stock etcdctl against real processes.
 */

import { join } from "node:path";
import { Client, credentials, type ServiceError } from "@grpc/grpc-js";
import { afterEach, describe, expect, test } from "vitest";
import { freePorts } from "../../../chaos/cluster/link/free-ports.ts";
import {
  type CtlResult,
  etcdctl,
  type RealCluster,
  RealMember,
  startCluster,
  whyNoEtcdctl,
  withoutElections,
} from "../../kit/real-members.ts";
import { waitUntil } from "../../kit/wait-until.ts";

const removedText = "the member has been permanently removed from the cluster";
/** A connection must be five seconds old before membership changes consider the member healthy. */
const steadyMs = 5_000;
const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

const clusters: RealCluster[] = [];
const extra: RealMember[] = [];
afterEach(async () => {
  for (const member of extra.splice(0)) await member.close();
  for (const cluster of clusters.splice(0)) await cluster.close();
});

async function start(size: number, args: readonly string[] = []): Promise<RealCluster> {
  const cluster = await startCluster(size, args);
  clusters.push(cluster);
  await cluster.ready();
  return cluster;
}

interface Place {
  readonly name: string;
  readonly clientPort: number;
  readonly peerUrl: string;
}

async function placeFor(name: string): Promise<Place> {
  const [clientPort = 0, peerPort = 0] = await freePorts(2);
  return { name, clientPort, peerUrl: `http://127.0.0.1:${peerPort}` };
}

/** Creates the process of an added member; `environment` is the output of `member add`. */
function joinAs(cluster: RealCluster, place: Place, initialCluster: string, args: readonly string[] = []): RealMember {
  const clientUrl = `http://127.0.0.1:${place.clientPort}`;
  const member = new RealMember({
    name: place.name,
    logFile: join(cluster.directory, `${place.name}.log`),
    args: [
      ...["--name", place.name, "--data-dir", join(cluster.directory, place.name)],
      ...["--listen-client-urls", clientUrl, "--advertise-client-urls", clientUrl],
      ...["--listen-peer-urls", place.peerUrl, "--initial-advertise-peer-urls", place.peerUrl],
      ...["--initial-cluster", initialCluster, "--initial-cluster-state", "existing"],
      ...args,
    ],
  });
  extra.push(member);
  member.start();
  return member;
}

/** Returns the response of the gRPC health service. */
function healthOf(place: Place): Promise<"serving" | [number, string]> {
  const client = new Client(`127.0.0.1:${place.clientPort}`, credentials.createInsecure());
  const asIs = (bytes: Buffer): Buffer => bytes;
  return new Promise((resolve) => {
    client.makeUnaryRequest(
      "/grpc.health.v1.Health/Check",
      asIs,
      asIs,
      Buffer.alloc(0),
      (error: ServiceError | null) => {
        client.close();
        resolve(error === null ? "serving" : [error.code, error.details]);
      },
    );
  });
}

/** Starts many clients that write all the time, each to one member. */
function startCrowd(endpoints: readonly string[]) {
  let isOver = false;
  let written = 0;
  const refused: string[] = [];
  const body = JSON.stringify({ key: btoa("k"), value: btoa("v") });
  async function writeAll(endpoint: string): Promise<void> {
    while (!isOver) {
      const answer = await fetch(`http://${endpoint}/v3/kv/put`, { method: "POST", body });
      const text = await answer.text();
      written += 1;
      if (!answer.ok) refused.push(text);
    }
  }
  const writers = Array.from({ length: 64 }, (_, client) => writeAll(endpoints[client % endpoints.length] ?? ""));
  return {
    async hasWritten(count: number): Promise<void> {
      while (written < count) await sleep(20);
    },
    /** @returns the errors of all writes */
    async stop(): Promise<readonly string[]> {
      isOver = true;
      await Promise.all(writers);
      return refused;
    },
  };
}

/** Fails the test with the output of the command. */
function done(result: CtlResult): string {
  expect(result, `${result.stdout}${result.stderr}`).toMatchObject({ exitCode: 0 });
  return result.stdout;
}

/** A member lists and checks members by its own state. After a linearizable read, it has applied all earlier changes. */
async function caughtUp(port: number | undefined): Promise<string> {
  const endpoint = `127.0.0.1:${port}`;
  done(await etcdctl(endpoint, ["get", "k"]));
  return endpoint;
}

/** Makes a change as soon as the connections are old enough. Until then, a member refuses it without any effect. */
async function whenHealthy(endpoints: string, args: readonly string[]): Promise<string> {
  let result = await etcdctl(endpoints, args);
  while (result.stderr.includes("etcdserver: unhealthy cluster")) {
    await sleep(1_000);
    result = await etcdctl(endpoints, args);
  }
  return done(result);
}

async function memberList({ clientPorts }: RealCluster): Promise<string[][]> {
  const lines = done(await etcdctl(await caughtUp(clientPorts[0]), ["member", "list"]))
    .trim()
    .split("\n");
  return lines.map((line) => line.split(", "));
}

/** Adds the member and returns the settings for its process. */
async function add(cluster: RealCluster, place: Place, flags: readonly string[] = []) {
  const args = ["member", "add", place.name, `--peer-urls=${place.peerUrl}`, ...flags];
  const stdout = await whenHealthy(cluster.endpoints, args);
  // The new process may ask any member for the list. A sole member has applied the change, and may lack a quorum now.
  const running = cluster.clientPorts.filter((_port, position) => cluster.members[position]?.pid !== undefined);
  if (running.length > 1) await Promise.all(running.map(caughtUp));
  const initialCluster = /ETCD_INITIAL_CLUSTER="([^"]*)"/.exec(stdout)?.[1] ?? "";
  const id = /^Member +([0-9a-f]+) added to cluster +[0-9a-f]+$/m.exec(stdout)?.[1] ?? "";
  return { stdout, initialCluster, id };
}

async function leaderOf({ clientPorts }: RealCluster): Promise<number> {
  let position = -1;
  await waitUntil(async () => {
    const all = await Promise.all(clientPorts.map((port) => etcdctl(`127.0.0.1:${port}`, ["endpoint", "status"])));
    position = all.findIndex(({ stdout }) => stdout.split(", ")[4] === "true");
    return position >= 0;
  }, "a leader");
  return position;
}

/** Waits for a stable leader: a change is lost if the leader crashes or is deposed meanwhile. */
const newLeader = ({ endpoints }: RealCluster): Promise<void> =>
  waitUntil(async () => (await etcdctl(endpoints, ["put", "k", "v"])).exitCode === 0, "a leader");

/** Waits until each of these members is connected to that many others. */
async function connected(ports: readonly number[], peers: number): Promise<void> {
  for (const port of ports) {
    const metrics = async () => (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
    await expect.poll(async () => (await metrics()).match(/^etcd_network_active_peers\{.*\} 1$/gm)).toHaveLength(peers);
  }
}

describe.skipIf(whyNoEtcdctl() !== undefined)("members come and go", () => {
  test("a member is added with the output of etcdctl, gets the data, and is removed again", async () => {
    const beganMs = performance.now();
    const cluster = await start(3, [withoutElections]);
    done(await etcdctl(cluster.endpoints, ["put", "k", "v"]));
    const place = await placeFor("m4");
    const { stdout, initialCluster, id } = await add(cluster, place);
    // The members have refused all earlier attempts as unhealthy.
    expect(performance.now() - beganMs).toBeGreaterThan(steadyMs);
    expect(stdout).toContain(`ETCD_NAME="m4"`);
    expect(stdout).toContain(`ETCD_INITIAL_ADVERTISE_PEER_URLS="${place.peerUrl}"`);
    expect(stdout).toContain(`ETCD_INITIAL_CLUSTER_STATE="existing"`);
    expect((await memberList(cluster)).filter((columns) => columns[1] === "unstarted")).toHaveLength(1);
    const member = joinAs(cluster, place, initialCluster, [withoutElections]);
    await member.logged("serving client traffic insecurely");
    expect(done(await etcdctl(`127.0.0.1:${place.clientPort}`, ["get", "k", "--print-value-only"])).trim()).toBe("v");
    const listed = (await memberList(cluster)).find((columns) => columns[0] === id);
    expect(listed).toEqual([id, "started", "m4", place.peerUrl, `http://127.0.0.1:${place.clientPort}`, "false"]);

    // Restarts from its directory, with outdated flags.
    await member.end("SIGTERM");
    member.start();
    await member.logged("serving client traffic insecurely", 2);

    await connected(cluster.clientPorts, 3);
    expect(await whenHealthy(cluster.endpoints, ["member", "remove", id])).toMatch(
      new RegExp(`^Member +${id} removed from cluster +[0-9a-f]+$`, "m"),
    );
    expect(await member.ended()).toEqual({ exitCode: 0, signal: null });
    await member.logged(removedText);
    await member.logged("data-dir used by this member must be removed");
    member.start();
    expect(await member.ended()).toEqual({ exitCode: 0, signal: null });
    const again = await etcdctl(cluster.endpoints, ["member", "remove", id]);
    expect(again.stderr).toContain("etcdserver: member not found");
  });

  test("a failed member is replaced, and a member that was removed while offline stops when it returns", async () => {
    const cluster = await start(3);
    // An accepted change shows that the connections are old enough, so only the failure explains the refusal below.
    const probe = await add(cluster, await placeFor("probe"), ["--learner"]);
    await whenHealthy(cluster.endpoints, ["member", "remove", probe.id]);
    const dead = cluster.members[2] as RealMember;
    await dead.end("SIGKILL");
    await newLeader(cluster);
    await connected(cluster.clientPorts.slice(0, 2), 1);
    const place = await placeFor("m4");
    const early = await etcdctl(cluster.endpoints, ["member", "add", "m4", `--peer-urls=${place.peerUrl}`]);
    expect(early.stderr).toContain("etcdserver: unhealthy cluster");
    const deadId = (await memberList(cluster)).find((columns) => columns[2] === "m3")?.[0] ?? "";
    await whenHealthy(cluster.endpoints, ["member", "remove", deadId]);
    const { initialCluster } = await add(cluster, place);
    const member = joinAs(cluster, place, initialCluster);
    await member.logged("serving client traffic insecurely");
    done(await etcdctl(`127.0.0.1:${place.clientPort}`, ["put", "k", "w"]));
    dead.start();
    expect(await dead.ended()).toEqual({ exitCode: 0, signal: null });
    await dead.logged(removedText);
    expect(await memberList(cluster)).toHaveLength(3);
  });

  test("one member grows to two; a learner catches up and is promoted", async () => {
    const cluster = await start(1);
    done(await etcdctl(cluster.endpoints, ["put", "k", "v"]));
    const place = await placeFor("m2");
    const { initialCluster, id } = await add(cluster, place, ["--learner"]);
    const early = await etcdctl(cluster.endpoints, ["member", "promote", id]);
    expect(early.stderr).toContain("etcdserver: can only promote a learner member which is in sync with leader");
    const second = await etcdctl(cluster.endpoints, [
      "member",
      "add",
      "m3",
      "--peer-urls=http://127.0.0.1:1",
      "--learner",
    ]);
    expect(second.stderr).toContain("etcdserver: too many learner members in cluster");
    const member = joinAs(cluster, place, initialCluster);
    await member.logged("serving client traffic insecurely");
    const refused = await etcdctl(`127.0.0.1:${place.clientPort}`, ["put", "k", "w"]);
    expect(refused.stderr).toContain("etcdserver: rpc not supported for learner");
    const learnerOnly = [9, "etcdserver: rpc not supported for learner"];
    expect(await healthOf(place)).toEqual(learnerOnly);
    const statusOf = async (path: string, init?: RequestInit): Promise<number> =>
      (await fetch(`http://127.0.0.1:${place.clientPort}${path}`, init)).status;
    for (const path of ["/health", "/livez", "/readyz?exclude=non_learner", "/readyz/linearizable_read"])
      expect(await statusOf(path), path).toBe(200);
    for (const path of ["/readyz", "/readyz/non_learner", "/readyz/non_learner?exclude=non_learner"])
      expect(await statusOf(path), path).toBe(503);
    expect(await statusOf("/v3/kv/range", { method: "POST", body: JSON.stringify({ key: btoa("k") }) })).toBe(400);
    expect(done(await etcdctl(cluster.endpoints, ["member", "promote", id]))).toMatch(
      /^Member .* promoted in cluster /m,
    );
    // The leader commits the promotion alone, so the new voter applies it later.
    await expect.poll(() => healthOf(place)).toBe("serving");
    done(await etcdctl(`127.0.0.1:${place.clientPort}`, ["put", "k", "w"]));
    expect((await memberList(cluster)).map((columns) => columns[5])).toEqual(["false", "false"]);
  });

  test("a member moves to other addresses", async () => {
    const cluster = await start(3, [withoutElections]);
    const moved = cluster.members[1] as RealMember;
    const id = (await memberList(cluster)).find((columns) => columns[2] === "m2")?.[0] ?? "";
    const { peerUrl } = await placeFor("m2");
    await newLeader(cluster);
    // A restart at the new address without the update logs what is missing.
    const args = moved.args.map((word) => (word === `http://127.0.0.1:${cluster.peerPorts[1]}` ? peerUrl : word));
    await moved.end("SIGTERM");
    const early = new RealMember({ name: "m2", logFile: join(cluster.directory, "m2-early.log"), args });
    extra.push(early);
    early.start();
    await early.logged(`etcdctl member update ${id} --peer-urls=${peerUrl}`);
    await early.end("SIGTERM");
    moved.start();
    await moved.logged("serving client traffic insecurely", 2);
    await newLeader(cluster);
    const updated = await etcdctl(cluster.endpoints, ["member", "update", id, `--peer-urls=${peerUrl}`]);
    expect(done(updated)).toMatch(/^Member .* updated in cluster /m);
    await moved.end("SIGTERM");
    const again = new RealMember({ name: "m2", logFile: join(cluster.directory, "m2-again.log"), args });
    extra.push(again);
    again.start();
    await again.logged("serving client traffic insecurely");
    done(await etcdctl(`127.0.0.1:${cluster.clientPorts[1]}`, ["put", "k", "v"]));
    expect(again.log).not.toContain("connect to different peer URLs");
  });

  test("a leader can remove itself, and the others continue", async () => {
    const cluster = await start(3);
    const position = await leaderOf(cluster);
    const leader = cluster.members[position] as RealMember;
    const id = (await memberList(cluster)).find((columns) => columns[2] === leader.name)?.[0] ?? "";
    await whenHealthy(`127.0.0.1:${cluster.clientPorts[position]}`, ["member", "remove", id]);
    const rest = cluster.clientPorts.filter((_port, other) => other !== position).map((port) => `127.0.0.1:${port}`);
    expect(await leader.ended()).toEqual({ exitCode: 0, signal: null });
    // A write that a follower sent to the stopping leader may be lost, so the first one may time out.
    await newLeader({ ...cluster, endpoints: rest.join(",") });
    done(await etcdctl(rest.join(","), ["put", "k", "v"]));
  });

  test("a write at a follower after the leader crashed waits for the next leader", async () => {
    const cluster = await start(3);
    const position = await leaderOf(cluster);
    const other = (position + 1) % 3;
    const asked = cluster.members[other] as RealMember;
    const port = `127.0.0.1:${cluster.clientPorts[other]}`;
    done(await etcdctl(port, ["put", "k", "v"]));
    await (cluster.members[position] as RealMember).end("SIGKILL");
    await asked.logged("lost TCP streaming connection with remote peer");
    // The member holds the write, so etcdctl needs no retry.
    done(await etcdctl(port, ["put", "k", "w"]));
  });

  test("leadership is transferred on request and before the leader stops", async () => {
    const cluster = await start(3, [withoutElections]);
    const position = await leaderOf(cluster);
    const other = (position + 1) % 3;
    const id = (await memberList(cluster)).find((columns) => columns[2] === `m${other + 1}`)?.[0] ?? "";
    expect(done(await etcdctl(cluster.endpoints, ["move-leader", id]))).toMatch(
      new RegExp(`^Leadership transferred from [0-9a-f]+ to ${id}$`, "m"),
    );
    expect(await leaderOf(cluster)).toBe(other);
    const leader = cluster.members[other] as RealMember;
    const rest = cluster.clientPorts.filter((_port, at) => at !== other).map((port) => `127.0.0.1:${port}`);
    const crowd = startCrowd(rest);
    await crowd.hasWritten(100);
    leader.signal("SIGTERM");
    await leader.logged("leadership transfer finished");
    await leader.ended();
    // Writes that followers sent to the stopping leader are not lost. A lost one would end with "request timed out".
    expect(await crowd.stop()).toEqual([]);
    done(await etcdctl(rest.join(","), ["put", "k", "v"]));
  });
});

describe.skipIf(whyNoEtcdctl() !== undefined)("starts that must not join", () => {
  test("without a running cluster, with a different member list, or with the URLs of a started member", async () => {
    const cluster = await start(1);
    const place = await placeFor("m2");
    const peerUrl = `http://127.0.0.1:${cluster.peerPorts[0]}`;
    const stray = joinAs(cluster, place, `m1=${peerUrl},m2=${place.peerUrl}`);
    expect(await stray.ended()).toEqual({ exitCode: 1, signal: null });
    await stray.logged("member count is unequal");
    const alone = joinAs(cluster, { ...place, name: "m3" }, `m1=http://127.0.0.1:1,m3=${place.peerUrl}`);
    expect(await alone.ended()).toEqual({ exitCode: 1, signal: null });
    await alone.logged("could not retrieve cluster information from the given URLs");
    const { initialCluster } = await add(cluster, place);
    const other = await placeFor("m4");
    const wrong = joinAs(cluster, other, `m1=${peerUrl},m4=${other.peerUrl}`);
    expect(await wrong.ended()).toEqual({ exitCode: 1, signal: null });
    await wrong.logged("PeerURLs: no match found for existing member");
    const member = joinAs(cluster, place, initialCluster);
    await member.logged("serving client traffic insecurely");
    await member.end("SIGKILL");
    const double = joinAs(cluster, { ...place, name: "m2b" }, initialCluster.replace("m2=", "m2b="));
    expect(await double.ended()).toEqual({ exitCode: 1, signal: null });
    await double.logged("has already been bootstrapped");
  });
});
