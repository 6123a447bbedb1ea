/*
 * A member that waits for others answers Status and probes, and holds all other calls.
 */
import { expect, onTestFinished, test } from "vitest";
import { EtcdClient } from "../../../chaos/client/client.ts";
import type { CallStatus } from "../../../chaos/member/calls/call-bridge.ts";
import { StartGate } from "../../../chaos/member/calls/start-gate.ts";
import { startCluster } from "../../kit/real-members.ts";
import { rangeOf } from "../../kit/requests.ts";
import { waitMsMax, waitUntil } from "../../kit/wait-until.ts";

function gateKit() {
  const seen: string[] = [];
  const gate = new StartGate({
    unary: (path) => {
      seen.push(path);
      return () => seen.push(`${path} cancelled`);
    },
    open: (path) => {
      seen.push(path);
      return {
        message: (bytes) => seen.push(`${path} ${bytes}`),
        halfClosed: () => seen.push(`${path} half closed`),
        gone: () => seen.push(`${path} gone`),
      };
    },
  });
  const fail = (status: CallStatus | undefined): void => void seen.push(`failed: ${status?.text}`);
  const options = { requireLeader: false };
  return {
    gate,
    seen,
    call: (path: string, sizeBytes = 1) => gate.unary(path, new Uint8Array(sizeBytes), options, { answer() {}, fail }),
    open: (path: string) => gate.open(path, options, { send() {}, end: fail }),
  };
}

test("held calls begin in order with their messages, except those that were cancelled", () => {
  const { gate, seen, call, open } = gateKit();
  const cancel = call("a");
  call("never")();
  open("never")?.gone();
  const stream = open("b");
  stream?.message(Uint8Array.of(1));
  stream?.halfClosed();
  call("/etcdserverpb.Maintenance/Status");
  expect(seen.splice(0)).toEqual(["/etcdserverpb.Maintenance/Status"]);
  gate.release();
  cancel();
  stream?.gone();
  call("c");
  expect(seen).toEqual(["a", "b", "b 1", "b half closed", "a cancelled", "b gone", "c"]);
});

test("calls beyond 16 MiB are refused, and a cancelled call frees its room", () => {
  const { gate, seen, call, open } = gateKit();
  const large = 10 * 1024 * 1024;
  call("cancelled", large)();
  call("held", large);
  call("refused", large);
  open("refused")?.message(new Uint8Array(large));
  gate.release();
  expect(seen).toEqual(["failed: etcdserver: no leader", "failed: etcdserver: no leader", "held"]);
});

test("two of three members that distrust their disks name the third, are alive, and serve when it returns", async () => {
  const cluster = await startCluster(3, ["--distrust-data-dir"]);
  onTestFinished(() => cluster.close());
  await cluster.ready();
  await Promise.all(cluster.members.map((member) => member.end("SIGKILL")));
  const [first, second, third] = cluster.members;
  first?.start();
  second?.start();
  const endpoint = `127.0.0.1:${cluster.clientPorts[0]}`;
  const client = new EtcdClient({ endpoint });
  onTestFinished(() => client.close());
  const status = async () =>
    JSON.stringify(await client.call({ type: "status" }).result, (_key, value) =>
      typeof value === "bigint" ? 0 : value,
    );
  const cause = new RegExp(`--distrust-data-dir is set.*heard from ${third?.mention}: `);
  await waitUntil(async () => cause.test(await status()), "the cause in the status");
  let isRead = false;
  const read = client.call(rangeOf("k", undefined, { serializable: true }), { timeoutMs: waitMsMax }).result;
  void read.then(() => {
    isRead = true;
  });
  // This call follows the read on one connection, so the member has received the read.
  expect(await status()).toContain("--distrust-data-dir is set");
  expect((await fetch(`http://${endpoint}/livez`)).status).toBe(200);
  expect((await fetch(`http://${endpoint}/health`)).status).toBe(503);
  expect(isRead).toBe(false);
  third?.start();
  expect(await read).toMatchObject({ reply: { ok: true } });
});
