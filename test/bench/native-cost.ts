/*
 * Compares the CPU time of native runs with that of a release. Both builds take turns on the release's plans, each on its
 * own newest machine. It also measures what a second command costs before its first run. It needs Debian's redis-server,
 * postgresql and zookeeper. `--release` names a built copy of the release, which saves its compilation.
 *
 *     npm run build && node --import tsx test/bench/native-cost.ts [--release DIR]
 */
import { type ChildProcess, fork, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { parseArgs } from "node:util";
import { faultlineCommand } from "../../chaos/cluster/programs.ts";
import { buildRelease } from "../kit/release.ts";
import { cpuS } from "./cost/cpu-time.ts";
import { printFigure } from "./cost/figure.ts";
import type { RunCost, RunOrder } from "./native-runner.ts";

const release = "23efc57";
const runsOf = { redis: 40, postgres: 4, zookeeper: 2 };
const { values } = parseArgs({ options: { release: { type: "string" } } });
const folder = mkdtempSync(join(tmpdir(), "faultline-bench-cost-"));

try {
  const released = values.release ?? buildRelease(release, folder);
  for (const [target, runs] of Object.entries(runsOf)) {
    const { before, now } = await costsOf(released, target, runs);
    printFigure({ what: `a run on ${target}; the goal is ${release}`, unit: "CPU s", value: now, atMost: before });
  }
  await cpuSUntil(/^(?:holds|violated|trial) /, "zookeeper");
  const value = await cpuSUntil(/^trial /, "zookeeper");
  printFigure({ what: "a second command on zookeeper, until its first run", unit: "CPU s", value, atMost: 3 });
} finally {
  rmSync(folder, { recursive: true, force: true });
}

/** The mean CPU seconds of a run. */
async function costsOf(released: string, target: string, runs: number) {
  const start = (root: string) => fork(join(import.meta.dirname, "native-runner.ts"), [join(root, "dist"), target]);
  const [old, own] = [start(released), start(join(import.meta.dirname, "../.."))];
  const costs = { before: 0, now: 0 };
  try {
    await Promise.all([answerOf(old), answerOf(own)]);
    for (let seed = 1; seed <= runs; seed++) {
      const before = await costOf(old, { seed });
      const now = await costOf(own, { seed, plan: before.plan });
      const texts = [before, now].map((cost) => `${cost.verdict} in ${cost.cpuS.toFixed(2)} CPU s`);
      process.stderr.write(`${target} seed ${seed}: ${texts.join(", now ")}\n`);
      costs.before += before.cpuS / runs;
      costs.now += now.cpuS / runs;
    }
    return costs;
  } finally {
    for (const runner of [old, own]) runner.kill();
  }
}

function costOf(runner: ChildProcess, order: RunOrder): Promise<RunCost> {
  runner.send(order);
  return answerOf(runner);
}

function answerOf(runner: ChildProcess): Promise<RunCost> {
  return new Promise((resolve, reject) => {
    const fail = (code: number | null): void => reject(new Error(`a runner has ended with ${code}`));
    runner.once("exit", fail).once("message", (answer: RunCost) => {
      runner.off("exit", fail);
      resolve(answer);
    });
  });
}

/** The CPU time of a command until it prints such a line. */
async function cpuSUntil(wanted: RegExp, target: string): Promise<number> {
  const flags = ["--target", target, "--jobs", "1", "--no-shrink", "--drills", "0", "--out", join(folder, "out")];
  const { command, args } = faultlineCommand("sim", "store-faults", ...flags);
  const child = spawn(command, args, { stdio: ["ignore", "ignore", "pipe"] });
  const [ended, beganS] = [once(child, "exit"), cpuS()];
  for await (const line of createInterface(child.stderr)) {
    if (!wanted.test(line)) continue;
    child.kill("SIGKILL");
    await ended;
    return cpuS() - beganS;
  }
  throw new Error(`the command on ${target} has printed no line like ${wanted}`);
}
