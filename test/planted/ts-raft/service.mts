// The process around requests.mts: lines over TCP for clients, UDP between nodes, and a log of lines on the disk.
// service-store.mts lists its bugs.
import { createSocket } from "node:dgram";
import * as fs from "node:fs";
import { createServer } from "node:net";
import type { Saved } from "./raft.mts";
import { Requests } from "./requests.mts";

const [id, dir, clientPort, bug, ...peers] = process.argv.slice(2);
const address = peers.map((p) => p.split(":"));
const [host, port] = address[+id];
const udp = createSocket("udp4").on("error", () => {}).bind(+port, host);
const orExit = <T,>(work: () => T): T => { try { return work(); } catch (error) { console.error(`cannot save: ${error}`); process.exit(1); } };

const state: Saved = { term: 0, votedFor: null, log: [{ term: 0, cmd: { op: "noop" } }] };
let savedAtMs = 0;
const fd = orExit(() => {
  const text = fs.existsSync(`${dir}/log`) ? fs.readFileSync(`${dir}/log`, "utf8") : "";
  let intact = "";
  for (const line of text.split("\n").slice(0, -1)) {
    let record;
    try { record = JSON.parse(line); } catch { break; }
    state.term = record.term; state.votedFor = record.votedFor; savedAtMs = Math.max(savedAtMs, record.atMs);
    state.log.length = record.from; state.log.push(...record.log);
    intact += `${line}\n`;
  }
  if (intact !== text) console.log("the log has a torn record");
  // After a failed sync, only a new file is certain to reach the disk.
  fs.writeFileSync(`${dir}/new`, bug === "torn" ? text : intact, { flush: true });
  fs.renameSync(`${dir}/new`, `${dir}/log`);
  fs.fsyncSync(fs.openSync(dir, "r"));
  return fs.openSync(`${dir}/log`, "a");
});
const saved = [...state.log];
function save({ term, votedFor, log }: Saved) {
  let from = Math.min(saved.length, log.length);
  while (saved[from - 1] !== log[from - 1]) from--;
  saved.length = from; saved.push(...log.slice(from));
  savedAtMs = Math.max(savedAtMs, Date.now());
  fs.appendFileSync(fd, `${JSON.stringify({ term, votedFor, atMs: savedAtMs, from, log: log.slice(from) })}\n`); fs.fsyncSync(fd);
}
const raft = new Requests(+id, peers.length, {
  send: (to, msg) => udp.send(JSON.stringify(msg), +address[to][1], address[to][0], () => {}),
  save: (state) => orExit(() => save(state)),
  load: () => state,
}, "none");
if (bug === "repeat") raft.lastSearched = () => raft.commit;
if (bug === "twice") raft.lastSearched = () => 0;
udp.on("message", (bytes) => raft.receive(JSON.parse(bytes.toString())));

createServer((socket) => {
  let text = "";
  const answer = (value: object) => socket.write(`${JSON.stringify(value)}\n`);
  if (bug !== "chunks") socket.setEncoding("utf8");
  socket.on("error", () => {}).on("data", (chunk) => {
    text += chunk;
    if (!text.endsWith("\n")) return;
    if (bug === "ascii" && /\P{ASCII}/u.test(text)) return (text = ""), answer({ error: "the request is not ASCII" });
    const { sentAtMs, ...command } = JSON.parse(text); text = "";
    if (command.op === "role") return answer({ out: raft.role });
    if (bug === "skew" && Math.abs(Date.now() - sentAtMs) > 900_000) return answer({ error: "the clocks differ" });
    if (bug === "clock" && Date.now() < savedAtMs - 10_000) return answer({ error: "the clock has moved backwards" });
    raft.request(command).then((out) => answer({ out }), (error) => answer({ error: error.message }));
  });
}).listen(+clientPort, host);
