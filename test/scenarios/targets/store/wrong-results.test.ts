/*
 * The check `result-types`, for results that arrive after their calls were given up, and its name in `except`.
 */

import { expect, test } from "vitest";
import type { Violation } from "../../../../scenarios/check/verdict.ts";
import { contractFields } from "../../../../scenarios/targets/store/contract.ts";
import type { Store } from "../../../../scenarios/targets/store/store.ts";
import { type CallWorld, type StoreCall, StoreCalls } from "../../../../scenarios/targets/store/store-calls.ts";
import { errorOf } from "../../../../scenarios/targets/store/store-error.ts";
import { WrongResults } from "../../../../scenarios/targets/store/wrong-results.ts";

/** A read is given up, and then returns that value. */
function violationsAfterLate(value: unknown, more: Pick<Store, "close"> = {}, key = "k"): Violation[] {
  const store: Store = Object({ connect: () => ({}), read: () => value, ...more });
  const pending: (() => void)[] = [];
  const settle: CallWorld["settle"] = (work, done) => void pending.push(() => done({ value: work() }));
  const node = { name: "n1", id: 1, host: "", ports: {}, directory: "" };
  const wrong = new WrongResults("store.ts");
  wrong.begin(() => 0);
  const call = wrong.watching(new StoreCalls(store, [node], { settle, failed: () => undefined }).call, ["n1"]);
  const cancel = call("read", 0, [key], () => expect.unreachable("the call was given up"));
  pending.shift()?.();
  cancel();
  for (const step of pending) step();
  return wrong.checks([]).flatMap(({ violations }) => violations);
}

const rulesAfterLate = (value: unknown, more: Pick<Store, "close"> = {}): string[] =>
  violationsAfterLate(value, more).map(({ rule }) => rule);

test("a long argument is cut inside its quotation marks", () => {
  const [violation] = violationsAfterLate(7, {}, "k".repeat(1_000));
  expect(violation?.text).toMatch(/^read\("k{40}…"\) at n1 has a result of a wrong type/);
});

test("a late result of a wrong type is a finding, unless closing the client can have caused it", () => {
  expect(rulesAfterLate(7)).toEqual(["wrong-result-type"]);
  expect(rulesAfterLate("a")).toEqual([]);
  expect(rulesAfterLate(7, { close: () => undefined })).toEqual([]);
});

test.each([
  ["kill", "n1", "Unterminated string", 0],
  ["kill", "n2", "Unterminated string", 1],
  ["clockJump", "n1", "Unterminated string", 1],
  ["kill", "n2", "Unexpected end of JSON input", 0],
  ["clockJump", "n1", "Unexpected end of JSON input", 1],
])("after %s at %s, the error %j at n1 gives %i doubts", (fault, member, message, count) => {
  const wrong = new WrongResults("store.ts");
  wrong.begin(() => 70);
  const failing: StoreCall = (method, _node, _args, done) => {
    done({ error: errorOf(method, new SyntaxError(message)) });
    return () => undefined;
  };
  wrong.watching(failing, ["n1", "n2"])("read", 0, ["k"], () => undefined);
  const doubts = wrong.doubts([{ type: "fault", atMs: 70, fault, members: [member], result: "done", detail: "" }]);
  expect(doubts).toMatchObject(Array(count).fill({ reason: expect.stringContaining('read("k") at n1, at 70 ms') }));
});

test.each([
  ["result-types", "no other check can judge"],
  ["exercises", "another kind of target"],
  ["run-complete", "about the run itself"],
])("except refuses the check %s with its reason", (name, reason) => {
  expect(contractFields["except"]?.({ [name]: "known" }, "except")?.problem).toContain(reason);
});
