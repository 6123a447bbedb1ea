/*
 * Jepsen's counter, bank and mutex.
 */
import { expect, test } from "vitest";
import { type CheckOptions, checkHistory } from "../../reports/files/history/check-history.ts";
import { historyOfText } from "../../reports/files/history/read-history.ts";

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
