/*
 * The check of a Go program's own assertions.
 */

import { expect, test } from "vitest";
import { type Assertion, Assertions, assertionIn } from "../../../scenarios/run/assertions.ts";
import { judge } from "../../../scenarios/verdict/command-verdict.ts";
import { symptomsOf } from "../../../scenarios/verdict/signature/signatures.ts";

/** In the order in which Go prints the fields. */
const broken: Assertion = {
  condition: false,
  details: "",
  file: "a.test/kv/log.go",
  kind: "Always",
  line: 7,
  message: "m",
};

test("a program without assertions has no check, and one that evaluates none has judged nothing", () => {
  const assertions = new Assertions();
  expect(assertions.checks).toEqual([]);
  assertions.note("n1", undefined);
  assertions.note("n1", { ...broken, kind: "Sometimes" });
  expect(assertions.checks).toMatchObject([{ verdict: "holds", judged: 0 }]);
  expect(assertions.met).toEqual([]);
});

test("the cause of an assertion is its message, on each node and in each line", () => {
  const assertions = new Assertions();
  for (const node of ["n1", "n1", "n2"]) assertions.note(node, broken);
  assertions.note("n1", { ...broken, line: 8 });
  for (const message of ["m 1", "m 2", "a\n\x1b[2J\0"]) assertions.note("n1", { ...broken, message });
  const messages = ["m", "m", "m", "m 1", "m 2", "a\\n\\x1b[2J\\x00"];
  expect(symptomsOf(assertions)).toEqual(messages.map((message) => `assertions: always: ${message}`));
  expect(assertions.checks[0]?.violations.at(-1)?.text).toMatch(/^\P{Cc}*log\.go:7$/u);
});

test("a message with a value has ten causes, and one that cannot be accepted", () => {
  const assertions = new Assertions();
  for (let index = 0; index < 50; index++) assertions.note("n1", { ...broken, message: `index ${index}` });
  expect(assertions.checks[0]?.violations.map(({ isVague }) => isVague)).toEqual([...Array(10).fill(undefined), true]);
});

test("a command lists the assertions that none of its runs has met", () => {
  const runOf = (...reports: readonly Partial<Assertion>[]) => {
    const assertions = new Assertions();
    assertions.note("n1", { ...broken, condition: null, message: "unreached" });
    assertions.note("n1", { ...broken, condition: null });
    for (const report of reports) assertions.note("n1", { ...broken, ...report });
    const { checks, untested } = assertions;
    return { scenario: "s", seed: 1, world: "sim", verdict: "holds", checks, untested } as const;
  };
  const sometimes = (message: string, condition: boolean) => ({ kind: "Sometimes", message, condition }) as const;
  const runs = [
    runOf(sometimes("never", false), sometimes("rare", false)),
    runOf(sometimes("rare", true), { condition: true }),
  ];
  expect(judge({ runs }).untested.map(({ name, reason }) => `${name}: ${reason}`)).toEqual([
    "Always: unreached: this assertion was never reached",
    "Sometimes: never: this assertion was never true",
  ]);
});

test.for([
  ["Unreachable", '{"err":"sync a: input/output error"}', true, "holds"],
  ["Always", '{"err":"sync a: input/output error"}', true, "violated"],
  ["Unreachable", '{"err":"sync a: input/output error"}', false, "violated"],
  ["Unreachable", '{"index":3}', true, "violated"],
] as const)("%s with the details %s and a failed disk: %s gives %s", ([kind, details, hasDiskFailed, verdict]) => {
  const assertions = new Assertions();
  assertions.note("n1", { ...broken, kind, details }, { hasDiskFailed, diskErrorAgeMs: 0 });
  expect(assertions.untested).toHaveLength(verdict === "holds" ? 1 : 0);
  expect(assertions.checks).toMatchObject([{ verdict }]);
});

test("the log of a real process gives its broken assertions, but for a line that a kill has cut", () => {
  const assertions = new Assertions();
  const line = `faultline: assertion ${JSON.stringify({ ...broken, details: '{"a":"\\"}"}' })}`;
  for (const each of ["started", line.slice(0, -9), `unfinished ${line}`])
    assertions.note("n1", assertionIn(each)?.assertion);
  expect(assertions.checks).toMatchObject([{ violations: [{ member: "n1", place: "kv/log.go:7" }] }]);
});
