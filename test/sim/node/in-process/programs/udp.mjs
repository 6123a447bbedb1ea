import dgram from "node:dgram";
import { once } from "node:events";

const bound = (port) => dgram.createSocket("udp4").bind(port, "127.0.0.1");
const server = bound(0);
const client = new dgram.Socket("udp4").bind(0, "127.0.0.1");
await once(server, "listening");
const { port } = server.address();
for (const message of [["a", Buffer.from("b")], ""]) {
  client.send(message, port, "localhost", console.log);
  const [bytes, from] = await once(server, "message");
  console.log(bytes, { ...from, port: from.port === client.address().port });
}
console.log((await once(bound(port), "error"))[0].code);
console.log((await new Promise((done) => client.send(Buffer.alloc(70_000), port, "127.0.0.1", done))).code);
await new Promise((done) => client.connect(port, "127.0.0.1", done));
client.send("connected");
console.log(String((await once(server, "message"))[0]), client.remoteAddress().port === port);
await once(server.close(), "close");
client.send("refused");
console.log((await once(client, "error"))[0].message);
try { server.close(); } catch (error) { console.log(error.code); }
client.unref();
