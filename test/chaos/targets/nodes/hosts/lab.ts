/*
 * The emulated machines of lab.sh. Their addresses exist only in its network namespace, so a test's own process never
 * opens a connection. Each client runs through `lab.sh run`, which refuses to start without that namespace.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, beforeEach, expect } from "vitest";
import { programNamed } from "../../../../../chaos/cluster/programs.ts";

export interface Output {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** It only ends a test that hangs. */
export const labMsMax = 30 * 60_000;
export const machines = [1, 2, 3];

const keptFolder = process.env["FAULTLINE_LAB"];
export const labFolder = resolve(keptFolder ?? join(tmpdir(), `faultline-lab-${process.pid}`));

/** @throws in CI, which must run every test */
export function whyNoLab(): string | undefined {
  const tools = ["qemu-system-x86_64", "qemu-img", "debootstrap", "mke2fs", "ip", "ssh", "openssl", "socat", "etcdctl"];
  const missing = tools.find((name) => programNamed(name) === undefined);
  const reason =
    process.getuid?.() === 0 && process.arch === "x64"
      ? missing && `${missing} is not installed (see the Debian packages in test/README.md)`
      : "the emulated hosts need root on x86-64";
  if (reason !== undefined && process.env["CI"] === "true") throw new Error(reason);
  return reason;
}

/** Makes and boots the machines for the present suite. It reuses a disk and running machines, and then leaves them. */
export function useLab(count = machines.length, processors = 1): void {
  let wasUp = true;
  beforeAll(takeTurn, 5 * labMsMax);
  beforeAll(async () => {
    const upCount = machines.filter((machine) => existsSync(join(labFolder, `n${machine}.pid`))).length;
    if (upCount >= count) return;
    if (upCount > 0) throw new Error(`${labFolder} has only ${upCount} of ${count} machines up: run lab.sh down`);
    if (!existsSync(join(labFolder, "disk"))) await lab("make");
    wasUp = false;
    await lab("up", String(count), String(processors));
  }, labMsMax);
  beforeEach(({ onTestFailed }) => onTestFailed(() => printCpuPressure(count), labMsMax));
  afterAll(async () => {
    if (!wasUp) await lab("down");
    if (keptFolder === undefined) rmSync(labFolder, { recursive: true });
  });
}

/** A server on a starved machine misses the drill's probes, which makes a run unknown. */
async function printCpuPressure(count: number): Promise<void> {
  for (const machine of machines.slice(0, count)) {
    const { stdout, stderr } = await begin(["ssh", String(machine), "head -n 1 /proc/pressure/cpu"]).ended;
    process.stderr.write(`n${machine}, percent of the time in which a task waited for a processor: ${stdout}${stderr}`);
  }
}

/** Test files take turns, because they may share FAULTLINE_LAB, and machines starve each other. Returns a function that ends the turn. */
async function takeTurn(): Promise<() => void> {
  mkdirSync(labFolder, { recursive: true });
  const words = [import.meta.dirname, "flock", labFolder, "sh", "-c", "echo locked && cat"];
  const holder = spawn("flock", words, { stdio: ["pipe", "pipe", "inherit"] });
  await once(holder.stdout, "data");
  return () => void holder.stdin.end();
}

/** Starts lab.sh. With `run`, the child is the command itself. */
export function begin(words: readonly string[], cwd?: string) {
  const env = { ...process.env, FAULTLINE_LAB: labFolder };
  const child = spawn(join(import.meta.dirname, "lab.sh"), words, { cwd, env, stdio: ["ignore", "pipe", "pipe"] });
  const ended = Promise.all([once(child, "exit"), text(child.stdout), text(child.stderr)]).then(
    ([[code], stdout, stderr]): Output => ({ code, stdout, stderr }),
  );
  return { child, ended };
}

/** Returns the output of lab.sh, which must succeed. */
export async function lab(...words: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await begin(words).ended;
  expect(code, `lab.sh ${words.join(" ")}: ${stderr}`).toBe(0);
  return stdout;
}

/** Runs a script as root on one machine. */
export const on = (machine: number, script: string): Promise<string> => lab("ssh", String(machine), script);

/** Lists the rules, queues, timers, drop-ins and copies of each machine. A drill must leave them as they were. */
export function hostStates(): Promise<string[]> {
  const script = `nft --stateless list ruleset && tc qdisc show && systemctl list-units --all --no-legend 'faultline-drill*' &&
    find /run /var/lib/etcd /var/lib/fault* -name '*faultline-drill*' -o -name 'member.faultline*' -o -path '/run/systemd/system/*'`;
  return Promise.all(machines.map((machine) => on(machine, `shopt -s nullglob; ${script}`)));
}
