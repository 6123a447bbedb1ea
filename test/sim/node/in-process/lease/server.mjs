// n1 grants a lease to one of the other nodes at a time, and answers the clients. The mode adds one mistake.
import { randomUUID } from "node:crypto";
import { createSocket } from "node:dgram";
import fs from "node:fs";
import { createServer } from "node:net";

const [mode, shows, directory, host, port, first] = process.argv.slice(2);
const leaseMs = 400;
const udp = createSocket("udp4").on("error", () => {});
const send = (message, to) => udp.send(JSON.stringify(message), port, to);
const values = new Map();
let [epoch, untilMs] = [0, 0];

function grant() {
  const path = `${directory}/epoch`;
  const hasRestarted = fs.existsSync(path);
  if (hasRestarted && mode !== "forgets") epoch = Number(fs.readFileSync(path, "utf8"));
  // A lease from before the restart may still be valid.
  if (hasRestarted && mode !== "impatient") untilMs = performance.now() + leaseMs;
  let holder;
  udp.on("message", (bytes, { address }) => {
    if (address !== holder && performance.now() < untilMs) return;
    if (address !== holder) {
      fs.writeFileSync(`${directory}/draft`, String(++epoch), { flush: true });
      fs.renameSync(`${directory}/draft`, path);
      const folder = fs.openSync(directory, "r");
      fs.fsyncSync(folder);
      fs.closeSync(folder);
    }
    [holder, untilMs] = [address, performance.now() + leaseMs];
    send({ epoch, askedMs: JSON.parse(bytes) }, address);
  });
}

function ask() {
  setInterval(() => send(performance.now(), first), process.env.HOSTNAME === "n2" ? 70 : 100);
  udp.on("message", (bytes) => {
    const granted = JSON.parse(bytes);
    [epoch, untilMs] = [granted.epoch, granted.askedMs + 0.9 * leaseMs];
  });
}

const failed = (message) => JSON.stringify({ antithesis_assert: { assert_type: "always", message, condition: false } });
const file = process.env.ANTITHESIS_SDK_LOCAL_OUTPUT;
if (mode === "asserts" && host === first) {
  fs.appendFileSync(file, `${failed("at once")}\n`, { flush: true });
  await fs.promises.appendFile(file, `${failed("with a promise")}\n`);
  fs.mkdirSync(process.env.ANTITHESIS_OUTPUT_DIR, { recursive: true });
  const stream = fs.createWriteStream(`${process.env.ANTITHESIS_OUTPUT_DIR}/sdk.jsonl`, { flags: "a" });
  stream.write(failed("in pieces").slice(0, 30), () => stream.write(failed("in pieces").slice(30)));
  console.log('faultline: assertion {"condition":false,"details":"","file":"a","kind":"Always","line":1,"message":"in the log"}');
}

const state = () => ({ holds: host !== first && performance.now() < untilMs, epoch });
const wrongStates = {
  throws: () => state().lease.until,
  random: () => Math.random(),
  id: () => randomUUID(),
  prints: () => console.log("hello"),
  async: async () => state(),
  empty: () => undefined,
  loops() { for (;;); },
};
// For the promise raft, n1 poses as a sole voter whose term is the epoch.
const asRaft = () => ({ id: 1, term: epoch, vote: 1, isLeader: epoch > 0, commit: 0, lastIndex: 0, termAt() {}, voters: [1] });
if (shows === "raft") host === first && globalThis.faultline?.observe(asRaft);
else if (mode !== "silent" && mode !== "unobserved") globalThis.faultline?.observe(wrongStates[mode] ?? state);

udp.bind(port, host, host === first ? grant : ask);
createServer({ allowHalfOpen: true }, (socket) => {
  let text = "";
  socket.on("error", () => {}).setEncoding("utf8").on("data", (bytes) => (text += bytes));
  socket.on("end", () => {
    const [key, value] = text.endsWith("]") ? JSON.parse(text) : [];
    if (value !== undefined) values.set(key, value);
    socket.end(JSON.stringify(values.get(key) ?? null));
  });
}).listen(port, host);
