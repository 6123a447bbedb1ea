/*
 * `faultline sim --scope raft` simulates Raft without the rest of a member, seed after seed, until a rule is broken. It
 * writes every event of that run to a file.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { Progress } from "../../reports/command.ts";
import { exitCodes } from "../../reports/exit-code.ts";
import type { SeedRange } from "../campaign/selection.ts";
import { raftScope } from "../raft-scope/scope.ts";
import { runSeed } from "../steps/run-steps.ts";
import { defaultOut } from "./write-run-command.ts";

interface Output {
  readonly out?: string;
  readonly json?: true;
}

type Finding = NonNullable<ReturnType<typeof search>["finding"]>;

function search(seed: number) {
  const { events, digest, broken } = runSeed(raftScope, seed);
  return { runs: 1, events, digest, finding: broken && { ...broken, seed, events } };
}

/** @returns the exit code */
export async function searchRaft({ from, to }: SeedRange, output: Output): Promise<number> {
  const progress = new Progress();
  const startedMs = performance.now();
  const planned = to - from + 1;
  let runs = 0;
  let events = 0;
  let finding: Finding | undefined;
  let isInterrupted = false;
  const interrupt = (): void => {
    isInterrupted = true;
  };
  process.once("SIGINT", interrupt).once("SIGTERM", interrupt);
  while (runs < planned && finding === undefined && !isInterrupted) {
    const seed = from + runs;
    const batch = search(seed);
    runs += batch.runs;
    events += batch.events;
    finding = batch.finding;
    if (output.json) printJson(seed, batch);
    progress.show(`${runs}/${planned} runs`);
    await setImmediate();
  }
  process.off("SIGINT", interrupt).off("SIGTERM", interrupt);
  progress.clear();
  if (finding !== undefined) printFinding(finding, output.out ?? defaultOut);
  else if (planned === 1 && output.out !== undefined)
    process.stderr.write(`events   ${writeTrace(from, output.out)}\n`);
  const seconds = (performance.now() - startedMs) / 1_000;
  const done = isInterrupted ? `interrupted after ${runs} of ${planned}` : runs;
  const speed = `${Math.round(runs / seconds)} runs/s, ${(events / seconds / 1e6).toFixed(2)} M events/s`;
  process.stderr.write(
    `${done} runs, ${finding === undefined ? 0 : 1} failed, in ${seconds.toFixed(1)} s (${speed})\n`,
  );
  if (finding !== undefined) return exitCodes.failed;
  return isInterrupted ? exitCodes.interrupted : exitCodes.passed;
}

function printJson(seed: number, { events, digest, finding }: ReturnType<typeof search>): void {
  const verdict = finding === undefined ? "holds" : "violated";
  const checks = finding === undefined ? [] : [{ name: finding.rule, verdict, detail: finding.text }];
  const line = { scope: "raft", seed, digest: (digest >>> 0).toString(16), verdict, checks, events };
  process.stdout.write(`${JSON.stringify(line)}\n`);
}

function printFinding({ seed, rule, text, events }: Finding, out: string): void {
  const lines = [
    `violated Raft seed ${seed} after ${events} events`,
    `  ${rule}: ${text}`,
    `  events   ${writeTrace(seed, out)}`,
    `  repeat   faultline sim --scope raft --seed ${seed}`,
  ];
  process.stderr.write(`${lines.join("\n")}\n`);
}

/** @returns the path of the file */
function writeTrace(seed: number, out: string): string {
  const path = join(out, `raft-${seed}.txt`);
  const lines: string[] = [];
  runSeed(raftScope, seed, { trace: (line) => lines.push(line) });
  mkdirSync(out, { recursive: true });
  writeFileSync(path, `${lines.join("\n")}\n`);
  return path;
}
