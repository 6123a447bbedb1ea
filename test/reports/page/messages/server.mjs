// A register that pushes each write to its peers over WebSockets. Its bug: it acknowledges the write before they have it.
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { WebSocketServer } from "ws";

const [host, port, token, ...peers] = process.argv.slice(2);
const values = new Map();

const server = createServer(async (request, response) => {
  const key = request.url.slice(1);
  if (request.method === "PUT") {
    values.set(key, await text(request));
    broadcast({ type: "copy", key, value: values.get(key), token });
  }
  response.end(values.get(key) ?? "");
}).listen(Number(port), host);
const followers = new WebSocketServer({ server });
followers.on("connection", (socket) => socket.on("error", console.error));

function broadcast(message) {
  for (const follower of followers.clients) follower.send(JSON.stringify(message));
}
setInterval(() => broadcast({ type: "beat", at: Date.now() }), 20);

function follow(peer) {
  const socket = new WebSocket(`ws://${peer}/feed`);
  socket.onclose = () => setTimeout(follow, 20, peer);
  socket.onmessage = ({ data }) => {
    const { type, key, value } = JSON.parse(data);
    if (type !== "copy") return;
    values.set(key, value);
    socket.send(JSON.stringify({ type: "copied", key, value, token }));
  };
}
peers.forEach(follow);
