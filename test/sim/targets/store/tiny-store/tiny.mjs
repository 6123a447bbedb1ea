/*
 * The store file of main.go. The setting `server` plants a mistake in the server, and `client` one in this file.
 */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { opendir } from "node:fs/promises";
import { connect } from "node:net";
import { setting, store } from "faultline";

const resources = ["goroutine-leak", "file-leak", "socket-leak", "memory-leak", "timers", "pool", "garbage", "cache"];
const growths = ["second-leak", "goroutine-leak+second-leak", "open-files", "pool+watchdog", "copy-leak", "expiry", "large-pool"];
const failures = ["port-error", "index-error", "recovers", "gives-up", "waits"];
const ends = ["nil-at-sigterm", "error-at-sigterm", "nil-at-disconnect", "log-file", "drains", "loops", "reports"];
const server = setting("server", ["correct", "no-sync", "deadlock", "deaf", "exec", ...resources, ...growths, ...failures, ...ends]);
const varies = setting("varies", ["nothing", "flaw", "failover"]);
const flaw = varies === "nothing" ? server : setting("flaw", ["correct", "no-sync"], { varies: true });
const stopMs = Number(setting("stopMs", ["0", "15000"])) || undefined;
const client = setting("client", ["correct", "mute", "typo", "real-file", "global-counter"]);

async function ask(socket, line) {
  if (!socket.writable) throw new Error("the connection is closed");
  if (client === "real-file") await opendir("/");
  if (client === "global-counter") globalThis.tinyCalls = (globalThis.tinyCalls ?? 0) + 1;
  socket.write(`${line} ${globalThis.tinyCalls ?? Math.random()}\n`);
  return new Promise((resolve, reject) => {
    let answer = Buffer.of();
    socket.once("close", reject).on("data", function take(chunk) {
      answer = Buffer.concat([answer, chunk]);
      if (!answer.includes("\n")) return;
      socket.off("close", reject).off("data", take);
      resolve(String(answer).trim() || undefined);
    });
  });
}

export default store({
  go: { tiny: "." },
  nodes: 1,
  ports: ["client"],
  promises: ["linearizable-writes", "linearizable-reads", "durable"],
  failoverMs: varies === "failover" && flaw === "no-sync" ? 300 : 200,
  logs: ["*.log"],
  // Low limits keep the runs with a leak short.
  limits: {
    stopMs,
    ...(server !== "large-pool" && { goroutines: 40, descriptors: 5, memoryMb: server === "cache" ? 10 : 1 }),
  },
  prepare: ({ host, ports, directory }) => writeFileSync(`${directory}/config`, `${host}:${ports.client} ${directory}/log`),
  start: ({ directory }) => ["env", `FLAW=${flaw}`, "tiny", `${directory}/config`],
  async connect({ host, ports }) {
    const socket = connect(ports.client, host);
    await once(socket, "connect");
    return socket;
  },
  close: (socket) => socket.destroy(),
  read: (socket, key) => (client === "typo" ? socket.get(key) : ask(socket, `get ${key}`)),
  write: (socket, key, value) => client === "mute" || ask(socket, `put ${key} ${value}`),
});
