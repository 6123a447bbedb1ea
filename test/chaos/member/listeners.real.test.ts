/*
 * Additional ports and what each serves, flags that change HTTP responses, and a member with a configuration file.
 */

import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:http2";
import { connect as connectPlain } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text as readAll } from "node:stream/consumers";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { freePorts } from "../../../chaos/cluster/link/free-ports.ts";
import { Authority, type Pair } from "../../kit/certificates.ts";
import { RealMember } from "../../kit/real-members.ts";
import { waitMsMax } from "../../kit/wait-until.ts";

let directory: string;
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), "faultline-listeners-"));
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

const at = (port: number): string => `http://127.0.0.1:${port}`;

/** Starts a single member with flags or a file. */
function memberWith(name: string, args: readonly string[]): RealMember {
  return new RealMember({ name, logFile: join(directory, `${name}.log`), args });
}

/** Returns the status of a GET request; "none" if the port does not serve HTTP. */
async function statusOf(url: string): Promise<number | "none"> {
  return fetch(url).then(
    ({ status }) => status,
    () => "none" as const,
  );
}

/** Returns the status of GET /health over HTTP/2. */
async function http2StatusOf(url: string): Promise<number | undefined> {
  const session = connect(url);
  const stream = session.request({ ":path": "/health" });
  const [headers] = await once(stream, "response");
  stream.resume();
  session.close();
  return headers[":status"];
}

async function unary(port: number): Promise<string> {
  const { EtcdClient } = await import("../../../chaos/client/client.ts");
  const client = new EtcdClient({ endpoint: `127.0.0.1:${port}` });
  const { type } = await client.call({ type: "memberList", linearizable: false }, { timeoutMs: waitMsMax }).result;
  client.close();
  return type;
}

describe("HTTP apart from gRPC, metrics on a port of their own", () => {
  let member: RealMember;
  let ports: number[];
  beforeAll(async () => {
    ports = await freePorts(4);
    const [grpc = 0, http = 0, metrics = 0, peer = 0] = ports;
    member = memberWith("split", [
      ...[
        "--data-dir",
        join(directory, "split"),
        "--listen-client-urls",
        at(grpc),
        "--advertise-client-urls",
        at(grpc),
      ],
      ...["--listen-client-http-urls", at(http), "--listen-metrics-urls", at(metrics), "--listen-peer-urls", at(peer)],
      ...["--metrics=extensive", "--enable-pprof", "--warning-unary-request-duration=0s"],
    ]);
    member.start();
    await member.logged('"traffic":"grpc"');
  });
  afterAll(() => member.close());

  test("each port serves only its own protocol", async () => {
    const [grpc = 0, http = 0, metrics = 0] = ports;
    expect(await unary(grpc)).toBe("reply");
    expect(await statusOf(`${at(grpc)}/health`)).toBe("none");
    expect([await http2StatusOf(at(grpc)), await http2StatusOf(at(http))]).toEqual([415, 200]);
    expect([await statusOf(`${at(http)}/health`), await statusOf(`${at(http)}/version`)]).toEqual([200, 200]);
    expect(await unary(http)).not.toBe("reply");
    expect(await statusOf(`${at(metrics)}/metrics`)).toBe(200);
    expect(await statusOf(`${at(metrics)}/health`)).toBe(200);
    expect(await statusOf(`${at(metrics)}/readyz`)).toBe(200);
    expect(await statusOf(`${at(metrics)}/version`)).toBe(404);
    expect(await statusOf(`${at(metrics)}/v3/kv/range`)).toBe(404);
  });

  test("--metrics=extensive shows how long calls take", async () => {
    await unary(ports[0] ?? 0);
    const text = await (await fetch(`${at(ports[2] ?? 0)}/metrics`)).text();
    expect(text).toMatch(/grpc_server_handling_seconds_count\{[^}]*grpc_method="MemberList"[^}]*\} [1-9]/);
  });

  test("a unary call that takes too long is logged", async () => {
    await unary(ports[0] ?? 0);
    await member.logged('"response type":"/etcdserverpb.Cluster/MemberList"');
  });

  test("--enable-pprof serves V8's profiles and refuses those that only Go has", async () => {
    const base = `${at(ports[1] ?? 0)}/debug/pprof`;
    const profile = (await (await fetch(`${base}/profile?seconds=0.2`)).json()) as { nodes: unknown[] };
    expect(profile.nodes.length).toBeGreaterThan(0);
    const heap = (await (await fetch(`${base}/heap?seconds=0.1`)).json()) as { head: unknown };
    expect(heap.head).toBeDefined();
    expect(await (await fetch(`${base}/cmdline`)).text()).toContain("--enable-pprof");
    expect(await statusOf(`${base}/`)).toBe(200);
    expect(await statusOf(`${base}/goroutine`)).toBe(501);
    expect(await statusOf(`${base}/profile?seconds=0`)).toBe(400);
    expect(await statusOf(`${base}/nothing`)).toBe(404);
  });
});

test("metrics are served before there is a quorum; without the flag there are no profiles", async () => {
  const [client = 0, metrics = 0, peer = 0, absent = 0, absentClient = 0] = await freePorts(5);
  const list = `alone=${at(peer)},absent=${at(absent)}`;
  const member = memberWith("alone", [
    ...["--name", "alone", "--data-dir", join(directory, "alone"), "--listen-client-urls", at(client)],
    ...["--advertise-client-urls", at(client), "--listen-metrics-urls", at(metrics), "--listen-peer-urls", at(peer)],
    ...["--initial-advertise-peer-urls", at(peer), "--initial-cluster", list],
  ]);
  const late = memberWith("absent", [
    ...["--name", "absent", "--data-dir", join(directory, "absent"), "--listen-client-urls", at(absentClient)],
    ...["--advertise-client-urls", at(absentClient), "--listen-peer-urls", at(absent)],
    ...["--initial-advertise-peer-urls", at(absent), "--initial-cluster", list],
  ]);
  member.start();
  try {
    await member.logged("serving metrics");
    expect(await (await fetch(`${at(metrics)}/metrics`)).text()).toContain("etcd_server_has_leader 0");
    expect(await statusOf(`${at(metrics)}/health`)).toBe(503);
    expect(await statusOf(`${at(metrics)}/debug/pprof/`)).toBe(404);
    // Clients can connect, and their requests wait for the quorum. An earlier answer would count no leader.
    const waiting = connectPlain(client, "127.0.0.1");
    await new Promise((sent) => waiting.write("GET /metrics HTTP/1.0\r\n\r\n", sent));
    late.start();
    expect(await readAll(waiting)).toMatch(/^etcd_server_leader_changes_seen_total [1-9]/m);
  } finally {
    await Promise.all([member.close(), late.close()]);
  }
});

test("a member can start with only a configuration file, including TLS", async () => {
  const authority = await Authority.create(join(directory, "pki"));
  const pair: Pair = await authority.issue("server", { hosts: ["127.0.0.1"] });
  const [client = 0, metrics = 0, peer = 0] = await freePorts(3);
  const file = join(directory, "etcd.yml");
  writeFileSync(
    file,
    [
      "name: filed",
      `data-dir: ${join(directory, "filed")}`,
      `listen-client-urls: https://127.0.0.1:${client}`,
      `advertise-client-urls: https://127.0.0.1:${client}`,
      `listen-metrics-urls: ${at(metrics)}`,
      `listen-peer-urls: ${at(peer)}`,
      `initial-advertise-peer-urls: ${at(peer)}`,
      `initial-cluster: filed=${at(peer)}`,
      "heartbeat-interval: 50",
      "log-outputs: [stderr]",
      "client-transport-security:",
      `  cert-file: ${pair.certFile}`,
      `  key-file: ${pair.keyFile}`,
      "unknown-key: 1",
      "",
    ].join("\n"),
  );
  const member = memberWith("filed", ["--config-file", file]);
  member.start();
  try {
    await member.logged("serving client traffic securely");
    expect(member.log).toContain(`${file}:14: \\"unknown-key\\" is ignored: unknown key`);
    expect(member.log).toContain('"heartbeat-interval":"50ms"');
    expect(await statusOf(`${at(metrics)}/health`)).toBe(200);
  } finally {
    await member.close();
  }
});
