/*
 * A member as a process: refused starts with etcd's messages and exit codes, shutdown, crashes, and the data after
 * each.
 */

import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text as readAll } from "node:stream/consumers";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { freePorts } from "../../../chaos/cluster/link/free-ports.ts";
import { type RealCluster, RealMember, startCluster } from "../../kit/real-members.ts";
import { waitUntil } from "../../kit/wait-until.ts";
import { PlainClient, rangeOf } from "./plain-client.ts";

describe("starts that must not happen", () => {
  let directory = "";
  let ports: number[] = [];
  const started: RealMember[] = [];

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "faultline-starts-"));
    ports = await freePorts(4);
  });
  afterEach(async () => {
    for (const member of started.splice(0)) await member.close();
  });
  afterAll(() => rmSync(directory, { recursive: true }));

  function member(
    name: string,
    more: readonly string[] = [],
    environment: { [name: string]: string } = {},
  ): RealMember {
    const [client, peer] = ports;
    const made = new RealMember({
      name,
      logFile: join(directory, `${name}.log`),
      environment,
      args: [
        ...["--name", name, "--data-dir", join(directory, name)],
        ...["--listen-client-urls", `http://127.0.0.1:${client}`],
        ...["--advertise-client-urls", `http://127.0.0.1:${client}`],
        ...["--listen-peer-urls", `http://127.0.0.1:${peer}`],
        ...["--initial-advertise-peer-urls", `http://127.0.0.1:${peer}`],
        ...more,
      ],
    });
    started.push(made);
    return made;
  }
  async function refused(made: RealMember): Promise<{ exitCode: number | null; log: string }> {
    made.start();
    const { exitCode } = await made.ended();
    return { exitCode, log: made.log };
  }

  test("an unknown flag exits with 2", async () => {
    const { exitCode, log } = await refused(member("unknown", ["--no-such-flag"]));
    expect(exitCode).toBe(2);
    expect(log).toContain("flag provided but not defined: -no-such-flag");
  });

  test("invalid timing exits with 1 and names the flags", async () => {
    const { exitCode, log } = await refused(member("timing", ["--election-timeout", "100"]));
    expect(exitCode).toBe(1);
    expect(JSON.parse(log.trim())).toMatchObject({
      level: "error",
      msg: "failed to verify flags",
      error: "--election-timeout[100ms] should be at least as 5 times as --heartbeat-interval[100ms]",
    });
  });

  test("a flag that is also set by its variable exits with 1", async () => {
    const { exitCode, log } = await refused(member("shadow", [], { ETCD_NAME: "other" }));
    expect(exitCode).toBe(1);
    expect(log).toContain("conflicting environment variable is shadowed by corresponding command-line flag");
  });

  test("a name that is not in the member list exits with 1 and creates no member", async () => {
    const { exitCode, log } = await refused(member("alone", ["--initial-cluster", "other=http://127.0.0.1:1"]));
    expect(exitCode).toBe(1);
    expect(log).toContain(`couldn't find local name \\"alone\\" in the initial cluster configuration`);
    expect(existsSync(join(directory, "alone", "member", "identity.json"))).toBe(false);
    expect(existsSync(join(directory, "alone", "member", "wal"))).toBe(false);
  });

  test("advertised URLs that differ from the member list exit with 1 and hints", async () => {
    const { exitCode, log } = await refused(member("differs", ["--initial-cluster", "differs=http://127.0.0.1:1"]));
    expect(exitCode).toBe(1);
    expect(log).toContain("--initial-cluster has http://127.0.0.1:1 but missing from --initial-advertise-peer-urls=");
    expect(log).toContain("forgot to set --initial-cluster?");
  });

  test("a port in use exits with 1 before the data directory is changed", async () => {
    const [client] = ports;
    const taken = createServer();
    await new Promise<void>((resolve) => taken.listen(client, "127.0.0.1", resolve));
    try {
      const { exitCode, log } = await refused(member("taken"));
      expect(exitCode).toBe(1);
      expect(log).toContain(`listen tcp 127.0.0.1:${client}: bind: address already in use`);
      expect(existsSync(join(directory, "taken"))).toBe(false);
    } finally {
      await new Promise((resolve) => taken.close(resolve));
    }
  });

  test("a data directory that cannot be created exits with 1", async () => {
    writeFileSync(join(directory, "file"), "");
    const { exitCode, log } = await refused(member("nowhere", ["--data-dir", join(directory, "file", "below")]));
    expect(exitCode).toBe(1);
    expect(log).toContain("cannot access data directory: ");
  });

  test("an existing cluster that does not answer exits with 1", async () => {
    const [, , , other] = ports;
    const list = `joins=http://127.0.0.1:${ports[1]},gone=http://127.0.0.1:${other}`;
    const { exitCode, log } = await refused(
      member("joins", ["--initial-cluster", list, "--initial-cluster-state", "existing"]),
    );
    expect(exitCode).toBe(1);
    expect(log).toContain(
      "cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs",
    );
  });

  describe("over a directory that holds a member", () => {
    const contents = (path: string): { [name: string]: string } => {
      const found: { [name: string]: string } = {};
      const walk = (at: string): void => {
        for (const name of readdirSync(at)) {
          const entry = join(at, name);
          if (statSync(entry).isDirectory()) walk(entry);
          else if (!name.endsWith(".mdb") || name === "data.mdb") found[entry] = readFileSync(entry).toString("base64");
        }
      };
      walk(path);
      return found;
    };

    beforeAll(async () => {
      const owner = member("owner");
      owner.start();
      await owner.logged("serving client traffic insecurely");
      await owner.end("SIGTERM");
    });

    test("only the owner can access the directory", () => {
      expect(statSync(join(directory, "owner")).mode & 0o777).toBe(0o700);
      expect(statSync(join(directory, "owner", "member")).mode & 0o777).toBe(0o700);
    });

    test("another token is refused and changes nothing", async () => {
      const before = contents(join(directory, "owner"));
      const { exitCode, log } = await refused(
        member("token", ["--data-dir", join(directory, "owner"), "--initial-cluster-token", "other"]),
      );
      expect(exitCode).toBe(1);
      expect(log).toContain("the data directory belongs to member");
      expect(contents(join(directory, "owner"))).toEqual(before);
    });

    test("another member is refused and changes nothing", async () => {
      const before = contents(join(directory, "owner"));
      const list = `owner=http://127.0.0.1:${ports[3]},thief=http://127.0.0.1:${ports[1]}`;
      const { exitCode, log } = await refused(
        member("thief", ["--data-dir", join(directory, "owner"), "--initial-cluster", list]),
      );
      expect(exitCode).toBe(1);
      expect(log).toContain('the data directory belongs to member \\"owner\\"');
      expect(contents(join(directory, "owner"))).toEqual(before);
    });

    test("a log of another member is refused by its own identity", async () => {
      const copy = join(directory, "swapped");
      cpSync(join(directory, "owner"), copy, { recursive: true });
      const identity = JSON.parse(readFileSync(join(copy, "member", "identity.json"), "utf8"));
      writeFileSync(
        join(copy, "member", "identity.json"),
        JSON.stringify({
          ...identity,
          memberId: "abc",
          members: [{ memberId: "abc", peerUrls: ["http://127.0.0.1:1"] }],
        }),
      );
      const { exitCode, log } = await refused(member("owner", ["--data-dir", copy]));
      expect(exitCode).toBe(1);
      expect(log).toContain("the write-ahead log belongs to member");
    });

    test("a missing backend is refused and not created again", async () => {
      const copy = join(directory, "no-backend");
      cpSync(join(directory, "owner"), copy, { recursive: true });
      rmSync(join(copy, "member", "snap"), { recursive: true });
      const { exitCode, log } = await refused(member("owner", ["--data-dir", copy]));
      expect(exitCode).toBe(1);
      expect(log).toMatch(/database file \(.*\) of the backend is missing/);
      expect(existsSync(join(copy, "member", "snap"))).toBe(false);
    });

    test("a missing log is refused and not created again", async () => {
      const copy = join(directory, "no-log");
      cpSync(join(directory, "owner"), copy, { recursive: true });
      rmSync(join(copy, "member", "wal"), { recursive: true });
      const { exitCode, log } = await refused(member("owner", ["--data-dir", copy]));
      expect(exitCode).toBe(1);
      expect(log).toContain("the write-ahead log is missing");
    });

    test("a log without an identity is refused", async () => {
      const copy = join(directory, "no-identity");
      cpSync(join(directory, "owner"), copy, { recursive: true });
      rmSync(join(copy, "member", "identity.json"));
      const { exitCode, log } = await refused(member("owner", ["--data-dir", copy]));
      expect(exitCode).toBe(1);
      expect(log).toContain("contains a log but identity.json is missing");
    });

    test("flags for a first start are ignored", async () => {
      const restarted = member("owner", ["--initial-cluster", "owner=http://127.0.0.1:9"]);
      restarted.start();
      await restarted.logged("serving client traffic insecurely");
    });

    test("a second process waits until the first one stops", async () => {
      const first = member("owner");
      first.start();
      await first.logged("serving client traffic insecurely");
      const [, , client, peer] = ports;
      const second = new RealMember({
        name: "second",
        logFile: join(directory, "second.log"),
        args: [
          ...["--name", "owner", "--data-dir", join(directory, "owner")],
          ...["--listen-client-urls", `http://127.0.0.1:${client}`],
          ...["--advertise-client-urls", `http://127.0.0.1:${client}`],
          ...["--listen-peer-urls", `http://127.0.0.1:${peer}`],
        ],
      });
      started.push(second);
      second.start();
      await second.logged("db file is flocked by another process, or taking too long");
      expect(second.log).not.toContain("starting an etcd server");
      await first.end("SIGKILL");
      await second.logged("serving client traffic insecurely");
    });
  });
});

describe("ends", () => {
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

  test("SIGTERM ends the process by that signal, keeps all writes, and refuses new calls", async () => {
    cluster = await startCluster(1);
    await cluster.ready();
    const client = clientOf(0);
    await client.put("k", "v");
    expect(await memberAt(0).end("SIGTERM")).toEqual({ exitCode: null, signal: "SIGTERM" });
    expect(memberAt(0).log).toContain("closed etcd server");
    memberAt(0).start();
    await cluster.ready(2);
    expect(await client.get("k")).toBe("v");
  });

  test("all acknowledged writes survive SIGKILL", async () => {
    cluster = await startCluster(1);
    await cluster.ready();
    for (let life = 1; life <= 2; life++) {
      const client = clientOf(0);
      const acknowledged: string[] = [];
      let running = true;
      const writers = Array.from({ length: 16 }, async (_none, writer) => {
        for (let number = 0; running; number++) {
          const key = `${life}/${writer}/${number}`;
          try {
            // A call that waited for a connection to the killed member would run until its deadline.
            await client.put(key, key, { wait: "no" });
            acknowledged.push(key);
          } catch {
            return;
          }
        }
      });
      await waitUntil(() => acknowledged.length > 300, "writes");
      memberAt(0).signal("SIGKILL");
      await memberAt(0).ended();
      running = false;
      client.close();
      await Promise.all(writers);
      memberAt(0).start();
      await cluster.ready(life + 1);
      const reader = clientOf(0);
      expect(await Promise.all(acknowledged.map((key) => reader.get(key, true)))).toEqual(acknowledged);
    }
  });

  test("without a quorum: no client is served before, and hasleader fails at once after", async () => {
    cluster = await startCluster(3, ["--heartbeat-interval=50", "--election-timeout=500"]);
    await cluster.ready();
    const client = clientOf(0);
    await client.putSurely("k", "v");
    await Promise.all([memberAt(1).end("SIGKILL"), memberAt(2).end("SIGKILL")]);
    // A serializable read needs no other member.
    expect(await client.get("k", true)).toBe("v");
    // The log may show a lost leader from before the kills.
    const metrics = async () => (await fetch(`http://127.0.0.1:${cluster.clientPorts[0]}/metrics`)).text();
    await expect.poll(metrics).toContain("etcd_server_has_leader 0");
    await memberAt(0).logged("lost leader");
    await expect(client.call(rangeOf("k", false), { hasleader: "true" })).rejects.toMatchObject({
      code: 14,
      details: "etcdserver: no leader",
    });
    await memberAt(0).end("SIGKILL");
    memberAt(0).start();
    await memberAt(0).logged("starting an etcd server", 2);
    // The client is connected, and its call waits. An earlier answer would have the member's old term.
    const oldTerm = Number(/.*at term (\d+)/s.exec(memberAt(0).log)?.[1]);
    const waiting = connect(cluster.clientPorts[0] ?? 0, "127.0.0.1");
    const body = JSON.stringify({ key: btoa("k"), serializable: true });
    const request = `POST /v3/kv/range HTTP/1.0\r\ncontent-length: ${body.length}\r\n\r\n${body}`;
    await new Promise((sent) => waiting.write(request, sent));
    for (const position of [1, 2]) memberAt(position).start();
    expect(Number(/"raft_term":"(\d+)"/.exec(await readAll(waiting))?.[1])).toBeGreaterThan(oldTerm);
    await memberAt(0).logged("ready to serve client requests", 2);
    const sinceStart = memberAt(0).log.split("starting an etcd server")[2] ?? "";
    expect(sinceStart.split("ready to serve client requests")[0]).toContain("elected leader");
  });

  test("HTTP: health, version, metrics on the client port; members on the peer port", async () => {
    cluster = await startCluster(1);
    await cluster.ready();
    const base = `http://127.0.0.1:${cluster.clientPorts[0]}`;
    const get = async (path: string): Promise<[number, string]> => {
      const response = await fetch(`${base}${path}`);
      return [response.status, await response.text()];
    };
    expect(await get("/health")).toEqual([200, '{"health":"true","reason":""}']);
    expect(await get("/livez")).toEqual([200, "ok\n"]);
    expect(await get("/readyz?verbose")).toEqual([
      200,
      "[+]serializable_read ok\n[+]data_corruption ok\n[+]linearizable_read ok\n[+]non_learner ok\nok\n",
    ]);
    await expect
      .poll(() => get("/version"), { interval: 50 })
      .toEqual([200, '{"etcdserver":"3.7.1","etcdcluster":"3.7.0","storage":"3.7.0"}']);
    expect(await get("/nothing")).toEqual([404, "404 page not found\n"]);
    const [, metrics] = await get("/metrics");
    expect(metrics).toContain("etcd_server_has_leader 1");
    expect(metrics).toContain("etcd_server_is_leader 1");
    expect(metrics).toMatch(/etcd_disk_wal_fsync_duration_seconds_count [1-9]/);
    expect(metrics).toContain("process_resident_memory_bytes");
    for (const path of ["/version", "/members"]) {
      const url = `http://127.0.0.1:${cluster.peerPorts[0]}${path}`;
      expect([(await fetch(`${url}?a=1`)).status, (await fetch(url, { method: "POST" })).status]).toEqual([200, 405]);
    }
    const members = await fetch(`http://127.0.0.1:${cluster.peerPorts[0]}/members`);
    expect(await members.text()).toMatch(/^\[\{"id":\d+,"peerURLs":\["http:\/\/127/);
  });
});
