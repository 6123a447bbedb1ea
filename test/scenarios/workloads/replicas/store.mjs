/*
 * The store file of replica.mjs.
 */
import { connect } from "node:net";
import { json } from "node:stream/consumers";
import { setting, store } from "faultline";

const type = setting("type", ["map", "siblings", "text"]);
const server = setting("server", `${import.meta.dirname}/own-types.mjs`);
const flaw = setting("flaw", ["none", "no-resync", "no-sync", "wall-clock", "no-effect"]);
const promise = setting("promise", ["causal-convergence", "durable"]);

async function call({ host, ports }, name, ...args) {
  const socket = connect(ports.tcp, host);
  socket.write(`${JSON.stringify({ name, args })}\n`);
  return (await json(socket))[0];
}

const keys = {
  promises: [promise],
  read: (node, key) => call(node, "read", key),
  write: (node, key, value) => call(node, "write", key, value),
  remove: (node, key) => call(node, "write", key, null),
};
const edits = {
  promises: [],
  model: {
    calls: {
      insert: { run: (node, _key, number) => call(node, "insert", number) },
      erase: { run: (node, _key, number) => call(node, "erase", number) },
    },
  },
  afterHealing: { "the text": (node) => call(node, "text") },
};

export default store({
  ...(type === "text" ? edits : keys),
  inProcess: true,
  nodes: 3,
  ports: ["tcp"],
  except: { failingDisk: "it handles no error", fillDisk: "it handles no error" },
  start: (node, nodes) => [
    ...["env", `TYPE=${type}`, "node", server, flaw, node.directory, node.ports.tcp, node.host],
    ...nodes.filter(({ id }) => id !== node.id).map(({ host }) => host),
  ],
  connect: (node) => node,
});
