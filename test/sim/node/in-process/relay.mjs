import assert from "node:assert";
import { connect } from "node:net";
import { json } from "node:stream/consumers";
import { setting, store } from "faultline";

const mode = setting("mode", "correct");
const server = setting("server", `${import.meta.dirname}/relay-server.mjs`);
const call = ({ host, ports }, ...request) => json(connect(ports.tcp, host).end(JSON.stringify(request)));

export default store({
  inProcess: true,
  nodes: 2,
  ports: ["tcp"],
  promises: ["linearizable-writes", "linearizable-reads", "durable"],
  except: { failover: "only n1 has data", failingDisk: "it handles no error" },
  allowErrors: [setting("allows", "no error has these words")],
  ...(mode.startsWith("opens") && { operations: { open: (node) => call(node, "open") } }),
  limits: { events: 20_000 },
  start: (node, [first]) => ["node", server, mode, node.directory, node.host, node.ports.tcp, first.host],
  connect: (node) => node,
  async read(node, key) {
    const value = await call(node, key);
    assert.notEqual(value, "torn", "the value is torn");
    return value;
  },
  write: (node, key, value) => call(node, key, value),
});
