/*
 * The check of a Go program's own assertions.
 */
import { expect, test } from "vitest";
import { type Assertion, Assertions } from "../../../scenarios/drive/assertions.ts";
import { symptomsOf } from "../../../scenarios/findings/causes.ts";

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

test("a place has one cause on all nodes, and one violation for each node", () => {
  const assertions = new Assertions();
  for (const node of ["n1", "n1", "n2"]) assertions.note(node, broken);
  assertions.note("n1", { ...broken, line: 8 });
  expect(symptomsOf(assertions)).toEqual([7, 7, 8].map((line) => `assertions: always: m at kv/log.go:${line}`));
});

test.for([
  ["Unreachable", '{"err":"sync a: input/output error"}', true, "holds"],
  ["Always", '{"err":"sync a: input/output error"}', true, "violated"],
  ["Unreachable", '{"err":"sync a: input/output error"}', false, "violated"],
  ["Unreachable", '{"index":3}', true, "violated"],
] as const)("%s with the details %s and a failed disk: %s gives %s", ([kind, details, hasDiskFailed, verdict]) => {
  const assertions = new Assertions();
  assertions.note("n1", { ...broken, kind, details }, { hasDiskFailed });
  expect(assertions.untested).toHaveLength(verdict === "holds" ? 1 : 0);
  expect(assertions.checks).toMatchObject([{ verdict }]);
});

test("the log of a real process gives its broken assertions, but for a line that a kill has cut", () => {
  const assertions = new Assertions();
  const line = `faultline: broken assertion ${JSON.stringify({ ...broken, details: '{"a":"\\"}"}' })}`;
  assertions.noteLog("n1", `started\n${line.slice(0, -9)}unfinished ${line}\n`, {});
  expect(assertions.checks).toMatchObject([{ violations: [{ member: "n1", place: "kv/log.go:7" }] }]);
});
