import { once } from "node:events";
import net from "node:net";

const closed = (socket) => new Promise((done) => socket.once("close", done));
const show = ({ message, code, errno, syscall }) => [message.replace(/:\d+/, ""), code, errno, syscall].join();
async function connection(title, options, use) {
  const server = net.createServer(options).listen(0, "127.0.0.1");
  await once(server, "listening");
  const client = net.connect({ host: "127.0.0.1", port: server.address().port, ...options });
  const [[peer]] = await Promise.all([once(server, "connection"), once(client, "connect")]);
  const logs = [client, peer].map((socket) => {
    const log = [];
    for (const name of ["end", "finish", "drain", "timeout", "close"]) socket.on(name, (it = "") => log.push(name + it));
    socket.on("error", (error) => log.push(show(error)));
    return log;
  });
  await Promise.all([closed(client), closed(peer), use(client, peer, server)]);
  await closed(server.close());
  console.log(title, JSON.stringify(logs), client.bytesRead, client.bytesWritten);
}

await connection("echo", {}, async (client, peer, server) => {
  console.log(client.readyState, peer.remoteAddress, peer.remoteFamily, peer.remotePort === client.localPort);
  console.log(show((await once(net.createServer().listen(server.address().port, "127.0.0.1"), "error"))[0]));
  peer.pipe(peer);
  client.cork();
  client.write("é");
  client.write("41", "hex");
  client.write(Buffer.from("b"));
  client.uncork();
  console.log(String(await once(client, "data")));
  client.end();
});
await connection("half-closed", { allowHalfOpen: true }, async (client, peer) => {
  client.end("question");
  await once(peer.resume(), "end");
  console.log(peer.readyState, client.readyState);
  peer.end("answer");
  console.log(String(await once(client, "data")));
});
await connection("write after the end", {}, async (client, peer) => {
  peer.end();
  await closed(client);
  client.write("late", (error) => console.log(error.code));
});
await connection("reset", {}, (client) => client.resetAndDestroy());
await connection("broken pipe", { allowHalfOpen: true }, async (client, peer) => {
  peer.destroy();
  await once(client, "end");
  client.write("a", () => setTimeout(() => client.write("b"), 50));
});
await connection("idle", {}, (client) => client.setTimeout(20, () => client.destroy()));
await connection("back pressure", {}, async (client, peer) => {
  console.log(client.write(Buffer.alloc(40e6)));
  await new Promise((done) => setTimeout(done, 50));
  console.log(client.writableLength, peer.bytesRead < 1e6);
  peer.resume();
  await once(client, "drain");
  client.end();
  await once(peer, "end");
  console.log(peer.bytesRead);
});

const server = net.createServer((socket) => socket.end("again")).listen(0, "127.0.0.1");
await once(server, "listening");
const { port } = server.address();
await closed(server.close());
const socket = net.connect(port, "127.0.0.1").on("error", (error) => console.log(show(error)));
console.log(socket.connecting, await closed(socket));
console.log((await new Promise((done) => net.connect(port, "127.0.0.1").on("error", () => {}).write("early", done))).code);
await once(server.listen(port, "127.0.0.1").unref(), "listening");
console.log(String(await once(socket.connect({ port, host: "localhost", family: 4 }), "data")));
try { net.connect(70_000).destroy(); } catch (error) { console.log(error.code); }
try { new net.Socket().setTimeout("5"); } catch (error) { console.log(error.code); }
