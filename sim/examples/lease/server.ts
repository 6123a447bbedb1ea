// A lock service. Each grant is a lease with a fencing token, and only its holder may write the value behind the lock.
// It is an ordinary program, which imports nothing of Faultline.
import * as fs from "node:fs";
import { createServer } from "node:http";

type Lock = { token: number; value: number | null };

const [directory = "", host, port, leaseMs, restart] = process.argv.slice(2);
const folder = fs.openSync(directory, "r");
// An earlier process may have been killed before its last sync.
fs.fsyncSync(folder);

function load(key: string): Lock {
  const path = `${directory}/${key}.json`;
  return fs.existsSync(path) ? JSON.parse(fs.readFileSync(path, "utf8")) : { token: 0, value: null };
}

function save(key: string, lock: Lock): void {
  try {
    fs.writeFileSync(`${directory}/draft`, JSON.stringify(lock), { flush: true });
    fs.renameSync(`${directory}/draft`, `${directory}/${key}.json`);
    fs.fsyncSync(folder);
  } catch (error) {
    console.error(`cannot save: ${error}`);
    process.exit(1);
  }
}

// The monotonic clock never jumps, but its times mean nothing to the next process. So a lease of an earlier process
// blocks the lock for a whole lease after the start.
const startedAt = performance.now();
const grantedAt = new Map<string, number>();
const mayBeHeld = (key: string) => performance.now() - (grantedAt.get(key) ?? startedAt) < Number(leaseMs);

function acquire(key: string): number | null {
  const { token, value } = load(key);
  if (token > 0 && mayBeHeld(key)) return null;
  save(key, { token: token + 1, value });
  grantedAt.set(key, performance.now());
  return token + 1;
}

function write(key: string, token: number, value: number): boolean {
  // The bug of restart=renews: the holder of such a lease may write again, although its lease may have ended long ago.
  const isHeld = mayBeHeld(key) && (grantedAt.has(key) || restart === "renews");
  if (!isHeld || token !== load(key).token) return false;
  save(key, { token, value });
  return true;
}

function answer([, call, key = "", token, value]: string[]) {
  if (call === "acquire") return acquire(key);
  return call === "write" ? write(key, Number(token), Number(value)) : load(key).value;
}

createServer(({ url = "" }, response) => response.end(JSON.stringify(answer(url.split("/"))))).listen(
  Number(port),
  host,
);
