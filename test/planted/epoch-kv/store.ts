/*
 * Describes the key-value service of this folder. `--target ./store.ts:bug=NAME` switches one of its bugs on.
 */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setting, store } from "faultline";
import { connect, decode, encode } from "../line-client.ts";

const bug = setting("bug", "none");

/** Returns the path of the program. Each version of the sources is compiled once. */
function compiled(): string {
  const cwd = import.meta.dirname;
  const sources = readdirSync(cwd).filter((name) => name.endsWith(".c"));
  const hash = createHash("sha256");
  for (const name of ["node.h", ...sources]) hash.update(readFileSync(join(cwd, name)));
  const folder = join(tmpdir(), `faultline-epoch-kv-${hash.digest("hex").slice(0, 16)}`);
  const program = join(folder, "epoch-kv");
  if (existsSync(program)) return program;
  mkdirSync(folder, { recursive: true });
  const staging = mkdtempSync(join(folder, "build-"));
  execFileSync("cc", ["-Og", "-static", "-pthread", "-o", join(staging, "epoch-kv"), ...sources], { cwd });
  renameSync(join(staging, "epoch-kv"), program);
  rmSync(staging, { recursive: true });
  return program;
}

export default store({
  nodes: 3,
  ports: ["client", "peer"],
  promises: ["linearizable-writes", "linearizable-reads", "durable"],
  failoverMs: 1_000,
  limits: { valueBytesMax: 100_000 },

  start: ({ id, ports, directory }, nodes) => [
    ...[compiled(), bug, id, directory, ports.client],
    ...nodes.flatMap((node) => [node.host, node.ports.peer]),
  ],

  connect: ({ host, ports }) => connect(host, ports.client),
  close: (client) => void client.socket.destroy(),
  isLeader: async (client) => (await client.call("leads")) === "true",
  isNotDone: (error) => error.message === "not-done",

  read: async (client, key) => decode(await client.call("get", encode(key))),
  write: (client, key, value) => client.call("set", encode(key), encode(value)),
  remove: (client, key) => client.call("set", encode(key), encode(undefined)),
  compareAndSet: async (client, key, expected, value) =>
    (await client.call("set", encode(key), encode(value), encode(expected))) === "true",

  operations: { compact: (client) => client.call("compact") },
});
