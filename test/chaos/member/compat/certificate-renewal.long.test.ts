/*
 * The procedure for certificates that expire soon, on three members with TLS on every port and etcd's own etcdctl. New
 * files replace the old ones member by member, first from the same authority, then from a new one. Writes continue
 * throughout, and a watch that started before sees all of them.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { connect } from "node:tls";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { Authority, type Pair } from "../../../kit/certificates.ts";
import {
  type CtlResult,
  etcdctl,
  type RealCluster,
  spawnEtcdctl,
  startCluster,
  whyNoEtcdctl,
  withoutElections,
} from "../../../kit/real-members.ts";
import { waitUntil } from "../../../kit/wait-until.ts";

const whyNot = whyNoEtcdctl();
const suite = whyNot === undefined ? describe : describe.skip;
const hosts = ["127.0.0.1", "localhost"];
const https = { client: "https", peer: "https" } as const;

suite(`certificates are renewed${whyNot === undefined ? "" : `: skipped, ${whyNot}`}`, () => {
  let directory: string;
  let authority: Authority;
  let cluster: RealCluster;
  /** The certificate files of each member. The paths do not change. */
  let pairs: Pair[];
  let trustFile: string;
  let client: Pair;

  beforeEach(async () => {
    directory = mkdtempSync(join(tmpdir(), "faultline-renewal-"));
    authority = await Authority.create(join(directory, "first"));
    trustFile = join(directory, "trusted.pem");
    writeFileSync(trustFile, readFileSync(authority.caFile));
    pairs = [];
    for (const name of ["m1", "m2", "m3"])
      pairs.push(await authority.issue(name, { commonName: `${name} first`, hosts }));
    client = await authority.issue("client", { commonName: "root" });
    cluster = await startCluster(
      3,
      (position) => {
        const { certFile, keyFile } = pairs[position] ?? client;
        return [
          ...["--cert-file", certFile, "--key-file", keyFile, "--client-cert-auth", "--trusted-ca-file", trustFile],
          ...["--peer-cert-file", certFile, "--peer-key-file", keyFile],
          ...["--peer-client-cert-auth", "--peer-trusted-ca-file", trustFile],
          withoutElections,
        ];
      },
      "ours",
      https,
    );
    await Promise.all(cluster.members.map((member) => member.logged("serving client traffic", 1)));
  });
  afterEach(async () => {
    await cluster.close();
    rmSync(directory, { recursive: true, force: true });
  });

  const asClient = (pair: Pair): string[] => ["--cacert", trustFile, "--cert", pair.certFile, "--key", pair.keyFile];
  const ctl = (...args: string[]): Promise<CtlResult> => etcdctl(cluster.endpoints, [...asClient(client), ...args]);

  /** The common name of the certificate that a port presents to a new connection. */
  function shown(port: number | undefined): Promise<string> {
    return new Promise((resolve, reject) => {
      const [cert, key, ca] = [client.certFile, client.keyFile, trustFile].map((file) => readFileSync(file));
      const socket = connect({ port: port ?? 0, host: "127.0.0.1", cert, key, ca }, () => {
        const { subject } = socket.getPeerCertificate();
        socket.destroy();
        resolve(String(subject.CN));
      });
      socket.once("error", reject);
    });
  }

  /** Writes keys until `stop`. `failed` has the errors of unacknowledged writes. */
  function writer() {
    let isDone = false;
    const acknowledged: string[] = [];
    const failed: string[] = [];
    const done = (async () => {
      for (let number = 0; !isDone; number++) {
        const { exitCode, stderr } = await ctl("put", `k/${number}`, "1");
        if (exitCode === 0) acknowledged.push(`k/${number}`);
        else failed.push(stderr);
        // Without a pause, the starts of etcdctl would occupy a core.
        await pause(100);
      }
    })();
    const more = async (): Promise<void> => {
      const before = acknowledged.length;
      await waitUntil(
        () => acknowledged.length >= before + 2,
        () => `writes: ${failed.join("")}`,
      );
    };
    return {
      ...{ acknowledged, failed, more },
      stop: async (): Promise<void> => {
        isDone = true;
        await done;
      },
    };
  }

  /** Starts an etcdctl process that watches the writer's keys. */
  async function watcher() {
    const endpoint = cluster.endpoints.split(",")[0] ?? "";
    const child = spawnEtcdctl(endpoint, [...asClient(client), "watch", "", "--prefix"]);
    let printed = "";
    child.stdout?.on("data", (piece: Buffer) => {
      printed += piece;
    });
    const ended = new Promise<void>((resolve) => child.once("close", () => resolve()));
    // Write until the watch prints something, which proves that it has started.
    for (let number = 0; !printed.includes("begin"); number++) await ctl("put", `begin/${number}`, "1");
    return {
      sees: (keys: readonly string[]): Promise<void> =>
        waitUntil(
          () => keys.every((key) => printed.includes(`${key}\n`)),
          () => `all of ${keys}: ${printed}`,
        ),
      isRunning: (): boolean => child.exitCode === null,
      end: (): Promise<void> => {
        child.kill("SIGKILL");
        return ended;
      },
    };
  }

  test("from the same authority: new connections use the new certificates, old ones continue, and no write fails", async () => {
    const watch = await watcher();
    const writes = writer();
    try {
      for (const [position, name] of ["m1", "m2", "m3"].entries()) {
        expect(await shown(cluster.clientPorts[position])).toBe(`${name} first`);
        // Replaces the certificate, then its key.
        await authority.issue(name, { commonName: `${name} second`, hosts });
        expect(await shown(cluster.clientPorts[position])).toBe(`${name} second`);
        expect(await shown(cluster.peerPorts[position])).toBe(`${name} second`);
        await writes.more();
      }
      // An etcdctl that starts meanwhile must not read the new certificate with the old key.
      client = await authority.issue("renewed-client", { commonName: "root" });
      await writes.more();
      await writes.stop();
      expect(writes.failed).toEqual([]);
      await watch.sees(writes.acknowledged);
      expect(watch.isRunning()).toBe(true);
      for (const member of cluster.members) expect(member.log).not.toContain("rejected connection");
    } finally {
      await writes.stop();
      await watch.end();
    }
  });

  test("from a new authority: after a time with both, a restarted member joins with the new authority only", async () => {
    const next = await Authority.create(join(directory, "next"), "Next Authority");
    const foreign = client;
    const writes = writer();
    try {
      // Step 1: members and clients trust both authorities.
      const both = [authority.caFile, next.caFile].map((file) => readFileSync(file, "utf8").trimEnd());
      writeFileSync(trustFile, `${both.join("\n")}\n`);
      await writes.more();
      // Step 2: all members and clients use certificates of the new authority.
      for (const [position, name] of ["m1", "m2", "m3"].entries()) {
        const { certFile, keyFile } = await next.issue(name, { commonName: `${name} next`, hosts });
        writeFileSync(pairs[position]?.certFile ?? "", readFileSync(certFile));
        writeFileSync(pairs[position]?.keyFile ?? "", readFileSync(keyFile));
        expect(await shown(cluster.clientPorts[position])).toBe(`${name} next`);
        await writes.more();
      }
      client = await next.issue("client", { commonName: "root" });
      // Step 3: no member or client trusts the old authority.
      writeFileSync(trustFile, readFileSync(next.caFile));
      await writes.more();
      // A restarted member reads only new files. It must still connect to the others, which were never restarted, and
      // they to it.
      for (const member of cluster.members) {
        await member.end("SIGTERM");
        await writes.more();
        member.start();
        await member.logged("serving client traffic", 2);
        await writes.more();
      }
      await writes.stop();
      const { stdout } = await ctl("get", "k/", "--prefix", "--keys-only");
      const keys = stdout.split("\n");
      expect(writes.acknowledged.filter((key) => !keys.includes(key))).toEqual([]);
      const health = await ctl("endpoint", "health");
      expect(`${health.stdout}${health.stderr}`.split("is healthy")).toHaveLength(4);
      const old = await etcdctl(cluster.endpoints.split(",")[0] ?? "", [
        ...asClient(foreign),
        ...["--command-timeout=1s", "get", "k/0"],
      ]);
      expect([old.exitCode, old.stdout]).toEqual([1, ""]);
    } finally {
      await writes.stop();
    }
  });
});
