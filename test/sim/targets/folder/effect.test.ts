/*
 * The text of messages and steps, and what a report finds when it compares a run with the run without faults.
 */

import { expect, test } from "vitest";
import type { HistoryEvent } from "../../../../scenarios/history/history.ts";
import { maskOf } from "../../../../scenarios/secrets/mask.ts";
import { effectOf } from "../../../../scenarios/targets/folder/effect/effect.ts";
import type { RecordedRun } from "../../../../scenarios/targets/folder/effect/outputs.ts";
import type { Step } from "../../../../scenarios/targets/folder/run/port.ts";
import { lossTexts, storyOf } from "../../../../scenarios/targets/folder/run/story.ts";
import { quotedStartOf } from "../../../../sim/targets/folder/messages.ts";
import { Trail } from "../../../../sim/targets/folder/trail.ts";
import { messageDecoderOf } from "../../../../sim/world/messages/decoder.ts";
import { TraceRecorder } from "../../../../sim/world/trace-recorder.ts";

const bytesOf = (text: string) => Buffer.from(text, "latin1");
const sql = "insert into charges (invoice) values ($1)";
const frame = (type: string, body: string) => `${type}\0\0\0${String.fromCharCode(4 + body.length)}${body}`;

test.for<[string, string]>([
  ['POST /pay HTTP/1.1\r\nHost: a\r\nIdempotency-Key: k\r\n\r\n{"n":1}', 'POST /pay | {"n":1} | Idempotency-Key: k'],
  ["HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\npaid\r\n0\r\n\r\n", "200 OK | paid"],
  ["*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\n7\r\n*1\r\n$4\r\nEXEC\r\n", "SET k 7 | EXEC"],
  ["$-1\r\n", "$-1"],
  [frame("Q", `${sql}\0`), sql],
  [frame("P", `\0${sql}\0\0\0`) + frame("B", "\0\0\0\0\0\x01\0\0\0\x017\0\0") + frame("S", ""), `${sql} | 7`],
  [frame("D", "\0\x01\0\0\0\x0242") + frame("C", "SELECT 1\0") + frame("Z", "I"), "42 | SELECT 1"],
  ["\x17\x03\x03\0\x05hello", "(encrypted by TLS, 10 bytes)"],
  ["\x01\xff\x1b[2J", "(6 bytes)"],
])("the message %j reads as %j", ([sent, text]) => {
  expect(quotedStartOf(bytesOf(sent), maskOf())).toBe(`"${text}"`);
});

/** A log line has no receiver. The writes of a message are separated by ~. */
type Line = readonly [seconds: number, from: string, to: string | undefined, text: string, reply?: string];

/** The driver starts after 6 s, and the fault comes after 10 s. */
function recorded(lines: readonly Line[], endS: number): RecordedRun {
  let atMs = 0;
  const recorder = new TraceRecorder(() => ({ atMs, historyLength: 1 }));
  const beats = Array.from({ length: endS }, (_, n): Line => [n + 0.5, "app", "db", `ping ${n}`, "pong"]);
  for (const [seconds, client, server, text, reply] of [...lines, ...beats].sort((a, b) => a[0] - b[0])) {
    atMs = 1_000 * seconds;
    if (server === undefined) recorder.note({ lane: client, text, isLog: true });
    else {
      const { request, response } = recorder.tapsOf({ client, server, decode: messageDecoderOf(maskOf()) });
      for (const [tap, writes] of [
        [request, text],
        [response, reply],
      ] as const)
        for (const part of writes?.split("~") ?? []) {
          tap.sent(bytesOf(part));
          tap.arrived(part.length);
        }
    }
  }
  return {
    trace: recorder.events,
    history: [
      { type: "program", atMs: 6_000, caller: "singleton_driver_a", kind: "started", text: "" },
      { type: "fault", atMs: 10_000, fault: "kill", members: ["app"], result: "done", detail: "" },
      { type: "program", atMs: 1_000 * endS, caller: "eventually_a", kind: "exited", text: "" },
    ],
  };
}

const effect = (usual: readonly Line[], failed: readonly Line[]) =>
  effectOf({ ...recorded(failed, 90), story: [] }, recorded(usual, 30));
const pay = (seconds: number, order: string, id: string, to = "app"): Line => [
  seconds,
  "proxy",
  to,
  `POST /pay HTTP/1.1\r\nHost: ${to}\r\nId: ${id}\r\n\r\n~${order}`,
  "ok",
];
const logs = (seconds: number, text: string): Line => [seconds, "app", undefined, text];
const steady = Array.from({ length: 12 }, (_, n) => logs(7 + 2 * n, `charge o${n}`));

test.for<[string, Line[], Line[], string[]]>([
  [
    "only its heartbeats, banners, times, ports and ids differ",
    [logs(0, "pid 7 is ready"), logs(11, "10.0.0.1:32768 paid at 00:00:11 in 3 ms"), pay(12, "o1", "a1f3")],
    [
      logs(0, "pid 7 is ready"),
      logs(11, "pid 9 is ready"),
      logs(13, "10.0.0.1:32770 paid at 00:00:13 in 9 ms"),
      pay(14, "o1", "77c0"),
    ],
    [],
  ],
  [
    "a retry with a new id goes to another machine",
    [pay(9, "o1", "a1"), pay(11, "o2", "b2")],
    [pay(9, "o1", "a1"), pay(11, "o1", "c3", "spare"), pay(12, "o2", "d4")],
    ["proxy to spare: POST /pay | o1 | Id: c3 → ok (like that at 9.000 s)"],
  ],
  [
    "one of its generated orders comes twice",
    [logs(9, "charge f3a1"), logs(11, "charge 9b77")],
    [logs(9, "charge f3a1"), logs(11, "charge f3a1"), logs(12, "charge 0c5e")],
    ["app logs: charge f3a1 (again, as at 9.000 s)"],
  ],
  [
    "the numbers in a long message have other lengths",
    [pay(11, "n=77777 ".repeat(400), "x")],
    [pay(12, "n=1234 ".repeat(400), "x")],
    [],
  ],
  [
    "one of its evenly spaced jobs comes twice",
    steady,
    [...steady, logs(12, "charge o1")],
    ["app logs: charge o1 (again, as at 9.000 s)"],
  ],
  [
    "a numbered heartbeat begins late",
    steady,
    Array.from({ length: 40 }, (_, n) => logs(7 + 2 * n, `charge o${n}`)),
    [],
  ],
  ["Faultline makes a remark", [], [logs(11, "faultline: the simulated machine lacks a file")], []],
  ["a status differs", [logs(11, "GET / 200")], [logs(11, "GET / 502")], ["app logs: GET / 502"]],
  [
    "an error repeats",
    [],
    [11, 12, 13, 14].map((seconds) => logs(seconds, "no lock")),
    ["app logs: no lock (4 times)"],
  ],
  ["a heartbeat gets another answer", [], [[11, "app", "db", "ping 3", "loading"]], ["app to db: ping 3 → loading"]],
])("a report marks what is extra in a run in which %s", ([, usual, failed, extra]) => {
  const { story } = effect(usual, failed);
  expect(story.flatMap(({ isExtra, text }) => (isExtra ? text : []))).toEqual(extra);
  expect(story.filter(({ text }) => /pong|ready/.test(text))).toEqual([]);
});

test("a report of many messages is bounded, and has both occurrences of the repeated one", () => {
  const usual = Array.from({ length: 500 }, (_, n) => pay(7 + n / 100, `o${n}`, "x"));
  const { story, trace } = effect(usual, [...usual, pay(40, "o100", "x")]);
  expect(story.filter(({ text }) => text.includes("o100")).map(({ atMs }) => atMs)).toEqual([8_000, 40_000]);
  expect([story.length, trace.length]).toEqual([12, 800]);
});

test("a step has its real call and its part of the file, and adjacent writes are one step", () => {
  const trail = new Trail("test");
  const write = (offset: number): Step => ({
    call: "write",
    subject: "/db",
    systemCall: "pwrite64",
    offset,
    lengthBytes: 8,
  });
  const steps: Step[] = [write(16), write(24), write(0), { call: "sync", subject: "/db", systemCall: "fdatasync" }];
  for (const step of steps) trail.add({ atMs: 0, starts: 1, step, failure: undefined });
  expect(trail.steps.map(({ text }) => text)).toEqual([
    "test: write to /db (pwrite64, 3 times, 16 bytes at 16, 8 bytes at 0)",
    "test: fdatasync /db",
  ]);
});

test.for([
  ["test", [], true],
  ["db", [], undefined],
  [
    "db",
    [
      ["db", 1],
      ["api", 3],
    ],
    undefined,
  ],
  ["db", [["db", 3]], true],
] as const)("a loss of %s at 2 ms, with the exits %j, is evidence: %s", ([caller, exits, isEvidence]) => {
  const text = "/wal loses 8 written bytes, because no fsync of the file had followed";
  const history: HistoryEvent[] = [
    { type: "program", kind: "log", atMs: 2, caller, text },
    ...exits.map(
      ([member, atMs]) => ({ type: "life", event: "ended", member, atMs, byItself: true, detail: "" }) as const,
    ),
  ];
  const target = {
    kind: "folder",
    folder: { target: "./a", hash: "0" },
    commands: { starts: [], pointFaults: [] },
  } as const;
  const losses = storyOf(history, { faults: [], target }, []).filter(({ kind }) => kind === "event");
  expect(losses.map((it) => it.isEvidence)).toEqual([isEvidence]);
});

test("a loss names its ranges, the missing sync, and the file system that it needs", () => {
  const file = {
    lostBytes: 8,
    isReordered: true,
    losesLayout: false,
    hasZeros: false,
    lost: [{ start: 0, end: 8 }],
    kept: [{ start: 8, end: 16 }],
  };
  const loss = { kind: "pages", needsPosix: true, files: new Map([["/db", file]]), lostNames: [], undone: [] } as const;
  expect(lossTexts(loss, { before: [], after: [] })).toEqual([
    "/db loses the new bytes 0-7 but keeps bytes 8-15, because no fsync of the file had followed",
    expect.stringContaining("--file-system posix"),
  ]);
});

test("the report of a suite leaves out handshakes and headings", () => {
  const greets = (seconds: number): Line => [seconds, "app", "db", "HELLO 3", "redis"];
  const asks = (seconds: number, reply: string): Line => [seconds, "test", "app", "GET order", reply];
  const failed = recorded([greets(9), greets(11), logs(11.2, "=== FAILURES ==="), asks(12, "none")], 90);
  const { story } = effectOf(
    { ...failed, story: [], requestsMs: [12_000] },
    recorded([greets(9), asks(12, "paid")], 30),
  );
  expect(story.map(({ text }) => text)).toEqual(["test to app: GET order → none"]);
});
