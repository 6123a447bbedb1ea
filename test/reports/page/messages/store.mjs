import { setting, store } from "faultline";

const token = setting("token", "none");
const call = async (url, request) => (await fetch(url, request)).text();

export default store({
  inProcess: true,
  nodes: 2,
  ports: ["http"],
  promises: ["linearizable-writes", "linearizable-reads"],
  start: (node, nodes) => [
    ...["node", `${import.meta.dirname}/server.mjs`, node.host, node.ports.http, token],
    ...nodes.filter(({ id }) => id !== node.id).map(({ host, ports }) => `${host}:${ports.http}`),
  ],
  connect: ({ host, ports }) => `http://${host}:${ports.http}/`,
  read: async (url, key) => (await call(url + key)) || undefined,
  write: (url, key, value) => call(url + key, { method: "PUT", body: value }),
});
