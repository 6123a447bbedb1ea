/*
 * Jepsen's counter, bank and mutex.
 */
import { expect, test } from "vitest";
import { type CheckOptions, checkHistory } from "../../../reports/files/history/check-history.ts";
import { historyOfText } from "../../../reports/files/history/read-history.ts";
import { isSubsetSum } from "../../../scenarios/check/jepsen/subset-sum.ts";
import type { Workload } from "../../../scenarios/check/jepsen/workload.ts";

/** Each call is "operation request → outcome answer". It has returned before the next begins. */
const log = (...calls: readonly string[]): string =>
  calls
    .map((text, process) => {
      const [, f, request = "nil", type = "ok", answer = request] =
        /^(\w+)(?: ([^→]+))?(?: → (\w+)(?: (.*))?)?$/.exec(text) ?? [];
      return `${process} :invoke :${f} ${request}\n${process} :${type} :${f} ${answer}\n`;
    })
    .join("");

const transfer = "transfer {:from 0 :to 1 :amount 5}";
const start = "read → ok {0 10, 1 0}";

test.each<[string, string, string, CheckOptions?]>([
  ["counter", "holds", log("add 2", "add 1 → info", "add 9 → fail", "read → ok 3", "read → ok 2")],
  ["counter", "holds", log("add 2", "add -3 → info", "read → ok -1", "incr", "decr 2", "read → ok 1")],
  ["counter", "holds", log("add [:a 2]", "add [:b 1]", "read [:a nil] → ok [:a 2]")],
  ["counter", "holds", log("add 9007199254740993", "read → ok 9007199254740994"), { initialValue: "1" }],
  ["counter", "counter-sum", log("add 1", "add 10 → info", "read → ok 5")],
  ["counter", "counter-low", log("add 2", "read → ok 1")],
  ["counter", "counter-high", log("add 2", "add 9 → fail", "read → ok 11")],
  ["counter", "unknown", log("read → ok 0", "add 2")],
  ["counter", "unknown", log("add 1", "add 1")],
  ["bank", "holds", log(start, transfer, "read → ok {0 5, 1 5}")],
  ["bank", "holds", log(transfer, "read → ok [5 5]"), { initialValue: "10" }],
  ["bank", "holds", log(start, transfer, "read → ok {0 -5, 1 15}"), { allowNegativeBalances: true }],
  ["bank", "bank-negative", log(start, transfer, "read → ok {0 -5, 1 15}")],
  ["bank", "bank-total", log(start, transfer, "read → ok {0 5, 1 0}", "read → ok {0 5, 1 0}")],
  ["bank", "bank-total", log(start, transfer, "read → ok {0 10, 1 nil}")],
  ["bank", "bank-total", log(transfer, "read → ok {}", "read → ok {}")],
  ["bank", "bank-total", log(start, transfer, "read → ok {0 5, 1 5, 9 0}")],
  ["bank", "holds", log("read → ok {0 10}", transfer, "read → ok {0 5, 1 5}")],
  ["counter", "unknown", log("read → ok 10", "add 1", "read → ok 11")],
  ["bank", "unknown", log(start, `${transfer} → fail`, start)],
  ["bank", "unknown", log(transfer, "read → ok [5 4]", "read → ok [5 4]")],
  ["bank", "bank-total", log(start, "read → ok {0 5, 1 4}")],
  ["bank", "holds", log(start, "read → ok {0 5, 1 5}"), { initialValue: "10" }],
  ["counter", "holds", log("increment 3", "decrement", "read → ok 2")],
  ["mutex", "holds", log("acquire", "acquire → fail", "release → info", "acquire")],
  ["mutex", "no-order", log("acquire", "release → fail", "acquire")],
  ["mutex", "unknown", log("acquire", "release")],
])("a history of a %s gives %s", (workload, expected, text, options) => {
  const checked = checkHistory(historyOfText("history", text), options);
  expect([checked.workload, checked.checks[0]?.violations[0]?.rule ?? checked.verdict]).toEqual([workload, expected]);
});

test("a wrong value or option is refused with its place or its remedy", () => {
  const counter = historyOfText("history", log("add 1", "read → ok 1"));
  expect(() => historyOfText("history", log("add :a", "read → ok 1"))).toThrow("line 1: expected an integer, got :a");
  expect(() => historyOfText("history", log(transfer, "read → ok 1"))).toThrow("line 4: expected a map from accounts");
  expect(() => checkHistory(counter, { level: "serializable" })).toThrow("leave out the level");
  expect(() => checkHistory(counter, { initialValue: "nil" })).toThrow("not one integer");
});

const resultOf = (text: string, workload?: Workload) =>
  checkHistory(historyOfText("history", text, { workload })).checks[0];

test("a change of a bank's total is shown by the two reads around it", () => {
  const text = log(transfer, "read → ok [5 5]", transfer, "read → ok [0 5]", "read → ok [0 5]");
  expect(resultOf(text)?.violations).toMatchObject([{ calls: [3, 7], text: expect.stringContaining("from 10 to 5") }]);
});

/** Each call is "operation value", and then further fields. No event has a process. */
const maps = (...calls: readonly string[]): string =>
  calls
    .flatMap((call) => ["invoke", "ok"].map((type) => `{:type :${type} :f :${call.replace(" ", " :value ")}}\n`))
    .join("");

test.each<[Workload, string, string]>([
  ["eventual-counter", "holds", maps("add 3", "read 0", "read 3")],
  ["eventual-counter", "holds", maps("add 3", "add -1", "read -1", "read 2 :final? true")],
  ["eventual-counter", "violated", maps("add 3", "read 0 :final? true", "read 3 :final? true")],
  ["eventual-counter", "violated", maps("add 3", "read 4", "read 3")],
  ["eventual-counter", "unknown", maps("add 3", "read 0", "add 1")],
  ["eventual-set", "violated", maps("add 3", "read #{} :final? true", "read #{3} :final? true")],
])("the final reads of an %s give %s", (workload, verdict, text) => {
  expect(resultOf(text, workload)?.verdict).toBe(verdict);
});

test.each([
  [[5], "violated", "no choice of the other adds gives the difference of 4"],
  [[8, 8], "holds", /that the adds allow"/],
  [[1, 11], "holds", "the final reads of the counter disagree (1, 11)"],
])("after an add of 1 and unknown adds of 10 and -3, the final reads %j give %s", (reads, verdict, text) => {
  const unknown = maps("add 10", "add -3").replaceAll(":ok", ":info");
  const finals = maps(...reads.map((read) => `read ${read} :final? true`));
  const result = resultOf(maps("add 1") + unknown + finals, "eventual-counter");
  expect(result?.verdict).toBe(verdict);
  expect(JSON.stringify(result)).toMatch(text);
});

test.each([[[]], [[0]], [[6, -4, 10, 0]], [[1, 1, 5, -9, 5, 13]]])(
  "the sums of %j are those of its subsets",
  (amounts: number[]) => {
    const sums = amounts.reduce((all, amount) => all.flatMap((sum) => [sum, sum + amount]), [0]);
    for (let sum = -30; sum <= 30; sum++)
      expect(isSubsetSum(BigInt(sum), amounts.map(BigInt))).toBe(sums.includes(sum));
  },
);

test.each<[Workload, string, string]>([
  ["counter", maps("add 0", "read 0", "add 3"), "each acknowledged add before a read is 0"],
  ["eventual-counter", maps("add 0", "read 0 :final? true"), "each acknowledged add before a read is 0"],
  ["counter", maps("read 0", "add 0"), "no read follows an acknowledged add"],
])("a %s that could not have missed an add says why: %$", (workload, text, reason) => {
  expect(resultOf(text, workload)).toMatchObject({ verdict: "unknown", detail: expect.stringContaining(reason) });
});

test("a stale counter suggests the eventual workload only if its final reads are right", () => {
  expect(resultOf(maps("add 3", "read 0", "read 3 :final? true"))?.detail).toContain("--workload eventual-counter");
  expect(resultOf(maps("add 3", "read 0", "read 0 :final? true"))?.detail).not.toContain("--workload");
});

test("events need a process unless all calls alternate with their answers", () => {
  const json = [
    ["write", 1],
    ["read", 1],
  ].flatMap(([f, value]) => ["invoke", "ok"].map((type) => ({ type, f, value })));
  expect(resultOf(JSON.stringify(json))?.verdict).toBe("holds");
  expect(() => resultOf(maps("add 1").replace(":ok", ":invoke"))).toThrow("line 2: expected a :process in each event");
  expect(() => resultOf(maps("add 1").replace(":add", ":read"))).toThrow("the client, which has an open :read");
  expect(() => resultOf(maps("add 1 :process 0", "read 1"))).toThrow("line 3: expected a :process in each event");
});
