/*
 * The advice for a suite that does too much work.
 */
import { expect, test } from "vitest";
import { excessText } from "../../../../scenarios/targets/folder/suite/fitness.ts";

const requestsOf = (keyAt: (position: number) => string) =>
  Array.from({ length: 600 }, (_, position) => ({ peer: "10.0.0.2:80", label: "GET /job", key: keyAt(position) }));

test("the advice names a request that the tests repeat, but not many different ones", () => {
  expect(excessText(requestsOf(() => "same"))).toContain("have sent GET /job 600 times");
  expect(excessText(requestsOf(String))).toContain("select a few tests");
});
