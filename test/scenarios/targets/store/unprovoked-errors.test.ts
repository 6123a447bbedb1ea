/*
 * Which errors of a store's calls are doubts in a run without faults, and the line that settles one.
 */

import { expect, test } from "vitest";
import { foreignAnswer, foreignCall, foreignFailure } from "../../../../scenarios/check/formats/foreign.ts";
import type { HistoryEvent } from "../../../../scenarios/history/history.ts";
import { doubtOfError, settled } from "../../../../scenarios/run/excuses/allowed-errors.ts";
import { maskOf } from "../../../../scenarios/secrets/mask.ts";
import { unprovokedErrors } from "../../../../scenarios/targets/store/trial/unprovoked-errors.ts";

/** A write begins every 10 ms. "." succeeds, "x" fails, "r" is refused, "t" times out, and "=" lasts for 15 ms. */
const historyOf = (outcomes: string): HistoryEvent[] =>
  [...outcomes].flatMap((outcome, id) => {
    const error = outcome === "t" ? "write: request timed out" : "write: status 500";
    const end = ".=".includes(outcome)
      ? foreignAnswer(id, id, { op: "put" })
      : foreignFailure(id, id, outcome === "r" ? "failed" : "unknown", error);
    return [
      { ...foreignCall(id, id, { op: "put", key: "k", value: "v" }), atMs: 10 * id },
      { ...end, atMs: 10 * id + (outcome === "=" ? 15 : 1) },
    ];
  });

const namesOf = (history: readonly HistoryEvent[], nodes = 1): string[] =>
  unprovokedErrors(history, nodes, () => false).map(({ name }) => name);

test.each([
  ["one error of a sole node", "..x..", 1],
  ["repeated errors in a cluster", ".x.x.x.", 3],
])("a doubt: %s", (_, outcomes, nodes) => {
  expect(namesOf(historyOf(outcomes), nodes)).toEqual(['error of write "status 500"']);
});

test.each([
  ["the start", "xxx..", 1],
  ["a follower", "xxxxx", 3],
  ["two elections", ".xxx..xx.", 3],
  ["a conflict", ".=x..", 1],
  ["a refusal and a timeout", ".r.t.", 1],
])("no doubt: %s", (_, outcomes, nodes) => {
  expect(namesOf(historyOf(outcomes), nodes)).toEqual([]);
});

test("errors during the faults of a run are no doubt", () => {
  const fault: HistoryEvent = { type: "fault", atMs: 5, fault: "pause", members: ["n1"], result: "done", detail: "" };
  expect(namesOf([fault, ...historyOf("..x..")])).toEqual([]);
});

test.each([
  [10, []],
  [11, ['error of write "status 500"']],
])("a node that recovers from errors %i times after all faults have ended", (times, expected) => {
  const fault: HistoryEvent = { type: "fault", atMs: 0, fault: "kill", members: ["n1"], result: "done", detail: "" };
  const calls = historyOf(`.${"x.".repeat(times)}`);
  expect(namesOf([fault, { ...fault, fault: "healAll" }, ...calls])).toEqual(expected);
});

test("the proposed words have no part of a secret, and allow the error", () => {
  const secret = "madeUp-token-of-many-words";
  const error = `the server does not accept the credentials with the key ${secret}`;
  const withWords = (allowed: string) =>
    settled(
      doubtOfError("read", error, "why"),
      { allows: (it) => it.includes(allowed), lineFor: String },
      maskOf([secret]),
    );
  const words = withWords("nothing").reason.replace("why; if it is harmless, ", "");
  expect(words).toBe("the server does not accept the credentials with the key");
  expect(withWords(words).kind).toBe("error");
});
