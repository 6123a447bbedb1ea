/*
 * Describes the key-value service of this folder. `--target ./store.ts:bug=NAME` switches one of its bugs on.
 */
import { once } from "node:events";
import { createConnection, type Socket } from "node:net";
import { setting, store } from "faultline";

const bug = setting("bug", "none");
const preVote = setting("preVote", ["true", "false"], { varies: true });

/** Sends one line at a time to one node. It never repeats a call. */
class Client {
  readonly socket: Socket;
  private received = "";
  private failure: Error | undefined;
  private pending: { resolve(line: string): void; reject(error: Error): void } | undefined;

  constructor(host: string, port: number) {
    this.socket = createConnection({ host, port, noDelay: true }).setEncoding("latin1");
    this.socket.on("data", (text: string) => {
      this.received += text;
      if (!text.endsWith("\n")) return;
      this.pending?.resolve(this.received.slice(0, -1));
      this.received = "";
    });
    this.socket.on("error", (error) => {
      this.failure = error;
    });
    this.socket.on("close", () => {
      this.failure ??= new Error("the connection is closed");
      this.pending?.reject(this.failure);
    });
  }

  /** Returns the text after "ok", and throws any other answer. */
  async call(...words: string[]): Promise<string> {
    if (this.failure) throw new Error("not-done", { cause: this.failure });
    const line = await new Promise<string>((resolve, reject) => {
      this.pending = { resolve, reject };
      this.socket.write(`${words.join(" ")}\n`);
    });
    if (!line.startsWith("ok")) throw new Error(line);
    return line.slice(3);
  }
}

/** A key or value is one word that begins with "=". The word "-" stands for a missing value. */
const encode = (text: string | undefined) => (text === undefined ? "-" : `=${encodeURIComponent(text)}`);
const decode = (word: string) => (word === "-" ? undefined : decodeURIComponent(word.slice(1)));

export default store({
  go: { "small-raft": "." },
  nodes: 3,
  ports: ["client", "raft"],
  promises: ["linearizable-writes", "linearizable-reads", "durable"],
  failoverMs: 1_000,
  valueBytesMax: 16_000,
  readsAt: "forwarded",

  start: ({ id, host, ports, directory }, nodes) => [
    ...["env", `BUG=${bug}`, "small-raft", "-id", `${id}`, "-listen", `${host}:${ports.client}`, "-dir", directory],
    ...["-peers", nodes.map((node) => `${node.host}:${node.ports.raft}`).join(","), `-pre-vote=${preVote}`],
  ],

  async connect({ host, ports }) {
    const client = new Client(host, Number(ports.client));
    await once(client.socket, "connect");
    return client;
  },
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
