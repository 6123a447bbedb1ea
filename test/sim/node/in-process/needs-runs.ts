/*
 * Runs needs/store.mjs, whose nodes need a real process.
 */

import { spawnSync } from "node:child_process";
import { chmodSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { expect } from "vitest";
import { commandFile } from "../../../../reports/host/bundles.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";

/** The target with these settings. */
export const needing = (settings: string): string => `${join(import.meta.dirname, "needs/store.mjs")}:${settings}`;

/** Runs a line as a user's shell does. */
function shell(cwd: string, line: string): { readonly status: number | null; readonly output: string } {
  const bin = temporaryFolder({ faultline: `#!/bin/sh\nexec node ${commandFile} "$@"\n` });
  chmodSync(join(bin, "faultline"), 0o700);
  const env = { ...process.env, PATH: [bin, dirname(process.execPath), process.env["PATH"]].join(delimiter) };
  const { status, stdout, stderr } = spawnSync("sh", ["-c", line], { cwd, env, encoding: "utf8" });
  return { status, output: stderr + stdout };
}

/** Returns the output. */
export function expectExit(cwd: string, line: string, status: number, pattern: RegExp): string {
  const ended = shell(cwd, line);
  expect(ended).toEqual({ status, output: expect.stringMatching(pattern) });
  return ended.output;
}
