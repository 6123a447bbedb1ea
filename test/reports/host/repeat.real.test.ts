/*
 * Reports name what was tested, and their repeat commands work in a shell that has none of the first one's variables.
 */
import { spawnSync } from "node:child_process";
import { chmodSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { shellWord } from "../../../core/text.ts";
import { faultlineLine } from "../../../reports/host/command-line.ts";
import { testedByAll } from "../../../scenarios/history/tested.ts";
import { faultlineVersion } from "../../../scenarios/version.ts";
import { builtProgram } from "../../kit/build.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

afterEach(() => vi.unstubAllEnvs());

/** A directory with these programs, in which `sh` runs a line with only a PATH. */
function shellWith(programs: { readonly [path: string]: string }, files: { readonly [path: string]: string } = {}) {
  const scripts = Object.entries(programs).map(([path, text]) => [path, `#!/bin/sh\n${text}\n`] as const);
  const cwd = temporaryFolder({ ...files, ...Object.fromEntries(scripts) });
  for (const [path] of scripts) chmodSync(join(cwd, path), 0o755);
  const env = { PATH: `${join(cwd, "bin")}:/usr/bin:/bin` };
  const sh = (line: string) => spawnSync("/bin/sh", ["-c", line], { cwd, env, encoding: "utf8" });
  return { cwd, sh };
}

const installed = { "bin/faultline": `exec ${shellWord(process.execPath)} ${shellWord(builtProgram)} "$@"` };
const repeatIn = (text: string): string => /^ *repeat +(.*)$/m.exec(text)?.[1] ?? `echo no repeat line; exit 9`;

test("reports have the version of the package", () => {
  const manifest: unknown = JSON.parse(readFileSync(join(import.meta.dirname, "../../../package.json"), "utf8"));
  expect(manifest).toMatchObject({ version: faultlineVersion });
});

test("a command keeps its words, and sets the variables that they mention, except secrets", () => {
  const { sh } = shellWith({ "bin/faultline": 'printf "%s\\n" "$SERVER" "$DB_PASSWORD" "$@"' });
  vi.stubEnv("SERVER", "/my job/it's");
  vi.stubEnv("DB_PASSWORD", "hunter2");
  const target = "command:\"$SERVER\" --password $DB_PASSWORD 'a b' {etcd-flags} *";
  const line = faultlineLine(["drill", "--target", target]);
  expect(line).not.toContain("hunter2");
  expect(sh(line).stderr).toContain("DB_PASSWORD");
  expect(sh(`DB_PASSWORD=own; ${line}`).stdout).toBe(`/my job/it's\nown\ndrill\n--target\n${target}\n`);
});

test.each([
  ["DATABASE_URL", "postgres://kine:hunter2@db/kine"],
  ["DSN", "kine:hunter2@tcp(db:3306)/kine"],
  ["CONNECTION", "host=db password=hunter2"],
  ["MYSQL_PWD", "hunter2"],
  ["ETCDCTL_USER", "root:hunter2"],
])("a command does not publish the password in %s", (name, value) => {
  vi.stubEnv(name, value);
  expect(faultlineLine(["drill", `$${name}`])).toBe(`${name}="\${${name}?}" faultline drill '$${name}'`);
});

test("a command begins with npx if npx started this one", () => {
  vi.stubEnv("npm_lifecycle_script", '"faultline"');
  expect(faultlineLine(["sim"], { A: "1" })).toBe("A=1 npx faultline sim");
});

test("a drill names the version, binary and flags of its etcd everywhere, and its command runs them again", () => {
  const etcd = 'case "$*" in *--version) echo "etcd Version: 3.9.1";; *) echo "panic: no"; exit 2;; esac';
  const { cwd, sh } = shellWith({ ...installed, "my job/etcd": etcd });
  const options = "--target etcd --seed 1 --member-flag=--max-txn-ops=7 --file-system posix --out 'my job'";
  const first = sh(`FAULTLINE_ETCD='my job/etcd' faultline drill --verbose steady ${options}`);
  const tested = /etcd 3\.9\.1 \(\S*\/my job\/etcd\) with .*--max-txn-ops=7/;
  expect(first.stdout).toMatch(tested);
  for (const file of ["report.html", "junit.xml"]) {
    expect(readFileSync(join(cwd, "my job/steady-1-etcd", file), "utf8")).toMatch(tested);
  }
  expect(repeatIn(first.stdout)).toContain("--file-system posix");
  expect(JSON.parse(sh(`${repeatIn(first.stdout)} --json`).stdout)).toMatchObject({
    tested: { program: "etcd", version: "3.9.1", flags: expect.arrayContaining(["--max-txn-ops=7"]) },
  });
});

test("a report of many runs names each program once, with the flags that all its runs had", () => {
  const run = (version: string, ...flags: string[]) =>
    ({ world: "real", target: "etcd", tested: { program: "etcd", version, flags } }) as const;
  expect(testedByAll([run("3.6.0", "--a", "--b"), run("3.5.2"), run("3.6.0", "--c", "--a")])).toEqual([
    { program: "etcd", version: "3.6.0", flags: ["--a"] },
    { program: "etcd", version: "3.5.2", flags: [] },
  ]);
});
