/*
 * The store file of main.go.
 */
import { once } from "node:events";
import { connect } from "node:net";
import { setting, store } from "faultline";

const engine = setting("engine", ["raft-boltdb", "raft-boltdb-v2", "pebble", "badger"]);
const writes = setting("writes", ["sync", "no-sync"]);

async function ask(socket, line) {
  if (socket.closed) throw new Error("the connection is closed");
  socket.write(`${line}\n`);
  return new Promise((resolve, reject) => {
    let answer = "";
    socket.once("close", reject).on("data", function take(part) {
      answer += part;
      if (!answer.endsWith("\n")) return;
      socket.off("close", reject).off("data", take);
      resolve(answer.trim() || undefined);
    });
  });
}

export default store({
  go: { engines: "." },
  nodes: 1,
  ports: ["client"],
  promises: ["linearizable-writes", "linearizable-reads", "durable"],
  failoverMs: 200,
  start: ({ host, ports, directory }) => ["engines", engine, writes, `${host}:${ports.client}`, directory],
  async connect({ host, ports }) {
    const socket = connect(ports.client, host).setEncoding("utf8");
    await once(socket, "connect");
    return socket;
  },
  close: (socket) => socket.destroy(),
  read: (socket, key) => ask(socket, `get ${key}`),
  write: (socket, key, value) => ask(socket, `put ${key} ${value}`),
});
