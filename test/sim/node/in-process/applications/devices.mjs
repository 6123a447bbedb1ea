// The part of a store file that two devices and their server share. Each device has a map and a text.
async function call(url, name, ...args) {
  const response = await fetch(url, { method: "POST", body: JSON.stringify({ name, args }) });
  if (!response.ok) throw new Error(await response.text());
  return (await response.json()).value;
}

export const devices = {
  inProcess: true,
  nodes: { device: 2, server: 1 },
  clientsAt: ["device"],
  ports: ["http"],
  connect: ({ host, ports }) => `http://${host}:${ports.http}`,
  promises: ["causal-convergence"],
  read: (url, key) => call(url, "get", key),
  write: (url, key, value) => call(url, "set", key, value),
  remove: (url, key) => call(url, "remove", key),
  model: {
    calls: {
      insert: { run: (url, _key, random) => call(url, "insert", random) },
      erase: { run: (url, _key, random) => call(url, "erase", random) },
    },
  },
  afterHealing: { "the text": (url) => call(url, "text") },
};

/** Returns the start of a node's command, which must go on with a module. */
export function nodeCommand({ directory, host, ports }, nodes, ...variables) {
  const server = nodes.find(({ group }) => group === "server");
  const own = [`DIRECTORY=${directory}`, `HOST=${host}`, `PORT=${ports.http}`];
  return ["env", ...own, `SERVER=ws://${server.host}:${server.ports.http}`, ...variables, "node"];
}
