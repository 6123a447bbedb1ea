import { connect, type Socket } from "node:net";
import { setting, store } from "faultline";

const bug = setting("bug", ["none", "read"]);
const disk = setting("disk", ["append", "rewrite"]);
type Client = { socket: Socket; call(cmd: object): Promise<string | undefined> };
const open = (host: string, port: number) => new Promise<Client>((connected, refused) => {
  let text = "", resolve = (_: string | undefined) => {}, reject = refused;
  const call = (cmd: object) => new Promise<string | undefined>((...both) => {
    [resolve, reject] = both;
    if (socket.destroyed) reject(new Error("closed")); else socket.write(`${JSON.stringify(cmd)}\n`);
  });
  const socket = connect(port, host, () => connected({ socket, call }));
  socket.setEncoding("utf8").on("error", (error) => reject(error)).on("close", () => reject(new Error("closed"))).on("data", (bytes) => {
    text += bytes;
    if (!text.endsWith("\n")) return;
    const { out, error } = JSON.parse(text); text = "";
    if (error) reject(new Error(error)); else resolve(out);
  });
});
export default store({
  inProcess: true,
  nodes: 3,
  ports: ["client", "peer"],
  promises: ["linearizable-writes", "linearizable-reads", "durable"],
  readsAt: "leader",
  failoverMs: 500,
  limits: { valueBytesMax: 32 },
  start: (node, nodes) => ["node", `${import.meta.dirname}/lean.mts`, node.id - 1, node.directory, node.ports.client, bug, disk,
    ...nodes.map((each) => `${each.host}:${each.ports.peer}`)],
  connect: ({ host, ports }) => open(host, ports.client),
  close: ({ socket }) => void socket.destroy(),
  isLeader: async ({ call }) => (await call({ op: "role" })) === "leader",
  read: ({ call }, key) => call({ op: "get", key }),
  write: ({ call }, key, value) => call({ op: "put", key, value }),
  isNotDone: (error) => error.message === "not the leader",
});
