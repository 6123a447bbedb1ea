/*
 * Histories as users of Jepsen and of etcd's robustness tests have them, each with the verdict that is right for it.
 */

import { join } from "node:path";
import { Readable } from "node:stream";
import { gzipSync } from "node:zlib";
import { describe, expect, test } from "vitest";
import { readText } from "../../../chaos/client/text-file.ts";
import { type CheckOptions, checkHistory } from "../../../reports/files/history/check-history.ts";
import { historyOfText, readHistory } from "../../../reports/files/history/read-history.ts";
import { parsePlan } from "../../../scenarios/plan/plan-format.ts";
import { scenario, workload } from "../../../scenarios/search/authoring/index.ts";
import { planOf } from "../../../sim/scopes/cluster/runner.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

type Call = readonly [f: string, request: string, answer?: string, type?: string];

/** Calls of one process, one after the other. */
const edn = (...calls: readonly Call[]): string =>
  calls
    .map(([f, request, answer = request, type = "ok"]) => {
      const event = (kind: string, value: string) => `{:process 0, :type :${kind}, :f :${f}, :value ${value}}\n`;
      return event("invoke", request) + event(type, answer);
    })
    .join("");
const check = (text: string, options: CheckOptions = {}) => checkHistory(historyOfText("h", text), options);

test.each(["write", "add"])("a history of one %s could not have failed, and is unknown", (f) => {
  const detail = expect.stringContaining("no read was answered");
  expect(check(edn([f, "1"]))).toMatchObject({ verdict: "unknown", detail, untested: [{ isRequired: true }] });
});

describe("a history without an answered call is unknown", () => {
  const noAnswer = { verdict: "unknown", detail: expect.stringContaining("no call was answered") };

  test.each(["fail", "info"])("in Jepsen's format, with :%s", (type) => {
    expect(check(edn(["write", "1", "1", type]))).toMatchObject(noAnswer);
    expect(check(edn(["add", "1", "1", type]))).toMatchObject(noAnswer);
  });

  test("in a robustness report", () => {
    const record = {
      ClientId: 1,
      Call: 1,
      Return: 2,
      Input: { Type: "range", Range: { Start: "a" } },
      Output: { Error: "down" },
    };
    expect(check(JSON.stringify(record))).toMatchObject(noAnswer);
  });
});

describe("values are compared as Clojure compares them", () => {
  test.each([
    ["{:a 1, :b 2}", "{:b 2 :a 1}", "holds"],
    ["#{1 2}", "#{2 1}", "holds"],
    ["{:a (1 2 3)}", "{:a [1 2 3]}", "holds"],
    ["1", "1N", "holds"],
    ["1", "1.0", "violated"],
    ['"a"', ":a", "violated"],
    ["{:a 1}", "{:a 2}", "violated"],
  ])("write %s, read %s: %s", (written, read, verdict) => {
    expect(check(edn(["write", written], ["read", "nil", read])).verdict).toBe(verdict);
  });
});

test("a log without a last line end is checked, but its last value proves nothing", () => {
  const text = "0 :invoke :write 12\n0 :ok :write 12\n1 :invoke :read nil\n1 :ok :read 1";
  expect(check(text)).toMatchObject({ verdict: "unknown", missing: [expect.stringContaining("end after line 4")] });
  expect(check(`${text}2\n`)).toMatchObject({ verdict: "holds", missing: [] });
});

test("only a count of one has the singular", () => {
  expect(check(edn(["write", "1"], ["read", "nil", "1"])).detail).toMatch(/^2 operations fit /);
  expect(check(edn(["add", "1"], ["read", "nil", "1"])).detail).toMatch(/^counter: 1 read lies /);
});

describe("a register that starts at 0", () => {
  const history = edn(["read", "nil", "0"], ["cas", "[0 1]"], ["read", "nil", "1"]);

  test("is not called violated, and the verdict names the option", () => {
    expect(check(history)).toMatchObject({ verdict: "unknown", detail: expect.stringContaining("--initial-value 0") });
  });

  test("a failed call before the first read hides no initial value", () => {
    const late = edn(["cas", "[3 4]", "[3 4]", "fail"], ["read", "nil", "0"], ["write", "0"]);
    const detail = expect.stringMatching(/no client had written by then.*--initial-value 0/);
    expect(check(late)).toMatchObject({ verdict: "unknown", detail });
  });

  test("a violation names the option although a concurrent write has that value", () => {
    const lines = [
      "0 :invoke :write 0",
      "1 :invoke :read nil",
      "1 :ok :read 0",
      "1 :invoke :write 1",
      "1 :ok :write 1",
    ];
    const text = [...lines, "1 :invoke :read nil", "1 :ok :read 0", "0 :ok :write 0", ""].join("\n");
    expect(check(text)).toMatchObject({ verdict: "violated", detail: expect.stringContaining("--initial-value 0") });
  });

  test("holds with that initial value, and is violated with another", () => {
    expect(check(history, { initialValue: "0" }).verdict).toBe("holds");
    expect(check(history, { initialValue: "nil" }).verdict).toBe("violated");
  });
});

test.each([
  ["[7 [2 4]]", "holds"],
  ["[7 [1 3]]", "violated"],
  ["[7 [3 4]]", "violated"],
])("in the register workload of Jepsen's etcd test, a read of %s after two writes: %s", (read, verdict) => {
  const history = edn(
    ["write", "[7 [nil 3]]", "[7 [1 3]]"],
    ["write", "[7 [nil 4]]", "[7 [2 4]]"],
    ["read", "[7 [nil nil]]", read],
  );
  expect(check(history)).toMatchObject({ verdict, workload: "versioned-register" });
});

test("the other lines of a test's log are passed over and counted", () => {
  const line = (text: string) => `2024-05-01 10:00:00,000{GMT}\tINFO\t[jepsen worker 0] ${text}\n`;
  const log = [
    "jepsen.core: Running test",
    "jepsen.util: 0\t:invoke\t:write\t1",
    "jepsen.db: Tearing down",
    "jepsen.util: 0\t:ok\t:write\t1",
    "jepsen.util: 0\t:invoke\t:read\tnil",
    "jepsen.util: 0\t:ok\t:read\t1",
  ];
  expect(check(log.map(line).join(""))).toMatchObject({ verdict: "holds", otherLines: 2 });
});

test("##NaN and ##Inf are values", () => {
  expect(check(edn(["write", "1, :rate ##NaN, :limit ##-Inf"], ["read", "nil", "1"])).verdict).toBe("holds");
});

test("Elle's transactions are recognized, also without :f", () => {
  const history =
    "{:process 0, :type :invoke, :value [[:append :x 1]]}\n{:process 0, :type :ok, :value [[:append :x 1]]}\n";
  expect(check(history)).toMatchObject({ workload: "list-append", verdict: "unknown" });
});

test.each([
  [true, "holds"],
  [false, "violated"],
])("in a robustness report, the event of a put that creates its key has IsCreate %s: %s", async (IsCreate, verdict) => {
  const Put = { Key: "a", Value: { Value: "1" } };
  const Input = { Type: "txn", Txn: { OperationsOnSuccess: [{ Type: "put-operation", Put }] } };
  const operation = { ClientId: 1, Call: 1, Return: 2, Input, Output: { Txn: { Results: [{}] }, Revision: 2 } };
  const Events = [{ Type: "put-operation", ...Put, Revision: 2, IsCreate }];
  const watch = { Request: { Key: "a", Revision: 2 }, Responses: [{ Events, Revision: 2, Time: 3 }] };
  const folder = temporaryFolder({
    "client-1/operations.json": JSON.stringify(operation),
    "client-2/watch.json": JSON.stringify(watch),
  });
  expect(checkHistory(await readHistory(folder)).verdict).toBe(verdict);
});

describe("input past a limit is refused with the limit", () => {
  const deep = "[".repeat(20_000) + "]".repeat(20_000);

  test.each([
    ["EDN", edn(["write", deep])],
    ["JSON", `{"process":0,"type":"invoke","f":"write","value":${deep}}\n`],
  ])("nesting in a history in %s", (_format, text) => {
    expect(() => check(text)).toThrow(/line 1.* \d+ levels/);
  });

  test("nesting in a plan", () => {
    expect(parsePlan(`{"clients":${deep}}`)).toMatchObject({
      ok: false,
      error: expect.stringMatching(/line 1 nests deeper than the limit/),
    });
  });

  test("the number of calls of a scenario", () => {
    const large = scenario({
      name: "large",
      workload: workload({ operationsPerSecond: 100_000 }),
      durationMs: 3_600_000,
    });
    expect(() => planOf(large, 1)).toThrow("360000000 calls, and the limit is 2000000");
  });

  test("a stream without an end", async () => {
    function* zeros() {
      for (;;) yield Buffer.alloc(2 ** 20);
    }
    await expect(readHistory(Readable.from(zeros()))).rejects.toMatchObject({ name: "UsageError" });
  });

  test("a compressed file of settings", () => {
    const folder = temporaryFolder({ "config.gz": gzipSync(Buffer.alloc(8 * 2 ** 20, " ")) });
    expect(readText(join(folder, "config.gz"))).toMatchObject({ ok: false, error: expect.stringContaining("4 MiB") });
  });
});
