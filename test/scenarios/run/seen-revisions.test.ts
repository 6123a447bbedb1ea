import { expect, test } from "vitest";
import type { HistoryEvent, OperationAnswer } from "../../../scenarios/history/history.ts";
import { SeenRevisions } from "../../../scenarios/run/session/seen-revisions.ts";

const answered = (revision: number, answer: OperationAnswer): HistoryEvent => {
  return { type: "return", id: revision, client: 1, atMs: 0, outcome: "ok", revision, raftTerm: 2, answer };
};
const watched = (modRevision: number): HistoryEvent => ({
  ...{ type: "watchReply", watch: 1, atMs: 0, revision: 20 },
  ...{ created: false, canceled: false, compactRevision: 0, progress: false },
  events: [{ type: "put", kv: { key: "k", value: "", createRevision: 2, modRevision, version: 1, lease: "0" } }],
});

test("a compaction stops before the fourth revision that neither a write nor a watch has shown", () => {
  const history = [answered(2, { op: "put" }), answered(3, { op: "range", kvs: [], count: 0, more: false })];
  const seen = new SeenRevisions(history);
  expect([seen.compactableUpTo(4), seen.compactableUpTo(10)]).toEqual([4, 5]);
  history.push(...[3, 4, 5, 6, 7].map(watched));
  expect(seen.compactableUpTo(10)).toBe(10);
});
