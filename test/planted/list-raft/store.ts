/*
 * Describes the service of lists in this folder. `--target ./store.ts:bug=NAME` switches one of its bugs on.
 */
import { setting, store } from "faultline";
import { connect, encode, type LineClient } from "../line-client.ts";

const bug = setting("bug", "none");

/** The ticket expires with the next change, so a delayed removal cannot undo `restore`. */
async function change(client: LineClient, id: number, status: "voter" | "learner" | "absent"): Promise<string> {
  return client.call("change", `${id}`, status, await client.call("ticket"));
}

export default store({
  go: { "list-raft": "." },
  nodes: 3,
  ports: ["client", "raft"],
  promises: ["durable", "client-order", "total-order", "fresh-lists"],
  failoverMs: 1_000,
  limits: { valueBytesMax: 4_000 },

  start: ({ id, host, ports, directory }, nodes) => [
    ...["env", `BUG=${bug}`, "list-raft", id, directory, `${host}:${ports.client}`],
    ...nodes.map((node) => `${node.host}:${node.ports.raft}`),
  ],

  connect: ({ host, ports }) => connect(host, ports.client),
  close: (client) => void client.socket.destroy(),
  isLeader: async (client) => (await client.call("leads")) === "true",
  isNotDone: (error) => error.message === "not-done",

  append: (client, list, item) => client.call("append", encode(list), encode(item)),
  readAll: async (client, list) =>
    (await client.call("read", encode(list))).split("=").slice(1).map(decodeURIComponent),

  operations: {
    snapshot: (client) => client.call("snapshot"),
    transfer: (client, { id }) => client.call("transfer", `${id}`),
    remove: (client, { id }) => change(client, id, "absent"),
    demote: (client, { id }) => change(client, id, "learner"),
    add: (client, { id }) => change(client, id, "voter"),
  },
  restore: (client, { id }) => change(client, id, "voter"),
  afterHealing: { "the members": (client) => client.call("members") },
});
