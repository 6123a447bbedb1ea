// Registers on a majority of three nodes (Attiya, Bar-Noy and Dolev), with each kind of gRPC call.
// The mode "unsynced" acknowledges an entry that is not on the disk.
import fs from "node:fs";
import grpc from "@grpc/grpc-js";
import { clientOf, keepalive, Registers, within } from "./service.mjs";

const [mode, directory, port, ...addresses] = process.argv.slice(2);
const peers = addresses.map(clientOf);
const folder = fs.openSync(directory, "r");
// A rename of the previous incarnation may not be on the disk yet.
fs.fsyncSync(folder);
const pathOf = (key) => `${directory}/key-${encodeURIComponent(key)}`;
const load = (key) => (fs.existsSync(pathOf(key)) ? JSON.parse(fs.readFileSync(pathOf(key), "utf8")) : { key, value: "", version: 0 });
const isNewer = (a, b) => a.version > b.version || (a.version === b.version && a.value > b.value);

function save({ key, value, version }) {
  if (!isNewer({ value, version }, load(key))) return;
  fs.writeFileSync(`${directory}/draft`, JSON.stringify({ key, value, version }), { flush: true });
  fs.renameSync(`${directory}/draft`, pathOf(key));
  if (mode !== "unsynced") fs.fsyncSync(folder);
}

/** Resolves with the first entry of a peer. That peer and this node are a majority. */
const ofPeer = (start) =>
  Promise.any(peers.map((peer) => new Promise((resolve, reject) => start(peer).on("data", resolve).on("error", reject))));
async function newest(key) {
  const [other, own] = [await ofPeer((peer) => peer.query({ key }, within(300))), load(key)];
  return isNewer(other, own) ? other : { ...own, isOnMajority: !isNewer(own, other) };
}
let stores = 0;
async function spread(entry) {
  if (entry.isOnMajority) return entry;
  save(entry);
  // Some messages exceed the window of flow control.
  const padding = Buffer.alloc(++stores % 20 === 0 ? 100_000 : 0);
  await ofPeer((peer) => peer.store(within(300)).end({ ...entry, padding }));
  return entry;
}
const answer = (done, result) => result.then((entry) => done(null, entry), ({ message }) => done({ code: grpc.status.UNAVAILABLE, details: message }));

// Each connection ends with GOAWAY when it is old.
const server = new grpc.Server({ ...keepalive, "grpc.max_connection_age_ms": 3_000, "grpc.max_connection_age_grace_ms": 500 });
server.addService(Registers.service, {
  read: ({ request }, done) => answer(done, newest(request.key).then(spread)),
  write: (call, done) =>
    call.once("data", ({ key, value }) => answer(done, newest(key).then(({ version }) => spread({ key, value, version: version + 1 })))),
  query: (call) => call.write(load(call.request.key), () => call.end()),
  store: (call) => call.on("data", (entry) => { save(entry); call.write({}); }).on("end", () => call.end()),
});
server.bindAsync(`0.0.0.0:${port}`, grpc.ServerCredentials.createInsecure(), (error) => { if (error) throw error; });
