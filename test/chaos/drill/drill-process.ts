/*
 * Runs `faultline drill` as a process, with folders of the current test, and finds what it leaves behind.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { serialisePlan } from "../../../scenarios/plan/plan-format.ts";
import { builtProgram } from "../../kit/build.ts";
import { drillPlanOf } from "./drill-plan.ts";

export let directory: string;
/** The directory for temporary files of the drills. */
export let temporary: string;

/** Call this before each test. */
export function createFolders(): void {
  directory = mkdtempSync(join(tmpdir(), "faultline-drillcommand-"));
  temporary = join(directory, "tmp");
  mkdirSync(temporary);
  onTestFinished(() => rmSync(directory, { recursive: true }));
}

export const drillCommand = (...args: readonly string[]): readonly string[] => [
  process.execPath,
  builtProgram,
  "drill",
  ...args,
];

interface Running {
  readonly child: ChildProcess;
  readonly ended: Promise<{ readonly code: number | null; readonly stdout: string; readonly stderr: string }>;
}
export function begin(command: readonly string[]): Running {
  const [program = "", ...args] = command;
  const child = spawn(program, args, { env: { ...process.env, TMPDIR: temporary }, stdio: ["ignore", "pipe", "pipe"] });
  let stdout = "";
  let stderr = "";
  child.stdout.on("data", (bytes) => {
    stdout += bytes;
  });
  child.stderr.on("data", (bytes) => {
    stderr += bytes;
  });
  return {
    child,
    ended: new Promise((resolve) => child.once("close", (code) => resolve({ code, stdout, stderr }))),
  };
}
export const drill = (...args: readonly string[]) => begin(drillCommand(...args)).ended;

export function planFile(plan: Plan): string {
  const path = join(directory, "plan.json");
  writeFileSync(path, serialisePlan(plan));
  return path;
}

/** For tests of how a drill ends. They need only one member. */
export const endlessPlan = (): string => planFile(drillPlanOf([], 240_000, 1));

export function isRecorded(runDirectory: string, text: string): boolean {
  const history = join(runDirectory, "history.jsonl");
  return existsSync(history) && readFileSync(history, "utf8").includes(text);
}

/** The complete lines of the history of a running drill. */
export function recordedIn(runDirectory: string): HistoryEvent[] {
  const history = join(runDirectory, "history.jsonl");
  const lines = existsSync(history) ? readFileSync(history, "utf8").split("\n").slice(0, -1) : [];
  return lines.map((line): HistoryEvent => JSON.parse(line));
}

/** Processes with this test's directory and that text in their command line. */
export function processesOfOurs(text = ""): string[] {
  return readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid)
    .filter((name) => {
      try {
        const command = readFileSync(`/proc/${name}/cmdline`, "utf8");
        return command.includes(temporary) && command.includes(text);
      } catch {
        return false; // it ended since readdir
      }
    });
}
export const nothingIsLeft = (): void => {
  expect(processesOfOurs()).toEqual([]);
  expect(readdirSync(temporary).filter((name) => name.startsWith("faultline-"))).toEqual([]);
  expect(readFileSync("/proc/mounts", "utf8")).not.toContain(temporary);
};
