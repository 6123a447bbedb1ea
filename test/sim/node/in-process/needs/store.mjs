// A store whose node, `NODE.mts` in this folder, needs a real process. The other settings add a need to the file itself.
import { copyFileSync } from "node:fs";
import { connect } from "node:net";
import { json } from "node:stream/consumers";
import { setting, store } from "faultline";

const name = setting("node", "files");
const module = name.startsWith("/") ? name : `${import.meta.dirname}/${name}.mts`;
const mode = setting("mode", "correct");
const file = setting("file", ["plain", "option", "initialize", "logs", "commands", "invariants", "raft"]);
const certificates = setting("certificates", "none");
const call = ({ host, ports }, ...request) => json(connect(ports.tcp, host).end(JSON.stringify(request)));

const commandOf = ({ directory, host, ports }, { host: otherHost, ports: otherPorts }) => [
  ...["node", ...(file === "option" ? ["--expose-gc"] : []), module],
  ...[mode, directory, host, ports.tcp, otherHost, otherPorts.other],
];
const redisOf = ({ directory, host, ports }) => [
  ...["redis-server", "--bind", host, "--port", ports.other, "--dir", directory, "--protected-mode", "no"],
  ...["--save", "", "--appendonly", "yes", "--appendfsync", "always"],
];

export default store({
  inProcess: true,
  ...(name === "redis" ? { nodes: { server: 1, redis: 1 }, clientsAt: ["server"] } : { nodes: 1 }),
  ports: ["tcp", "other"],
  promises: ["linearizable-writes", "linearizable-reads", "durable", ...(file === "raft" ? ["raft"] : [])],
  except: { failingDisk: "it handles no error" },
  ...(file === "invariants" && { invariants: { "each node has started": (nodes) => nodes.every(({ state }) => state) } }),
  ...(file === "initialize" && { initialize: (node) => ["node", `${import.meta.dirname}/initialize.mts`, node.directory] }),
  ...(file === "logs" && { logs: ["*.log"] }),
  prepare({ directory }) {
    if (certificates === "none") return;
    for (const pem of ["ca.pem", "node.pem", "node-key.pem"]) copyFileSync(`${certificates}/${pem}`, `${directory}/${pem}`);
  },
  start(node, nodes) {
    if (node.group === "redis") return redisOf(node);
    const command = commandOf(node, nodes.at(-1));
    return file === "commands" ? [["sleep", "infinity"], command] : command;
  },
  connect: (node) => node,
  read: (node, key) => call(node, key),
  write: (node, key, value) => call(node, key, value),
});
