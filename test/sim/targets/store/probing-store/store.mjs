/*
 * A store file that prints the results of probes.mjs in its set-up.
 */
import { store } from "faultline";
import { probesOf } from "./probes.mjs";

export default store({
  go: { kv: "." },
  nodes: 1,
  ports: ["http", "tcp", "closed"],
  promises: ["linearizable-writes", "linearizable-reads"],
  except: { kill: "it promises no durability", powerLoss: "it promises no durability" },
  start: ({ host, ports }) => ["kv", `${host}:${ports.http}`, `${host}:${ports.tcp}`],
  connect: ({ host, ports }) => `http://${host}:${ports.http}/keys/`,
  async setUp(url, [node]) {
    await fetch(`${url}first`);
    const probes = Object.entries(probesOf(node));
    const results = await Promise.all(probes.map(([, probe]) => probe().catch((error) => `throws ${error.cause?.code ?? error.code}`)));
    for (const [at, [name]] of probes.entries()) console.error(`probe ${name}: ${results[at]}`);
  },
  read: async (url, key) => (await (await fetch(url + key)).text()) || undefined,
  write: async (url, key, body) => void (await fetch(url + key, { method: "PUT", body })),
});
