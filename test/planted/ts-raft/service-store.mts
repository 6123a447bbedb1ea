/*
 * The store file of service.mts. Its client repeats a request at the next node. These are the bugs:
 *
 * - repeat: a new leader does not look for a repeated request among its uncommitted entries.
 * - twice: no leader looks for a repeated request. Unlike repeat, that also shows with calls=put.
 * - torn: a node skips a torn record, but leaves it in its log. The next recovery drops all that follows.
 * - clock: a node refuses calls until its clock is near the latest time that it has stored.
 * - chunks: a node decodes each chunk of a socket by itself.
 *
 * These modes are correct:
 *
 * - ascii: a node takes only ASCII, and refuses other letters.
 * - skew: a node refuses a request whose time differs from its own by a quarter of an hour, as for a signed request.
 */
import { randomUUID } from "node:crypto";
import { connect, type Socket } from "node:net";
import { setting, store } from "faultline";
import type { Command } from "./requests.mts";

const bug = setting("bug", ["none", "repeat", "twice", "torn", "clock", "chunks", "ascii", "skew"]);
const calls = setting("calls", ["swap", "put", "append"]);
type Link = { host: string; port: number; socket?: Socket };

function ask<Out>(link: Link, request: object): Promise<Out> {
  if (link.socket?.destroyed !== false) link.socket = connect(link.port, link.host).setEncoding("utf8").on("error", () => {});
  const { socket } = link;
  const timer = setTimeout(() => socket.destroy(), 300);
  socket.write(`${JSON.stringify({ ...request, sentAtMs: Date.now() })}\n`);
  return new Promise<Out>((resolve, reject) => {
    let text = "";
    socket.removeAllListeners("data").removeAllListeners("close").on("close", () => reject(new Error("closed"))).on("data", (chunk) => {
      text += chunk;
      if (!text.endsWith("\n")) return;
      const { out, error } = JSON.parse(text);
      if (error) reject(new Error(error)); else resolve(out);
    });
  }).finally(() => clearTimeout(timer));
}
async function call<Out>(nodes: Link[], command: Omit<Command, "id">): Promise<Out> {
  const request = { ...command, id: randomUUID() };
  for (let attempt = 0; ; attempt++) {
    try { return await ask<Out>(nodes[attempt % nodes.length], request); } catch (error) { if (attempt === 8) throw error; }
    if (attempt % nodes.length === nodes.length - 1) await new Promise((resolve) => setTimeout(resolve, 100));
  }
}
export default store<"client" | "peer", Link[]>({
  inProcess: true,
  nodes: 3,
  ports: ["client", "peer"],
  failoverMs: 500,
  limits: { callMs: 3_000 },
  start: (node, nodes) => ["node", `${import.meta.dirname}/service.mts`, node.id - 1, node.directory, node.ports.client, bug,
    ...nodes.map((each) => `${each.host}:${each.ports.peer}`)],
  connect: (node, nodes) =>
    [...nodes.slice(node.id - 1), ...nodes.slice(0, node.id - 1)].map(({ host, ports }) => ({ host, port: ports.client })),
  close: (nodes) => nodes.forEach(({ socket }) => socket?.destroy()),
  isLeader: async ([own]) => (await ask(own, { op: "role" })) === "leader",
  ...(calls === "append" ? {
    promises: ["total-order", "fresh-lists", "durable"],
    append: (nodes, key, value) => call(nodes, { op: "append", key, value }),
    readAll: (nodes, key) => call(nodes, { op: "list", key }),
  } : {
    promises: ["linearizable-writes", "linearizable-reads", "durable"],
    read: (nodes, key) => call(nodes, { op: "get", key }),
    write: (nodes, key, value) => call(nodes, { op: "put", key, value }),
  }),
  ...(calls === "swap" && { compareAndSet: (nodes, key, expected, value) => call(nodes, { op: "swap", key, expected, value }) }),
});
