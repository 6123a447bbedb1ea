// The process around raft.mts: UDP between nodes, HTTP for clients, one file on the disk.
import { createSocket } from "node:dgram";
import * as fs from "node:fs";
import { createServer } from "node:http";
import { type Bug, Raft } from "./raft.mts";

const [id, dir, httpPort, bug, ...peers] = process.argv.slice(2);
const address = peers.map((p) => p.split(":"));
const [host, port] = address[+id];
const udp = createSocket("udp4").on("error", () => {}).bind(+port, host);
const sync = (path: string) => { const fd = fs.openSync(path, "r"); fs.fsyncSync(fd); fs.closeSync(fd); };
sync(dir);
const raft = new Raft(+id, peers.length, {
  send: (to, msg) => udp.send(JSON.stringify(msg), +address[to][1], address[to][0], () => {}),
  save(state) {
    try {
      fs.writeFileSync(`${dir}/new`, JSON.stringify(state)); sync(`${dir}/new`);
      fs.renameSync(`${dir}/new`, `${dir}/state`); sync(dir);
    } catch (error) { console.error(`cannot save: ${error}`); process.exit(1); }
  },
  load: () => (fs.existsSync(`${dir}/state`) ? JSON.parse(fs.readFileSync(`${dir}/state`, "utf8")) : undefined),
}, bug as Bug);
globalThis.faultline?.observe(() => ({ id: raft.id, term: raft.term, vote: raft.votedFor ?? undefined, isLeader: raft.role === "leader",
  commit: raft.commit, lastIndex: raft.last, termAt: (index: number) => raft.log[index]?.term }));
udp.on("message", (bytes) => raft.receive(JSON.parse(bytes.toString())));
createServer((request, response) => {
  const [, op, key, value] = request.url!.split("/").map(decodeURIComponent);
  if (op === "role") return response.end(raft.role);
  raft.submit(op === "put" ? { op, key, value } : { op: "get", key }).then(
    (out) => response.end(JSON.stringify(out ?? null)),
    (error) => response.writeHead(503).end(error.message));
}).listen(+httpPort, host);
