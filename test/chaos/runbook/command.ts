/*
 * Runs `faultline runbook` as a process, with reports and members in a directory of the current test.
 */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { $, type ProcessPromise } from "zx/core";
import { builtProgram } from "../../kit/build.ts";
import { expectVerdict } from "../../kit/printed.ts";

export const patience = { timeout: 900_000 };

export function runbookCommand(): {
  readonly directory: string;
  readonly runbook: (...args: string[]) => ProcessPromise;
} {
  const directory = mkdtempSync(join(tmpdir(), "runbook-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const shell = $({ cwd: directory, env: { ...process.env, TMPDIR: directory }, nothrow: true, quiet: true });
  return { directory, runbook: (...args) => shell`exec ${process.execPath} ${builtProgram} runbook ${args}` };
}

/** Expects that the command ends with the verdict "holds". */
export async function passes(...args: string[]): Promise<void> {
  const { exitCode, stdout, stderr } = await runbookCommand().runbook(...args, "--seed=1", "--keep=0");
  expectVerdict("holds", stderr + stdout, exitCode);
}
