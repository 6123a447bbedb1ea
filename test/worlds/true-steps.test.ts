/*
 * The comparison of steps with their history notices each kind of wrong step.
 */

import { expect, test } from "vitest";
import type { FaultEvent, HistoryEvent } from "../../scenarios/history/history.ts";
import {
  causeMistakesOf,
  eventMistakesOf,
  lastStepMistakesOf,
  quotationMistakesOf,
  stalenessMistakesOf,
} from "./true-lines.ts";
import { faultMistakesOf } from "./true-steps.ts";

const history: readonly FaultEvent[] = [
  { type: "fault", atMs: 5, fault: "kill", members: ["n1"], result: "done", detail: "" },
  { type: "fault", atMs: 5, fault: "cutOneWay", members: ["n2", "n3"], result: "done", detail: "" },
];
const [kill, cut] = ["n1 is killed", "messages from n2 to n3 are lost"];

test.for([
  ["true steps", 0, [kill, cut]],
  ["a wrong node", 2, ["n2 is killed", cut]],
  ["a further node", 2, ["n1 and n2 is killed", cut]],
  ["a wrong kind", 2, ["n1 is paused", cut]],
  ["a power loss for a kill", 2, ["n1 loses power", cut]],
  ["a wrong direction", 2, [kill, "messages from n3 to n2 are lost"]],
  ["a missing fault at the time of another", 1, [kill]],
  ["a repeated step", 1, [kill, kill, cut]],
] as const)("with %s, the number of mistakes is %i", ([, count, texts]) => {
  const steps = texts.map((text) => ({ atMs: 5, kind: "fault", text }) as const);
  expect(faultMistakesOf(steps, history)).toHaveLength(count);
});

test("the end of a pause that never began is a mistake", () => {
  const resume: FaultEvent = { type: "fault", atMs: 5, fault: "resume", members: ["n1"], result: "done", detail: "" };
  expect(faultMistakesOf([{ atMs: 5, kind: "fault", text: "the pause of n1 ends" }], [resume])).toHaveLength(1);
});

test.for([
  [5, "n1 logs: the lease ends at 00:05:00", 0],
  [5, "n1 logs: the lease … 00:05:00", 0],
  [5, "n1 logs: the lease ends at 0.005 s", 1],
  [5, "n1 logs: lease ends at 00:05:00", 1],
  [5, "n1 logs the message: the lease begins", 1],
  [5, "n2 logs: the lease ends at 00:05:00", 1],
  [6, "n1 logs: the lease ends at 00:05:00", 1],
  [5, "n1 logs, at an unknown time, the message: the lease ends", 1],
  [6, "n1 ends by itself in main.go: the lease ends", 0],
  [6, "n1 ends by itself: the disk ends", 1],
] as const)("at %i ms, the quotation %j has %i mistakes", ([atMs, text, count]) => {
  const line = { atMs: 5, lane: "n1", text: "the lease ends at 00:05:00" };
  expect(quotationMistakesOf([{ atMs, kind: "log", text }], [line])).toHaveLength(count);
});

test.for([
  ["n1 logs, at an unknown time, the message: no space", 0],
  ["n1 logs, at an unknown time, the message: no leader", 1],
  ["n1 logs the message: no space", 1],
] as const)("in a drill, the quotation %j has %i mistakes", ([text, count]) => {
  const line = { lane: "n1", text: "ERROR no space" };
  expect(quotationMistakesOf([{ atMs: 5, kind: "log", text }], [line])).toHaveLength(count);
});

test.for([
  [5, "n2 handles the message 1→2", 0],
  [5, "n1 handles the message 1→2", 1],
  [4, "n2 handles the message 1→2", 1],
] as const)("at %i ms, the last step %j has %i mistakes", ([atMs, text, count]) => {
  const trace = [{ kind: "receive", position: 9, atMs: 5.3, lane: "n1", to: "n2", text: "" }] as const;
  expect(lastStepMistakesOf({ atMs, kind: "member", text }, trace)).toHaveLength(count);
});

test.for([
  [2, 0],
  [3, 1],
] as const)("after a put at revision 3, calling a read at revision %i stale is %i mistakes", ([revision, count]) => {
  const events = (["put", "range"] as const).flatMap((op, id): HistoryEvent[] => [
    { type: "call", id, client: 1, atMs: id, member: "n1", operation: { op, key: "k", value: "v" } },
    {
      type: "return",
      id,
      client: 1,
      atMs: id,
      outcome: "ok",
      revision: id ? revision : 3,
      raftTerm: 1,
      answer: { op: "put" },
    },
  ]);
  expect(stalenessMistakesOf({ calls: [0, 1] }, events)).toHaveLength(count);
});

test.for([
  [5, "call", "call 1 at n1: get", 0],
  [6, "call", "call 1 at n1: get", 1],
  [5, "call", "call 1 at n2: get", 1],
  [5, "call", "call 1 at n1, answered by n2: get", 1],
  [5, "watch", "watch 1 at n1: k", 0],
  [5, "watch", "watch 1 at n2: k", 1],
  [6, "member", "n2 ends by itself: EOF", 0],
  [6, "member", "n1 ends by itself: EOF", 1],
  [6, "member", "n2 fails during its shutdown: EOF", 1],
  [6, "member", "n2 becomes the leader of term 2", 1],
] as const)("at %i ms, the %s step %j has %i mistakes", ([atMs, kind, text, count]) => {
  const events: HistoryEvent[] = [
    { type: "call", id: 1, client: 1, atMs: 5, member: "n1", operation: { op: "range", key: "k" } },
    {
      type: "watchOpen",
      watch: 1,
      client: 1,
      atMs: 5,
      member: "n1",
      key: "k",
      startRevision: 0,
      prevKv: false,
      noPut: false,
      noDelete: false,
      progressNotify: false,
    },
    { type: "life", atMs: 6, member: "n2", event: "ended", byItself: true, detail: "" },
  ];
  expect(eventMistakesOf([{ atMs, kind, text, call: 1, watch: 1 }], events, { text: "" })).toHaveLength(count);
});

test.for([
  ["after a power loss of all members", 0],
  ["after a power loss of one of several members", 1],
  ["after a crash of all members", 1],
  ["during a cut and after a power loss of all members", 1],
] as const)("if both nodes lose power at once, the cause %j has %i mistakes", ([cause, count]) => {
  const steps = ["n1", "n2"].map((node) => ({ atMs: 5, kind: "fault", text: `${node} loses power` }) as const);
  expect(causeMistakesOf(cause, steps, 2)).toHaveLength(count);
});
