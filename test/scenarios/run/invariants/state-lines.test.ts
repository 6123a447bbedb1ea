/*
 * The lines in which a node of any language prints its state for the promise `raft`.
 */

import { expect, test } from "vitest";
import { Mistake } from "../../../../scenarios/run/invariants/mistake.ts";
import { isStateLine, StateLines } from "../../../../scenarios/run/invariants/raft/state-lines.ts";

const lineOf = (fields: object): string =>
  `faultline-raft ${JSON.stringify({ id: 1, term: 3, vote: 1, isLeader: true, commit: 6, lastIndex: 6, terms: [], ...fields })}`;

/** A sole voter prints these lines, or restarts. */
function conclusionOf(...steps: readonly string[]) {
  const lines = new StateLines({ names: ["n1"], nowMs: () => 0, excepts: () => false });
  for (const step of steps) {
    if (step === "restart") lines.started("n1", { isDamaged: false });
    else if (step === "end") lines.ended("n1");
    else lines.read("n1", step);
  }
  return lines.conclude();
}

/** The entries 3 and 4 have term 1, and the next ones term 3. */
const compacted = lineOf({
  terms: [
    [3, 1],
    [5, 3],
  ],
});

test("the entries before the first pair of terms are compacted", () => {
  expect(conclusionOf(compacted, lineOf({ terms: [[6, 3]] }))).toMatchObject({
    type: "holds",
    evidence: expect.stringContaining("4 committed entries"),
  });
});

test("a changed term breaks a rule, and the advice names the order of the lines", () => {
  expect(
    conclusionOf(
      compacted,
      "restart",
      lineOf({
        terms: [
          [3, 1],
          [4, 3],
        ],
      }),
    ),
  ).toMatchObject({
    violations: [
      {
        text: expect.stringContaining("after its restart, n1 no longer has entry 4 of term 1"),
        remedy: expect.stringContaining("print and flush each line before"),
      },
    ],
  });
});

test("a term that falls within the printed log breaks a rule", () => {
  const terms = [
    [3, 3],
    [5, 1],
  ];
  expect(conclusionOf(lineOf({ terms }))).toMatchObject({ violations: [{ rule: "log-term-fell" }] });
});

test.each([
  ["a carriage return", `${compacted}\r`],
  ["a byte order mark", `\uFEFF${compacted}`],
  ["the prefix of a logger", `2026/01/02 03:04:05 raft.go:17: ${compacted}`],
  ["colours", `\x1b[32mINFO ${compacted}\x1b[0m`],
  ["output without a line end before it", `loading${compacted}`],
  ["a colon and a tab", compacted.replace(" ", ":\t")],
])("a line with %s is read", (_, line) => {
  expect(isStateLine(line)).toBe(true);
  expect(conclusionOf(line)).toMatchObject({ evidence: expect.stringContaining("4 committed entries") });
});

test("integers above 2^53 are read exactly, and digits in a string stay as they are", () => {
  const [a, b] = ["10276657743932975437", "10276657743932975438"];
  const hashed = (hash: string) =>
    lineOf({ terms: [[1, 3]], applied: 6, hash: 0, note: `"${a}` }).replace('"hash":0', `"hash":${hash}`);
  expect(conclusionOf(hashed(a), "restart", hashed(`"${a}"`)).type).toBe("holds");
  expect(conclusionOf(hashed(a), "restart", hashed(b))).toMatchObject({
    violations: [{ rule: "state-differs", text: expect.stringContaining(b) }],
  });
  const votingFor = (id: string) => compacted.replace('"id":1', `"id":${a}`).replace('"vote":1', `"vote":${id}`);
  expect(() => conclusionOf(votingFor(a), votingFor(b))).toThrow(`its vote "${b}" is none of the ids ${a}`);
});

test("a line that only mentions the word stays in the log", () => {
  expect(isStateLine("started with --faultline-raft true")).toBe(false);
});

test("the check is not tested without a line", () => {
  expect(conclusionOf("restart")).toEqual({ type: "notTested", reason: expect.stringContaining('"faultline-raft "') });
});

test("the end of a process may cut its last line, but no other line may be unreadable", () => {
  const cut = compacted.slice(0, 30);
  expect(conclusionOf(compacted, cut, "restart", compacted).type).toBe("holds");
  expect(conclusionOf(compacted, cut, "end").type).toBe("holds");
  expect(() => conclusionOf(compacted, cut)).toThrow("it is no JSON");
  expect(() => conclusionOf(cut, compacted)).toThrow(`it is no JSON; print one whole object on each line\n  ${cut}`);
});

test.each([
  [compacted.replace(/}$/, ",}"), "it is no JSON"],
  [compacted + compacted, "it is no JSON"],
  [JSON.stringify({ msg: compacted }), "it is no JSON"],
  ["faultline-raft [1]", "it is no object"],
  [lineOf({ isLeader: undefined }), "isLeader is missing"],
  [lineOf({ term: "3" }), "the promise raft needs a whole number"],
  [lineOf({ terms: undefined }), "terms must list"],
  [lineOf({ terms: [1, 1, 3] }), "terms must list"],
  [
    lineOf({
      terms: [
        [5, 3],
        [3, 1],
      ],
    }),
    "in ascending order",
  ],
])("the line %s is a mistake", (line, problem) => {
  for (const expected of [Mistake, "a state line of n1 is wrong", problem, line])
    expect(() => conclusionOf(line)).toThrow(expected);
});
