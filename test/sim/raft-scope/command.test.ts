import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { builtProgram } from "../../kit/build.ts";

const out = mkdtempSync(join(tmpdir(), "faultline-raft-command-"));
afterAll(() => rmSync(out, { recursive: true, force: true }));
const faultline = (typed: string) =>
  spawnSync(process.execPath, [builtProgram, ...typed.split(" "), "--out", out], { encoding: "utf8" });

test("one seed of Raft alone gives the same run as within a range, and writes its events", () => {
  const range = faultline("sim --scope raft --seeds 5..7 --json").stdout.trim().split("\n");
  const { status, stdout } = faultline("sim --scope raft --seed 6 --json");
  expect([status, range.length, stdout.trim()]).toEqual([0, 3, range[1]]);
  expect(readFileSync(join(out, "raft-6.txt"), "utf8")).toMatch(/^n\d ticks$/m);
});

test.each([
  ["steady", "--scope raft has no scenarios"],
  ["--verify", "--verify cannot be combined with --scope raft"],
])("Raft alone refuses %s", (typed, text) => {
  expect(faultline(`sim --scope raft ${typed}`)).toMatchObject({ status: 2, stderr: expect.stringContaining(text) });
});

test("faultline bugs searches for a bug of Raft in Raft alone", () => {
  const { stdout } = faultline("bugs vote-granted-before-durable --by seeds --budget-s 280 --json");
  expect(JSON.parse(stdout)).toMatchObject({ found: true, scope: "raft", check: "vote-not-durable" });
});
