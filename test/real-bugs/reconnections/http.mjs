// How the test calls a node, in place of its user.
import { createServer } from "node:http";
import { json } from "node:stream/consumers";

export function serve(calls) {
  createServer((request, response) =>
    json(request)
      .then(({ name, args }) => calls[name](...args))
      .then(
        (value) => response.end(JSON.stringify({ value: value ?? undefined })),
        (error) => response.writeHead(500).end(String(error)),
      ),
  ).listen(Number(process.env.PORT), process.env.HOST);
}

export const connect = ({ host, ports }) => `http://${host}:${ports.main}`;

export async function call(url, name, ...args) {
  const response = await fetch(url, { method: "POST", body: JSON.stringify({ name, args }) });
  if (!response.ok) throw new Error(await response.text());
  return (await response.json()).value;
}

/** The command of a node, which finds the node of the group "server" in its variable SERVER. */
export function command(module, { directory, host, ports }, nodes, release) {
  const server = nodes.find(({ group }) => group === "server");
  const own = [`DIRECTORY=${directory}`, `HOST=${host}`, `PORT=${ports.main}`, `RELEASE=${release}`];
  return ["env", ...own, `SERVER=${server.host}:${server.ports.main}`, "node", module];
}
