/*
 * The store file of main.go. Its runs have recorded digests, so its calls must never change.
 */
import { once } from "node:events";
import { connect } from "node:net";
import { store } from "faultline";

function ask(socket, line) {
  return new Promise((resolve, reject) => {
    const fail = () => reject(new Error("the connection is closed"));
    if (!socket.writable) return fail();
    socket.write(`${line}\n`);
    socket.once("close", fail).once("data", (answer) => {
      socket.off("close", fail);
      resolve(String(answer).trim() || undefined);
    });
  });
}

export default store({
  go: { released: "." },
  nodes: 1,
  ports: ["client"],
  promises: ["linearizable-writes", "linearizable-reads", "durable"],
  failoverMs: 200,
  limits: { valueBytesMax: 100 },
  start: ({ host, ports, directory }) => ["released", `${host}:${ports.client}`, directory],
  async connect({ host, ports }) {
    const socket = connect(ports.client, host).on("error", () => socket.destroy());
    await once(socket, "connect");
    return socket;
  },
  close: (socket) => socket.destroy(),
  read: (socket, key) => ask(socket, key),
  write: (socket, key, value) => ask(socket, `${key} ${value}`),
});
