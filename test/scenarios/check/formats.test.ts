import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { checkHistory } from "../../../reports/files/history/check-history.ts";
import { historyOfText } from "../../../reports/files/history/read-history.ts";
import { scenarioNamed } from "../../../scenarios/catalog/index.ts";
import type { FormatName } from "../../../scenarios/check/formats/format.ts";
import { FormatError } from "../../../scenarios/history/text/records.ts";
import { planOf, runPlan } from "../../../sim/scopes/cluster/runner.ts";
import { generate } from "./generate.ts";
import { parseHistory } from "./history-kit.ts";

const folder = new URL("./histories/", import.meta.url);
const read = (name: string): string => readFileSync(new URL(name, folder), "utf8");
const expected: { readonly [file: string]: string } = JSON.parse(read("expected.json"));
const steps = 10_000_000;
const verdictOf = (text: string, format: FormatName): string =>
  checkHistory(historyOfText("h", text, { format }), { steps }).verdict;
const formatOf = (text: string): FormatName => historyOfText("h", text).format;

describe("recorded histories", () => {
  test("every recorded history gets its known verdict, and its format is detected", () => {
    const wrong: string[] = [];
    for (const [file, verdict] of Object.entries(expected)) {
      const text = read(file);
      if (verdictOf(text, formatOf(text)) !== verdict) wrong.push(file);
    }
    expect(Object.keys(expected).length).toBe(55);
    expect(wrong).toEqual([]);
  });
});

describe("kv-jsonl", () => {
  test("the example of the manual holds, but not if its cas has failed", () => {
    const page = readFileSync(new URL("../../../docs/histories.md", import.meta.url), "utf8");
    const example = /```jsonl\n(.*?)```/s.exec(page)?.[1] ?? expect.unreachable();
    expect(verdictOf(example, "kv-jsonl")).toBe("holds");
    expect(verdictOf(example.replace("unknown", "fail"), "kv-jsonl")).toBe("violated");
  });

  const header = '{"type":"meta","format":1,"name":"n","seed":1,"startRevision":1,"expect":"ok"}';
  const lines = (...rest: readonly string[]): string => [header, ...rest, ""].join("\n");
  const put = (id: number, call: number, ret: number, value: string, rev?: number): string =>
    JSON.stringify({ id, client: id, op: "put", key: "k", value, call, ret, status: "ok", rev });
  const get = (id: number, call: number, ret: number, out: string | null, rev?: number, mod?: number): string =>
    JSON.stringify({ id, client: id, op: "get", key: "k", call, ret, status: "ok", out, rev, mod });

  test("a JSON array and objects over several lines are read like one object a line", () => {
    const objects = [header, put(1, 0, 1, "a [{"), get(2, 2, 3, "a [{")].map((line) => JSON.parse(line));
    const expected = parseHistory(objects.map((each) => JSON.stringify(each)).join("\n"), "kv-jsonl");
    const forms = [
      JSON.stringify(objects),
      JSON.stringify(objects, undefined, 2),
      objects.map((each) => JSON.stringify(each, undefined, 2)).join("\n"),
      `[\n${objects.map((each) => JSON.stringify(each)).join(",\n")}\n]\n`,
    ];
    for (const text of forms) {
      expect(formatOf(text)).toBe("kv-jsonl");
      expect(parseHistory(text, "kv-jsonl")).toEqual(expected);
    }
    expect(() => parseHistory(`[\n${header},\n\n{"id":1}\n]`, "kv-jsonl")).toThrow("line 4: expected");
    expect(() => parseHistory(`[\n${header},\n{"id":1`, "kv-jsonl")).toThrow("line 3: expected a JSON object");
  });

  test("without revisions the values decide", () => {
    expect(verdictOf(lines(put(1, 0, 1, "a"), get(2, 2, 3, "a")), "kv-jsonl")).toBe("holds");
    expect(verdictOf(lines(put(1, 0, 1, "a"), get(2, 2, 3, null)), "kv-jsonl")).toBe("violated");
  });

  test("operations with equal times are concurrent", () => {
    expect(verdictOf(lines(put(1, 0, 5, "a"), get(2, 5, 6, null), get(3, 7, 8, "a")), "kv-jsonl")).toBe("holds");
    expect(verdictOf(lines(put(1, 0, 5, "a"), get(2, 6, 7, null)), "kv-jsonl")).toBe("violated");
  });

  test("a wrong revision on correct data is violated, and the detail says so", () => {
    const text = lines(put(1, 0, 1, "a", 2), get(2, 2, 3, "a", 1, 2));
    const verdict = checkHistory(historyOfText("h", text), { steps });
    expect(verdict.verdict).toBe("violated");
    expect(verdict.detail).toContain("the data alone would be linearizable");
    expect(verdict.method).toBe("witness");
  });

  test("an unknown operation may have taken effect, a failed one may not", () => {
    const open = (status: string): string =>
      JSON.stringify({ id: 1, client: 1, op: "put", key: "k", value: "a", call: 0, status });
    expect(verdictOf(lines(open("unknown"), get(2, 2, 3, "a", 2, 2)), "kv-jsonl")).toBe("holds");
    expect(verdictOf(lines(open("unknown"), get(2, 2, 3, null, 1, 0)), "kv-jsonl")).toBe("holds");
    expect(verdictOf(lines(open("fail"), get(2, 2, 3, "a", 2, 2)), "kv-jsonl")).toBe("violated");
  });

  test("cas and delete are compared with the current value", () => {
    const cas = (id: number, at: number, expect: string | null, value: string, out: boolean): string =>
      JSON.stringify({ id, client: id, op: "cas", key: "k", expect, value, call: at, ret: at + 1, status: "ok", out });
    const del = (id: number, at: number, out: number): string =>
      JSON.stringify({ id, client: id, op: "delete", key: "k", call: at, ret: at + 1, status: "ok", out });
    const good = lines(cas(1, 0, null, "a", true), cas(2, 2, "b", "c", false), cas(3, 4, "a", "b", true), del(4, 6, 1));
    expect(verdictOf(good, "kv-jsonl")).toBe("holds");
    expect(verdictOf(lines(cas(1, 0, null, "a", true), cas(2, 2, null, "b", true)), "kv-jsonl")).toBe("violated");
    expect(verdictOf(lines(del(1, 0, 1)), "kv-jsonl")).toBe("violated");
  });

  test("the change log settles an unknown outcome, and is itself verified", () => {
    const open = JSON.stringify({ id: 1, client: 1, op: "put", key: "k", value: "a", call: 0, status: "unknown" });
    const event = (rev: number, value: string): string => JSON.stringify({ type: "event", rev, key: "k", value });
    expect(verdictOf(lines(open, put(2, 1, 2, "b", 3), event(2, "a"), event(3, "b")), "kv-jsonl")).toBe("holds");
    expect(verdictOf(lines(open, put(2, 1, 2, "b", 3), event(2, "x"), event(3, "b")), "kv-jsonl")).toBe("violated");
  });
});

describe("faultline", () => {
  test("a history gets the same verdict as events and as lines of a file", () => {
    const events = generate(5, {
      operations: 40,
      clients: 4,
      keys: 3,
      unknownPercent: 10,
      leases: true,
      txns: true,
      past: true,
      watch: true,
      watchLossPercent: 0,
      uniqueValues: true,
      blind: false,
      fault: "none",
    });
    const text = events.map((event) => JSON.stringify(event)).join("\n");
    expect(formatOf(text)).toBe("faultline");
    const parsed = parseHistory(text, "faultline");
    expect(parsed).toEqual({ type: "events", events });
  });

  test.each(["mixed-everything", "users-and-roles"])("the history of a run of %s can be read again", (name) => {
    const scenario = scenarioNamed(name);
    if (scenario === undefined) throw new Error("no scenario");
    const { history } = runPlan(planOf({ ...scenario, shortRun: () => ({ safetyMs: 8_000 }) }, 3));
    const text = history.map((event) => JSON.stringify(event)).join("\n");
    expect(parseHistory(text, "faultline")).toMatchObject({ type: "events" });
    const operations = new Set(history.flatMap((event) => (event.type === "call" ? [event.operation.op] : [])));
    expect(operations.size).toBeGreaterThan(7);
  });
});

describe("an error in a damaged file names the line and what was expected", () => {
  const meta = '{"type":"meta","format":1,"startRevision":1}';
  const cases: readonly (readonly [FormatName, string, number, string])[] = [
    ["faultline", `${meta}\n{"type":"call"`, 2, "a JSON object"],
    ["faultline", `${meta}\n{"type":"nonsense"}`, 2, '"type" to be one of'],
    ["faultline", `${meta}\n\n{"type":"call","atMs":1,"id":"x"}`, 3, '"id" of a call event to be a number'],
    [
      "faultline",
      `${meta}\n{"type":"call","atMs":1,"id":1,"client":1,"member":"a","operation":{"op":"get"}}`,
      2,
      '"op" of an operation',
    ],
    ["jepsen", "1\t:invoke\t:read\tnil\n1\t:ok\t:write\t3", 2, "an open :write of process 1"],
    ["jepsen", "1\t:invoke\t:cas\t3\n", 1, '"[from to]"'],
    ["jepsen", '{:process 0, :type :ok, :f :get, :key "1", :value "x"}', 1, "an open :get"],
    ["jepsen", "hello", 1, "{:process N"],
    ["kv-jsonl", '{"id":1}', 1, "the header"],
    ["kv-jsonl", '{"type":"meta","format":2}', 1, '"format" to be 1'],
    [
      "kv-jsonl",
      `{"type":"meta","format":1}\n{"id":1,"client":1,"op":"get","key":"k","call":0,"status":"ok"}`,
      2,
      '"ret"',
    ],
    [
      "kv-jsonl",
      `{"type":"meta","format":1}\n{"id":1,"client":1,"op":"inc","key":"k","call":0,"status":"unknown"}`,
      2,
      '"op"',
    ],
  ];
  for (const [format, text, line, what] of cases) {
    test(`${format}: ${what} at line ${line}`, () => {
      expect(() => parseHistory(text, format)).toThrow(FormatError);
      expect(() => parseHistory(text, format)).toThrow(`line ${line}: expected`);
      expect(() => parseHistory(text, format)).toThrow(what);
    });
  }

  test("no format is detected for a file of an unknown kind", () => {
    expect(() => formatOf("root:x:0:0")).toThrow('has a format that is not recognized: it begins with "root:x:0:0"');
  });

  test("a wrong type in the first event of Jepsen's JSON is reported as an error of that format", () => {
    expect(() => formatOf('{"process":0,"type":"INVOKE","f":"read"}')).toThrow("not a valid jepsen history: line 1");
    expect(() => formatOf("")).toThrow("is empty");
  });
});
