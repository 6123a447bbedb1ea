/*
 * A text that calls two long values different must show where they differ.
 */
import { Readable } from "node:stream";
import { expect, test } from "vitest";
import { checkHistory, readHistory } from "../../../check.ts";
import { shortened } from "../../../reports/explain/explanation.ts";
import { conditions } from "../../../scenarios/workloads/conditions/conditions.ts";

const items = [...Array(60).keys()];
const long = "x".repeat(200);

test.each<[unknown, unknown, string]>([
  [items, items.filter((item) => item !== 50), "n1 has 50 at [50], but n2 has 51"],
  [items, items.slice(0, -1), "n1 has 59 at [59], but n2 has nothing"],
  [{ long, map: {} }, { long, map: { constructor: 1 } }, "n1 has nothing at .map.constructor, but n2 has 1"],
  [{ text: `${long}😀` }, { text: `${long}😁` }, 'n1 has "…😀" at character 200 of .text, but n2 has "…😁"'],
  [long, `${long}y`, 'n1 has nothing at character 200, but n2 has "…y"'],
  [1, 2, "n1 has 1, but n2 has 2"],
])("a disagreement after the healing names the first place that differs: %$", (one, other, difference) => {
  const calls = [one, other].map((value, id) => ({
    id,
    member: `n${id + 1}`,
    request: { op: "observe", condition: "the items" } as const,
    answer: { op: "observe", value } as const,
    outcome: "ok" as const,
    error: "",
    call: id,
    ret: id,
    text: () => "",
  }));
  expect(conditions.check({ calls, finalAt: 0 }).anomalies.map(({ text }) => text)).toEqual([
    `at the end of the time limit after healing, "the items" differs: ${difference}`,
  ]);
});

test("a shortened sentence keeps the place at which two of its values differ", () => {
  expect(shortened(`"${long}A${long}", but "${long}B${long}"`)).toMatch(/^"x+…x+Ax+…x+", but "x+…x+Bx+…x+"$/);
});

test("a read of a register is shown where it differs from a long value", async () => {
  const [written, read] = [items, items.with(55, 99)].map((value) => `[${value.join(" ")}]`);
  const lines = [
    `0 :invoke :write ${written}`,
    `0 :ok :write ${written}`,
    "0 :invoke :read nil",
    `0 :ok :read ${read}`,
  ];
  const history = await readHistory(Readable.from([`${lines.join("\n")}\n`]), { workload: "register" });
  expect(JSON.stringify(checkHistory(history))).toMatch(/with \\"…99 56 .* at byte 156, but .* with \\"…55 56 /);
});
