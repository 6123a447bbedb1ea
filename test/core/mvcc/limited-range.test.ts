/*
 * A sorted or filtered range with a limit keeps few key-values while it reads many.
 */
import { expect, test } from "vitest";
import { hasSurplus } from "../../../core/mvcc/range.ts";
import type { RangeRequest } from "../../../core/request.ts";
import { TestMachine, texts } from "../../kit/member-kit.ts";
import { putOf, rangeOf, txnOf } from "../../kit/requests.ts";

const member = new TestMachine();
for (let batch = 0; batch < 90; batch++) {
  const numbers = Array.from({ length: 100 }, (_none, number) => ((100 * batch + number) * 7_919) % 8_500);
  member.do(txnOf({ success: numbers.map((number) => putOf(`k${number}`, String(number % 1_000))) }));
}

const orders = (["key", "version", "create", "mod", "value"] as const).flatMap((sortTarget) =>
  (["ascend", "descend"] as const).map((sortOrder): Partial<RangeRequest> => ({ sortTarget, sortOrder })),
);

test.each([...orders, { minModRevision: 3 }])("the answer is the beginning of that without a limit: %o", (options) => {
  const all = member.range(rangeOf("k", "l", options));
  const limited = member.range(rangeOf("k", "l", { ...options, limit: 150 }));
  expect(texts(limited.keyValues)).toEqual(texts(all.keyValues.slice(0, 150)));
  expect(limited).toMatchObject({ more: true, count: 8_500 });
});

test("many key-values and large ones are reduced, but only with a limit", () => {
  const limited = rangeOf("k", "l", { limit: 1 });
  expect(hasSurplus(limited, { count: 5_000, bytes: 5_000 }, Number.POSITIVE_INFINITY)).toBe(true);
  expect(hasSurplus(limited, { count: 20, bytes: 20_000_000 }, Number.POSITIVE_INFINITY)).toBe(true);
  expect(hasSurplus(rangeOf("k", "l"), { count: 5_000, bytes: 20_000_000 }, Number.POSITIVE_INFINITY)).toBe(false);
});
