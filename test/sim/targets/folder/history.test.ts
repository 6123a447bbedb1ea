/*
 * The history of a folder, from the bytes that its commands append to the verdict.
 */
import { StringDecoder } from "node:string_decoder";
import { expect, test } from "vitest";
import { readTestFolder } from "../../../../reports/load/test-folder.ts";
import { checkRecording } from "../../../../scenarios/targets/folder/history/history-check.ts";
import { Recording } from "../../../../scenarios/targets/folder/history/recording.ts";
import type { HistorySettings } from "../../../../scenarios/targets/folder/history-settings.ts";
import { folderWith } from "./scripts.ts";

/** A text is one write of the present process. A number chooses that process. */
type Action = string | number | { readonly start: string } | { readonly passes: boolean } | { readonly size: number };

interface Options {
  readonly history?: HistorySettings;
  readonly isDrill?: boolean;
  readonly isAlone?: boolean;
  readonly hasFaults?: boolean;
}

function checked(actions: readonly Action[], { history, isDrill, isAlone, hasFaults = true }: Options = {}): string {
  let bytes = Buffer.alloc(0);
  const file = { seesWrites: !isDrill, decoder: new StringDecoder(), readFrom: (at: number) => bytes.subarray(at) };
  const recording = new Recording({ file, nowMs: () => 0, hasFaults: () => hasFaults, record() {} });
  const ends = [recording.noteStart("parallel_driver_a")];
  const processes = [{}, {}, {}];
  let process = 0;
  for (const action of actions) {
    if (typeof action === "number") process = action;
    else if (typeof action === "string") bytes = Buffer.concat([bytes, Buffer.from(action)]);
    else if ("start" in action) ends.push(recording.noteStart(action.start));
    else if ("size" in action) bytes = bytes.subarray(0, action.size);
    else ends.pop()?.(action.passes);
    recording.look(isDrill ? undefined : processes[process]);
  }
  for (const end of ends) end(true);
  const folder = { services: isAlone ? [] : [{ name: "db", line: "db" }], ...(history && { history }) };
  const result = checkRecording(recording, { folder, hasFaults, circumstance: "after a kill" });
  if (result === undefined) return "no check";
  return `${result.verdict === "holds" && result.judged === 0 ? "untested" : result.verdict}: ${result.detail}`;
}

const line = (type: string, f: string, value: unknown = null, process?: number): string =>
  `${JSON.stringify({ process, type, f, value })}\n`;
const write = (value: unknown, process?: number) => ["invoke", "ok"].map((it) => line(it, "write", value, process));
const read = (value: unknown, process?: number) => [
  line("invoke", "read", null, process),
  line("ok", "read", value, process),
];
const check = [{ start: "eventually_a" }, 2];
const [end, kill] = [{ passes: true }, { passes: false }];
const worlds = [{ isDrill: false }, { isDrill: true }];

test.each(worlds)("a killed call may have happened, and hides no stale read: %o", (world) => {
  const driver = [line("invoke", "read"), ...write(1), line("invoke", "write", 2), kill, ...check];
  const verdicts = [1, 2, null].map((value) => checked([...driver, ...read(value)], world).split(":")[0]);
  expect(verdicts).toEqual(["holds", "holds", "violated"]);
});

test.each(worlds)("two processes may use the same number: %o", (world) => {
  const [call = "", oldAnswer = ""] = read(null, 0);
  const both = (value: unknown) => [{ start: "parallel_driver_a" }, call, 1, ...write(1, 0), ...read(value, 0), 0];
  expect(checked([...both(1), oldAnswer], world)).toMatch(/^holds/);
  expect(checked([...both(1), oldAnswer, ...read(null, 0)], world)).toMatch(/^violated/);
});

test("a client's next call ends its unanswered one", () => {
  expect(checked([line("invoke", "read", null, 0), ...write(1, 0), ...read(null, 0)])).toMatch(/^violated/);
});

test("another process may append the answer", () => {
  expect(checked([...write(1), ...read(1)].flatMap((text, at) => [at % 3, text]))).toMatch(/^holds/);
});

test.each(worlds)("a kill may cut a line at each place, whatever follows: %o", (world) => {
  const value = { type: 'a"{', f: {} };
  const [call = "", answer = ""] = write(value);
  for (let length = 1; length < answer.length; length++) {
    const driver = [...write(1), ...read(1), call, answer.slice(0, length), kill, ...check];
    for (const rest of [[], read(value), ["\n", ...read(value)]])
      expect(checked([...driver, ...rest], world)).toMatch(/^holds/);
    expect(checked([...driver, ...read(null)], world)).toMatch(/^violated/);
  }
});

test.each([
  '{"type": "ok", "f": "read", "value": }',
  '{"type": "invoke", "f": "read"',
  "{'type': 'invoke', 'f': 'read'}",
  '{"type": "begin", "f": "read"}',
  '{"type": "ok", "f": "read", "value": 1}',
  "done",
])("the broken line %s is named by its number", (text) => {
  expect(checked([...write(1), `${text}\n`, ...read(1)])).toMatch(/^unknown: \/notes\/history.jsonl: line 3: expected/);
});

test("a broken first line does not hide a history", () => {
  expect(checked(["starting\n", ...write(1), ...read(1)])).toMatch(/^unknown: .* line 1: expected/);
});

test("an indented event does not hide a history", () => {
  const indented = JSON.stringify({ type: "invoke", f: "read" }, null, 2);
  expect(checked([`${indented}\n`])).toMatch(/^unknown: .* line 1: .*each event as one line/);
});

test("a byte order mark, empty lines and the line ends of Windows change nothing", () => {
  const lines = [...write(1), ...read(null)].map((text) => text.replace("\n", "\r\n\r\n"));
  expect(checked(["\ufeff", ...lines])).toMatch(/^violated: .*line 5/);
});

test.each(worlds)("a buffer causes no false alarm: %o", (world) => {
  const mixedUp = [{ start: "parallel_driver_a" }, write(1).join(""), 1, read(null).join("")];
  const lost = [write(1).join(""), kill, ...check, ...read(2)];
  for (const actions of [mixedUp, lost]) expect(checked(actions, world)).toMatch(/^unknown: .*flush each line/);
  expect(checked([write(1).join(""), end, ...check, read(null).join("")], world)).toMatch(/^violated/);
});

test("without services, the run without faults finds the buffer that a kill would lose", () => {
  const options = { isAlone: true, hasFaults: false };
  expect(checked([write(1).join(""), ...read(1)], options)).toMatch(/^unknown: .*line 1 was written together/);
  expect(checked([...write(1), end, ...check, read(1).join("")], options)).toMatch(/^holds/);
});

test("a history without a success is unknown, unless a fault explains that", () => {
  const refused = [line("invoke", "write", 1), line("fail", "write", 1), ...read(null)];
  expect(checked(refused, { hasFaults: false })).toMatch(/^unknown: .*no read follows an acknowledged write/);
  expect(checked(refused)).toMatch(/^untested/);
  expect(checked([kill, ...check, ...read([])], { isAlone: true })).toMatch(/^untested/);
});

test("a last check without an answer is unknown", () => {
  const actions = [...write(1), ...read(1), kill, ...check, line("invoke", "read"), line("info", "read")];
  expect(checked(actions)).toMatch(/^unknown: .*no call of the last check has succeeded \(line 5\)/);
});

test("a checker's unknown stays unknown, and advises a setting", () => {
  const actions = [...read(0), ...write(1), ...read(1)];
  expect(checked(actions)).toMatch(/^unknown: .*give initialValue=0/);
  expect(checked(actions, { history: { initialValue: "0" } })).toMatch(/^holds/);
});

test.each([
  ["strict-serializable", 1, "violated"],
  ["serializable", 0, "holds"],
  ["strong-session-serializable", 0, "violated"],
  ["strong-session-serializable", 1, "holds"],
] as const)("with the level %s, a stale read of process %i gives %s", (level, reader, verdict) => {
  const append = ["invoke", "ok"].map((type) => line(type, "txn", [["append", "k", 1]], 0));
  const sees = (list: number[]) => [null, list].map((it) => line(it ? "ok" : "invoke", "txn", [["r", "k", it]], 0));
  expect(checked([...append, reader, ...sees([]), ...sees([1])], { history: { level } }).split(":")[0]).toBe(verdict);
});

test("a command that empties the file makes the history unknown", () => {
  expect(checked([...write(1), { size: 0 }, ...read(1)])).toMatch(/^unknown: .*open it for appending/);
});

test.each(['{"saved": 1}\n', "saved 1\n", line("invoke", "enqueue", 1)])(
  "a file with %s is unknown, with or without a workload",
  (text) => {
    expect(checked([text])).toMatch(/^unknown: .*line 1.*set workload=none$/);
    expect(checked([text], { history: { workload: "set" } })).toMatch(/^unknown: .*line 1/);
  },
);

test("a setting demands a history", () => {
  expect(checked([], { hasFaults: false })).toBe("no check");
  expect(checked([], { hasFaults: false, history: { workload: "set" } })).toMatch(/^unknown: .*append no call/);
});

test("a wrong setting is refused, and a folder that checks its history itself keeps doing so", () => {
  const eventually_a = "faultline check --level serializable /notes/history.jsonl";
  const folder = folderWith({ singleton_driver_a: "true", eventually_a });
  expect(readTestFolder(folder).history).toEqual({ workload: "none" });
  expect(() => readTestFolder(`${folder}:workload=regster`)).toThrow(/workload=regster is not known; .*register/);
  expect(() => readTestFolder(`${folder}:workload=set,level=serializable`)).toThrow(/leave out the setting level/);
});
