// Adds items to a shared document, and acknowledges each when the server has.
import { promisify } from "node:util";
import ReconnectingWebSocket from "reconnecting-websocket";
import WebSocket from "ws";
import { serve } from "../http.mjs";

const { SERVER, RELEASE } = process.env;
const { default: client } = await import(`sharedb-${RELEASE}/lib/client/index.js`);
// ws reports the close of a socket that is still connecting as an error, after its listeners are gone.
class Socket extends WebSocket {
  constructor(url) {
    super(url);
    this.on("error", () => undefined);
  }
}
const delays = { minReconnectionDelay: 200, maxReconnectionDelay: 2_000 };
const socket = new ReconnectingWebSocket(`ws://${SERVER}`, [], { WebSocket: Socket, maxEnqueuedMessages: 0, ...delays });
const doc = new client.Connection(socket).get("lists", "all");
await promisify(doc.subscribe).call(doc);

serve({
  append: (key, item) => promisify(doc.submitOp).call(doc, [{ p: [doc.data.length], li: { key, item } }]),
  readAll: (key) => doc.data.filter((it) => it.key === key).map(({ item }) => item),
});
