/*
 * Asks three members with the heap of a container of 512 MiB for more than they can hold.
 */
import { readFileSync } from "node:fs";
import { connect } from "node:net";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { type Request, refusals } from "../../../core/index.ts";
import { unaryCalls } from "../../../core/wire/calls.ts";
import { builtProgram } from "../../kit/build.ts";
import * as ask from "../../kit/flood-calls.ts";
import { FloodClient, type FloodOptions } from "../../kit/flood-client.ts";
import { type RealCluster, startCluster } from "../../kit/real-members.ts";
import { putOf, rangeOf, txnOf } from "../../kit/requests.ts";
import { waitUntil } from "../../kit/wait-until.ts";

let cluster: RealCluster;

function clientOf(position: number, options?: FloodOptions): FloodClient {
  const client = new FloodClient(cluster.clientPorts[position] ?? 0, options);
  onTestFinished(() => client.resetConnection());
  return client;
}

async function outcomeOf(client: FloodClient, request: Request): Promise<string | undefined> {
  const { path, encodeRequest } = unaryCalls[request.type];
  const { status, text } = await client.unary(path, encodeRequest(request));
  return status === 0 ? "ok" : text;
}

const peakMib = (position: number): number =>
  Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${cluster.members[position]?.pid}/status`, "utf8"))?.[1]) / 1024;
/** Each range has 10 MB. */
const ranges = (count: number) => Array.from({ length: count }, () => rangeOf("big/", "big0"));
const rangesInJson = (count: number): string =>
  JSON.stringify({ success: Array(count).fill({ request_range: { key: btoa("big/"), range_end: btoa("big0") } }) });

beforeAll(async () => {
  const shell = `NODE_OPTIONS=--max-old-space-size=259 exec "${process.execPath}" "${builtProgram}" etcd "$@"`;
  cluster = await startCluster(3, ["--election-timeout=3000"], { shell });
  await cluster.ready();
  const client = new FloodClient(cluster.clientPorts[0] ?? 0);
  for (let key = 0; key < 20; key++) await ask.put(client, `big/${key}`, new Uint8Array(500_000));
  client.resetConnection();
});
afterAll(() => cluster.close());

test("a write with a huge answer takes effect everywhere, and only its own member builds a part of the answer", async () => {
  const clients = [0, 1, 2].map((position) => clientOf(position));
  for (const client of clients) expect(await outcomeOf(client, rangeOf("none"))).toBe("ok");
  const before = [0, 1, 2].map(peakMib);
  const request = txnOf({ success: [putOf("written"), ...ranges(100)] });
  expect(await outcomeOf(clientOf(0), request)).toBe(refusals.answerOfWriteTooLarge.text);
  for (const [position, client] of clients.entries()) {
    expect(await outcomeOf(client, rangeOf("none"))).toBe("ok");
    expect(await ask.keysOf(client, "w", "x")).toEqual(["written"]);
    expect(peakMib(position) - (before[position] ?? 0)).toBeLessThan(position === 0 ? 150 : 30);
  }
});

test("the JSON gateway refuses a huge answer", async () => {
  const url = `http://127.0.0.1:${cluster.clientPorts[0]}/v3/kv/txn`;
  const response = await fetch(url, { method: "POST", body: rangesInJson(100) });
  expect([response.status, await response.json()]).toEqual([429, { code: 8, message: refusals.answerTooLarge.text }]);
});

test.each(["gRPC", "JSON"])("an unread answer in %s counts until its client is gone", async (protocol) => {
  const client = clientOf(0);
  const large = txnOf({ success: ranges(4) });
  let leave: () => void;
  if (protocol === "gRPC") {
    const stalled = clientOf(0, { streamWindowBytes: 0 });
    stalled.call(unaryCalls.txn.path, unaryCalls.txn.encodeRequest(large));
    await new Promise<void>((resolve) => {
      // Only the headers of an answer pass a closed window.
      stalled.socket.on("data", (piece: Buffer) => piece.includes("application/grpc") && resolve());
    });
    leave = () => stalled.resetConnection();
  } else {
    const socket = connect(cluster.clientPorts[0] ?? 0, "127.0.0.1");
    const body = rangesInJson(3);
    socket.write(`POST /v3/kv/txn HTTP/1.1\r\nHost: member\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
    await new Promise((resolve) => socket.once("readable", resolve));
    leave = () => socket.resetAndDestroy();
  }
  expect(await outcomeOf(client, large)).toBe(refusals.answerTooLarge.text);
  expect(await outcomeOf(client, rangeOf("big/", "big0", { limit: 2 }))).toBe("ok");
  leave();
  await waitUntil(async () => (await outcomeOf(client, large)) === "ok", "the memory is free again");
});
