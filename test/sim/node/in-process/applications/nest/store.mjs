import { setting, store } from "faultline";

const mode = setting("mode", ["correct", "unsynced"]);

async function call(url, key, options) {
  const response = await fetch(`${url}/keys/${encodeURIComponent(key)}`, options);
  if (!response.ok) throw new Error(await response.text());
  return (await response.json()).value;
}

export default store({
  inProcess: true,
  nodes: 1,
  ports: ["http"],
  promises: ["linearizable-writes", "linearizable-reads", "durable"],
  start: ({ directory, host, ports }) => [
    ...["env", `MODE=${mode}`, `DIRECTORY=${directory}`, `HOST=${host}`, `PORT=${ports.http}`],
    ...["node", `${import.meta.dirname}/src/main.ts`],
  ],
  connect: ({ host, ports }) => `http://${host}:${ports.http}`,
  read: (url, key) => call(url, key),
  write: (url, key, value) =>
    call(url, key, { method: "PUT", headers: { "content-type": "application/json" }, body: JSON.stringify({ value }) }),
});
