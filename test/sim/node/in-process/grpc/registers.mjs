import { setting, store } from "faultline";
import { clientOf, within } from "./service.mjs";

const mode = setting("mode", ["correct", "unsynced"]);
const answerOf = (start) => new Promise((resolve, reject) => start((error, entry) => (error ? reject(error) : resolve(entry))));

export default store({
  inProcess: true,
  nodes: 3,
  ports: ["grpc"],
  promises: ["linearizable-writes", "linearizable-reads", "durable"],
  except: { failingDisk: "it handles no error" },
  start: (node, nodes) => [
    ...["node", `${import.meta.dirname}/server.mjs`, mode, node.directory, node.ports.grpc],
    ...nodes.filter(({ name }) => name !== node.name).map(({ name, ports }) => `${name}:${ports.grpc}`),
  ],
  connect: ({ host, ports }) => clientOf(`${host}:${ports.grpc}`),
  close: (client) => client.close(),
  read: async (client, key) => (await answerOf((done) => client.read({ key }, within(800), done))).value || null,
  write: (client, key, value) => answerOf((done) => client.write(within(800), done).end({ key, value })),
});
