/*
 * Which messages of a user's nodes become steps, and in which words.
 */
import { expect, test } from "vitest";
import { traceWithChosen, withMessageSteps } from "../../../reports/explain/messages/shown.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { TraceEvent } from "../../../scenarios/history/trace.ts";
import type { StoryStep } from "../../../scenarios/verdict/run-result.ts";

/** Without times of arrival, it takes 1 ms. */
type Message = readonly [sentMs: number, link: string, text: string, arrivalsMs?: readonly number[]];

function traceOf(messages: readonly Message[]): TraceEvent[] {
  return messages
    .flatMap(([sentMs, link, text, arrivalsMs = [sentMs + 1]], message) => {
      const [lane = "", to = ""] = link.split("→");
      const common = { lane, to, message, text: `${link} ${text}`, isOfUser: true, isRoutine: true } as const;
      return [sentMs, ...arrivalsMs].map((atMs, at) => ({ ...common, atMs, kind: at ? "receive" : "send" }) as const);
    })
    .sort((a, b) => a.atMs - b.atMs)
    .map((event, position) => ({ ...event, position }));
}

const violation = { rule: "r", text: "", calls: [], watches: [] };
const history: HistoryEvent[] = [{ type: "phase", phase: "final", atMs: 9_000 }];
const calls: StoryStep[] = [
  { kind: "call", atMs: 100, text: 'call 1 at n1: put "k" = "old" → done', isEvidence: true },
  { kind: "call", atMs: 200, text: 'call 2 at n1: put "k" = "new" → done', isEvidence: true },
  { kind: "call", atMs: 900, text: 'call 3 at n2: get "k" → "k" = "old"', isEvidence: true },
];
const beats = Array.from({ length: 80 }, (_, n): Message => [10 * n + 5, "n3→n1", `{"type":"beat","n":${n}}`]);
const copy = (value: string): string => `{"value":"${value}","type":"copy"}`;

const toldOf = (messages: readonly Message[], steps = calls, events: readonly HistoryEvent[] = []): string[] =>
  withMessageSteps({ trace: traceOf([...beats, ...messages]), history: [...events, ...history], violation, steps })
    .filter(({ message }) => message !== undefined)
    .map(({ atMs, kind, text }) => `${atMs} ${kind} ${text}`);

test.for<[string, Message[], string[]]>([
  ["only heartbeats", [], []],
  [
    "a value that reaches one of two nodes",
    [
      [200, "n1→n2", copy("new"), []],
      [200, "n1→n3", copy("new")],
    ],
    ["200 send n1 to n2: copy value:new (lost)", "201 arrive from n1 at n3: copy value:new"],
  ],
  [
    "one message to two nodes",
    [
      [200, "n1→n2", copy("new")],
      [200, "n1→n3", copy("new")],
    ],
    ["201 arrive from n1 at n2, n3: copy value:new"],
  ],
  [
    "a message that comes twice",
    [[100, "n1→n2", copy("old"), [101, 500]]],
    ["101 arrive from n1 at n2: copy value:old", "500 arrive from n1 at n2: copy value:old (again, sent at 0.100 s)"],
  ],
  ["a late one", [[100, "n1→n2", copy("old"), [500]]], ["500 arrive from n1 at n2: copy value:old (sent at 0.100 s)"]],
  [
    "one that comes after the failure",
    [[200, "n1→n2", copy("new"), [950]]],
    ["200 send n1 to n2: copy value:new (still in flight)"],
  ],
  ["one that is sent after the failure", [[950, "n1→n2", copy("new")]], []],
  [
    "lost heartbeats with a counter",
    Array.from({ length: 40 }, (_, n): Message => [300 + 10 * n, "n1→n2", `ping ${n}`, []]),
    ["300 send n1 to n2: ping 0 (lost, and 39 like it)"],
  ],
  [
    "a long message with its value in the middle",
    [[200, "n1→n2", `{${'"before":1,'.repeat(10)}"value":"new"${',"after":2'.repeat(10)}}`]],
    [`201 arrive from n1 at n2: ${"before:1 ".repeat(6)}… value:new ${"after:2 ".repeat(3)}…`],
  ],
  [
    "fields that name the sender",
    [[200, "n1→n2", '{"type":"copy","from":"n1","leader":"n1","of":{"from":"n1"},"v":"new"}']],
    ["201 arrive from n1 at n2: copy leader:n1 of:{from:n1} v:new"],
  ],
  [
    "quoted texts that look like numbers or have punctuation",
    [[200, "n1→n2", 'POST /a | {"v":"new","n":"7","s":"a, b: {c}"} | Id: 7']],
    ['201 arrive from n1 at n2: POST /a | v:new n:"7" s:"a, b: {c}" | Id: 7'],
  ],
])("the steps of a run with %s", ([, messages, told]) => {
  expect(toldOf(messages)).toEqual(told);
});

test("with room for one message, the steps have the one that brought the wrong value to its node", () => {
  const operation = { op: "range", key: "k1" } as const;
  const read: HistoryEvent = { type: "call", id: 3, client: 1, member: "n2", atMs: 900, operation };
  const steps: StoryStep[] = [
    ...Array.from({ length: 15 }, (_, atMs): StoryStep => ({ kind: "fault", atMs, text: "n1 is killed" })),
    { kind: "log", atMs: 701, actor: "n3", text: "n3 logs: granted" },
    { kind: "call", atMs: 900, call: 3, text: 'call 3 at n2: get "k1" → "k1" = "old"', isEvidence: true },
  ];
  const messages: Message[] = [
    [100, "n1→n2", '{"k1":"old"}', [800]],
    [700, "n1→n3", "grant 5"],
  ];
  expect(toldOf(messages, steps, [read])).toEqual(["800 arrive from n1 at n2: k1:old (sent at 0.100 s)"]);
});

test("a step merges no messages that were sent at different instants, or by different nodes", () => {
  const messages: Message[] = [
    [200, "n1→n2", copy("new")],
    [204, "n1→n3", copy("new")],
    [204, "n4→n3", copy("new")],
  ];
  expect(toldOf(messages)).toEqual([
    "201 arrive from n1 at n2: copy value:new",
    "205 arrive from n1 at n3: copy value:new",
    "205 arrive from n4 at n3: copy value:new",
  ]);
});

test("a step merges no answers to two questions of one instant", () => {
  const messages: Message[] = [
    [199, "n2→n1", "ask"],
    [200, "n1→n2", copy("new")],
    [199.2, "n3→n1", "ask"],
    [200.2, "n1→n3", copy("new")],
  ];
  expect(toldOf(messages).filter((it) => it.includes("copy"))).toEqual([
    "201 arrive from n1 at n2: copy value:new",
    "201.2 arrive from n1 at n3: copy value:new",
  ]);
});

test("a question has its answer, and the trigger of a node's last step outranks late messages", () => {
  const stale = [1, 2, 3, 4, 5].flatMap((n): Message[] => [
    [100 + n, "n2→n4", `append ${"x".repeat(n)} old`, [300 + 50 * n]],
    [300 + 50 * n, "n4→n2", "refused"],
  ]);
  const election: Message[] = [
    [700, "n2→n4", "vote"],
    [703, "n4→n2", "granted"],
  ];
  const steps = calls.toSpliced(2, 0, { kind: "log", atMs: 704, actor: "n2", text: "n2 logs: leader" });
  const words = toldOf([...stale, ...election], steps).map((it) => /: (\w+)/.exec(it)?.[1]);
  expect(words).toEqual(["append", "refused", "append", "refused", "vote", "granted"]);
});

test("a message with only the key of another call is not chosen, nor is its answer", () => {
  const other: HistoryEvent = {
    ...{ type: "call", id: 4, client: 4, atMs: 300, member: "n1" },
    operation: { op: "put", key: "w7", value: "v7" },
  };
  const messages: Message[] = [
    [300, "n1→n2", "GET /w7", [400]],
    [400, "n2→n1", "404 Not Found"],
    [500, "n1→n2", '{"w7":"v7","k":"new"}', []],
  ];
  expect(toldOf(messages)).toHaveLength(3);
  expect(toldOf(messages, calls, [other])).toEqual(["500 send n1 to n2: w7:v7 k:new (lost)"]);
});

test("an arrival comes before the fault that it triggers, and after an earlier one of the same time", () => {
  const fault: HistoryEvent = { type: "fault", atMs: 301, fault: "kill", members: ["n2"], result: "done", detail: "" };
  const steps = calls.toSpliced(2, 0, { kind: "fault", atMs: 301, text: "n2 is killed" });
  const kindsAt = (historyLength: number) => {
    const trace = traceOf([[300, "n1→n2", copy("new")]]).map((event) => ({ ...event, historyLength }));
    const told = withMessageSteps({ trace, history: [fault, ...history], violation, steps });
    return told.filter(({ atMs }) => atMs === 301).map(({ kind }) => kind);
  };
  expect([kindsAt(0), kindsAt(1)]).toEqual([
    ["arrive", "fault"],
    ["fault", "arrive"],
  ]);
});

test("messages take only the room that the other steps leave on a screen", () => {
  const messages = [..."abcdefgh"].map((word, at): Message => [300 + at, "n1→n2", word, []]);
  const withFaults = (length: number) => [...calls, ...Array<StoryStep>(length).fill({ kind: "fault", text: "" })];
  expect([0, 13, 20].map((length) => toldOf(messages, withFaults(length)).length)).toEqual([6, 2, 0]);
});

test("the trace of an earlier release, or of another target, stays as it is", () => {
  const trace = traceOf(beats).map(({ isOfUser: _, ...event }) => event);
  const failure = { trace, history, violation, steps: calls };
  expect([withMessageSteps(failure), traceWithChosen(failure)]).toEqual([calls, trace]);
});
