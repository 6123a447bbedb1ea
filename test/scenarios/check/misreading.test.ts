/*
 * No pass without evidence, and no violation that comes from misreading a file.
 */
import { Readable } from "node:stream";
import { describe, expect, test } from "vitest";
import { readText } from "../../../chaos/client/text-file.ts";
import { configOf } from "../../../chaos/member/flags/config-file.ts";
import { checkHistory } from "../../../reports/files/history/check-history.ts";
import { historyOfText, readHistory } from "../../../reports/files/history/read-history.ts";
import { parseAnyPlan } from "../../../scenarios/plan/any-plan.ts";
import { deleteEvent, kv, putEvent, Recorder } from "./history-kit.ts";

/** Each call is "f request answer", separated by " | ", and returns before the next one. */
const edn = (...calls: readonly string[]): string =>
  calls
    .map((call, process) => {
      const [f, request, answer = request, type = "ok"] = call.split(" | ");
      const event = (kind: string, value?: string) =>
        `{:process ${process}, :type :${kind}, :f :${f}, :value ${value}}\n`;
      return event("invoke", request) + event(type, answer);
    })
    .join("");
const check = (text: string, initialValue?: string) => checkHistory(historyOfText("h", text), { initialValue });
const ruleOf = (text: string): string => check(text).checks[0]?.violations[0]?.rule ?? check(text).verdict;

describe("values are compared as Clojure compares them", () => {
  const verdictOf = (written: string, read: string) => check(edn(`write | ${written}`, `read | nil | ${read}`)).verdict;
  test.each([
    ['{:name "a", :size 1}', '{:size 1 :name "a"}'],
    ["#{1 [2 3] :a}", "#{:a (2 3) 1N}"],
    ["[16 16 16 1/2 -0]", "[0x10 020 2r10000 2/4 0]"],
    ["[1.0 1.50M ##NaN]", "[1e0 1.5M ##NaN]"],
    ['["\\u0041\\n" \\A]', '["A\n" \\u0041]'],
    ["#:a{:b 1}", "^:meta {:a/b 1}"],
    ['#inst "2020-03-01T01:00:00+02:00"', '#inst "2020-02-29T23:00:00.000-00:00"'],
  ])("%s equals %s", (written, read) => expect(verdictOf(written, read)).toBe("holds"));

  test.each([
    ["1", "1.0"],
    ["1", '"1"'],
    [":a", "a"],
    ["[1 2 3]", "[3 2 1]"],
  ])("%s differs from %s", (written, read) => expect(verdictOf(written, read)).toBe("violated"));

  test("a field that no check needs may have any form that Clojure prints", () => {
    const error = `:error [##Inf #object[java.io.File 0x1f "a"] #"\\d" #'a/b #<Atom@1: 2> #error {:via []}]}`;
    expect(check(edn("write | 1", "read | nil | 1").replace(/}\n$/, ` ${error}`)).verdict).toBe("holds");
  });
});

describe("the initial value", () => {
  const fromZero = edn("read | nil | 0", "cas | [0 3]", "read | nil | 3");
  test("may be a collection that no client writes", () => {
    expect(check(edn("read | nil | {0 50, 1 50}", "read | nil | {1 50, 0 50}")).verdict).toBe("unknown");
  });
  test("excuses neither a later violation nor a failed write that took effect", () => {
    expect(check(fromZero + edn("read | nil | 0")).verdict).toBe("violated");
    expect(check(edn("write | 1 | 1 | fail", "read | nil | 1")).verdict).toBe("violated");
  });
});

describe("registers with versions", () => {
  const first = "write | [7 [nil 3]] | [7 [1 3]]";
  const read = (answer: string) => `read | [7 [nil nil]] | [7 ${answer}]`;
  const lost = "write | [7 [nil 4]] | [7 [nil 4]] | info";
  test.each([
    ["holds", [read("[nil nil]"), first, "cas | [7 [nil [3 4]]] | [7 [2 [3 4]]]", read("[2 4]")]],
    ["holds", [first, lost, read("[1 3]"), read("[2 4]")]],
    ["real-time", [first, "write | [7 [nil 3]] | [7 [2 3]]", read("[1 3]")]],
    ["version-claimed-twice", [first, first]],
    ["wrong-answer", [first, read("[1 4]")]],
    ["no-order", [first, lost, read("[3 4]")]],
  ])("%s: %j", (expected, calls) => expect(ruleOf(edn(...calls))).toBe(expected));

  test("two answers that contradict each other come with the longest legal order", () => {
    expect(check(edn(first, lost, read("[2 4]"), read("[1 3]"))).checks[0]?.violations[0]).toMatchObject({
      rule: "real-time",
      order: {
        length: 3,
        state: "version 2, value 4",
        rejected: [{ reason: "it needs version 1, but the version is 2" }],
      },
    });
  });
});

test.each([
  [edn("write | 1", "write | 2", "read | nil | #{1 2}"), "no plain register"],
  [edn("read | nil | [50 50]", "read | nil | [45 55]"), "no plain register"],
  [edn("write | 1 | :done"), "no plain register"],
  [edn("add | 1", "read | nil | #{1 ...}"), "did not print in full"],
  [edn("broadcast | 1"), "a broadcast"],
])("another workload is named instead of checked: %s", (text, name) => {
  expect(() => check(text)).toThrow(name);
});

describe("no pass without evidence", () => {
  const put = { op: "put", key: "a", value: "1" } as const;
  const real = (): Recorder => {
    const recorder = new Recorder();
    Object.assign(recorder.events[0] ?? {}, { world: "real" });
    return recorder;
  };
  test.each([
    edn("write | 1 | 1 | fail", "read | nil | nil | info"),
    '{"type":"meta","format":1}\n{"id":1,"client":1,"op":"put","key":"k","value":"a","call":0,"status":"fail"}',
    new Recorder()
      .call(1, put)
      .fail(1)
      .events.map((event) => JSON.stringify(event))
      .join("\n"),
  ])("no call was answered: %s", (text) => {
    expect(check(text)).toMatchObject({ verdict: "unknown", detail: expect.stringContaining("no call was answered") });
  });
  test("no watch of a drill received a reply", () => {
    expect(checkHistory(real().put(1, "a", "1", 2).watch(1).events).detail).toContain("none of 1 watch ");
  });
  test("but the only watch of a program may meet a fault", () => {
    const { events } = real().put(1, "a", "1", 2).watch(1);
    const ofProgram = events.map((event) => (event.type === "watchOpen" ? { ...event, caller: "instance 1" } : event));
    expect(checkHistory(ofProgram).verdict).toBe("holds");
  });
  test("the history of a run ends before its final reads", () => {
    expect(checkHistory(new Recorder().phase("safety").put(1, "a", "1", 2).events).verdict).toBe("unknown");
  });
});

test("revisions of other clients leave the verdict to the history's own keys", () => {
  const verdictOf = (revisions: number[], read: string) => {
    const recorder = new Recorder().put(1, "a", "1", 3).get(2, "a", 4, kv("a", read, 3));
    return checkHistory(recorder.add({ type: "otherWrites", atMs: 99, revisions }).events).verdict;
  };
  expect(verdictOf([2, 4], "1")).toBe("holds");
  expect([verdictOf([2, 4], "x"), verdictOf([2], "1"), verdictOf([2, 3, 4], "1")]).toEqual(Array(3).fill("violated"));
});

describe("a put that creates its key again", () => {
  const [old, created] = [kv("a", "1", 2), kv("a", "2", 3)];
  const verdictOf = (event: ReturnType<typeof putEvent>) => {
    const success = [
      { op: "deleteRange", key: "a", rangeEnd: "\0" },
      { op: "put", key: "a", value: "2" },
    ] as const;
    const responses = [
      { op: "deleteRange", deleted: 1, revision: 3 },
      { op: "put", revision: 3 },
    ] as const;
    const recorder = new Recorder().put(1, "a", "1", 2).call(2, { op: "txn", compares: [], success, failure: [] });
    recorder.ok(2, 3, { op: "txn", succeeded: true, responses }).watch(1, { startRevision: 3, prevKv: true });
    return checkHistory(recorder.reply(1, 3, [deleteEvent("a", 3, old), event]).events).verdict;
  };
  test("has no previous value, also in the transaction that deleted the key", () => {
    expect([putEvent(created), putEvent(created, old)].map(verdictOf)).toEqual(["holds", "violated"]);
  });
  test("must not claim that the key existed", () => {
    expect(verdictOf({ ...putEvent(created), isUpdate: true })).toBe("violated");
  });
});

describe("streams and limits", () => {
  const calls = Array.from({ length: 1_500 }, (_, at) => [`write | "é; } ${at}"`, `read | nil | "é; } ${at}"`]).flat();
  const objects = calls.flatMap((_, at) =>
    ["invoke", "ok"].map((type) => ({ process: 0, type, f: at % 2 ? "read" : "write", value: `é}${at - (at % 2)}` })),
  );
  test.each([
    ["EDN", edn(...calls)],
    ["EDN in one line", `[${edn(...calls).replaceAll("\n", " ")}]`],
    ["JSON in one line", JSON.stringify(objects)],
    ["indented JSON", JSON.stringify(objects, undefined, 1)],
  ])("%s can be cut into pieces anywhere", async (_name, text) => {
    const bytes = Buffer.from(text);
    const pieces = Array.from({ length: Math.ceil(bytes.length / 97) }, (_, at) =>
      bytes.subarray(97 * at, 97 * at + 97),
    );
    expect(checkHistory(await readHistory(Readable.from(pieces)))).toMatchObject({
      verdict: "holds",
      operations: 3_000,
    });
  });

  test("every reader refuses deep nesting with its line and its limit", () => {
    const deep = `${"[".repeat(20_000)}${"]".repeat(20_000)}`;
    const event = `{"process":0,"type":"invoke","f":"write","value":${deep}}`;
    expect(() => check(event)).toThrow("line 1: expected at most 100 levels");
    expect(() => check(edn(`write | ${"#tag ".repeat(20_000)}1`))).toThrow("line 1: expected at most 100 levels");
    expect(parseAnyPlan(`\n${deep}`)).toMatchObject({
      error: expect.stringContaining("line 2 nests deeper than the limit of 100"),
    });
    const refusal = {
      kind: "refuse",
      error: expect.stringContaining("f:2: this line nests deeper than the limit of 100"),
    };
    expect(() => configOf(`\nname: ${deep}`, "f")).toThrow(expect.objectContaining({ result: refusal }));
  });

  test("a file without an end is read only up to its limit", () => {
    expect(readText("/dev/zero")).toMatchObject({
      error: expect.stringContaining("too large: the limit for this kind of file is 4 MiB"),
    });
  });
});

describe("a damaged line of a log", () => {
  const start = ["0 :invoke :write 1", "0 :ok :write 1", "1 :invoke :read nil", "1 :ok :read 1", "1 :invoke :read nil"];
  const checkLines = (...lines: string[]) => check(`${[...start, ...lines].join("\n")}\n`);

  test.each([
    ...["1 ok :read 2", "1 :okay :read 2", "1:ok :read 2", "1 OK read 2", "1 :ok", "INFO jepsen.util - 1 ok read 2"],
    ...["1, :ok, :read, 2", "[1 :ok :read 2]", ":ok :read 2"],
    ...["1 :OK :read 2", "1 Ok read 2", "1 OK READ 2", "1 okay :read 2", "INFO jepsen.util - 1 OK read 2"],
  ])("%j may be the answer of an open call, so the history is unknown", (line) =>
    expect(checkLines(line)).toMatchObject({
      verdict: "unknown",
      detail: expect.stringMatching(/line 6 .* call in line 5; write it as "1 :ok :read VALUE"/),
    }),
  );

  test("is no doubt if the call gets its answer, or if the line has no part of an event", () => {
    expect(checkLines("1 :ok", "1 :ok :read 1").verdict).toBe("holds");
    expect(checkLines("2 nodes are down", "12:00:01,001 INFO worker 1 is waiting").verdict).toBe("holds");
    expect(checkLines("n1 :stopping", "INFO db - n1 ok", "worker 1 invoke timed out").verdict).toBe("holds");
  });

  test.each(["0 :invok :write 2", "0 :INVOKE :write 2", "0 invoke write 2"])(
    "%j is refused, because a read of its value would be a violation",
    (line) => expect(() => checkLines(line, "1 :ok :read 2")).toThrow("line 6"),
  );

  test("does not hide a violation, and a damaged call is refused", () => {
    expect(checkLines("1 ok :read 1", "2 :invoke :read nil", "2 :ok :read nil").verdict).toBe("violated");
    expect(() => checkLines("0 invoke :write 2", "0 ok :write 2", "1 :ok :read 2")).toThrow("line 6");
    expect(() => checkLines("[0 :invoke :write 2]", "[0 :ok :write 2]", "1 :ok :read 2")).toThrow("line 6");
  });
});

describe("what an event leaves out is no claim", () => {
  const write = edn("write | 0");
  const json = (...events: object[]) => events.map((it) => `${JSON.stringify({ process: 0, ...it })}\n`).join("");

  test.each([
    `${write}{:process 1 :type :invoke :f :read}\n{:process 1 :type :ok :f :read}\n`,
    "0 :invoke :write 0\n0 :ok :write 0\n1 :invoke :read\n1 :ok :read\n",
    json(
      ...["invoke", "ok"].flatMap((type) => ({ type, f: "write", value: 0 })),
      ...["invoke", "ok"].flatMap((type) => ({ type, f: "read" })),
    ),
  ])("a read without a value proves no lost write: %j", (text) =>
    expect(check(text)).toMatchObject({
      verdict: "unknown",
      detail: expect.stringContaining("1 answered read has no"),
    }),
  );

  test.each([
    ["1", "unknown", "line 4 has no line end"],
    ["1\n", "violated", ""],
    ["nil", "violated", ""],
    ["12", "holds", ""],
  ])("a log that ends with the value %j is %s", (end, verdict, detail) =>
    expect(check(`0 :invoke :write 12\n0 :ok :write 12\n1 :invoke :read nil\n1 :ok :read ${end}`)).toMatchObject({
      verdict,
      detail: expect.stringContaining(detail),
    }),
  );

  test.each([
    ["", "unknown"],
    [" nil", "violated"],
    [" 5", "holds"],
  ])("a read of 5 after a write with the value %j is %s", (value, verdict) =>
    expect(check(`0 :invoke :write${value}\n0 :ok :write\n1 :invoke :read\n1 :ok :read 5\n`).verdict).toBe(verdict),
  );

  test("such a read changes no other verdict", () => {
    const read = "{:process 9 :type :invoke :f :read}\n{:process 9 :type :ok :f :read}\n";
    expect(check(read + edn("write | 0", "read | nil | 0")).verdict).toBe("holds");
    expect(check(edn("write | 0", "read | nil | nil") + read).verdict).toBe("violated");
  });

  test("a call without a key has the key of its answer", () => {
    const calls = [
      ["write", "a", 1],
      ["write", "b", 2],
      ["read", "a", 1],
    ].flatMap(([f, key, value]) => [
      { type: "invoke", f, value },
      { type: "ok", f, key, value },
    ]);
    expect(check(json(...calls)).verdict).toBe("holds");
  });
});
