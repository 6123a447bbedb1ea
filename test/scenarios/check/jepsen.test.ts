import { describe, expect, test } from "vitest";
import { checkHistory } from "../../../reports/files/history/check-history.ts";
import { historyOfText } from "../../../reports/files/history/read-history.ts";
import { FormatError } from "../../../scenarios/history/text/records.ts";
import { parseHistory } from "./history-kit.ts";

const lines = (...all: readonly string[]): string => `${all.join("\n")}\n`;

/** Checks a text whose format must be recognized. */
function check(text: string) {
  const verdict = checkHistory(historyOfText("h", text), { steps: 100_000 });
  expect(verdict.format).toBe("jepsen");
  return verdict;
}

describe("one map for each event", () => {
  test("events of the nemesis are ignored, and an unknown operation may have taken effect", () => {
    const history = (read: string): string =>
      lines(
        "{:type :invoke, :f :write, :value 7, :process 0, :time 1001, :index 0}",
        "{:type :info, :f :start-partition, :value nil, :process :nemesis, :time 1500, :index 1}",
        "{:type :ok, :f :write, :value 7, :process 0, :time 2002, :index 2}",
        "{:type :invoke, :f :cas, :value [7 8], :process 1, :time 2100, :index 3}",
        "{:type :invoke, :f :read, :value nil, :process 2, :time 2200, :index 4}",
        '{:type :info, :f :cas, :value [7 8], :process 1, :time 7300, :index 5, :error [:timeout "5 s"]}',
        `{:type :ok, :f :read, :value ${read}, :process 2, :time 7400, :index 6}`,
      );
    expect(check(history("7"))).toMatchObject({ verdict: "holds", operations: 3 });
    expect(check(history("8"))).toMatchObject({ verdict: "holds" });
    expect(check(history("9"))).toMatchObject({ verdict: "violated" });
  });

  test("a failed compare-and-set did not happen, and says nothing about the value", () => {
    const history = (type: string): string =>
      lines(
        "{:process 0, :type :invoke, :f :write, :value 1}",
        "{:process 0, :type :ok, :f :write, :value 1}",
        "{:process 0, :type :invoke, :f :cas, :value [1 2]}",
        `{:process 0, :type ${type}, :f :cas, :value [1 2]}`,
        "{:process 1, :type :invoke, :f :read, :value nil}",
        "{:process 1, :type :ok, :f :read, :value 1}",
      );
    expect(check(history(":fail")).verdict).toBe("holds");
    expect(check(history(":ok")).verdict).toBe("violated");
  });

  test("a map may extend over several lines, have a tag and contain discarded values", () => {
    const text = lines(
      "#jepsen.history.Op{:index 0, :type :invoke, #_ [:old {:f 1}]",
      "  :process 0 :f :write :value 12345678901234567890N}",
      "#jepsen.history.Op{:index 1 :type :ok :process 0 :f :write :value 12345678901234567890}",
      "#jepsen.history.Op{:index 2 :type :invoke :process 0 :f :read :value nil}",
      "#jepsen.history.Op{:index 3 :type :ok :process 0 :f :read :value 12345678901234567891}",
    );
    expect(check(text)).toMatchObject({
      verdict: "violated",
      detail: expect.stringContaining("read → 12345678901234567891 (line 4)"),
    });
  });
});

describe("one vector", () => {
  const history = (last: string): string =>
    lines(
      "; two shelves",
      "[",
      ' {:process 0 :type :invoke :f :write :value ["left" "tea; green"]}',
      ' {:process 1 :type :invoke :f :read :value ["right" nil]} ; no commas',
      ' {:process 0 :type :ok :f :write :value ["left" "tea; green"]}',
      ' {:process 1 :type :ok :f :read :value ["right" nil]}',
      ' {:process 1 :type :invoke :f :read :value ["left" nil]}',
      ` {:process 1 :type :ok :f :read :value ["left" ${last}]}`,
      "]",
    );

  test("[key value] means independent registers, whose keys and values may be strings", () => {
    expect(check(history('"tea; green"'))).toMatchObject({ verdict: "holds", operations: 3 });
    const { verdict, detail } = check(history("nil"));
    expect(verdict).toBe("violated");
    expect(detail).toContain(
      'on key "left" explains these answers: write "tea; green" (line 3), then read → nil (line 7)',
    );
  });

  test("a register may contain vectors", () => {
    const text = lines(
      "[{:process 0 :type :invoke :f :write :value [1 2]} {:process 0 :type :ok :f :write :value [1 2]}",
      " {:process 0 :type :invoke :f :read :value nil} {:process 0 :type :ok :f :read :value [1 3]}]",
    );
    expect(check(text).verdict).toBe("violated");
  });

  test("a file that is cut off, or continues after the vector, is reported with its line", () => {
    const cut = history("nil")
      .replace("]\n", "")
      .replace(/\n]\n$/, "\n");
    expect(() => parseHistory(cut, "jepsen")).toThrow(FormatError);
    expect(() => parseHistory(`${history("nil")}{:process 0}`, "jepsen")).toThrow("line 10: expected the file to end");
  });
});

describe("log lines", () => {
  test.each([
    ["tabs", "\t"],
    ["blanks", "   "],
  ])("fields may be separated by %s", (_name, gap) => {
    const rows = [
      ["INFO  jepsen.util - 0", ":invoke", ":write", "3"],
      ["INFO  jepsen.util - 0", ":ok", ":write", "3"],
      ["INFO  jepsen.util - :nemesis", ":info", ":stop", '"fully connected"'],
      ["INFO  jepsen.util - 1", ":invoke", ":read", "nil"],
      ["INFO  jepsen.util - 2", ":invoke", ":read", "nil"],
      ["INFO  jepsen.util - 2", ":fail", ":read", ":timed-out"],
      ["INFO  jepsen.util - 1", ":ok", ":read", "nil"],
    ];
    expect(check(lines(...rows.map((row) => row.join(gap))))).toMatchObject({ verdict: "violated", operations: 3 });
  });

  test("[key value] means independent registers", () => {
    const text = lines(
      "0\t:invoke\t:write\t[3 10]",
      "1\t:invoke\t:cas\t[4 [1 2]]",
      "0\t:ok\t:write\t[3 10]",
      "1\t:fail\t:cas\t:timed-out",
      "2\t:invoke\t:read\t[4 nil]",
      "2\t:ok\t:read\t[4 nil]",
      "2\t:invoke\t:read\t[3 nil]",
      "2\t:ok\t:read\t[3 10]",
    );
    expect(check(text)).toMatchObject({ verdict: "holds", operations: 4 });
  });

  test.each([
    ["the read comes first", "1 :invoke :read nil,1 :ok :read nil,0 :invoke :write 1,0 :ok :write 1"],
    ["another key is read", "0 :invoke :write [1 1],0 :ok :write [1 1],1 :invoke :read [2 nil],1 :ok :read [2 nil]"],
    ["a set is read first", "1 :invoke :read nil,1 :ok :read #{},0 :invoke :add 1,0 :ok :add 1"],
    ["the write times out", "0 :invoke :write 1,0 :info :write 1,1 :invoke :read nil,1 :ok :read nil"],
  ])("a history is unknown if %s", (_name, text) => {
    expect(check(lines(...text.split(",")))).toMatchObject({
      verdict: "unknown",
      detail: expect.stringContaining("no read follows an acknowledged write"),
    });
  });
});

describe("workloads that cannot be checked are named", () => {
  test.each([
    ["{:type :invoke, :f :txn, :value [[:cas 1 10]], :process 0}", "transactions without the steps"],
    ["{:type :invoke, :f :enqueue, :value 3, :process 0}", "a queue (:enqueue in line 1)"],
    ["0 :invoke :frob 3", "operations (:frob in line 1)"],
  ])("%s", (text, name) => {
    expect(() => check(text)).toThrow(name);
    expect(() => check(text)).toThrow("faultline checks registers");
  });
});

describe("a damaged file is reported with its line", () => {
  const invoke = "{:process 0, :type :invoke, :f :read, :value nil}";
  test.each([
    [`${invoke}\n${invoke}`, 2, "a return of process 0 first"],
    [`${invoke}\n{:process 0, :type :done, :f :read, :value 1}`, 2, ":invoke, :ok, :fail or :info, got :done"],
    [`${invoke}\n{:process 0, :type :ok, :f :read, :value`, 2, "a value, but the file ends"],
    [`${invoke}\n{:process 0, :type :ok, :f :read, :value}`, 2, "a value for every key"],
    [`${invoke}\n{:process 0, :type :ok, :f :read, :value "x}`, 2, "the end of the string"],
    [`${invoke}\n7`, 2, "{:process N, :type :invoke"],
    [`${invoke}\n]`, 2, '"N :invoke :read nil", got ]'],
    [
      `${invoke}\n{:process 1, :type :invoke, :f :get, :value nil}`,
      2,
      "the same kind of operations as :read in line 1",
    ],
    ["{:process :nemesis, :type :info, :f :start, :value nil}", 1, "at least one operation of a client"],
    [`{:process ${"[".repeat(200)}`, 1, "at most 100 levels"],
  ])("%s", (text, line, what) => {
    expect(() => parseHistory(text, "jepsen")).toThrow(`line ${line}: expected`);
    expect(() => parseHistory(text, "jepsen")).toThrow(what);
  });
});
