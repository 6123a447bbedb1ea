// The store file of Satchel: three replicas that each push to both others.
import { store } from "faultline";

async function call(url: string, key: string, request?: RequestInit): Promise<string | undefined> {
  const response = await fetch(`${url}/keys/${encodeURIComponent(key)}`, request);
  const body = await response.text();
  if (response.status === 404) return undefined;
  if (!response.ok) throw new Error(`status ${response.status}: ${body}`);
  return body;
}

export default store({
  inProcess: true,
  nodes: 3,
  ports: ["http"],
  start: (node, nodes) => {
    const peers = nodes.filter(({ id }) => id !== node.id).map(({ host, ports }) => `${host}:${ports.http}`);
    return [
      ...["node", `${import.meta.dirname}/main.ts`, "--host", node.host, "--port", node.ports.http],
      ...["--dir", node.directory, "--peers", peers.join(",")],
    ];
  },
  connect: ({ host, ports }) => `http://${host}:${ports.http}`,
  promises: ["causal-convergence"],
  read: (url, key) => call(url, key),
  write: (url, key, value) => call(url, key, { method: "PUT", body: value }),
  remove: (url, key) => call(url, key, { method: "DELETE" }),
});
