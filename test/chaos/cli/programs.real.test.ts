/*
 * The programs that the package installs: each exists, can be executed, and prints its version.
 */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

const root = join(import.meta.dirname, "../../..");
const { bin } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as { bin: { [name: string]: string } };

test.each([
  ["faultline", ["--help"], /^Usage: faultline COMMAND/],
  ["faultline-etcd", ["--version"], /^etcd Version: 3\.\d+\.\d+\n/],
  ["faultline-etcdctl", ["version"], /^etcdctl version: 3\.\d+\.\d+\n/],
  ["faultline-etcdutl", ["version"], /^etcdutl version: 3\.\d+\.\d+\n/],
])("%s is installed and runs", (name, args, said) => {
  const file = join(root, bin[name] ?? "missing");
  expect(readFileSync(file, "utf8")).toMatch(/^#!\/usr\/bin\/env node\n/);
  const { stdout, status } = spawnSync(process.execPath, [file, ...args], { encoding: "utf8" });
  expect([status, stdout]).toEqual([0, expect.stringMatching(said)]);
});

test("a program returns its result as its exit code", () => {
  const codeOf = (name: string, ...args: string[]) =>
    spawnSync(process.execPath, [join(root, bin[name] ?? ""), ...args]).status;
  expect(codeOf("faultline-etcd", "--no-such-flag")).toBe(2);
  expect(codeOf("faultline-etcdctl", "lease", "revoke")).toBe(128);
  expect(codeOf("faultline", "no-such-verb")).toBe(2);
});

test("with a very low limit of open files, the member names the limit and the tools work", () => {
  const withLowLimit = (name: string, args: string) =>
    spawnSync(
      "sh",
      ["-c", `ulimit -n 32 && exec "${process.execPath}" "${join(root, bin[name] ?? "missing")}" ${args}`],
      {
        encoding: "utf8",
      },
    );
  const { stderr, status } = withLowLimit("faultline-etcd", "--log-level error");
  expect(stderr).toMatch(
    /^[^\n]*limit of etcd process is too low; please set higher than 150 \(ulimit -n\), not 32[^\n]*\n$/,
  );
  expect(status).toBe(1);
  for (const name of ["faultline-etcdctl", "faultline-etcdutl"]) {
    expect(withLowLimit(name, "version")).toMatchObject({ stderr: "", status: 0 });
  }
});

test.each(["sim", "drill", "check", "runbook"])(
  "the built command %s exits with 0 for --help and with 2 for an unknown flag",
  (command) => {
    const codeOf = (flag: string) =>
      spawnSync(process.execPath, [join(root, bin["faultline"] ?? "missing"), command, flag]).status;
    expect([codeOf("--help"), codeOf("--no-such-flag")]).toEqual([0, 2]);
  },
);
