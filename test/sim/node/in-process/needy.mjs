import { connect } from "node:net";
import { json } from "node:stream/consumers";
import { setting, store } from "faultline";

const mode = setting("mode", "probe");
const absent = setting("absent", "nothing");

async function call({ host, ports }, ...request) {
  const answer = await json(connect(ports.tcp, host).end(JSON.stringify(request)));
  if (answer?.error) throw new Error(answer.error);
  return answer;
}

export default store({
  inProcess: true,
  absent: [absent],
  nodes: 1,
  ports: ["tcp"],
  promises: ["linearizable-writes", "linearizable-reads", "durable"],
  except: { failingDisk: "it handles no error" },
  limits: { startMs: 1_000 },
  start: (node) => ["node", `${import.meta.dirname}/needy-server.mjs`, mode, node.directory, node.host, node.ports.tcp],
  connect: (node) => node,
  read: (node, key) => call(node, key),
  write: (node, key, value) => call(node, key, value),
});
