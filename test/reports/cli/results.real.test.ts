/*
 * What the results of all commands have in common: their labels, their last line, their streams and their colour.
 */
import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { expect, test } from "vitest";
import { labels } from "../../../reports/host/labels.ts";
import type { VerdictWord } from "../../../scenarios/check/verdict.ts";
import { builtProgram } from "../../kit/build.ts";
import { expectVerdict } from "../../kit/printed.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { whyNotNative } from "../../sim/linux/native.ts";
import { failingWithAnswers } from "../../sim/scenario-texts.ts";

const calm = `import { workload } from "faultline";
export default { name: "calm", cluster: { voters: 1 }, workload: workload({ clients: 2, operationsPerSecond: 50 }), faults: [], durationMs: 1000 };`;
const write = "0 :invoke :write 1\n0 :ok :write 1\n0 :invoke :read nil\n";

function project() {
  const cwd = temporaryFolder({
    "fails.ts": failingWithAnswers,
    "calm.ts": calm,
    "good.txt": `${write}0 :ok :read 1\n`,
    "bad.txt": `${write}0 :ok :read 2\n`,
    "empty.txt": "0 :invoke :read nil\n",
  });
  const shell = (line: string, env: NodeJS.ProcessEnv = {}) =>
    spawnSync("sh", ["-c", `faultline() { "$NODE" "$PROGRAM" "$@"; }; ${line}`], {
      cwd,
      encoding: "utf8",
      env: {
        PATH: process.env["PATH"],
        HOME: process.env["HOME"],
        NODE: process.execPath,
        PROGRAM: builtProgram,
        ...env,
      },
    });
  /** Joins both streams as a terminal does, and returns their text. */
  const expectEnd = (verdict: VerdictWord, line: string): string => {
    const { status, stdout } = shell(`faultline ${line} 2>&1`);
    expectVerdict(verdict, stdout, status);
    return stdout;
  };
  return { cwd, shell, expectEnd };
}

const failing = "sim --from fails.ts --seed 1 --jobs 1 --shrink-runs 2 --out out";
const passing = "sim steady --seed 1 --jobs 1";

test.each([
  ["unknown", "good.txt", 2],
  ["violated", "bad.txt", 1],
])("check ends with %s if it cannot write the page of %s", (word, file, code) => {
  const { status, stdout } = project().shell(`faultline check ${file} --report /dev/full 2>&1`);
  expect([status, stdout]).toEqual([
    code,
    expect.stringMatching(new RegExp(`^faultline: .*\\n${word} .*\\n$(?!.)`, "ms")),
  ]);
});

test("there are at most 20 labels, and none is a part of another but for the two about runs", () => {
  const all = Object.keys(labels);
  expect(all.length).toBeLessThanOrEqual(20);
  expect(all.filter((label) => all.some((other) => other !== label && other.includes(label)))).toEqual(["run"]);
});

test("a pass has four lines, and counts the runs of all scopes", () => {
  expect(project().expectEnd("holds", "sim --seeds 2 --jobs 1")).toMatch(
    /^run {6}.{1,111}\nchecked {2}.{1,111}\ntried {4}.{1,111}\nholds {4}2 runs of clusters and 14 of their parts, in .*\n$/,
  );
});

test("each command about a failure ends with its verdict, and the failure fits a screen", () => {
  const { shell, expectEnd } = project();
  const text = expectEnd("violated", `${failing} --accepted accepted`);
  expect(text.split("\n").length).toBeLessThanOrEqual(30);
  expect(text).toMatch(/^advice +shrinking stopped at its limit; to continue, run: faultline shrink out\/mine-1$/m);
  expect(text).not.toContain("digest");
  for (const line of ["replay out/mine-1 --out out", "shrink out/mine-1 --shrink-runs 1", "report out/mine-1"])
    expectEnd("violated", line);
  expect(shell(/^accept +(.*)/m.exec(text)?.[1] ?? expect.unreachable(text)).status).toBe(0);
  expect(expectEnd("holds", `${failing} --accepted accepted`)).toMatch(/^excused +known cause/m);
});

test("a violation on purpose ends with holds, as its exit code does", () => {
  const { expectEnd } = project();
  const run = "out/lease-reads-clocks-apart-23";
  for (const line of ["sim lease-reads-clocks-apart --seed 23 --jobs 1 --out out", `report ${run}`, `check ${run}`])
    expect(expectEnd("holds", line)).toMatch(/^excused +stale read$.*violated as expected\n$/ms);
});

test.for<[VerdictWord, string]>([
  ["holds", "check good.txt --report page.html"],
  ["violated", "check bad.txt --report page.html"],
  ["violated", "check bad.txt --report /dev/full"],
  ["unknown", "check empty.txt"],
  ["holds", "sim --exhaustive --depth 2"],
  ["holds", "drill --from calm.ts --seed 1"],
  [
    "holds",
    'run --members 1 --faults none --seed 1 --wait-s 200 -- "$NODE" "$PROGRAM" etcdctl --command-timeout 4m put a b',
  ],
  [
    "violated",
    `run --members 1 --faults none --seed 1 --wait-s 200 --then false -- "$NODE" "$PROGRAM" etcdctl --command-timeout 4m put a b`,
  ],
])("%s is the last line of %s", ([verdict, line]) => {
  project().expectEnd(verdict, line);
});

test.skipIf(whyNotNative())("crash ends with its verdict", () => {
  project().expectEnd("violated", "crash --jobs 1 --out out -- sh -c 'echo new >good.txt'");
});

test("merge ends with its verdict, also without a shard", () => {
  const { expectEnd } = project();
  expectEnd("holds", "sim steady --seeds 2 --jobs 1 --shard 1/2 --out out");
  expectEnd("unknown", "merge out");
  expectEnd("holds", "sim steady --seeds 2 --jobs 1 --shard 2/2 --out out");
  expectEnd("holds", "merge out");
});

test("a command that cannot write its results does not say that it holds", () => {
  const { cwd, shell, expectEnd } = project();
  shell("mkdir out");
  symlinkSync("/dev/full", join(cwd, "out/overview.html"));
  expect(expectEnd("unknown", "sim steady --seeds 2 --jobs 1 --out out")).toMatch(/^faultline: .*no space left/m);
  expect(shell("faultline check good.txt --report /dev/full")).toMatchObject({
    status: 2,
    stdout: expect.not.stringMatching(/^holds/m),
  });
});

test("a result goes to standard output, and with --json to standard error", () => {
  const { shell } = project();
  expect(shell(`faultline ${failing}`)).toMatchObject({
    stdout: expect.stringMatching(/^run .*^failure .*^violated /ms),
    stderr: expect.stringMatching(/^found .*\n$/),
  });
  for (const line of [passing, "check good.txt"]) {
    const { stdout, stderr, status } = shell(`faultline ${line} --json`);
    expect(JSON.parse(stdout)).toMatchObject({ verdict: "holds" });
    expectVerdict("holds", stderr, status);
  }
});

test("only the terminal gets colour", () => {
  const { cwd, shell } = project();
  const coloured = { FORCE_COLOR: "1", GITHUB_STEP_SUMMARY: join(cwd, "summary.md") };
  const { stdout, stderr } = shell(`faultline ${failing} --json`, coloured);
  expect(stderr).toContain("\x1b[31mfailure\x1b[39m");
  expect(stderr).toContain("\x1b[2mrepeat\x1b[22m");
  const files = readdirSync(cwd, { recursive: true, withFileTypes: true }).filter((it) => it.isFile());
  expect(files.map(({ name }) => name)).toEqual(expect.arrayContaining(["summary.md", "junit.xml", "report.html"]));
  for (const text of [stdout, ...files.map((it) => readFileSync(join(it.parentPath, it.name), "utf8"))])
    expect(text).not.toMatch(/(?:\p{Cc}|\\u001b)\[\d+m/u);
  const [plain, marked] = [{}, coloured].map((env) => shell("faultline check bad.txt", env).stdout);
  expect(marked).toContain("\x1b[31m>call");
  expect(marked).toContain("\x1b[1m\x1b[31mviolated");
  expect(stripVTControlCharacters(marked ?? "").replace(/.*\n$/, "")).toBe(plain?.replace(/.*\n$/, ""));
});

test("a terminal has colour unless NO_COLOR is set, and its long sentences stay beside the labels", () => {
  const line = `script -qec 'stty cols 60; "$NODE" "$PROGRAM" check bad.txt' /dev/null`;
  const [coloured, plain] = [{}, { NO_COLOR: "1" }].map(
    (env) => project().shell(line, { TERM: "xterm", ...env }).stdout,
  );
  expect(coloured).toContain("\x1b[31mfailure");
  expect(plain).not.toContain("\x1b");
  expect(plain).toMatch(/^ {9}violates .{1,42}\r\n {9}\S/m);
});

test("a secret that is a plain word stays hidden on standard output, also in colour", () => {
  const { shell } = project();
  const { stdout } = shell("cp bad.txt opensesame; faultline check opensesame", {
    FORCE_COLOR: "1",
    FAULTLINE_SECRET_WORD: "opensesame",
  });
  expect(stdout).toContain("***: 2 calls");
  expect(stdout).not.toContain("opensesame");
});
