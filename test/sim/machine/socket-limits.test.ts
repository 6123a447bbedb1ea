/*
 * The timeouts of TCP, TIME_WAIT, and groups of UDP, between two simulated machines.
 */
import { expect, test } from "vitest";
import { machineWithData } from "../../../sim/linux/alone.ts";
import { errno } from "../../../sim/machine/errno.ts";
import { DatagramSocket } from "../../../sim/machine/net/datagram-socket.ts";
import { families, options } from "../../../sim/machine/net/guest-socket.ts";
import { StreamSocket } from "../../../sim/machine/net/stream-socket.ts";

type Options = { readonly [name: string]: number };
const [byte, keepAlive] = [Buffer.of(1), { [options.keepAlive]: 1 }];
const brisk = { ...keepAlive, [options.keepIdle]: 10, [options.keepInterval]: 2, [options.keepCount]: 3 };
const impatient = { [options.userTimeout]: 21_000 };

function twoMachines(given: Options = {}) {
  const near = machineWithData();
  const far = { ...near, ip: near.ip + 1 };
  const { network, timeline } = near;
  const address = { ip: far.ip, port: 80 };
  const [client, listener] = [new StreamSocket(near, families.ipv4), new StreamSocket(far, families.ipv4)];
  network.addHost("far", far.ip);
  listener.bind(address);
  listener.listen();
  for (const [name, value] of Object.entries(given)) client.setOption(name, value);
  const pass = (ms: number): void => {
    const endUs = 1_000 * (timeline.nowMs + ms);
    while (timeline.nextUs <= endUs) timeline.step();
    timeline.moveTo(endUs);
  };
  const connect = (): StreamSocket => {
    client.connect(address);
    pass(50);
    const server = listener.accept();
    return typeof server === "number" ? expect.unreachable("the listener has a connection") : server;
  };
  /** Undefined: it never times out. */
  const timeoutSeconds = (): number | undefined => {
    while (client.takeError() !== errno.ETIMEDOUT) if (!timeline.step()) return undefined;
    return Math.floor(timeline.nowMs / 1_000);
  };
  const [out, back] = [network.link({ from: near.ip, to: far.ip }), network.link({ from: far.ip, to: near.ip })];
  return { near, far, address, client, listener, out, back, pass, connect, timeoutSeconds };
}

test.for<[string, Options, number | undefined]>([
  ["idle", {}, undefined],
  ["idle", impatient, undefined],
  ["idle", keepAlive, 7_875],
  ["idle", brisk, 16],
  ["idle", { ...brisk, ...impatient }, 22],
  ["sending", brisk, 925],
  ["sending", impatient, 21],
  ["connecting", {}, 127],
  ["connecting", { [options.connectRetries]: 1 }, 3],
  ["connecting", impatient, 21],
])("behind a cut of either direction, a socket that is %s with %j times out after %s s", ([state, given, seconds]) => {
  for (const direction of ["out", "back"] as const) {
    const { client, address, connect, timeoutSeconds, [direction]: link } = twoMachines(given);
    if (state !== "connecting") connect();
    link.block("cut");
    if (state === "connecting") client.connect(address);
    if (state === "sending") client.write(byte);
    expect(timeoutSeconds()).toBe(seconds);
  }
});

test("an idle connection has no events, and counts from its last answered probe", () => {
  const { near, connect, pass, out, timeoutSeconds } = twoMachines(brisk);
  connect();
  expect(near.timeline.step()).toBe(false);
  pass(95_000);
  out.block("cut");
  expect([timeoutSeconds(), out.watchers.size]).toEqual([106, 1]);
});

test.for([
  [20_000, 1, -errno.EAGAIN],
  [22_000, -errno.ECONNRESET, -errno.ETIMEDOUT],
] as const)("after a clog of %i ms, the server reads %i and the client %i", ([ms, ...results]) => {
  const { client, connect, pass, out } = twoMachines(impatient);
  const server = connect();
  out.block("clogged");
  client.write(byte);
  pass(ms);
  out.heal();
  pass(60_000);
  expect([server, client].map((end) => end.read(Buffer.alloc(1)))).toEqual(results);
});

test.for<[Options, number | undefined]>([
  [brisk, undefined],
  [impatient, 21],
])("if its peer never reads, a socket with %j times out after %s s", ([given, seconds]) => {
  const { client, connect, timeoutSeconds } = twoMachines(given);
  connect();
  client.write(Buffer.alloc(1 << 21));
  expect(timeoutSeconds()).toBe(seconds);
});

test.for([
  ["59 seconds", errno.EADDRINUSE],
  ["a minute", 0],
  ["a power loss", 0],
  ["a close of the client", 0],
] as const)("after %s, a bind without SO_REUSEADDR gives %i", ([event, result]) => {
  const { far, address, client, listener, connect, pass } = twoMachines();
  const [server, next] = [connect(), new StreamSocket(far, families.ipv4)];
  if (event === "a close of the client") client.close();
  pass(50);
  server.close();
  listener.close();
  if (event === "a power loss") far.network.setPower(far.ip, false);
  pass(event === "a minute" ? 60_000 : 59_000);
  next.setOption(options.reuseAddress, 0);
  expect(next.bind(address)).toBe(result);
});

test("multicast needs a member, broadcast needs its option, and neither passes a cut", () => {
  const { near, far, pass, out } = twoMachines();
  const [sender, receiver] = [new DatagramSocket(near, families.ipv4), new DatagramSocket(far, families.ipv4)];
  const addresses = [0xef01_0203, 0xffff_ffff, 0x0a00_ffff] as const;
  const exchange = () =>
    addresses.map((ip) => {
      const sent = sender.send(byte, { ip, port: 53 });
      pass(50);
      return sent < 0 ? sent : receiver.read(Buffer.alloc(1));
    });
  receiver.bind({ ip: 0, port: 53 });
  expect(exchange()).toEqual([-errno.EAGAIN, -errno.EACCES, -errno.EACCES]);
  receiver.join(addresses[0]);
  sender.setOption(options.broadcast, 1);
  expect(exchange()).toEqual([1, 1, 1]);
  out.block("cut");
  expect(exchange()).toEqual(addresses.map(() => -errno.EAGAIN));
});
