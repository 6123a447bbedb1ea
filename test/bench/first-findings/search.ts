/*
 * Runs one default search as a user does, and interrupts it when it has printed the page of the subject's bug.
 */
import assert from "node:assert";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { cpuOfTreeS } from "../cost/cpu-time.ts";

/** One command `faultline sim`. */
export interface Search {
  readonly checkout: string;
  readonly target: string;
  /** The text by which a violation shows the bug. */
  readonly message: string;
  readonly seed: number;
  readonly capS: number;
  readonly env: NodeJS.ProcessEnv;
  /** An empty folder. It gets the reports, and output.log with the CPU time of each line. */
  readonly out: string;
}

/** How far a search has come. */
export interface Outcome {
  readonly end: "found" | "capped" | "missed";
  /** Until the bug, the cap, or the last line of a search that has ended by itself. */
  readonly cpuS: number;
  /** As the command counts them, so without the runs that prepare the search or explain a failure. */
  readonly runs: number;
}

/** Throws if the command fails, or if the subject does not pass without faults. */
export async function searchUntilBug({ checkout, target, message, seed, capS, env, out }: Search): Promise<Outcome> {
  const flags = ["--target", target, "--jobs", "1", "--seed", String(seed), "--out", out];
  const child = spawn(process.execPath, [join(checkout, "dist/faultline.js"), "sim", ...flags], { cwd: out, env });
  const { pid } = child;
  assert(pid !== undefined, "Node has started");
  const log = join(out, "output.log");
  let stop: Omit<Outcome, "runs"> | undefined;
  let cpuS = 0;

  const observe = (line?: string): void => {
    cpuS = cpuOfTreeS(pid) ?? cpuS;
    if (line !== undefined) appendFileSync(log, `${cpuS.toFixed(1).padStart(6)} ${line}\n`);
    if (stop !== undefined) return;
    if (cpuS >= capS) stop = { end: "capped", cpuS: capS };
    else if (line !== undefined && showsBug(line, message)) stop = { end: "found", cpuS };
    if (stop !== undefined) child.kill("SIGINT");
  };
  for (const input of [child.stdout, child.stderr]) createInterface({ input }).on("line", observe);
  const timer = setInterval(observe, 2_000);
  await once(child, "close").finally(() => clearInterval(timer));

  const output = readFileSync(log, "utf8");
  const runs = /^ *[\d.]+ (?:holds|violated|unknown) +([\d,]+) runs?\b/m.exec(output)?.[1];
  assert(runs !== undefined, `the search has printed no result; see ${log}`);
  assert(!output.includes("no fault was tried"), `the subject does not pass without faults; see ${log}`);
  return { ...(stop ?? { end: "missed", cpuS }), runs: Number(runs.replaceAll(",", "")) };
}

/** Versions word a finding differently, but all print its page, beside which they store the verdict. */
function showsBug(line: string, message: string): boolean {
  const directory = / (\/.*)\/report\.html/.exec(line)?.[1];
  if (directory === undefined) return false;
  const { checks }: Pick<RunResult, "checks"> = JSON.parse(readFileSync(join(directory, "verdict.json"), "utf8"));
  return checks.some(({ violations }) => violations.some(({ text }) => text.includes(message)));
}
