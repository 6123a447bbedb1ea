/*
 * Connects replica.ts as a core.
 */
import { type CoreHost, coreStore, setting } from "faultline";
import { type DiskRecord, type Env, type Message, type Operation, Replica } from "./replica.ts";

const bug = setting("bug", ["none", "b1", "b2", "b3", "b4", "b5", "b6", "b7", "b8", "b9", "b10", "b11", "b12"]);
type Answer = string | boolean | null;

function start(host: CoreHost<Message>) {
  const log = host.file<DiskRecord>("log");
  const waiting = new Map<string, PromiseWithResolvers<Answer>>();
  const reply: Env["reply"] = (client, outcome) => {
    const call = waiting.get(`${client} ${outcome.seq}`);
    waiting.delete(`${client} ${outcome.seq}`);
    if (outcome.status === "ok") call?.resolve(outcome.result);
    else call?.reject(new Error("not the primary"));
  };
  const send: Env["send"] = (to, message) => host.send(to + 1, message);
  const env = {
    send,
    reply,
    setTimer: host.after,
    now: host.now,
    random: host.random,
    append: log.append,
    sync: log.sync,
  };
  // The replica takes all records that it finds for durable.
  log.syncNow();
  const options = { id: host.id - 1, size: host.ids.length, records: log.read(), env };
  return { waiting, replica: new Replica({ ...options, ...(bug !== "none" && { bug }) }) };
}

export default coreStore({
  nodes: 3,
  failoverMs: 500,
  readsAt: "leader",
  promises: ["linearizable-writes", "linearizable-reads", "durable"],
  core: {
    start,
    receive: ({ replica }, message) => replica.receive(message),
    request({ replica, waiting }, operation: Operation, { client, sequence: seq }) {
      const { promise } = waiting.getOrInsertComputed(`${client} ${seq}`, () => Promise.withResolvers());
      replica.request({ client, seq, operation });
      return promise;
    },
    isLeader: ({ replica }) => replica.isPrimary(),
  },
  read: async (client, key) => (await client.call({ kind: "get", key })) as string | null,
  write: (client, key, value) => client.call({ kind: "put", key, value }),
  compareAndSet: async (client, key, expected, value) =>
    (await client.call({ kind: "cas", key, expected: expected ?? null, value })) === true,
  isNotDone: (error) => error.message === "not the primary",
});
