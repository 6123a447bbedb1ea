/*
 * The store file of main.go. With `follower`, the last node leads, and n2 and n4 get that flaw.
 */
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { setting, store } from "faultline";
import { functionsOf } from "../../flawed-store.ts";

const { read, write, append, readAll, transact, model, afterHealing } = functionsOf([]);
const workloads = {
  keys: { read, write, promises: ["linearizable-writes", "linearizable-reads", "durable"] },
  "stale-keys": { read, write, promises: ["durable"] },
  "merged-keys": { read, write, promises: ["causal-convergence"] },
  lists: { append, readAll, promises: ["total-order"] },
  transactions: { transact, promises: ["strict-serializable"] },
  model: { model, promises: [] },
  "single-model": { model: { ...model, single: true }, promises: [] },
  conditions: { afterHealing, promises: [] },
  states: { read, write, promises: ["durable", "raft"], invariants: { "it is never called": () => false } },
};
const flaw = setting("flaw", "none");
const follower = setting("follower", ["none", "helps", "never-helps", "stops-helping"]);
const size = Number(setting("nodes", follower === "none" ? "1" : "3"));
const order = setting("order", ["own-first", "fixed", "pings-all"]);
const except = setting("except", "");
const addressOf = ({ host, ports }) => `${host}:${ports.client}`;

async function send([{ host, ports }, ...others], call) {
  const socket = connect(ports.client, host);
  socket.write(`${JSON.stringify(call)}\n`);
  const reply = await text(socket);
  if (reply === "not the leader") return send(others, call);
  if (!reply.startsWith("[")) throw new Error(reply || "the connection has ended");
  return JSON.parse(reply)[0];
}

export default store({
  ...workloads[setting("workload", Object.keys(workloads))],
  go: { checked: "." },
  nodes: size,
  ports: ["client"],
  failoverMs: 100,
  except: except === "" ? {} : { [except]: "a test says so" },
  limits: { stopMs: 1_000, goroutines: 20, descriptors: 20, startMs: Number(setting("startMs", "0")) || undefined },
  start: (node, nodes) =>
    node.id === nodes.length
      ? ["checked", flaw, node.directory, ...[node, ...nodes.slice(0, -1)].map(addressOf)]
      : ["checked", node.id % 2 === 0 ? follower : "helps", node.directory, addressOf(node)],
  connect: (node, nodes) => ({
    send(call) {
      if (order === "pings-all") Promise.allSettled(nodes.map((each) => send([each], { key: "ready" })));
      return send(order === "fixed" ? nodes : [node, nodes.at(-1)], call);
    },
  }),
  isReady: (_client, node) => send([node], { key: "ready" }),
  isLeader: (_client, { id }) => id === size,
  isNotDone: ({ code, message }) => code === "ECONNREFUSED" || message === "refused",
});
