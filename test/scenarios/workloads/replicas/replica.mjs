/*
 * One replica of a data type that merges. It takes writes while it is offline, and sends each peer its own updates, and all
 * updates after a new connection. It syncs the updates of others only with its next write, so a restart can forget them.
 */
import * as fs from "node:fs";
import { connect, createServer } from "node:net";
import { createInterface } from "node:readline";

const [flaw, directory, port, host, ...peers] = process.argv.slice(2);

/**
 * @param {{ apply(update: string): void, calls: Record<string, (...args: never[]) => { update?: string, result?: unknown }> }} type
 * a call returns its update, which the replica then applies
 */
export function serve({ apply, calls }) {
  const path = `${directory}/updates`;
  const known = new Set();
  const learn = (update) => {
    apply(update);
    known.add(update);
  };
  const linesOf = (updates) => updates.map((update) => `${JSON.stringify([update])}\n`).join("");
  for (const line of fs.existsSync(path) ? fs.readFileSync(path, "utf8").split("\n").slice(0, -1) : []) {
    // A power loss can tear the last write.
    if (!/^\["[^\p{Cc}\uFFFD]*"\]$/u.test(line)) break;
    learn(JSON.parse(line)[0]);
  }
  const file = fs.openSync(`${path}.new`, "w");
  fs.writeFileSync(file, linesOf([...known]));
  fs.fsyncSync(file);
  fs.renameSync(`${path}.new`, path);
  fs.fsyncSync(fs.openSync(directory, "r"));
  let stored = known.size;

  const links = new Set();
  function dial(peer, isFirst) {
    const socket = connect(Number(port), peer).setNoDelay();
    let [missed, wasUp] = [0, false];
    const timer = setInterval(() => (++missed > 3 ? socket.destroy() : links.has(socket) && socket.write("[]\n")), 300);
    socket.on("connect", () => {
      wasUp = true;
      links.add(socket);
      if (isFirst || flaw !== "no-resync") socket.write(linesOf([...known]));
    });
    socket.on("data", () => {
      missed = 0;
    });
    socket.on("error", () => socket.destroy());
    socket.on("close", () => {
      links.delete(socket);
      clearInterval(timer);
      setTimeout(dial, 100, peer, isFirst && !wasUp);
    });
  }
  for (const peer of peers) dial(peer, true);

  function answer({ name, args }) {
    const { update, result = null } = calls[name](...args);
    if (update === undefined) return result;
    learn(update);
    fs.writeFileSync(file, linesOf([...known].slice(stored)));
    if (flaw !== "no-sync") fs.fsyncSync(file);
    stored = known.size;
    if (flaw !== "no-sync") for (const socket of links) socket.write(linesOf([update]));
    else setTimeout(() => links.forEach((socket) => void socket.write(linesOf([update]))), 50);
    return result;
  }

  createServer((socket) => {
    const close = () => socket.destroy();
    socket.setNoDelay().setTimeout(5_000, close).on("error", close);
    const lines = createInterface({ input: socket }).on("error", close);
    lines.on("line", (line) => {
      // A broken connection can end in the middle of a line.
      if (!/^\[(?:".*[^\\]")?\]$|^\{.*\]\}$/.test(line)) return;
      const message = JSON.parse(line);
      if (!Array.isArray(message)) socket.end(JSON.stringify([answer(message)]));
      else if (message.length === 0) socket.write("\n");
      else if (!known.has(message[0])) learn(message[0]);
    });
  }).listen(Number(port), host);
}
