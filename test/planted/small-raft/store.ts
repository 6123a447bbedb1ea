/*
 * Describes the key-value service of this folder. `--target ./store.ts:bug=NAME` switches one of its bugs on.
 */
import { setting, store } from "faultline";
import { connect, decode, encode } from "../line-client.ts";

const bug = setting("bug", "none");
const preVote = setting("preVote", ["true", "false"], { varies: true });

export default store({
  go: { "small-raft": "." },
  nodes: 3,
  ports: ["client", "raft"],
  promises: ["linearizable-writes", "linearizable-reads", "durable"],
  failoverMs: 1_000,
  limits: { valueBytesMax: 16_000 },
  readsAt: "forwarded",

  start: ({ id, host, ports, directory }, nodes) => [
    ...["env", `BUG=${bug}`, "small-raft", "-id", `${id}`, "-listen", `${host}:${ports.client}`, "-dir", directory],
    ...["-peers", nodes.map((node) => `${node.host}:${node.ports.raft}`).join(","), `-pre-vote=${preVote}`],
  ],

  connect: ({ host, ports }) => connect(host, ports.client),
  close: (client) => void client.socket.destroy(),
  isLeader: async (client) => (await client.call("leads")) === "true",
  isNotDone: (error) => error.message === "not-done",

  read: async (client, key) => decode(await client.call("get", encode(key))),
  write: (client, key, value) => client.call("put", encode(key), encode(value)),
  compareAndSet: async (client, key, expected, value) =>
    (await client.call("cas", encode(key), encode(value), encode(expected))) === "true",

  operations: {
    snapshot: (client) => client.call("snapshot"),
    transfer: (client) => client.call("transfer"),
  },
  afterHealing: { "the applied state": (client) => client.call("digest") },
});
