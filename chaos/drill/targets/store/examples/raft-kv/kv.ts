/*
 * Describes the key-value service of main.go. To test your own Go server, copy this file and adapt it.
 */
import { store } from "faultline";

interface Command {
  readonly op: "get" | "put" | "delete" | "swap" | "append" | "list";
  readonly key: string;
  readonly value?: string;
  readonly expected?: string | undefined;
}

interface Result {
  readonly value?: string;
  readonly swapped?: boolean;
  readonly items?: string[];
}

/** The service answers so if it has not put the command into its log. */
const notLeader = "not the leader";
const isNotDone = ({ message, cause }: Error) => message === notLeader || Object(cause).code === "ECONNREFUSED";

async function post(url: string, body?: Command): Promise<unknown> {
  const response = await fetch(url, { method: "POST", body: JSON.stringify(body), signal: AbortSignal.timeout(2_000) });
  if (!response.ok) throw new Error((await response.text()).trim());
  return response.json();
}

/** Turns to the next node only if the command certainly had no effect, so that no write takes effect twice. */
async function send([url, ...others]: readonly string[], command: Command): Promise<Result> {
  try {
    return (await post(`${url}/command`, command)) as Result;
  } catch (error) {
    if (others.length > 0 && error instanceof Error && isNotDone(error)) return send(others, command);
    throw error;
  }
}

export default store({
  go: { kv: "." },
  nodes: 3,
  ports: ["http", "raft"],
  promises: ["linearizable-writes", "linearizable-reads", "durable", "total-order", "fresh-lists"],
  failoverMs: 1_000,
  limits: { valueBytesMax: 16_000 },
  readsAt: "forwarded",

  start: ({ host, ports, directory }, nodes) => [
    ...["kv", "-http", `${host}:${ports.http}`, "-raft", `${host}:${ports.raft}`, "-dir", directory],
    ...["-peers", nodes.map((node) => `${node.host}:${node.ports.raft}`).join(",")],
  ],

  // A client is the list of all addresses, with that of its own node first.
  connect: (own, nodes) =>
    [own, ...nodes.filter(({ id }) => id !== own.id)].map(({ host, ports }) => `http://${host}:${ports.http}`),
  isLeader: async ([own]) => (await post(`${own}/leads`)) === true,

  read: async (urls, key) => (await send(urls, { op: "get", key })).value,
  write: (urls, key, value) => send(urls, { op: "put", key, value }),
  compareAndSet: async (urls, key, expected, value) =>
    (await send(urls, { op: "swap", key, expected, value })).swapped === true,
  remove: (urls, key) => send(urls, { op: "delete", key }),
  append: (urls, key, value) => send(urls, { op: "append", key, value }),
  readAll: async (urls, key) => (await send(urls, { op: "list", key })).items ?? [],
  isNotDone,

  operations: { snapshot: ([own]) => post(`${own}/snapshot`) },
});
