/*
 * The advice for a node that cannot recover from a power loss.
 */
import { expect, test } from "vitest";
import { remedyOfRecovery } from "../../../scenarios/check/remedies.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";

const loss = (text: string, member = "n1"): HistoryEvent => ({
  ...{ type: "fault", atMs: 1, fault: "kill", result: "done", detail: "" },
  ...{ members: ["n3", member], powerLoss: true, losses: ["no file changes", text] },
});
const zeros = loss("9 unsynced bytes of /data/state are lost, which leaves zeros in /data/state");
const start: HistoryEvent = { type: "life", atMs: 2, member: "n1", event: "started", detail: "" };
const answer: HistoryEvent[] = [
  { type: "call", id: 1, client: 1, atMs: 3, member: "n1", operation: { op: "put", key: "k", value: "v" } },
  { type: "return", id: 1, client: 1, atMs: 4, outcome: "ok", revision: 1, raftTerm: 0, answer: { op: "put" } },
];
const cause = "the node n1 ends at its start, after a power loss has changed its files";
const syncFile = `${cause}; sync each new file before its rename, and accept a torn end of a log`;

test.each([
  ["zeros in a file", [zeros, start], 5, syncFile],
  ["zeros and a later loss of nothing", [zeros, loss("no file changes"), start], 5, syncFile],
  [
    "an undone rename",
    [loss("the rename of /data/a to /data/b is undone, because /data was not synced"), start],
    5,
    `${cause}; sync the directory after each creation and rename`,
  ],
  ["a loss of nothing", [loss("no file changes"), start], 5, undefined],
  ["a loss at another node", [loss("9 unsynced bytes of /data/state are lost", "n2"), start], 5, undefined],
  ["zeros and an answer", [zeros, start, ...answer], 5, undefined],
  ["zeros and a long time", [zeros, start], 9_000, undefined],
])("the advice for an end after %s", (_, history, endedAtMs, remedy) => {
  const violation = { rule: "members-stay-up", text: "", calls: [], watches: [], member: "n1", endedAtMs };
  expect(remedyOfRecovery(violation, history)).toBe(remedy);
});
