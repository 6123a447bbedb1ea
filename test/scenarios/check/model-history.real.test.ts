/*
 * A recorded history with a model of the user's own, in the library and on the command line.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { expect, test } from "vitest";
import { checkHistory, type HistoryModel, type RecordedCall, readHistory } from "../../../check.ts";
import { runCheck } from "../../../reports/cli/check-command.ts";
import { printedBy } from "../../kit/printed.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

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
  ["an answer without an output", [push(1, 0), take(undefined)], "unknown"],
  ["the output null", [push(1, 0), take(null)], "violated"],
  ["swapped items before a missing output", [...swapped, take(undefined, { call: 10, ret: 11 })], "violated"],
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
  [[take(1, { name: "take\n" })], { model }, 'call 1 is "take\\n", but'],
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

const account: HistoryModel<number> = {
  initial: 100,
  calls: {
    debit: {
      step: (sum, amount: number) => sum - amount,
      allows: (sum, amount: number, left) => left === sum - amount,
    },
  },
};
const debit = (call: number, output: number, more?: object): RecordedCall => ({
  client: 0,
  name: "debit",
  input: 1,
  output,
  call,
  ret: call + 0.5,
  status: "ok",
  ...more,
});

test("the memory of a search grows with the number of calls, and not with its square, also beside one slow call", () => {
  const calls = Array.from({ length: 40_000 }, (_, at) => debit(at + 1, 99 - at));
  const slow = debit(0, 99 - calls.length, { client: 1, ret: calls.length + 1 });
  expect(checkHistory([slow, ...calls], { model: account }).verdict).toBe("holds");
});

test("a violation at one key ends the search of a key that is hard to decide", () => {
  let steps = 0;
  const counting = (items: number[], item: number): number[] => {
    steps++;
    return [...items, item];
  };
  const hard = Array.from({ length: 12 }, (_, item) => push(item, 0, { key: "hard" }));
  const calls = [...hard, take(99, { key: "hard" }), take(1, { key: "easy" })];
  const { verdict, detail } = checkHistory(calls, {
    model: { ...model, calls: { ...model.calls, push: { step: counting } } },
  });
  expect([verdict, detail]).toEqual(["violated", expect.stringContaining('take() on "easy"')]);
  expect(steps).toBeLessThan(10_000);
});

test("an output that looks like the expected one is shown where it differs", () => {
  const text = "x".repeat(200);
  const reading: HistoryModel<string> = {
    initial: `${text}a`,
    calls: { take: { allows: (it, _, out) => it === out } },
  };
  expect(checkHistory([take(`${text}b`)], { model: reading }).detail).toContain(
    'the output has "…b" at character 200, but the expected one has "…a"',
  );
});

const readForModel = (text: string) => readHistory(Readable.from([text]), { forModel: true });

test.each([
  ["0 :invoke :debit 6\n0 :ok :debit 94\n", "holds"],
  ["0 :invoke :debit 6\n0 :ok :debit 95\n", "violated"],
  ["0 :invoke :debit 6\n0 :info :debit 6\n1 :invoke :debit 1\n1 :ok :debit 93\n", "holds"],
  ["0 :invoke :debit 6\n0 :fail :debit 6\n1 :invoke :debit 1\n1 :ok :debit 93\n", "violated"],
  ["0 :invoke :debit 6\n1 :invoke :debit 1\n0 :ok :debit 93\n1 :ok :debit 99\n", "holds"],
  ["0 :invoke :debit 6\n0 :ok :debit 93\n1 :invoke :debit 1\n1 :ok :debit 99\n", "violated"],
])("a model applies to Jepsen's history %j", async (text, verdict) => {
  expect(checkHistory(await readForModel(text), { model: account }).verdict).toBe(verdict);
});

test("a model gets the keys of Jepsen, and its values as JSON", async () => {
  const event = (type: string, value: string): string =>
    `{:process 0, :type :${type}, :f :a, :key 7, :value ${value}}\n`;
  const { contents } = await readForModel(
    event("invoke", '{:to [:b "c" nil], 1 #{true}, "n" -1.5}') + event("ok", "1"),
  );
  expect(contents.type === "events" && contents.events[1]).toMatchObject({
    operation: { name: "a", key: "7", input: { to: ["b", "c", null], 1: [true], n: -1.5 } },
  });
  await expect(readForModel(event("invoke", "[9007199254740993]"))).rejects.toThrow("numbers below 2^53");
});

test("with a model, a file with Porcupine's fields gets the fields of a call", async () => {
  const line = '{"ClientId":0,"Input":"a","Call":1,"Output":null,"Return":2}\n';
  const folder = temporaryFolder({ "queue.ts": `export default ${source};`, "calls.jsonl": line });
  const printed = await printedBy(() => runCheck([join(folder, "calls.jsonl"), "--model", join(folder, "queue.ts")]));
  expect(printed).toMatchObject({ code: 2, stderr: expect.stringContaining("client, name, key, input, output, call") });
  expect(printed.stderr).toContain("rename ClientId, Input, Output, Call and Return");
});

test("with a model, the result counts the lines of a log that are no operations", async () => {
  const history = await readForModel("0 :invoke :debit 6\n0 :ok :debit 94\n\uFEFF1 :invoke :debit 1\n1 ok debit 7\n");
  expect(checkHistory(history, { model: account })).toMatchObject({ operations: 2, otherLines: 1 });
});

const callLine = JSON.stringify(debit(1, 99));

test.each([
  [callLine.replace("1.5", "NaN"), "it has NaN, which JSON does not allow"],
  [callLine.replace("}", ",}"), "remove the comma before its closing bracket"],
  [`\uFEFF${callLine}`, "got <byte order mark>{"],
])("the error for the line %s names its flaw", async (line, message) => {
  await expect(readForModel(`${callLine}\n${line}\n${callLine}\n`)).rejects.toThrow(message);
});
