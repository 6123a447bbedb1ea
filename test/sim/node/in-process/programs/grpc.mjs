import { once } from "node:events";
import { promisify } from "node:util";
import grpc from "@grpc/grpc-js";
import { fromJSON } from "@grpc/proto-loader";

const method = (requestStream, responseStream) => ({ requestType: "Note", responseType: "Note", requestStream, responseStream });
const methods = { one: method(false, false), up: method(true, false), down: method(false, true), both: method(true, true) };
const { Notes } = grpc.loadPackageDefinition(fromJSON({ nested: { Note: { fields: { text: { type: "string", id: 1 } } }, Notes: { methods } } }));
const answers = {
  silent: () => {},
  fail: (_, done) => done({ code: grpc.status.NOT_FOUND, details: "no note" }),
  peer: (call, done) => done(null, { text: call.getPeer().replace(/\d+$/, "") }),
  slow: (call, done) => setTimeout(done, 100, null, call.request),
};
async function serve(port) {
  const server = new grpc.Server();
  server.addService(Notes.service, {
    one: (call, done) => (answers[call.request.text] ?? (() => done(null, call.request)))(call, done),
    up: async (call, done) => done(null, { text: (await call.toArray()).map((it) => it.text).join("") }),
    down: (call) => { for (const text of call.request.text) call.write({ text }); call.end(); },
    both: (call) => call.on("data", (it) => call.write(it)).on("end", () => call.end()),
  });
  return [server, await promisify(server.bindAsync).call(server, `127.0.0.1:${port}`, grpc.ServerCredentials.createInsecure())];
}
let [server, port] = await serve(0);
const client = new Notes(`127.0.0.1:${port}`, grpc.credentials.createInsecure(), { "grpc.initial_reconnect_backoff_ms": 20 });
const ask = (text, options = {}, metadata = new grpc.Metadata()) =>
  new Promise((done) => client.one({ text }, metadata, options, (error, note) => done(error ? grpc.status[error.code] : note.text)));
async function trace(call) {
  const events = [];
  for (const name of ["metadata", "data", "error"]) call.on(name, (it) => events.push(it.text ?? name));
  await new Promise((done) => call.on("status", ({ code }) => setImmediate(done, events.push(code))));
  console.log(events.join());
}

console.log(await ask("small"), (await ask("x".repeat(1e6))).length, await ask("x".repeat(5e6)), await ask("fail"), await ask("peer"));
console.log(await ask("silent", { deadline: Date.now() + 50 }));
const up = client.up((_, note) => console.log(note.text));
up.write({ text: "a" });
await once(up.end({ text: "b" }), "status");
console.log((await client.down({ text: "xyz" }).toArray()).map((it) => it.text));
const both = client.both();
both.write({ text: "first" });
await trace(both.once("data", () => both.cancel()));

// A graceful shutdown lets a call end, and the client finds the next server.
const slow = ask("slow");
await ask("after it");
await promisify(server.tryShutdown).call(server);
console.log(await slow, await ask("nobody"));
[server] = await serve(port);
console.log(await ask("again", {}, new grpc.Metadata({ waitForReady: true })));
const cut = ask("silent");
await ask("after it");
server.forceShutdown();
console.log(await cut);
client.close();
