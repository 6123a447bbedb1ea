/*
 * A command keeps its verdict when the reader of its output has ended, or when that output cannot be written.
 */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { closeSync, existsSync, openSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, test } from "vitest";
import { builtProgram } from "../../kit/build.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

/** Its faults never occur, so its run misses what it requires. */
const failing = `import { scenario, workload } from "faultline";
export default scenario({
  name: "calm",
  cluster: { voters: 1 },
  workload: workload({ clients: 1, operationsPerSecond: 20, operations: { put: 1 } }),
  faults: [],
  meets: ["memberRestarted"],
  durationMs: 500,
});`;

/** As in `faultline … 2>&1 | head`, after `head` has ended. */
async function withoutReader(cwd: string, args: readonly string[]): Promise<unknown> {
  const child = spawn(process.execPath, [builtProgram, ...args], { cwd });
  child.stdout.destroy();
  child.stderr.destroy();
  const [code] = await once(child, "exit");
  return code;
}

test("a command whose reader has left finishes its runs, and ends with their verdict", async () => {
  const cwd = temporaryFolder({ "calm.ts": failing });
  expect(await withoutReader(cwd, ["drill", "--from", "./calm.ts", "--seed", "1", "--out", "."])).not.toBe(0);
  expect(existsSync(join(cwd, "calm-1-faultline/report.html"))).toBe(true);
  expect(await withoutReader(cwd, ["list", "faults"])).toBe(0);
});

test.skipIf(!existsSync("/dev/full"))("a full disk under the standard output is no failed check", async () => {
  const full = openSync("/dev/full", "w");
  const child = spawn(process.execPath, [builtProgram, "list", "faults"], { stdio: ["ignore", full, "pipe"] });
  closeSync(full);
  const [stderr, [code]] = await Promise.all([child.stderr && text(child.stderr), once(child, "exit")]);
  expect(stderr).toMatch(/^faultline: standard output cannot be written \(ENOSPC.*\n$/);
  expect(code).toBe(2);
});

test("control characters of an input are printed as escapes, and JSON keeps its values", () => {
  const name = "a\x1b[2J\x9b\u202e.txt";
  const cwd = temporaryFolder({ [name]: "0 :invoke :write 1\n0 :ok :write 1\n" });
  const check = (...args: string[]) =>
    spawnSync(process.execPath, [builtProgram, "check", ...args], { cwd, encoding: "utf8" });
  expect(check(name).stdout).toContain("a\\x1b[2J\\u009b\\u202e.txt");
  expect(check("missing\x1b").stderr).toContain("missing\\x1b");
  expect(JSON.parse(check(name, "--json").stdout).history).toBe(name);
});

test("a quoted command to a CI runner is printed with an escape, and JSON keeps its values", () => {
  const name = "a##[error]b##vso[task.complete]\n ::stop-commands::c [::1].txt";
  const cwd = temporaryFolder({ [name]: "0 :invoke :write 1\n0 :ok :write 1\n" });
  const check = (...args: string[]) =>
    spawnSync(process.execPath, [builtProgram, "check", name, ...args], { cwd, encoding: "utf8" }).stdout;
  expect(check()).toContain("a##\\u005berror]b##vso\\u005btask.complete]\n \\u003a:stop-commands::c [::1].txt");
  expect(JSON.parse(check("--json")).history).toBe(name);
});
