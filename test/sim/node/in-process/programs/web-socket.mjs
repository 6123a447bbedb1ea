import { once } from "node:events";
import { WebSocketServer } from "ws";

const server = new WebSocketServer({ host: "127.0.0.1", port: 0 });
server.on("connection", (peer) => peer.on("message", (bytes, binary) => peer.send(bytes, { binary })).ping());
await once(server, "listening");
console.log(typeof WebSocket);
const socket = Object.assign(new WebSocket(`ws://127.0.0.1:${server.address().port}`, "own"), { binaryType: "arraybuffer" });
await once(socket, "open");
for (const sent of ["", "text", "ä".repeat(100), new Uint8Array(70_000).fill(7), new Blob(["blob"])]) {
  socket.send(sent);
  const bytes = Buffer.from((await once(socket, "message"))[0].data);
  console.log(bytes.length, bytes.subarray(-4));
}
socket.close(1000, "done");
const [{ code, wasClean }] = await once(socket, "close");
console.log(socket.protocol, code, wasClean, socket.readyState === WebSocket.CLOSED);
server.close();
