// n1 keeps the keys, and the other nodes pass each call on to it. The mode adds one mistake, mostly after a restart.
import { fork } from "node:child_process";
import { createSocket } from "node:dgram";
import fs from "node:fs";
import { connect, createServer } from "node:net";

const [mode, directory, host, port, first] = process.argv.slice(2);
const mistakes = {
  child: () => fork("true"),
  crash: () => undefined.field,
  late: () => Object.assign(Map.prototype, { shared: 1 }),
  loop: async () => { for (;;) await null; },
  handler: () => process.getBuiltinModule("http").createServer(() => { for (;;); }).listen(80, host, () => fetch(`http://${host}`)),
  frames() {
    const http2 = process.getBuiltinModule("http2");
    http2.createServer().listen(80, host);
    const stream = http2.connect(`http://${host}`).request({ ":method": "POST" });
    const write = () => stream.write("", write);
    write();
  },
  ticks: () => process.nextTick(mistakes.ticks),
  output: () => { for (;;) console.log("again"); },
  storm() {
    const send = () => udp.send("again", 9, host);
    const udp = createSocket("udp4").on("message", send).on("message", send).bind(9, host, send);
  },
};
const hasRestarted = fs.existsSync(`${directory}/started`);
if (hasRestarted) setTimeout(() => mistakes[mode]?.(), 10);
fs.writeFileSync(`${directory}/started`, "", { flush: true });

const folder = fs.openSync(directory, "r");
let [reads, writes] = [0, 0];
function answer([key, value]) {
  for (let count = key === "open" ? 20 : 0; count > 0; count--) {
    const opened = fs.openSync(`${directory}/started`, "r");
    if (mode === "opens-and-closes") fs.closeSync(opened);
  }
  const path = `${directory}/key-${encodeURIComponent(key)}`;
  if (value === undefined && fs.existsSync(path) && (mode === "numbers" || (mode === "late-number" && hasRestarted && ++reads === 1))) return 7;
  if (value === undefined && fs.existsSync(path) && mode === "torn" && hasRestarted && ++reads === 1) return "torn";
  if (value !== undefined && mode === "drops" && ++writes % 20 === 0) return null;
  if (value === undefined) return fs.existsSync(path) ? fs.readFileSync(path, "utf8") : null;
  fs.writeFileSync(`${directory}/draft`, value, { flush: mode !== "unsynced" });
  fs.renameSync(`${directory}/draft`, path);
  if (mode !== "unsynced") fs.fsyncSync(folder);
  return null;
}

const cut = (text) => (mode === "cut" && hasRestarted && text.startsWith('"') && ++reads === 1 ? text.slice(0, -1) : text);

createServer({ allowHalfOpen: true }, (socket) => {
  let text = "";
  socket.on("error", () => {});
  if (host === first) {
    socket.setEncoding("utf8").on("data", (bytes) => (text += bytes)).on("end", () => socket.end(text.endsWith("]") ? cut(JSON.stringify(answer(JSON.parse(text)))) : ""));
    return;
  }
  const next = connect({ port, host: first, timeout: 300 }).on("error", () => socket.destroy());
  socket.pipe(next.on("timeout", () => next.destroy(new Error("no answer")))).pipe(socket);
}).listen(port, host);
