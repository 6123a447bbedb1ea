/*
 * Addresses that are bound before the member can serve: connections wait, and keep what they have sent.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import { connect, type Socket } from "node:net";
import { afterEach, expect, test, vi } from "vitest";
import { silentLog } from "../../../chaos/member/log/log.ts";
import { BoundAddress } from "../../../chaos/member/ports/bound-address.ts";
import { ConnectionLimit } from "../../../chaos/member/ports/connection-limit.ts";
import { reservedDescriptors } from "../../../chaos/member/ports/file-descriptors.ts";
import { Port } from "../../../chaos/member/ports/port.ts";
import { waitUntil } from "../../kit/wait-until.ts";

const address = { url: "http://127.0.0.1:0", host: "127.0.0.1", port: 0, secure: false };
const open: { destroy(): void }[] = [];
afterEach(() => {
  for (const one of open.splice(0)) one.destroy();
});

async function client(port: number | undefined): Promise<Socket> {
  const socket = connect({ host: "127.0.0.1", port: port ?? 0 });
  socket.on("error", () => {});
  open.push(socket);
  await once(socket, "connect");
  return socket;
}
const get = "GET / HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n";

async function responseTo(socket: Socket): Promise<string> {
  let text = "";
  socket.on("data", (piece) => {
    text += piece;
  });
  await once(socket, "close");
  return text;
}

test("a request that arrives before the port serves is answered then", async () => {
  const limit = new ConnectionLimit(reservedDescriptors + 10, silentLog);
  const accepted = vi.spyOn(limit, "take").mock.calls;
  const bound = await BoundAddress.open(address, limit);
  const port = new Port({ protocols: [], http: createServer((_request, response) => response.end("served")) });
  open.push(port);
  const early = await client(bound.port);
  early.write(get);
  const silent = await client(bound.port);
  let received = 0;
  early.on("data", () => received++);
  await waitUntil(() => accepted.length === 2 && accepted[0]?.[0].bytesRead === get.length, "the early request");
  expect([received, accepted[0]?.[0].bytesWritten]).toEqual([0, 0]);
  await port.listen(address, bound);
  expect(await responseTo(early)).toContain("served");
  silent.write(get);
  expect(await responseTo(silent)).toContain("served");
  const late = await client(bound.port);
  late.write(get);
  expect(await responseTo(late)).toContain("served");
});

test("a client that disconnects while it waits frees its place, and is not served", async () => {
  const limit = new ConnectionLimit(reservedDescriptors + 1, silentLog);
  const accepted = vi.spyOn(limit, "take").mock.calls;
  const bound = await BoundAddress.open(address, limit);
  open.push({ destroy: () => bound.close() });
  const first = await client(bound.port);
  first.write(get);
  const second = await client(bound.port);
  await once(second, "close");
  first.destroy();
  await waitUntil(() => accepted[0]?.[0].closed === true, "the server's end of the first connection closes");
  const third = await client(bound.port);
  await waitUntil(() => accepted.length === 3, "the third connection");
  const served: Socket[] = [];
  bound.serve((socket) => served.push(socket));
  expect(served.map(({ remotePort }) => remotePort)).toEqual([third.localPort]);
});

test("closing the address closes the connections that wait", async () => {
  const bound = await BoundAddress.open(address);
  const waiting = await client(bound.port);
  let isClosed = false;
  waiting.once("close", () => {
    isClosed = true;
  });
  bound.close();
  await waitUntil(() => isClosed, "the connection is closed");
});
