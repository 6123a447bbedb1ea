// The process around raft.mts without HTTP: clients send lines over TCP. With "append", it saves only the changes.
import { createSocket } from "node:dgram";
import * as fs from "node:fs";
import { createServer } from "node:net";
import { type Bug, Raft, type Saved } from "./raft.mts";

const [id, dir, clientPort, bug, disk, ...peers] = process.argv.slice(2);
const address = peers.map((p) => p.split(":"));
const [host, port] = address[+id];
const udp = createSocket("udp4").on("error", () => {}).bind(+port, host);
const sync = (path: string) => { const fd = fs.openSync(path, "r"); fs.fsyncSync(fd); fs.closeSync(fd); };
const orExit = (work: () => void) => { try { work(); } catch (error) { console.error(`cannot save: ${error}`); process.exit(1); } };
function rewrite(state: Saved) {
  fs.writeFileSync(`${dir}/new`, `${JSON.stringify({ ...state, from: 0 })}\n`); sync(`${dir}/new`);
  fs.renameSync(`${dir}/new`, `${dir}/state`); sync(dir);
}
const state: Saved = { term: 0, votedFor: null, log: [{ term: 0, cmd: { op: "noop" } }] };
const lines = fs.existsSync(`${dir}/state`) ? fs.readFileSync(`${dir}/state`, "utf8").split("\n").slice(0, -1) : [];
for (const line of lines) {
  let record;
  try { record = JSON.parse(line); } catch { break; }
  state.term = record.term; state.votedFor = record.votedFor;
  state.log.length = record.from; state.log.push(...record.log);
}
orExit(() => rewrite(state));
const saved = [...state.log];
const fd = fs.openSync(`${dir}/state`, "a");
function append({ term, votedFor, log }: Saved) {
  let from = Math.min(saved.length, log.length);
  while (saved[from - 1] !== log[from - 1]) from--;
  saved.length = from; saved.push(...log.slice(from));
  fs.appendFileSync(`${dir}/state`, `${JSON.stringify({ term, votedFor, from, log: log.slice(from) })}\n`); fs.fsyncSync(fd);
}
const raft = new Raft(+id, peers.length, {
  send: (to, msg) => udp.send(JSON.stringify(msg), +address[to][1], address[to][0], () => {}),
  save: (state) => orExit(() => (disk === "append" ? append : rewrite)(state)),
  load: () => state,
}, bug as Bug);
globalThis.faultline?.observe(() => ({ id: raft.id, term: raft.term, vote: raft.votedFor ?? undefined, isLeader: raft.role === "leader",
  commit: raft.commit, lastIndex: raft.last, termAt: (index: number) => raft.log[index]?.term }));
udp.on("message", (bytes) => raft.receive(JSON.parse(bytes.toString())));
createServer((socket) => {
  let text = "";
  const answer = (value: object) => socket.write(`${JSON.stringify(value)}\n`);
  socket.setEncoding("utf8").on("error", () => {}).on("data", (bytes) => {
    text += bytes;
    if (!text.endsWith("\n")) return;
    const cmd = JSON.parse(text); text = "";
    if (cmd.op === "role") return answer({ out: raft.role });
    raft.submit(cmd).then((out) => answer({ out }), (error) => answer({ error: error.message }));
  });
}).listen(+clientPort, host);
