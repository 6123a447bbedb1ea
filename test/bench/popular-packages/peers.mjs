// The servers with which a use talks. They run in the same node.
import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import net from "node:net";
import { setTimeout } from "node:timers/promises";

export const host = "127.0.0.1";

/** Returns the port. */
export async function listen(server) {
  await once(server.listen(0, host), "listening");
  return server.address().port;
}

/** Returns the URL. */
export const serve = async (handler) => `http://${host}:${await listen(http.createServer(handler))}`;
export const serveOk = () => serve((_, response) => response.end("ok"));

/** The call must connect to that port, and then fail, because the server closes each connection. */
export async function reachesServer(call) {
  let connections = 0;
  const server = net.createServer((peer) => {
    connections += 1;
    peer.on("error", () => {}).resume().setTimeout(20, () => peer.end());
  });
  const port = await listen(server);
  await assert.rejects(async () => call(port), (error) => connections > 0 || assert.fail(error));
}

export async function until(isDone) {
  while (!isDone()) await setTimeout(10);
}

/** A node becomes ready only when its use has succeeded. It then serves registers. */
export function serveRegisters(port) {
  const values = new Map();
  net.createServer({ allowHalfOpen: true }, (peer) => {
    let request = "";
    peer.setEncoding("utf8").on("error", () => {}).on("data", (part) => { request += part; }).on("end", () => {
      if (!request.endsWith("]")) return void peer.destroy();
      const [key, value] = JSON.parse(request);
      if (value !== undefined) values.set(key, value);
      peer.end(JSON.stringify(values.get(key) ?? null));
    });
  }).listen(Number(port));
}
