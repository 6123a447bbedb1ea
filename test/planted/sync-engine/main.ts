// Satchel, a local-first key-value map.
//   node main.ts --host HOST --port PORT --dir DIRECTORY --peers HOST:PORT,HOST:PORT
// GET, PUT and DELETE /keys/KEY work with or without peers. GET /keys returns the whole map.
import { createServer, type IncomingMessage } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { Replica } from "./replica.ts";
import { follow, Pusher } from "./sync.ts";

const REOPEN_MS = 250;

async function openReplica(directory: string): Promise<Replica> {
  for (;;) {
    try {
      return await Replica.open(directory);
    } catch (error) {
      // An error of the system may pass. Damaged data does not.
      if (!(error instanceof Error && "code" in error)) throw error;
      console.error(`cannot open ${directory}: ${error}`);
      await sleep(REOPEN_MS);
    }
  }
}

async function readBody(request: IncomingMessage): Promise<string> {
  let body = "";
  for await (const chunk of request.setEncoding("utf8")) body += chunk;
  return body;
}

async function answer(replica: Replica, request: IncomingMessage): Promise<[status: number, body?: string]> {
  const { method, url = "" } = request;
  if (method === "GET" && url === "/keys") return [200, JSON.stringify(replica.all())];
  if (!url.startsWith("/keys/")) return [400, "the path must be /keys or /keys/KEY"];
  const key = decodeURIComponent(url.slice("/keys/".length));
  if (method === "GET") {
    const value = replica.get(key);
    return value === null ? [404] : [200, value];
  }
  if (method !== "PUT" && method !== "DELETE") return [405];
  await replica.write(key, method === "PUT" ? await readBody(request) : null);
  return [204];
}

const { values: options } = parseArgs({
  options: {
    host: { type: "string", default: "127.0.0.1" },
    port: { type: "string", default: "7400" },
    dir: { type: "string", default: "data" },
    peers: { type: "string", default: "" },
  },
});
const replica = await openReplica(options.dir);

const server = createServer(async (request, response) => {
  const [status, body] = await answer(replica, request).catch((error) => [500, String(error)] as const);
  response.statusCode = status;
  response.end(body);
});
server.on("upgrade", (request, socket) => {
  const peer = String(request.headers["x-replica"]);
  socket.on("error", () => socket.destroy());
  follow(replica, peer, socket).catch((error) => console.error(`sync from ${peer}: ${error}`));
});
server.listen(Number(options.port), options.host, () => console.log(`listening on ${options.host}:${options.port}`));

for (const address of options.peers.split(",").filter(Boolean)) void new Pusher(replica, address).run();
