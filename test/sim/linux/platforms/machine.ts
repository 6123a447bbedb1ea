/*
 * Runs test files on the emulated arm64 machine of machine.sh.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import { programNamed } from "../../../../chaos/cluster/programs.ts";
import { withCertificates } from "../../../kit/build.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";

/** It only ends a machine that hangs. */
export const machineMsMax = 80 * 60_000;

/** The host has built the project already. */
const vitestConfig = `import configOf from "/project/vitest.config.ts";
export default (options) => ({ ...configOf(options), test: { ...configOf(options).test, globalSetup: [] } });`;

/** @throws in CI, which must run every test */
export function whyNoMachine(...furtherTools: readonly string[]): string | undefined {
  const tools = ["apt-get", "qemu-system-aarch64", "mke2fs", "modinfo", "cpio", "xz", ...furtherTools];
  const missing = tools.find((name) => programNamed(name) === undefined && !existsSync(`/usr/sbin/${name}`));
  const reason = missing && `${missing} is not installed (see the Debian packages in test/README.md)`;
  if (reason !== undefined && process.env["CI"] === "true") throw new Error(reason);
  return reason;
}

/** Returns the folder of a machine with these further packages. Its files are in the subfolder `root`. */
export async function makeMachine(packages: readonly string[]): Promise<string> {
  const folder = temporaryFolder();
  expect(await runScript("make", folder, ...packages)).toBe(0);
  writeFileSync(join(folder, "root/vitest.config.mjs"), vitestConfig);
  return folder;
}

/** Each file must run and pass. @param setUp a shell command that precedes the tests */
export async function expectPassing(machine: string, files: readonly string[], setUp = "true"): Promise<void> {
  const vitest = "node node_modules/vitest/vitest.mjs run --root . --config /vitest.config.mjs --reporter verbose";
  const code = await runScript("run", machine, `${setUp} && CI=true NO_COLOR=1 ${vitest} ${files.join(" ")}`);
  const summary = `Test Files  ${files.length} passed (${files.length})`;
  expect([code, readFileSync(join(machine, "console"), "utf8")]).toEqual([0, expect.stringContaining(summary)]);
}

async function runScript(...words: readonly string[]): Promise<unknown> {
  const script = join(import.meta.dirname, "machine.sh");
  const child = spawn(script, words, { env: withCertificates(), stdio: ["ignore", "inherit", "inherit"] });
  onTestFinished(() => void child.kill());
  const [code] = await once(child, "exit");
  return code;
}
