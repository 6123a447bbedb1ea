/*
 * The store of the servers in this folder. A server appends all that a connection sends to one file, and answers with that
 * whole file and a dot. Its arguments are the host, the port, the file, and the place, moment and mistake of cells.ts.
 */
import { connect } from "node:net";
import { text } from "node:stream/consumers";

async function send({ host, ports }, record) {
  const answer = await text(connect(ports.client, host).end(record));
  if (!answer.endsWith(".")) throw new Error("the server has closed the connection");
  return answer;
}

const redirections = { console: "", stderrFile: '2>>"$0/errors.txt"', namedFile: '>>"$0/server.log"' };

/** Returns the parts of a store file for one cell. */
export const partsOf = (command, { place, moment, mistake, log }) => ({
  nodes: 1,
  ports: ["client"],
  promises: ["linearizable-writes", "linearizable-reads"],
  failoverMs: 300,
  logs: ["*.log"],
  start: ({ host, ports, directory }) => [
    ...(log === "console" ? [] : ["sh", "-c", `exec "$@" ${redirections[log]}`, directory]),
    ...command,
    ...[host, ports.client, `${directory}/records`, place, moment, mistake],
  ],
  connect: (node) => node,
  // The padding makes a full disk refuse one of the next records.
  write: (node, key, value) => send(node, `\n${" ".repeat(500)}\n${key}=${value};`),
  async read(node, key) {
    const records = (await send(node, "")).slice(0, -1).split("\n");
    return records.findLast((it) => it.startsWith(`${key}=`) && it.endsWith(";"))?.slice(key.length + 1, -1);
  },
});
