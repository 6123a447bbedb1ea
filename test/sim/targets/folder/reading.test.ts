/*
 * The mistakes in a folder, the causes in the output of commands, and the order of points.
 */

import { chmodSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { readTestFolder } from "../../../../reports/load/test-folder.ts";
import { parseAnyPlan } from "../../../../scenarios/plan/any-plan.ts";
import { isRepair } from "../../../../scenarios/plan/faults/faults.ts";
import { serialisePlan } from "../../../../scenarios/plan/plan-format.ts";
import { complaintsIn } from "../../../../scenarios/targets/folder/run/complaints.ts";
import type { Point } from "../../../../scenarios/targets/folder/run/port.ts";
import { differentFirst } from "../../../../scenarios/targets/folder/search/points.ts";
import { roundsPlanOf } from "../../../../scenarios/targets/folder/search/rounds.ts";
import { SimRandom } from "../../../../sim/machine/random.ts";
import { profileWith } from "../../../../sim/world/profile.ts";
import { printedBy } from "../../../kit/printed.ts";
import { folderWith } from "./scripts.ts";

const good = { singleton_driver_a: "true", eventually_b: "true" };

test.each<[{ [name: string]: string }, RegExp]>([
  [{ first_a: "#!/bin/sh\r\ntrue\r\n" }, /first_a has Windows line ends: save it with LF/],
  [{ first_a: "\ufeff#!/bin/sh\n" }, /first_a begins with a byte order mark/],
  [{ first_a: "\n#!/bin/sh\n" }, /first_a .* names no interpreter/],
  [{ first_a: "#!/bin/absent\n" }, /first_a needs the interpreter \/bin\/absent, .*install it/],
  [{ first_a: "#!/usr/bin/env absent\n" }, /first_a needs the interpreter absent, which is not in PATH/],
  [{ eventualy_sorted: "true" }, /eventualy_sorted is executable, but has no known prefix: .*eventually_sorted/],
  [{ Procfile: "a: x\nredis-server\n" }, /Procfile:2: this is no service; write "name: command"/],
  [{ Procfile: "a: x\na: y\n" }, /Procfile:2: the name a is used twice/],
  [{ Procfile: "test: x\n" }, /Procfile:1: the name test is reserved/],
  [{ Procfile: "a: x &\n" }, /Procfile:1: a must stay in the foreground/],
  [{ "docker-compose.yaml": "" }, /docker-compose.yaml: only faultline sim .*nodes:FILE/],
  [{ ".env": "except=powerloss" }, /"powerloss" is no kind of fault; .*powerLoss/],
  [{ ".env": "commandMs=5s" }, /\.env:1: commandMs=5s is no time/],
  [{ ".env": "strict=false" }, /\.env:1: strict=false is not possible.*remove that setting/],
])("a folder with %j is refused", (files, message) => {
  expect(() => readTestFolder(folderWith({ ...good, ...files }))).toThrow(message);
});

test.each<[{ [name: string]: string }, RegExp]>([
  [{ ".env": "export MODE" }, /\.env:1: this line is no setting/],
  [{ ".env": "A='1\n2'\n\nSYNC off" }, /\.env:4: this line is no setting/],
  [{ ".env": "SYNC: off\nB=2\n" }, /\.env:1: this line is no setting/],
  [{ ".env": 'B=2\nA="{\\"x\\":1}"\n' }, /\.env:2: the value of A goes on after its closing quote/],
  [{ ".env": 'A="1\nB=2\n' }, /\.env:1: the value of A has no closing quote/],
  [{ ".env": 'A="1\nB="2"\n' }, /\.env:1: the value of A has no closing quote/],
])("a folder with %j gets a warning", async (files, message) => {
  const { stderr } = await printedBy(async () => readTestFolder(folderWith({ ...good, ...files })).commands.length);
  expect(stderr).toMatch(message);
});

test("a folder of tests names them", () => {
  const folder = folderWith({ "v1/a/serial_driver_a": "true", "b/parallel_driver_b": "true", "c/notes.txt": "" });
  expect(() => readTestFolder(folder)).toThrow(`one of its subfolders: ${folder}/b, ${folder}/v1/a`);
});

test("a folder needs a driver, a check and run bits", () => {
  expect(() => readTestFolder(folderWith({ eventually_b: "true" }))).toThrow(/has no driver/);
  expect(() => readTestFolder(folderWith({ singleton_driver_a: "true", finally_b: "true" }))).toThrow(/has no check/);
  const folder = folderWith(good);
  chmodSync(join(folder, "eventually_b"), 0o644);
  expect(() => readTestFolder(folder)).toThrow(/eventually_b is not executable: run chmod/);
  chmodSync(join(folder, "singleton_driver_a"), 0o644);
  expect(() => readTestFolder(folder)).toThrow(/chmod \+rx \S+eventually_b \S+singleton_driver_a$/);
});

test.for<[string, { [name: string]: string }]>([
  ["A=1\n   \nTITLE=x\n", { A: "1", TITLE: "x" }],
  ["A=1\n  # a comment\n\tB = x y # another\n# C=2", { A: "1", B: "x y" }],
  ["\ufeffexport B=\r\nA=1\r\nA=2\r\n", { A: "2", B: "" }],
  [`A='{"x":1}' # JSON\nB="a#b\\nc"\nC='a\nb'\nD=a=b`, { A: '{"x":1}', B: "a#b\nc", C: "a\nb", D: "a=b" }],
])("the file .env %j gives its variables in the order of their names", ([text, variables]) => {
  const folder = readTestFolder(folderWith({ ...good, ".env": text }));
  expect(Object.entries(folder.variables)).toEqual(Object.entries(variables));
});

test("the hash of a folder changes with its helpers and the programs that it names, but not with its notes", () => {
  const files = { ...good, first_a: '"$TEST_DIR"/build/app', helper_app: "true", "build/app": "1", NOTES: "1" };
  const hashWith = (changed: { [name: string]: string }) => readTestFolder(folderWith({ ...files, ...changed })).hash;
  expect(hashWith({ NOTES: "2" })).toBe(hashWith({}));
  expect(hashWith({ helper_app: "false" })).not.toBe(hashWith({}));
  expect(hashWith({ "build/app": "2" })).not.toBe(hashWith({}));
});

test("the command line overrides .env, and a Procfile may come from Windows", () => {
  const folder = folderWith({ ...good, ".env": "A=1\nB=2\n", Procfile: "\ufeff# a\r\n\r\ndb : run a:b \r\n" });
  expect(readTestFolder(`${folder}:B=x,y,startMs=7`)).toMatchObject({
    variables: { A: "1", B: "x,y" },
    startMs: 7,
    services: [{ name: "db", line: "run a:b" }],
  });
});

test.each<[string, (assertion: string, value: number) => string]>([
  [
    "pytest",
    (it, n) =>
      `____ test_a ____\n>       assert ${it} == 0\nE       assert ${n} == 0\n\nt.py:3: AssertionError\n1 failed in 0.1s`,
  ],
  [
    "Python",
    (it, n) =>
      `Traceback (most recent call last):\n  File "/t.py", line 3, in <module>\n    assert ${it}, x\nAssertionError: ${n}`,
  ],
  ["go test", (it, n) => `--- FAIL: TestA (0.00s)\n    a_test.go:9: wrong ${it}: ${n}\nFAIL`],
  [
    "Rust",
    (it, n) =>
      `thread 'main' panicked at src/${it}.rs:4:5:\nassertion \`left == right\` failed\n  left: ${n}\n right: 0\nnote: run with \`RUST_BACKTRACE=1\` environment variable to display a backtrace`,
  ],
  [
    "Java",
    (it, n) => `Exception in thread "main" java.lang.IllegalStateException: ${it} ${n}\n\tat Check.main(Check.java:5)`,
  ],
  ["Node", (it, n) => `/t.js:1\nthrow e;\n^\n\nError: ${it} ${n}\n    at main (/t.js:1:7)\n\nNode.js v22.1.0`],
  ["TAP", (it, n) => `not ok 1 - intact\n  ---\n  error: 'wrong ${it} ${n}'\n  ...\n# fail 1`],
  ["a shell", (it, n) => `opening\nwrong ${it}: [${"a, ".repeat(n)}]\n`],
])("the cause in the output of %s depends on the assertion, and not on its values", (_, outputOf) => {
  const causes = (assertion: string, value: number) =>
    complaintsIn(outputOf(assertion, value).split("\n")).map(({ identity }) => identity);
  expect(causes("rows", 1)).toEqual(causes("rows", 2));
  expect(causes("rows", 1)).not.toEqual(causes("total", 1));
});

test.each<[string, (name: string) => string, string]>([
  [
    "unittest",
    (it) =>
      `=====\nFAIL: ${it} (m.T.${it})\n-----\nTraceback (most recent call last):\n  File "/t.py", line 3, in ${it}\n    self.fail(x)\nAssertionError: lost\n`,
    "-----\nRan 2 tests in 0.001s\n\nFAILED (failures=2)",
  ],
  [
    "cargo test",
    (it) => `---- ${it} stdout ----\nthread '${it}' panicked at src/lib.rs:4:5:\nlost\n`,
    "test result: FAILED. 0 passed",
  ],
  ["JUnit", (it) => `1) ${it}(T)\njava.lang.AssertionError: lost\n\tat T.${it}(T.java:5)`, "\nFAILURES!!!"],
  ["Jest", (it) => `  ● ${it}\n\n    expect(lost).toBe(expected)\n`, "Tests:       2 failed, 2 total"],
  ["node --test", (it) => `✖ ${it} (1.5ms)\n  Error: lost\n      at t (/t.js:1:7)\n`, "✖ failing tests:"],
])("each failed test of %s has its own cause, whatever fails beside it", (_, failureOf, summary) => {
  const causes = (...names: string[]) =>
    complaintsIn([...names.map(failureOf), summary].join("\n").split("\n")).map(({ identity }) => identity);
  expect(causes("rows", "total")).toEqual([...causes("rows"), ...causes("total")]);
  expect(causes("rows")).toEqual([expect.stringMatching(/^rows.*lost/)]);
  const later = complaintsIn([failureOf("rows"), summary, "the index is gone"].join("\n").split("\n"));
  expect(later.map(({ identity }) => identity)).toEqual([...causes("rows"), "the index is gone"]);
});

test("a rare kind of point comes before the repeats of a frequent one", () => {
  const points = Array.from(
    { length: 100 },
    (_, at): Point => ({
      atMs: 0,
      node: "test",
      during: "drivers",
      point: at + 1,
      call: at === 77 ? "rename" : "write",
      subject: `/data/${at}.log`,
    }),
  );
  const order = differentFirst(points).map(({ point }) => point);
  expect(order.slice(0, 4)).toEqual(expect.arrayContaining([78, 79]));
  expect(new Set(order).size).toBe(100);
});

test.each(["a: x\nspared: x", "a: x\nb: x\nc: x\nspared: x"])(
  "the rounds of %j are valid, and hit only victims",
  (Procfile) => {
    const folder = readTestFolder(`${folderWith({ ...good, Procfile })}:except=spared+powerLoss`);
    const plans = Array.from({ length: 40 }, (_, seed) =>
      roundsPlanOf(folder, { seed, random: new SimRandom(seed), world: profileWith() }),
    );
    expect(plans.map((plan) => parseAnyPlan(serialisePlan(plan))).filter(({ ok }) => !ok)).toEqual([]);
    const faults = plans.flatMap((plan) => plan.faults.map(({ fault }) => fault)).filter((fault) => !isRepair(fault));
    expect(
      faults.filter((it) => ("target" in it && !/^[abc]$/.test(it.target)) || ("powerLoss" in it && it.powerLoss)),
    ).toEqual([]);
    expect(faults.map(({ fault }) => fault)).toEqual(expect.arrayContaining(["kill", "pause", "isolate", "failFile"]));
  },
);

test.for(['"$(dirname "$0")"', "/opt/antithesis/test/v1/kv", "$TEST_DIR"])(
  "the hash covers a file that a helper names below %s",
  (folder) => {
    const hashWith = (app: string) =>
      readTestFolder(folderWith({ ...good, helper_run: `${folder}/.app`, ".app": app })).hash;
    expect(new Set(["1", "1", "2"].map(hashWith)).size).toBe(2);
  },
);

test("the only write that follows a note is among the first points", () => {
  const write = { node: "test", during: "drivers", call: "write", subject: "/data/log", atMs: 0 } as const;
  const points = Array.from({ length: 100 }, (_, point) => ({
    ...write,
    point,
    ...(point === 77 && { followsNote: true as const }),
  }));
  expect(differentFirst(points).slice(0, 3)).toContain(points[77]);
});

test("the hash of a project's folder covers the helpers in that folder", () => {
  const project = JSON.stringify({ format: 1, from: folderWith({ Procfile: "a: x" }), files: [], titles: [] });
  const hashWith = (helper_a: string) =>
    readTestFolder(folderWith({ ...good, helper_a, "faultline-project.json": project })).hash;
  expect([hashWith("one"), hashWith("two")].map((it) => it === hashWith("one"))).toEqual([true, false]);
});
