/*
 * A recorded history with a model of the user's own, in the library and on the command line.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { checkHistory, type HistoryModel, type RecordedCall } from "../../check.ts";
import { runCheck } from "../../reports/cli/check-command.ts";
import { printedBy } from "../kit/printed.ts";
import { temporaryFolder } from "../kit/temporary-folder.ts";

const model: HistoryModel<number[]> = {
  initial: [],
  calls: {
    push: { step: (items, item: number) => [...items, item] },
    take: { step: (items) => items.slice(1), allows: (items, _, output) => output === (items[0] ?? null) },
  },
};
const push = (input: number, call: number, more?: object): RecordedCall => ({
  client: input,
  name: "push",
  input,
  call,
  ret: call + 1,
  status: "ok",
  ...more,
});
const take = (output: unknown, more?: object): RecordedCall => ({
  client: 0,
  name: "take",
  output,
  call: 8,
  ret: 9.5,
  status: "ok",
  ...more,
});
const swapped = [push(1, 0), push(2, 2), take(2)];

test.each([
  ["items in their order", [take(1), push(1, 0), push(2, 2)], "holds"],
  ["swapped items", swapped, "violated"],
  ["pushes that touch in time", [push(1, 0), push(2, 1), take(2)], "holds"],
  ["an unanswered push with an effect", [push(1, 0, { status: "unknown" }), take(1)], "holds"],
  ["a failed push with an effect", [push(1, 0, { status: "fail" }), take(1)], "violated"],
  ["an item of another key", [push(1, 0, { key: "a" }), take(1, { key: "b" })], "violated"],
  ["no output that could be wrong", [push(1, 0)], "unknown"],
])("a queue with %s: %$", (_, calls, verdict) => {
  expect(checkHistory(calls, { model }).verdict).toBe(verdict);
});

test("a single object ignores the keys, and a search that reaches its limit has no verdict", () => {
  const calls = [push(1, 0, { key: "a" }), take(1, { key: "b" })];
  expect(checkHistory(calls, { model: { ...model, single: true } }).verdict).toBe("holds");
  expect(checkHistory(swapped, { model, steps: 1 }).verdict).toBe("unknown");
});

test.each([
  [[take(1, { name: "toString" })], { model }, 'call 1 is "toString", but model.calls has only push, take'],
  [[take(undefined, { out: 1 })], { model }, 'got "out"'],
  [[push(1, 0, { key: "a" }), take(1)], { model }, '"key" in all calls or in none'],
  [[take(1, { ret: 1 })], { model }, "not to be before"],
  [[take(new Set())], { model }, "call 1 has a Set"],
  [[take({ ids: [2 ** 53] })], { model }, 'numbers below 2^53 in "output"'],
  [[take(1, { ret: 1.8e18 })], { model }, 'numbers below 2^53 in "ret"'],
  [swapped, {}, "give --model FILE"],
  [swapped, { model: { ...model, initial: Object(null) } }, "model.calls.push.step threw"],
])("mistake %$ gets an error, and no verdict", (calls, options, message) => {
  expect(() => checkHistory(calls, options)).toThrow(message);
});

const source = `{ initial: [], calls: { push: { step: ${model.calls["push"]?.step} }, take: { allows: (items, _, it) => it === items[0] } } }`;

test.each([
  ["a model", `export default ${source};`],
  ["a store file", `import { store } from "faultline"; export default store({ nodes: 1, model: ${source} });`],
])("the command takes %s, and writes the page as the library does", async (_, text) => {
  const lines = [{ type: "calls", format: 1 }, ...swapped].map((it) => `${JSON.stringify(it)}\n`);
  const folder = temporaryFolder({ "queue.ts": text, "calls.jsonl": lines.join("") });
  const at = (name: string): string => join(folder, name);
  const printed = await printedBy(() =>
    runCheck([at("calls.jsonl"), "--model", at("queue.ts"), "--report", at("a.html")]),
  );
  expect(printed).toMatchObject({ code: 1, stdout: expect.stringContaining("call 4 (take()) returns 2") });
  checkHistory(swapped, { model, report: at("b.html") });
  for (const page of ["a.html", "b.html"])
    expect(readFileSync(at(page), "utf8")).toContain("which no order of the calls allows");
});
