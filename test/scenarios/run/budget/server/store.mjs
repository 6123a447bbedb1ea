/*
 * The store file of main.go. Only n1 gets calls, and n2 answers its datagrams.
 */
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { setting, store } from "faultline";

const [flaw, budget, limit] = [setting("flaw", "none"), setting("budget", ""), setting("limit", "")];
const addressOf = ({ host, ports }) => `${host}:${ports.client}`;

async function send({ host, ports }, line) {
  const answer = await text(connect(ports.client, host).end(`${line}\n`));
  if (!answer.endsWith(".")) throw new Error("the server has closed the connection");
  return answer.slice(0, -1) || undefined;
}

export default store({
  go: { runaway: "." },
  nodes: flaw === "storm" ? 2 : 1,
  ports: ["client"],
  promises: ["linearizable-writes", "linearizable-reads"],
  failoverMs: 100,
  logs: ["*.log"],
  limits: budget === "" ? {} : { [budget]: Number(limit) },
  start: (node, nodes) => ["runaway", flaw, node.directory, addressOf(node), addressOf(nodes.at(-1))],
  connect: (_node, [first]) => first,
  read: (node, key) => send(node, key),
  write: (node, key, value) => send(node, `${key} ${value}`),
});
