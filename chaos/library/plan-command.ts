/*
 * Gives a plan to `faultline drill` or `faultline replay`. They run in a process of their own, so the load of a drill
 * neither waits for the user's test nor meets its fake timers.
 */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { commandFile } from "../../reports/host/bundles.ts";
import { withoutColour } from "../../reports/host/print.ts";
import { knownSecrets } from "../../reports/host/secrets.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { serialisePlan } from "../../scenarios/plan/plan-format.ts";
import { isRecord } from "../../scenarios/shape.ts";
import type { ReplayResult } from "../../sim/cli/replay-command.ts";

/** What a command has left. */
export interface KeptRun {
  readonly directory: string;
  /** Its result in words. */
  readonly printed: string;
}

/**
 * @param words the command and its flags. The path of the plan follows them
 * @throws Error with the command's message if it keeps no run
 */
export function runPlanCommand(
  words: readonly string[],
  plan: Plan,
  signal: AbortSignal | undefined,
): Promise<KeptRun> {
  return withTemporaryFile("plan.json", async (file) => {
    writeFileSync(file, serialisePlan(plan));
    return runKeepingCommand([...words, file], signal);
  });
}

/** @param words the command and its arguments @throws Error with the command's message if it keeps no run */
export async function runKeepingCommand(words: readonly string[], signal: AbortSignal | undefined): Promise<KeptRun> {
  const [output, printed] = await outputsOf([...words, "--json"], signal);
  const result: unknown = JSON.parse(output.split("\n").find((line) => line.startsWith("{")) ?? "{}");
  const directory = isRecord(result) ? result["run"] : undefined;
  if (typeof directory !== "string") throw new Error(`faultline ${words[0]} gave no result:\n${printed}`);
  return { directory, printed };
}

/** @param words the arguments of `faultline replay` @throws Error with the command's message if it has no verdict */
export function runReplayCommand(
  words: readonly string[],
  signal: AbortSignal | undefined,
): Promise<ReplayResult & Pick<KeptRun, "printed">> {
  return withTemporaryFile("result.json", async (file) => {
    const [, printed] = await outputsOf(["replay", "--json", "--result-file", file, ...words], signal);
    if (!existsSync(file)) throw new Error(`faultline replay gave no result:\n${printed}`);
    const result: ReplayResult = JSON.parse(readFileSync(file, "utf8"));
    return { ...result, printed };
  });
}

async function withTemporaryFile<Result>(name: string, use: (file: string) => Promise<Result>): Promise<Result> {
  const folder = mkdtempSync(join(tmpdir(), "faultline-plan-"));
  try {
    return await use(join(folder, name));
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** After an abort, it still waits until the command has stopped its nodes. */
async function outputsOf(words: readonly string[], signal: AbortSignal | undefined): Promise<[string, string]> {
  const child = spawn(process.execPath, [commandFile, ...words], {
    // The test decides what the summary of a CI job shows.
    env: {
      ...process.env,
      ...knownSecrets().variables,
      GITHUB_STEP_SUMMARY: undefined,
      GITHUB_ACTIONS: undefined,
      ...withoutColour,
    },
    stdio: ["ignore", "pipe", "pipe"],
  });
  const interrupt = (): void => void child.kill("SIGINT");
  signal?.addEventListener("abort", interrupt);
  try {
    const [output, printed] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "close")]);
    signal?.throwIfAborted();
    return [output, printed];
  } finally {
    signal?.removeEventListener("abort", interrupt);
  }
}
