import { expect, test } from "vitest";
import { violationOf } from "../../../../../reports/explain/explanation.ts";
import { resultOf } from "../../../../../scenarios/check/verdict.ts";
import { places } from "../../../../../scenarios/targets/etcd/exercise/calls.ts";
import { putOf } from "../../../../../scenarios/targets/etcd/exercise/keys.ts";
import { fieldsText, Journal } from "../../../../../scenarios/targets/etcd/exercise/story/journal.ts";

function failedStory(): Journal {
  let nowMs = 0;
  const journal = new Journal(() => ++nowMs);
  journal.add("fault", "kill n3");
  journal.add("call", "Lock at n1: {lease: 7}", { method: "Lock", request: "{lease: 7}" })("connection lost");
  journal.add("call", "Lock at n2: {lease: 7}", { method: "Lock", request: "{lease: 7}" });
  for (let turn = 0; turn < 50; turn++) journal.add("call", "Range at n2: {}", { method: "Range", request: "{}" });
  journal.close();
  journal.add("call", "AuthDisable at n2: {}", { method: "AuthDisable", request: "{}" });
  return journal;
}

const changes = ["kill n3", "Lock at n1: {lease: 7} → connection lost"];

test("neither retries nor the clean-up push the changes of a story out of its steps", () => {
  expect(failedStory().steps.map(({ text }) => text)).toEqual([...changes, ...Array(3).fill("Range at n2: {}")]);
});

test("the steps of a crash have the requests of the exercise before it", () => {
  const bare = { text: "", calls: [], watches: [] };
  const crash = { ...bare, rule: "members-stay-up", member: "n1", message: "panic", endedAtMs: 2.5 };
  const failed = { ...bare, rule: "call-fails-when-healed", steps: failedStory().steps };
  const checks = [resultOf("members-stay-up", [crash], 1, ""), resultOf("exercises", [failed], 1, "")];
  expect(violationOf({ checks })?.steps.map(({ text }) => text)).toEqual([...changes, "n1 ends by itself: panic"]);
});

test("a request shows its keys as text, and only the beginning of a long value", () => {
  expect(fieldsText(places.transactional(putOf("k", "v".repeat(50))))).toBe(
    `{requestTxn: {success: [{requestPut: {key: "k", value: "${"v".repeat(40)}" (50 bytes)}}]}}`,
  );
});
