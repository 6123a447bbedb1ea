import { setting, store } from "faultline";

const bug = setting("bug", ["none", "read"]);
async function call(url: string, ...words: string[]) {
  const response = await fetch(`${url}/${words.map(encodeURIComponent).join("/")}`);
  const text = await response.text();
  if (!response.ok) throw new Error(text);
  return text;
}
export default store({
  inProcess: true,
  nodes: 3,
  ports: ["http", "peer"],
  promises: ["linearizable-writes", "linearizable-reads", "durable"],
  readsAt: "leader",
  failoverMs: 500,
  limits: { valueBytesMax: 32 },
  start: (node, nodes) => ["node", `${import.meta.dirname}/server.mts`, node.id - 1, node.directory, node.ports.http, bug,
    ...nodes.map((each) => `${each.host}:${each.ports.peer}`)],
  connect: ({ host, ports }) => `http://${host}:${ports.http}`,
  isLeader: async (url) => (await call(url, "role")) === "leader",
  read: async (url, key) => JSON.parse(await call(url, "get", key)),
  write: (url, key, value) => call(url, "put", key, value),
  isNotDone: (error) => error.message === "not the leader",
});
