/*
 * The check of a run directory applies the checks of the members' settings, as the simulator does.
 */
import { expect, test } from "vitest";
import { checkHistory } from "../../../reports/files/history/check-history.ts";
import { readHistory } from "../../../reports/files/history/read-history.ts";
import { builtInScenario } from "../../../reports/load/built-in.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { planFileText } from "../../../scenarios/plan/plan-format.ts";
import { planOf } from "../../../sim/scopes/cluster/runner.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

const steady = planOf(builtInScenario("steady"), 1);
const members = steady.members.map((member) => ({ ...member, config: { autoCompactionRevisions: 5 } }));
const plan: Plan = { ...steady, members, checks: ["linearizable"] };

test.each([
  ["sim", "faultline", ["retention"]],
  ["sim", "etcd", []],
  ["real", "faultline", []],
] as const)("an early compaction in the world %s on %s violates %j", async (world, target, violated) => {
  const events: HistoryEvent[] = [
    { type: "meta", format: 1, scenario: "steady", seed: 1, world, target, members: ["n1"], startRevision: 1 },
    { type: "call", id: 1, client: 0, atMs: 1, member: "n1", operation: { op: "put", key: "k", value: "v" } },
    { type: "return", id: 1, client: 0, atMs: 2, outcome: "ok", revision: 2, raftTerm: 1, answer: { op: "put" } },
    { type: "autoCompaction", atMs: 3, member: "n1", revision: 2, retention: { mode: "revision", revisions: 5 } },
  ];
  const lines = events.map((event) => `${JSON.stringify(event)}\n`).join("");
  const folder = temporaryFolder({ "plan.json": planFileText(plan), "history.jsonl": lines });
  const { checks } = checkHistory(await readHistory(folder));
  expect(checks.filter(({ verdict }) => verdict === "violated").map(({ name }) => name)).toEqual(violated);
});
