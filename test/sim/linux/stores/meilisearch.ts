/*
 * Meilisearch, a server in Rust on LMDB. A write is a task, and has succeeded when that task has.
 */
import { store } from "faultline";

interface Answer {
  readonly value?: string;
  readonly taskUid?: number;
  readonly status?: string;
}

async function ask(url: string, body?: unknown): Promise<Answer> {
  const headers = { "content-type": "application/json" };
  const response = await fetch(url, body === undefined ? {} : { method: "POST", headers, body: JSON.stringify(body) });
  const text = await response.text();
  if (!response.ok && response.status !== 404) throw new Error(text);
  return JSON.parse(text);
}

const idOf = (key: string): string => key.replace(/\W/g, "_");

export default store({
  nodes: 1,
  ports: ["http"],
  promises: ["linearizable-writes", "linearizable-reads", "durable"],
  except: { "disk-recovery": "it needs a restart after a disk error" },
  version: ["meilisearch", "--version"],
  install: "micromamba install -c conda-forge meilisearch",
  start: ({ host, ports, directory }) => [
    ...["meilisearch", "--no-analytics", "--http-addr", `${host}:${ports.http}`, "--log-level", "WARN"],
    ...["--db-path", `${directory}/db`, "--dump-dir", `${directory}/dumps`],
  ],

  connect: ({ host, ports }) => `http://${host}:${ports.http}`,
  read: async (url, key) => (await ask(`${url}/indexes/kv/documents/${idOf(key)}`)).value,
  async write(url, key, value) {
    const { taskUid } = await ask(`${url}/indexes/kv/documents?primaryKey=id`, [{ id: idOf(key), value }]);
    for (;;) {
      await new Promise((resolve) => setTimeout(resolve, 40));
      const task = await ask(`${url}/tasks/${taskUid}`);
      if (task.status === "succeeded") return;
      if (task.status !== "enqueued" && task.status !== "processing") throw new Error(JSON.stringify(task));
    }
  },
});
