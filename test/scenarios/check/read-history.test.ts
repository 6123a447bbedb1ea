import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { gzipSync, zstdCompressSync } from "node:zlib";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { runCheck } from "../../../reports/cli/check-command.ts";
import { checkHistory } from "../../../reports/files/history/check-history.ts";
import { checkHistory as checkWithPage } from "../../../reports/files/history/check-with-page.ts";
import { historyOfText, readHistory } from "../../../reports/files/history/read-history.ts";
import { beginSecrets } from "../../../reports/host/secrets.ts";
import { printedBy } from "../../kit/printed.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

const check = (text: string) => checkHistory(historyOfText("h", text));
const eventsOf = (read: number) => [
  { process: 0, type: "invoke", f: "write", value: 1 },
  { process: 0, type: "ok", f: "write", value: 1 },
  { process: "nemesis", type: "info", f: "start", value: { n1: ["n2"] } },
  { process: 0, type: "invoke", f: "cas", value: [1, 2] },
  { process: 0, type: "ok", f: "cas", value: [1, 2] },
  { process: 1, type: "invoke", f: "read", value: null },
  { process: 1, type: "ok", f: "read", value: read },
];
const stale = JSON.stringify(eventsOf(1));

describe.each<[string, (events: readonly object[]) => string]>([
  ["a JSON array in one line", (events) => JSON.stringify(events)],
  ["an indented JSON array", (events) => JSON.stringify(events, undefined, 2)],
  ["JSON lines", (events) => events.map((event) => JSON.stringify(event)).join("\n")],
  [
    "EDN in one line",
    (events) =>
      JSON.stringify(events)
        .replace(/"(\w+)":?/g, ":$1 ")
        .replace("null", "nil"),
  ],
])("a Jepsen history as %s", (_form, write) => {
  test("is detected, and keeps the order of its events", () => {
    expect(check(write(eventsOf(2)))).toMatchObject({ format: "jepsen", verdict: "holds", operations: 3 });
    expect(check(write(eventsOf(1))).verdict).toBe("violated");
  });

  test("is refused when it ends inside its last event", () => {
    for (let cut = 1; cut < 40; cut++) {
      expect(() => check(write(eventsOf(2)).slice(0, -cut))).toThrow(/h is truncated: line \d+.*copy the whole file/);
    }
  });
});

test("a file that ends inside a long string is refused without a search over its characters", () => {
  expect(() => check(`{:process 0, :type :invoke, :f :write, :value "${"x".repeat(200)}`)).toThrow("is truncated");
});

test("JSON integers above 2^53 stay distinct", () => {
  const text = (read: string) =>
    JSON.stringify(eventsOf(7)).replaceAll("2]", "9007199254740993]").replace("7}", `${read}}`);
  expect(["9007199254740993", "9007199254740992"].map((read) => check(text(read)).verdict)).toEqual([
    "holds",
    "violated",
  ]);
});

describe("sets", () => {
  const add = (element: string, end = "ok") => `0 :invoke :add ${element}\n0 :${end} :add ${element}\n`;
  const read = (elements: string, call = "nil") => `1 :invoke :read ${call}\n1 :ok :read ${elements}\n`;

  test.each([
    ["holds", read("nil") + add("1") + add("2") + read("#{2 1}")],
    ["holds", add("1", "info") + read("#{}") + read("#{1}")],
    ["holds", `1 :invoke :read nil\n${add("1")}1 :ok :read []\n1 :invoke :read nil\n1 :ok :read [1]`],
    ["holds", add("[0 1]") + add("[7 2]") + read("[0 #{1}]", "[0 nil]") + read("[7 #{2}]", "[7 nil]")],
    ["set-lost", add("1") + add("2") + read("#{2}")],
    ["set-lost", add("1", "info") + read("#{1}") + read("#{}")],
    ["set-stale", add("1") + read("#{}") + read("#{1}")],
    ["set-unexpected", add("1", "fail") + read("#{1}")],
    ["set-unexpected", read("#{1}") + add("1")],
    ["set-duplicate", add("1") + read("[1 1]")],
    ["unknown", add("1")],
  ])("%s: %j", (expected, text) => {
    const { verdict, checks } = check(text);
    expect(checks[0]?.violations[0]?.rule ?? verdict).toBe(expected);
  });

  test("adds after the last read and calls without a return are listed as missing", () => {
    const { missing } = check(`${read("#{}")}${add("1")}2 :invoke :add 2`);
    expect(missing.join("\n")).toMatch(/return of 1 call.*\na read after 1 acknowledged add:/);
  });

  test("a counter is not taken for a set", () => {
    expect(check(add("1") + read("1"))).toMatchObject({ workload: "counter", verdict: "holds" });
  });
});

test("a history of several zstd frames is read whole, and refused when a later frame is cut off or damaged", async () => {
  const [first, second] = [zstdCompressSync(stale.slice(0, 20)), zstdCompressSync(stale.slice(20))];
  expect(checkHistory(await readHistory(Readable.from([first, second]))).verdict).toBe("violated");
  for (const rest of [second.subarray(0, -5), second.subarray(0, 2), second.subarray(1)])
    await expect(readHistory(Readable.from([first, rest]))).rejects.toThrow("copy the whole file again");
});

for (const program of ["gzip", "xz", "bzip2"]) {
  test(`a history that ${program} compressed is read, and refused when it is truncated`, async ({ skip }) => {
    const { error, stdout } = spawnSync(program, ["-c"], { input: stale });
    skip(error !== undefined, `${program} is not installed`);
    expect(checkHistory(await readHistory(Readable.from([stdout]))).verdict).toBe("violated");
    await expect(readHistory(Readable.from([stdout.subarray(0, -20)]))).rejects.toThrow("copy the whole file again");
  });
}

test("a violation explains times without a unit once, and only --verbose lists what its history lacks", async () => {
  const text = [
    '{"type":"meta","format":1}',
    '{"id":1,"client":1,"op":"put","key":"k","call":10,"value":"a","ret":20,"status":"ok"}',
    '{"id":2,"client":1,"op":"get","key":"k","call":30,"out":"b","ret":40,"status":"ok"}\n',
  ].join("\n");
  const outputWith = async (...flags: string[]): Promise<string> => {
    vi.spyOn(process.stdin, Symbol.asyncIterator).mockImplementation(() => Readable.from([text]).iterator());
    return (await printedBy(() => runCheck(["-", ...flags]))).stdout;
  };
  const stdout = await outputWith();
  expect([stdout.match(/gives no unit/g)?.length, stdout.includes("lacks")]).toEqual([1, false]);
  expect(await outputWith("--verbose")).toContain("the history lacks revisions");
});

test("the command reads standard input, and names the format and what is missing", async () => {
  vi.spyOn(process.stdin, Symbol.asyncIterator).mockImplementation(() => Readable.from([stale]).iterator());
  const { code, stdout } = await printedBy(() => runCheck(["-"]));
  expect(code).toBe(1);
  expect(stdout).toMatch(/^run +a history in the format jepsen.*^violated standard input: /ms);
  expect(stdout).not.toMatch(/lacks (revisions|watches)/);
});

test("a directory stands for its history; other directories, archives and empty files are refused", async () => {
  const folder = temporaryFolder({ "latest/history.json.gz": gzipSync(stale), "a.zip": "PK\x03\x04", empty: "" });
  expect((await readHistory(join(folder, "latest"))).format).toBe("jepsen");
  await expect(readHistory(folder)).rejects.toThrow("contains none of history.jsonl");
  await expect(readHistory(join(folder, "a.zip"))).rejects.toThrow("is an archive; unpack it");
  await expect(readHistory(join(folder, "empty"))).rejects.toThrow("is empty");
});

test("the history of a run that lacks its final phase says so", () => {
  expect(checkHistory([{ type: "phase", atMs: 0, phase: "safety" }]).missing[0]).toContain("the final phase");
});

test("the verdict and the page of a history have no secret, not even the beginning of one", async () => {
  const secret = `madeUp-Zq81Token${"x".repeat(80)}`;
  beginSecrets({ hidden: [["API_TOKEN", secret]], variables: {} });
  onTestFinished(() => void beginSecrets());
  const text = `0 :invoke :write "${secret}"\n0 :ok :write "${secret}"\n1 :invoke :read nil\n1 :ok :read nil\n`;
  const folder = temporaryFolder({ "history.txt": text });
  const report = join(folder, "page.html");
  const verdict = checkWithPage(await readHistory(folder), { report });
  for (const shown of [JSON.stringify(verdict), readFileSync(report, "utf8")]) {
    expect(shown).toContain("***");
    expect(shown).not.toContain("Zq81");
  }
});

test("the errors of readHistory and checkHistory have no secret", async () => {
  const secret = "madeUp-Zq81Token";
  beginSecrets({ hidden: [["API_TOKEN", secret]], variables: {} });
  onTestFinished(() => void beginSecrets());
  const folder = temporaryFolder({
    "history.txt": `0 :invoke :write 1\n0 :ok :write 1\n1, :invoke :write "${secret}"\n`,
  });
  await expect(readHistory(folder)).rejects.toThrow(':write "***"');
  const step = (): never => {
    throw new Error(`bad ${secret}`);
  };
  const call = { client: 0, name: "push", input: 1, call: 0, ret: 1, status: "ok" } as const;
  expect(() => checkWithPage([call], { model: { initial: 0, calls: { push: { step } } } })).toThrow("bad ***");
});
