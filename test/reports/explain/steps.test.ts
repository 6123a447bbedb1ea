/*
 * The steps and roles that a report shows: only what happened, and each as one plain sentence.
 */

import { appendFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { LoggedRole } from "../../../chaos/drill/observe/member-logs.ts";
import { faultSteps } from "../../../reports/explain/history/fault-steps.ts";
import { memberLanes } from "../../../reports/explain/history/members.ts";
import { shownHistoryOf } from "../../../reports/explain/history/shown-history.ts";
import { storyOfHistory } from "../../../reports/explain/history-story.ts";
import { runEventsOf } from "../../../reports/page/diagram/events.ts";
import { allChecks } from "../../../scenarios/check/all.ts";
import type { FaultEvent, HistoryEvent, RoleEvent } from "../../../scenarios/history/history.ts";
import { faultText } from "../../../scenarios/plan/faults/fault-text.ts";
import { faultNames, type PlannedFault } from "../../../scenarios/plan/faults/faults.ts";
import { messageFaults } from "../../../scenarios/plan/faults/messages.ts";

const members = ["n1", "n2", "n3"];
const historyOf = (world: "sim" | "real", events: readonly HistoryEvent[]): HistoryEvent[] => [
  { type: "meta", format: 1, scenario: "s", seed: 1, world, target: "etcd", members, startRevision: 1 },
  ...events.map((event, position) => ({ ...event, atMs: 10 * (position + 1) })),
];
const role = (member: string, role: RoleEvent["role"], term: number): RoleEvent => {
  return { type: "role", atMs: 0, member, role, term };
};
const fault = (fault: string, members: readonly string[] = [], detail = ""): FaultEvent => {
  return { type: "fault", atMs: 0, fault, members, result: "done", detail };
};
const stepsOf = (history: readonly HistoryEvent[], planned: readonly PlannedFault[] = []): string[] =>
  storyOfHistory(history, { rule: "r", text: "", calls: [], watches: [] }, planned)
    .filter(({ isDetail }) => !isDetail)
    .map(({ text }) => text);
const leadersOf = (history: readonly HistoryEvent[]): string[] =>
  memberLanes(shownHistoryOf(history), 1_000).flatMap(({ name, spans }) =>
    spans.filter(({ state, term }) => state === "leader" && term > 0).map(({ term }) => `${name} ${term}`),
  );

test("a polled status that pairs a new leader with an old term shows no second leader of that term", () => {
  const history = historyOf("real", [
    role("n2", "leader", 3),
    role("n2", "follower", 3),
    role("n1", "leader", 3),
    role("n1", "leader", 6),
    role("n3", "leader", 7),
    role("n1", "follower", 7),
    role("n1", "leader", 7),
    role("n3", "follower", 7),
    role("n3", "leader", 7),
  ]);
  expect(leadersOf(history)).toEqual(["n1 6", "n2 3", "n3 7"]);
  expect(stepsOf(history)).toEqual(
    ["n1 answers that it is the leader of term 6", "n3 answers that it is the leader of term 7"].map((text) =>
      expect.stringContaining(text),
    ),
  );
});

test("the steps of a crash end with that crash, and have all of a few faults", () => {
  const kills = Array.from({ length: 8 }, () => fault("kill", ["n2"]));
  const history = historyOf("sim", [...kills, role("n1", "down", 2), fault("kill", ["n3"])]);
  const crash = { rule: "members-stay-up", text: "", calls: [], watches: [], member: "n1", message: "panic: x" };
  const steps = storyOfHistory(history, { ...crash, endedAtMs: 90.2 }, []);
  expect(steps).toHaveLength(9);
  expect(steps.at(-1)).toMatchObject({ atMs: 90, text: "n1 ends by itself: panic: x", isEvidence: true });
});

test("stalls push no other fault out of the steps, and neither do later faults one that still lasts", () => {
  const stalls = Array.from({ length: 20 }, (_, site) => ({ ...fault("stall", ["n1"], `1 ms in f${site}`), site }));
  const pauses = Array.from({ length: 6 }, () => [fault("pause", ["n2"]), fault("resume", ["n2"])]).flat();
  const steps = stepsOf(historyOf("sim", [fault("isolate", ["n3"]), ...pauses, ...stalls]));
  expect(steps.map((text) => /n3|n2|f\d+/.exec(text)?.[0]).join(" ")).toBe("n3 n2 n2 n2 n2 n2 n2 f17 f18 f19");
});

test.each([
  [{ outcome: "failed", error: "permission denied" }, /^call 7 at n2: .*permission denied/],
  [
    { outcome: "ok", revision: 1, raftTerm: 1, answer: { op: "range", kvs: [], count: 0, more: false } },
    /^hash through n2/,
  ],
] as const)("the final request that a member has failed is the last step", (result, text) => {
  const history = historyOf("sim", [
    { type: "phase", atMs: 0, phase: "final" },
    { type: "call", atMs: 0, id: 7, client: 1, member: "n2", operation: { op: "range", key: "a" } },
    { type: "return", atMs: 0, id: 7, client: 1, ...result },
  ]);
  const missing = { rule: "final-reads", text: "hash through n2: refused", calls: [], watches: [], member: "n2" };
  expect(storyOfHistory(history, missing, []).at(-1)).toMatchObject({
    text: expect.stringMatching(text),
    isEvidence: true,
  });
});

test("a progress notification that goes back is the evidence of its steps", () => {
  const flags = { prevKv: false, noPut: false, noDelete: false, progressNotify: true };
  const reply = { type: "watchReply", atMs: 0, watch: 1, created: false, canceled: false, compactRevision: 0 } as const;
  const put = (revision: number): HistoryEvent => {
    const kv = { key: "a", value: "v", createRevision: 2, modRevision: revision, version: revision - 1, lease: "0" };
    return { ...reply, progress: false, revision, events: [{ type: "put", kv }] };
  };
  const history = historyOf("sim", [
    { type: "watchOpen", atMs: 0, watch: 1, client: 1, member: "n1", key: "a", startRevision: 2, ...flags },
    ...[2, 3, 4, 5, 6].map(put),
    { ...reply, progress: true, revision: 2, events: [] },
  ]);
  const { violations = [] } =
    allChecks()
      .find(({ name }) => name === "watch")
      ?.check(history, { steps: 1e4 }) ?? {};
  const back = violations.find(({ rule }) => rule === "watch-progress-back") ?? expect.unreachable();
  expect(storyOfHistory(history, back, []).filter(({ isEvidence }) => isEvidence)).toMatchObject([
    { text: "watch 1 is told that it has all events up to revision 2" },
  ]);
});

test("two leaders of one term are shown if the simulator or the logs prove them", () => {
  const roles = [role("n1", "leader", 3), role("n2", "leader", 3)];
  const logged = roles.map((event): RoleEvent => ({ ...event, isLogged: true }));
  expect(leadersOf(historyOf("sim", roles))).toEqual(["n1 3", "n2 3"]);
  expect(leadersOf(historyOf("real", logged))).toEqual(["n1 3", "n2 3"]);
});

test("a drill reads the role of the running process from the whole lines of its log", () => {
  const directory = mkdtempSync(join(tmpdir(), "faultline-roles-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "n1.log");
  const log = new LoggedRole(file);
  const after = (text: string) => {
    appendFileSync(file, text);
    return log.read(0xa1n);
  };
  expect(log.read(0xa1n)).toBeUndefined();
  expect(after('{"msg":"a1 became pre-candidate at term 9"}\n')).toEqual({ role: "preCandidate", term: 9 });
  expect(after('{"msg":"a1 became leader at term 1')).toEqual({ role: "preCandidate", term: 9 });
  expect(after('0"}\n{"msg":"b2 became follower at term 11"}\n')).toEqual({ role: "leader", term: 10 });
  log.forget();
  expect(after('{"msg":"starting"}\n')).toBeUndefined();
});

// The detail of a fault of messages or of a broken connection is its sentence, because only the world knows the message.
test.each(faultNames.filter((name) => !(name in messageFaults) && name !== "breakConnection"))(
  "%s is one sentence, also without its plan",
  (name) => {
    expect(faultText(fault(name, ["n1"], "it waits"))).toMatch(/^(?!.*(?:undefined|NaN|: ))\S+( \S+){2,}$/);
  },
);

test("a step does not repeat itself with the detail of its fault", () => {
  const events = [
    fault("defragment", ["n1"], "defragmented"),
    { ...fault("defragment", ["n1"], ""), isUnfinished: true as const },
    fault("interrupt", [], "waits until a member acknowledges a snapshot chunk"),
    fault("interrupt", ["n1"], "it acknowledges a snapshot chunk"),
    fault("isolate", ["n1"], "links to and from every other member cut"),
    fault("healNetwork", [], "every link works"),
    fault("rollBackDisk", ["n2"], 'killed, disk replaced by "old"'),
    fault("restart", ["n2", "n3"], "started n2, n3"),
  ];
  expect(stepsOf(historyOf("real", events))).toEqual([
    "n1 is defragmented",
    "a defragmentation of n1, which began earlier, does not finish",
    "n1 is cut off from the other members, 10 ms after the moment when it acknowledges a snapshot chunk",
    "all links work again",
    "n2 is killed and its whole disk is rolled back",
    "n2 and n3 are started again",
  ]);
});

test("an interrupt and its fault are one step and one row, and a skipped interrupt is neither", () => {
  const history = historyOf("sim", [
    fault("interrupt", ["n1"], "it is about to rename /data/a to /data/b"),
    fault("kill", ["n1"]),
    fault("interrupt", ["n2"], "it has synced /data/b"),
    { ...fault("pause", ["n2"]), planned: 0 },
    fault("kill", ["n3"]),
    { ...fault("interrupt", [], "it waited in vain until a member requests a vote"), result: "skipped" },
  ]).map((event) => ({ ...event, atMs: 5 }));
  const steps = faultSteps(history, { planned: [], isShrunk: true, member: undefined, fromMs: 0, toMs: 9 });
  expect(steps.map(({ text }) => text)).toEqual([
    "n1 is killed as it is about to rename /data/a to /data/b",
    "n2 is paused",
    "n3 is killed when n2 has synced /data/b",
  ]);
  expect(runEventsOf(shownHistoryOf(history)).filter(({ kind }) => kind === "fault")).toHaveLength(3);
});

test("a repair that changed nothing is in neither the steps nor the diagram", () => {
  const history = historyOf("real", [
    fault("healNetwork"),
    fault("restart", [], "no member was down"),
    fault("pause", ["n1"]),
    fault("mendDisk", ["n1"]),
    fault("resume", ["n1"]),
    fault("resume", members),
    fault("healAll", members),
    { type: "life", atMs: 0, member: "n2", event: "ended", detail: "exit code 2" },
    fault("healAll", members),
  ]);
  const told = ["n1 is paused", "the pause of n1 ends", "all faults end"];
  expect(stepsOf(history)).toEqual(told);
  const drawn = runEventsOf(shownHistoryOf(history)).filter(({ kind }) => kind === "fault");
  expect(drawn.map(({ text }) => text)).toEqual(told);
});

test("a fault that an interrupt made does not get the values of a planned one", () => {
  const planned = [{ atMs: 5, fault: { fault: "slowDisk", target: "n1", byMs: 300 } }] as const;
  const history = historyOf("sim", [fault("slowDisk", ["n1"]), fault("slowDisk", ["n2"])]);
  expect(stepsOf(history, planned)).toEqual([
    "each sync of n1 takes 300 ms longer",
    "the disk of n2 changes its speed",
  ]);
});

test("the evidence of a repeated event is its second delivery", () => {
  const reply = (revision: number): HistoryEvent => {
    const kv = { key: "a", value: "", createRevision: 2, modRevision: revision, version: 1, lease: "0" };
    const flags = { created: false, canceled: false, progress: false, compactRevision: 0 };
    return { type: "watchReply", atMs: 0, watch: 1, revision, events: [{ type: "put", kv }], ...flags };
  };
  const options = { prevKv: false, noPut: false, noDelete: false, progressNotify: false };
  const open = { type: "watchOpen", atMs: 0, watch: 1, client: 1, member: "n1", key: "a", ...options } as const;
  const history = historyOf("sim", [open, ...[2, 3, 4, 5, 2].map(reply)]);
  const steps = storyOfHistory(
    history,
    { rule: "watch-repeat", text: "", calls: [], watches: [1], revision: 2, reply: 4 },
    [],
  );
  expect(steps.slice(-2)).toMatchObject([
    { text: expect.stringContaining("(revision 5)") },
    { atMs: 60, isEvidence: true },
  ]);
});

test("a rule that the states break while the nodes start lists none of the first calls", () => {
  const call = { type: "call", atMs: 0, id: 1, client: 1, member: "n1", operation: { op: "range", key: "k" } } as const;
  const callsAt = (atMs: number) => {
    const violation = { rule: "r", text: "", calls: [], watches: [], member: "n1", atMs, changes: [] };
    return storyOfHistory([...historyOf("sim", []), call], violation, []).filter((step) => step.call === 1).length;
  };
  expect([callsAt(0), callsAt(5)]).toEqual([0, 1]);
});
