// Shows bugs of the published packages on real Node, without Faultline. The argument names one.
import { once } from "node:events";
import { createServer } from "node:net";
import * as Automerge from "@automerge/automerge";
import { Repo } from "@automerge/automerge-repo";
import { WebSocketClientAdapter, WebSocketServerAdapter } from "@automerge/automerge-repo-network-websocket";
import { WebSocketServer } from "ws";

/** Exchanges messages until both peers are silent, but at most 1,000. */
function sync(peers) {
  let [messages, silent] = [0, 0];
  for (let [from, to] = peers; silent < 2 && messages < 1_000; [from, to] = [to, from]) {
    const [state, message] = Automerge.generateSyncMessage(from.doc, from.state);
    from.state = state;
    silent = message === null ? silent + 1 : 0;
    if (message === null) continue;
    messages++;
    [to.doc, to.state] = Automerge.receiveSyncMessage(to.doc, to.state, message);
  }
  return messages;
}

const bugs = {
  // The process ends with an uncaught error.
  "reset-handshake"() {
    const server = createServer((socket) => socket.once("data", () => socket.resetAndDestroy()));
    server.listen(0, "127.0.0.1", () => new Repo({ network: [new WebSocketClientAdapter(`ws://127.0.0.1:${server.address().port}`)] }));
  },

  // The connection breaks while it carries a change. The device connects again, and asks for that change in vain.
  async "broken-connection"() {
    const sockets = new WebSocketServer({ host: "127.0.0.1", port: 0 });
    await once(sockets, "listening");
    const adapter = new WebSocketServerAdapter(sockets);
    const original = new Repo({ network: [adapter], sharePolicy: async () => false }).create({ key: "old" });
    const device = new Repo({ network: [new WebSocketClientAdapter(`ws://127.0.0.1:${sockets.address().port}`)] });
    const copy = await device.find(original.url);

    const [socket] = sockets.clients;
    const send = socket.send.bind(socket);
    socket.send = (bytes) => (Buffer.from(bytes).includes("newer") ? socket.terminate() : send(bytes));
    original.change((doc) => { doc.key = new Automerge.ImmutableString("newer"); });
    await once(sockets, "connection");

    let messages = 0;
    const end = () => { console.log(JSON.stringify({ messages, device: copy.doc() })); process.exit(); };
    adapter.on("message", () => ++messages === 200 && end());
    copy.on("change", end);
  },

  // A repo keeps a document and its sync state in different files, so a power loss can spare only the second.
  "endless-sync"() {
    const first = Automerge.from({ key: "old" });
    const latest = Automerge.change(Automerge.clone(first), (doc) => { doc.key = "new"; });
    const [device, server] = [latest, Automerge.init()].map((doc) => ({ doc, state: Automerge.initSyncState() }));
    const before = sync([device, server]);

    const restarted = ({ state }, doc) => ({ doc, state: Automerge.decodeSyncState(Automerge.encodeSyncState(state)) });
    const peers = [restarted(device, Automerge.init()), restarted(server, first)];
    console.log(JSON.stringify({ before, after: sync(peers), device: peers[0].doc }));
  },
};
await bugs[process.argv[2]]();
