import { expect, test } from "vitest";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { finalReads } from "../../../scenarios/run/checks/final-reads.ts";
import type { CheckedRun } from "../../../scenarios/run/checks/row.ts";

const answer = { op: "range", kvs: [], count: 0, more: false } as const;
const readAt = (member: string, id: number): HistoryEvent[] => [
  { type: "call", id, client: 1, atMs: 0, member, operation: { op: "range", key: "k" } },
  { type: "return", id, client: 1, atMs: 0, outcome: "ok", revision: 1, raftTerm: 1, answer },
];

test.each([
  [["n1", "n2", "n3"], "every member answered the final reads"],
  [["n1", "n3"], "n1, n3 answered the final reads, which left out n2"],
])("the evidence of final reads at %j is %j", (asked, evidence) => {
  const run: Pick<CheckedRun, "names"> = { names: ["n1", "n2", "n3"] };
  const history: HistoryEvent[] = [
    ...readAt("n2", 9),
    { type: "phase", phase: "final", atMs: 0 },
    ...asked.flatMap(readAt),
  ];
  const end = { history, outcome: { missing: [], interrupted: false } };
  expect(finalReads.begin(run as CheckedRun).conclude(end)).toMatchObject({ type: "holds", evidence });
});
