import { expect, test } from "vitest";
import type { FaultEvent, HistoryEvent } from "../../../scenarios/history/history.ts";
import { tallyOfHistory } from "../../../scenarios/verdict/run-tally.ts";

test("a refused watch has failed, and one on a broken connection is unknown", () => {
  const reasons = ["etcdserver: no leader", "UNAVAILABLE: connection refused", "connection lost"];
  const history = reasons.flatMap((reason, watch): HistoryEvent[] => [
    {
      type: "watchOpen",
      watch,
      client: 1,
      member: "n1",
      atMs: 0,
      key: "k",
      startRevision: 0,
      prevKv: false,
      noPut: false,
      noDelete: false,
      progressNotify: false,
    },
    { type: "watchEnd", watch, atMs: 1, reason },
  ]);
  expect(tallyOfHistory(history).calls).toEqual({ watch: { ok: 0, failed: 2, unknown: 1 } });
});

test.each([
  ["kill", "restart"],
  ["pause", "resume"],
  ["wipeDisk", "restart"],
])("after %s, a %s of no member does not end the outage", (fault, repair) => {
  const made = (atMs: number, name: string, members: string[]): FaultEvent => ({
    type: "fault",
    atMs,
    fault: name,
    members,
    result: "done",
    detail: "",
  });
  expect(
    tallyOfHistory([made(2, fault, ["n1"]), made(4, repair, []), made(12, "healAll", ["n1"])]).longestOutageMs,
  ).toBe(10);
});

test("a wiped member is down until a start at which it does not refuse its disk", () => {
  const made = (atMs: number, fault: string): HistoryEvent => ({
    type: "fault",
    atMs,
    fault,
    members: ["n1"],
    result: "done",
    detail: "",
  });
  const start = (atMs: number) => ({ type: "life", atMs, member: "n1", event: "started", detail: "" }) as const;
  const exit = (atMs: number): HistoryEvent => ({ ...start(atMs), event: "ended", byItself: true });
  const refused = [made(10, "wipeDisk"), start(11), exit(12), made(13, "restart"), start(50), exit(51)];
  expect(tallyOfHistory(refused).longestOutageMs).toBe(41);
  expect(tallyOfHistory([...refused, start(60), made(61, "healAll"), exit(90)]).longestOutageMs).toBe(50);
});
