/*
 * The commands that write a data directory or a snapshot. Whenever one of them is stopped, a member either has all keys
 * or refuses to start, and the same command then completes the work.
 */

import { spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { freePorts } from "../../../../chaos/cluster/link/free-ports.ts";
import { run as etcdutl } from "../../../../chaos/ctl/etcdutl.ts";
import { startCore } from "../../../../chaos/member/bootstrap/core-start.ts";
import { openDataDirectory } from "../../../../chaos/member/bootstrap/data-directory.ts";
import { readFlags } from "../../../../chaos/member/flags/flags.ts";
import { openLog } from "../../../../chaos/member/log/log.ts";
import { StartError } from "../../../../chaos/member/start-error.ts";
import { emptyBytes } from "../../../../core/index.ts";
import { builtProgram } from "../../../kit/build.ts";
import { printedBy } from "../../../kit/printed.ts";
import { type Program, type RealCluster, startCluster } from "../../../kit/real-members.ts";
import { env, type Outcome, type WritingCommand } from "./file-steps.ts";

export const keyCount = 3;

export const faultline = (directory: string, args: readonly string[]) =>
  spawnSync(process.execPath, [builtProgram, ...args], { cwd: directory, encoding: "utf8", env });

function succeed(directory: string, args: readonly string[]): void {
  const { status, stderr } = faultline(directory, args);
  expect(status, stderr).toBe(0);
}

/** Runs a tool again in this process, which is faster. */
async function repeat(directory: string, args: readonly string[]): Promise<void> {
  const [tool, ...words] = args.map((word) => word.replace(/=(?=data$|log$)/, `=${directory}/`));
  if (tool !== "etcdutl") return succeed(directory, args);
  const { code, stderr } = await printedBy(() => etcdutl(words));
  expect(code, stderr).toBe(0);
}

/** A running member with some keys. Its directory has `snapshot.db`, and `restored` with the same content. */
export async function startSource(program: Program = "ours"): Promise<RealCluster> {
  const cluster = await startCluster(1, [], program);
  await cluster.ready();
  const etcdctl = ["etcdctl", `--endpoints=${cluster.endpoints}`, "--command-timeout=5m", "--dial-timeout=5m"];
  for (let key = 0; key < keyCount; key++) succeed(cluster.directory, [...etcdctl, "put", `${key}`, "v".repeat(9_000)]);
  succeed(cluster.directory, [...etcdctl, "snapshot", "save", "snapshot.db"]);
  succeed(cluster.directory, ["etcdutl", "snapshot", "restore", "snapshot.db", "--data-dir=restored"]);
  return cluster;
}

/** Opens the directory as a starting member does. Returns the number of its keys, or why it refuses to start. */
export async function keysOfMember(data: string, wal = ""): Promise<number | string> {
  const read = readFlags([`--data-dir=${data}`, `--wal-dir=${wal}`], {}, []);
  if (read.kind !== "start") throw new Error("the flags are refused");
  const log = openLog({ level: "fatal", outputs: ["stderr"] });
  const alone = { askPeers: async () => undefined, join: async () => ({ problem: "there is no cluster" }) };
  try {
    const directory = await openDataDirectory(read.flags, log, alone);
    try {
      startCore({ flags: read.flags, log, directory });
      let keys = 0;
      directory.backend.scanLent("key", { from: emptyBytes, to: undefined }, () => ++keys > 0);
      return keys;
    } finally {
      directory.backend.close();
      directory.lock.release();
    }
  } catch (error) {
    if (error instanceof StartError) return error.error;
    throw error;
  }
}

const entriesOf = (directory: string): string[] => (existsSync(directory) ? readdirSync(directory) : []);

/** A command that ends by itself succeeds, or says that the disk is full. */
function expectEnd({ fault, code, errors }: Outcome): void {
  if (fault === undefined) expect(code).toBe(0);
  if (fault !== "a full disk" || code === 0) return;
  expect(code).not.toBeNull();
  expect(errors).toMatch(/no space left on device/i);
}

/** A command that writes `data`, and `log` if its arguments name that. */
function creating(args: readonly string[], prepare: (directory: string) => void = () => {}): WritingCommand {
  const hasLog = args.some((word) => word.endsWith("wal-dir=log"));
  return {
    prepare(directory) {
      prepare(directory);
      return args;
    },
    async check(directory, outcome) {
      expectEnd(outcome);
      const [data, log] = [join(directory, "data"), hasLog ? join(directory, "log") : ""];
      const found = entriesOf(data).length === 0 ? undefined : await keysOfMember(data, log);
      if (found === keyCount) return;
      expect(outcome.code).not.toBe(0);
      if (found !== undefined) expect(found).toMatch(/was interrupted|of a stock etcd/);
      if (outcome.fault === "a full disk" && !args.includes("convert")) expect(entriesOf(directory)).toEqual([]);
      await repeat(directory, args);
      expect(await keysOfMember(data, log)).toBe(keyCount);
    },
  };
}

export const restoring = ({ directory }: RealCluster, flags: readonly string[]): WritingCommand =>
  creating(["etcdutl", "snapshot", "restore", join(directory, "snapshot.db"), "--data-dir=data", ...flags]);

export const backingUp = ({ directory }: RealCluster, flags: readonly string[]): WritingCommand =>
  creating(["etcdctl", "backup", `--data-dir=${join(directory, "restored")}`, "--backup-dir=data", ...flags]);

/** @param stock the data directory of a stopped etcd */
export function converting(stock: string, flags: readonly string[]): WritingCommand {
  return creating(["etcdutl", "convert", "--data-dir=data", ...flags], (directory) => {
    const log = join(directory, flags.length > 0 ? "log" : "data/member/wal");
    cpSync(join(stock, "member", "snap"), join(directory, "data", "member", "snap"), { recursive: true });
    mkdirSync(log);
    // etcd preallocates 64 MB for a segment.
    for (const name of readdirSync(join(stock, "member", "wal")).filter((each) => each.endsWith(".wal")))
      writeFileSync(join(log, name), readFileSync(join(stock, "member", "wal", name)).subarray(0, 100_000));
  });
}

export const defragmenting = (source: RealCluster): WritingCommand => ({
  prepare(directory) {
    cpSync(join(source.directory, "restored"), join(directory, "data"), { recursive: true });
    return ["etcdutl", "defrag", "--data-dir=data"];
  },
  async check(directory, outcome) {
    expectEnd(outcome);
    expect(await keysOfMember(join(directory, "data"))).toBe(keyCount);
  },
});

export const saving = ({ endpoints }: RealCluster): WritingCommand => ({
  prepare(directory) {
    writeFileSync(join(directory, "backup.db"), "earlier");
    return ["etcdctl", `--endpoints=${endpoints}`, "--dial-timeout=5m", "snapshot", "save", "backup.db"];
  },
  check(directory, outcome) {
    expectEnd(outcome);
    if (outcome.fault !== "a kill") expect(entriesOf(directory)).toEqual(["backup.db"]);
    if (outcome.code !== 0 && readFileSync(join(directory, "backup.db"), "latin1") === "earlier") return;
    succeed(directory, ["etcdutl", "snapshot", "restore", "backup.db"]);
  },
});

export async function startingFirst(): Promise<WritingCommand> {
  const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const urls = [`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`, `--listen-peer-urls=${peer}`];
  return {
    prepare: () => ["etcd", "--data-dir=data", ...urls],
    endsAt: /ready to serve client requests/,
    async check(directory, { errors }) {
      expect(errors).not.toContain("aside");
      expect(await keysOfMember(join(directory, "data"))).toBe(0);
    },
  };
}
