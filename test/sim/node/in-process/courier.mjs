import { connect } from "node:net";
import { json } from "node:stream/consumers";
import { setting, store } from "faultline";

const mode = setting("mode", ["correct", "deaf", "hasty"]);
const silence = setting("silence", ["asked", "unasked"]);
const call = ({ host, ports }, ...request) => json(connect(ports.client, host).end(JSON.stringify(request)));

export default store({
  inProcess: true,
  nodes: { keeper: 1, front: 1 },
  clientsAt: ["front"],
  ports: ["client", "peer"],
  promises: ["linearizable-writes", "linearizable-reads", "durable"],
  except: { failingDisk: "it handles no error" },
  limits: silence === "asked" ? { silenceMs: 1_000 } : {},
  start: (node, [keeper]) => [
    ...["node", `${import.meta.dirname}/courier-server.mjs`, mode, node.directory],
    ...[node.host, node.ports.client, keeper.host, keeper.ports.peer],
  ],
  connect: (node) => node,
  read: (node, key) => call(node, key),
  write: (node, key, value) => call(node, key, value),
});
