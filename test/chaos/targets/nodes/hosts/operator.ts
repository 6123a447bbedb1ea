/*
 * The commands of an operator beside the emulated machines: Faultline, and etcdctl as an independent client.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import { readProc, sendSignal } from "../../../../../chaos/cluster/process/process-tree.ts";
import type { PlannedFault } from "../../../../../scenarios/plan/faults/faults.ts";
import type { RunResult } from "../../../../../scenarios/verdict/run-result.ts";
import { buildNativeEtcd } from "../../../../../sim/go/compile/build-etcd.ts";
import { etcdSourceOf } from "../../../../../sim/go/compile/sources/etcd-source.ts";
import { builtProgram } from "../../../../kit/build.ts";
import { temporaryFolder } from "../../../../kit/temporary-folder.ts";
import { waitUntil } from "../../../../kit/wait-until.ts";
import { begin, lab, labMsMax, machines, type Output } from "./lab.ts";

/** The fields of `drill --json` that the tests read. */
export interface PrintedRun extends Pick<RunResult, "cluster" | "impacts"> {
  readonly causes?: readonly { readonly cause: string }[];
  readonly checks: readonly { readonly name: string; readonly verdict: string }[];
}

export const endpoints = machines.map((machine) => `10.0.0.${machine}:2379`);
export const target = "--target=nodes:staging.yaml";

/** Returns the path of a static program, which also runs in an empty container. */
export async function buildLatestEtcd(): Promise<string> {
  const quiet = { signal: AbortSignal.timeout(labMsMax), onNote: () => undefined, onProgress: () => undefined };
  return (await buildNativeEtcd(etcdSourceOf("v3.7.5"), quiet)).path;
}

export function faultline(folder: string, ...words: readonly string[]) {
  const running = begin(["run", process.execPath, builtProgram, ...words], folder);
  onTestFinished(async () => {
    running.child.kill("SIGINT");
    await running.ended;
  });
  return running;
}

/** Starts a drill with these faults under a light load. */
export function drill(nodesFile: object, faults: readonly PlannedFault[]) {
  const durationMs = Math.max(...faults.map(({ atMs }) => atMs)) + 2_000;
  const folder = temporaryFolder({
    "staging.yaml": JSON.stringify(nodesFile),
    "light.mjs": `import { scenario, workload } from "faultline";
      const load = workload({ clients: 3, watchers: 0, operationsPerSecond: 4, operations: { put: 2, get: 2, compareAndSet: 1 } });
      export default scenario({ ...${JSON.stringify({ name: "light", faults, durationMs })}, workload: load });`,
  });
  const { child, ended } = faultline(folder, "drill", "--from=./light.mjs", target, "--seed=1", "--out=out", "--json");
  /** Returns the text of the run's files whose names end in this way, as far as they are written. */
  const read = (name: string): string => {
    const out = join(folder, "out");
    const paths = existsSync(out) ? readdirSync(out, { recursive: true, encoding: "utf8" }) : [];
    return paths.map((path) => (path.endsWith(name) ? readFileSync(join(out, path), "utf8") : "")).join("");
  };
  return {
    ended,
    read,
    async untilWritten(name: string, text: string): Promise<void> {
      await waitUntil(async () => child.exitCode !== null || read(name).includes(text), `${text} in ${name}`);
      if (child.exitCode !== null) throw new Error(`the drill ended early: ${JSON.stringify(await ended)}`);
    },
    /** Kills the drill, its guard and its connections, as the loss of its machine does. */
    async vanish(): Promise<void> {
      const pids = stopTree(Number(child.pid));
      const commands = pids.map((pid) => readProc(pid, "cmdline"));
      for (const pid of pids.toReversed()) sendSignal(pid, "SIGKILL");
      await ended;
      expect(commands.join()).toContain("faultline-exit-guard");
    },
  };
}

function stopTree(pid: number): number[] {
  sendSignal(pid, "SIGSTOP");
  const children = readProc(pid, `task/${pid}/children`)?.match(/\d+/g) ?? [];
  return [pid, ...children.map(Number).flatMap(stopTree)];
}

/** Returns the runs in the output of `drill --json`. Each must have left three nodes that serve. */
export function runsIn({ stdout, stderr }: Output): PrintedRun[] {
  expect(stdout, stderr).not.toBe("");
  const runs = stdout
    .trim()
    .split("\n")
    .map((line): PrintedRun => JSON.parse(line));
  for (const { cluster } of runs) {
    expect(cluster?.problem, stderr).toBeUndefined();
    expect(cluster).toMatchObject({ nodes: machines.map(() => ({ serves: true })), commands: [] });
  }
  return runs;
}

export const etcdctl = (endpoint: string, ...words: readonly string[]): Promise<string> =>
  lab("run", "etcdctl", `--endpoints=${endpoint}`, "--dial-timeout=60s", "--command-timeout=60s", ...words);

/** Reads the keys with this prefix, and their revisions, linearizably at each node. */
export const keysOf = (prefix: string, flags: readonly string[] = []): Promise<unknown[]> =>
  Promise.all(
    endpoints.map(async (each) => JSON.parse(await etcdctl(each, ...flags, "get", "--prefix", prefix, "-w=json")).kvs),
  );

export function untilHealthy(): Promise<void> {
  const words = ["run", "etcdctl", `--endpoints=${endpoints}`, "endpoint", "health"];
  return waitUntil(async () => (await begin(words).ended).code === 0, "each node serves");
}
