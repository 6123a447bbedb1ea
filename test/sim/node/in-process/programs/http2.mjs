import { once } from "node:events";
import http from "node:http";
import http2 from "node:http2";
import net from "node:net";
import { PassThrough, Duplex } from "node:stream";
import { text } from "node:stream/consumers";

const routes = {
  "/echo": (stream) => { stream.respond(); stream.pipe(stream); },
  "/trailers": (stream) => {
    stream.respond({ ":status": 201 }, { waitForTrailers: true, sendDate: false });
    stream.on("wantTrailers", () => stream.sendTrailers({ last: "yes" })).end("body");
  },
  "/peer": (stream) => { stream.respond(); stream.end(`${stream.session.socket.remoteAddress} ${stream.session.socket.localPort === port}`); },
  "/push": (stream) => stream.pushStream({ ":path": "/pushed" }, (_, pushed) => { pushed.end("extra"); stream.end("main"); }),
  "/refused": (stream) => stream.on("error", () => {}).close(http2.constants.NGHTTP2_REFUSED_STREAM),
  "/silent": (stream) => stream.on("close", () => server.emit("silence", stream.rstCode)),
  "/idle": (stream) => stream.setTimeout(20, () => stream.end("idle")),
  "/late": (stream) => { stream.session.close(); setTimeout(() => stream.end("late"), 20); },
  "/calm": (stream) => stream.on("error", () => {}).session.destroy(http2.constants.NGHTTP2_ENHANCE_YOUR_CALM),
};
const server = http2.createServer().on("stream", (stream, headers) => routes[headers[":path"]](stream));
await once(server.listen(0, "127.0.0.1"), "listening");
const { port } = server.address();
const url = `http://127.0.0.1:${port}`;
let session = http2.connect(url);
console.log(session.connecting, (await once(session, "connect")).length, session.connecting, session.socket.remotePort === port);
const ask = (path, body) => session.request({ ":path": path, ":method": body ? "POST" : "GET" }).end(body);
/** `once` would also listen for errors. */
const closed = (emitter) => new Promise((done) => emitter.on("close", done));
async function trace(stream) {
  const events = [];
  for (const name of ["response", "data", "trailers", "end", "aborted", "error"])
    stream.on(name, (it) => events.push(`${name} ${it?.code ?? it?.[":status"] ?? it?.last ?? it ?? ""}`));
  await closed(stream);
  console.log(events.join(), stream.rstCode);
}

for (const path of ["/trailers", "/peer", "/refused", "/idle"]) await trace(ask(path));
for (const path of ["/echo", "/idle"]) {
  const dated = ask(path, "x");
  console.log(Math.abs(Date.parse((await once(dated, "response"))[0].date) - Date.now()) < 60_000, await text(dated));
}
console.log((await Promise.all([3e5, 1, 1e5].map((size) => text(ask("/echo", "x".repeat(size)))))).map((it) => it.length));
const pushed = once(session, "stream").then(([stream]) => text(stream));
console.log(await text(ask("/push")), await pushed);
for (const payload of [undefined, Buffer.from("12345678")])
  console.log(await new Promise((done) => session.ping(payload, (error, ms, echo) => done([error, ms > 0, echo.length]))));
console.log(await new Promise((done) => session.settings({ initialWindowSize: 1 << 24 }, (_, it, ms) => done([it.initialWindowSize, ms > 0]))));
session.setLocalWindowSize(1 << 24);
console.log((await text(ask("/echo", "x".repeat(3e6)))).length);
const silence = once(server, "silence");
const caller = new AbortController();
server.once("stream", () => setImmediate(() => caller.abort()));
await trace(session.request({ ":path": "/silent" }, { signal: caller.signal }));
console.log(await silence);
await new Promise((done) => session.setTimeout(20, done));

// An error of a listener is uncaught, also if nghttp2 makes further callbacks.
process.once("uncaughtException", (error) => console.log(error.message));
await closed(ask("/peer").once("data", () => { throw new Error("of a listener"); }).resume());

const goaway = once(session, "goaway");
console.log(await text(ask("/late")), (await goaway)[0], session.closed);
session = http2.connect(url);
ask("/calm").on("error", () => {});
console.log((await once(session, "error"))[0].message);
console.log((await once(http.get(url), "error"))[0].code !== undefined);

// Any stream can carry a session.
const [there, back] = [new PassThrough(), new PassThrough()];
server.emit("connection", Duplex.from({ readable: there, writable: back }).on("error", () => {}));
session = http2.connect(url, { createConnection: () => Duplex.from({ readable: back, writable: there }).on("error", () => {}) });
console.log(await text(ask("/echo", "in memory")));
server.close();
session = http2.connect(url).on("connect", () => console.log("connected to nothing"));
console.log((await once(session, "error"))[0].code);

const compatible = http2.createServer(async (request, response) => {
  response.writeHead(202, { method: request.method }).addTrailers({ last: request.httpVersion });
  response.end(await text(request).catch(() => ""));
});
await once(compatible.listen(0, "127.0.0.1"), "listening");
const socket = net.connect(compatible.address().port, "127.0.0.1");
await once(socket, "connect");
session = http2.connect(url, { createConnection: () => socket });
await trace(ask("/", "compatible"));
session.close();
compatible.setTimeout(20);
await closed(http2.connect(`http://127.0.0.1:${compatible.address().port}`).on("error", () => {}));

// A connection that breaks cancels its streams, and one without a reference lets the process end.
const accepted = once(compatible.setTimeout(0), "connection");
session = http2.connect(`http://127.0.0.1:${compatible.address().port}`).on("error", () => {});
await trace(session.request({ ":method": "POST" }).on("response", async () => (await accepted)[0].destroy()));
compatible.on("session", (it) => it.unref()).unref();
session = http2.connect(`http://127.0.0.1:${compatible.address().port}`);
console.log(await text(ask("/", "last")));
session.unref();
