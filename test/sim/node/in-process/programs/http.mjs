import { once } from "node:events";
import http from "node:http";
import net from "node:net";
import { text } from "node:stream/consumers";
import { gzipSync } from "node:zlib";

const routes = {
  "/": async (request, response) => response.end(`${request.method} ${(await text(request)).length}`),
  "/moved": (_, response) => response.writeHead(307, { location: "/" }).end(),
  "/packed": (_, response) => response.setHeader("content-encoding", "gzip").end(gzipSync("unpacked")),
  "/cut": (request, response) => response.write("part", () => request.socket.end()),
  "/closed": (request) => request.socket.destroy(),
  "/silent": () => {},
  "/throws": (_, response) => { response.end("answered"); throw new Error("of a handler"); },
};
const server = http.createServer((request, response) => routes[request.url](request, response)).listen(0, "127.0.0.1");
server.on("upgrade", (_, socket) => socket.end("HTTP/1.1 101 OK\r\nConnection: upgrade\r\nUpgrade: x\r\n\r\nraw"));
await once(server, "listening");
const { port } = server.address();
const url = `http://127.0.0.1:${port}`;
for (const _ of [1, 2]) {
  const request = http.request(url, { method: "PUT" }).end("body");
  const [response] = await once(request, "response");
  console.log(Object.keys(response.headers), await text(response), request.reusedSocket);
  console.log(Math.abs(Date.parse(response.headers.date) - Date.now()) < 60_000);
}
console.log((await once(http.get(`${url}/closed`), "error"))[0].message);
const slow = http.get(`${url}/silent`, { timeout: 20 }).on("timeout", () => slow.destroy(new Error("too slow")));
console.log((await once(slow, "error"))[0].message);
console.log(String((await once(http.get(url, { headers: { connection: "upgrade", upgrade: "x" } }), "upgrade"))[2]));
console.log(JSON.stringify(await text(net.connect(port, "127.0.0.1").end("nonsense\r\n\r\n"))));

const fetched = (path, options) =>
  fetch(url + path, options).then((it) => it.text()).catch((error) => `${error} ${error.cause?.code}`).then(console.log);
await fetched("/", { method: "POST", body: "x".repeat(3e6) });
await fetched("/moved", { method: "POST", body: "abc" });
for (const path of ["/packed", "/cut", "/closed"]) await fetched(path);
await fetched("/silent", { signal: AbortSignal.timeout(50) });
process.once("uncaughtException", (error) => console.log(error.message));
await fetched("/throws");
server.close().closeAllConnections();
await new Promise((done) => setTimeout(done, 50));
await fetched("/");
