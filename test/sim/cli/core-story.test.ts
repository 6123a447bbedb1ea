/*
 * The story of a bug in the core: which run is shrunk, which entry comes first, and which call is marked.
 */

import { expect, test } from "vitest";
import { toHold } from "../../../check.ts";
import { startMember } from "../../../core/index.ts";
import { RunList } from "../../../reports/campaign/run-list.ts";
import type { World } from "../../../reports/campaign/world.ts";
import { causesOf } from "../../../reports/explain/campaign/causes.ts";
import { linesOfFailingCause } from "../../../reports/explain/campaign/entry-text.ts";
import { explanationOf } from "../../../reports/explain/explanation.ts";
import { shown } from "../../../reports/explain/screen.ts";
import { summaryOf } from "../../../reports/files/run-directory.ts";
import { Progress } from "../../../reports/host/command.ts";
import { at, type PlannedFault, scenario, workload } from "../../../scenarios/search/authoring/index.ts";
import { planOf, runPlan } from "../../../sim/scopes/cluster/runner.ts";
import { printedBy } from "../../kit/printed.ts";

/** The members answer reads without a quorum, although the plan has not allowed lease reads. */
function failedRun(voters: number, faults: readonly PlannedFault[] = []) {
  const load = workload({ clients: 3, operationsPerSecond: 20, operations: { put: 5, get: 1 } });
  const buggy = scenario({
    name: "buggy",
    cluster: { voters, swarm: false },
    workload: load,
    faults,
    durationMs: 6_000,
  });
  return runPlan(planOf(buggy, 1), {
    startMember: (start) => startMember({ ...start, config: { ...start.config, leaseReads: true } }),
  });
}

const simple = failedRun(3);

test("the steps and the message of toHold name the read that has broken an invariant", () => {
  const { rule, steps = [] } = explanationOf(simple) ?? {};
  const marked = steps.filter(({ isEvidence }) => isEvidence);
  expect(rule).toBe("answer-without-quorum");
  expect(marked).toMatchObject([{ kind: "call", text: expect.stringMatching(/: get .* this call broke the rule/) }]);
  expect(toHold.call({ isNot: false }, simple).message()).toContain(`call ${marked[0]?.call}: get`);
});

test("a campaign shrinks the run with the fewest members and faults, even if its plan is larger", async () => {
  const jumps = [1, 2, 3, 4].map((atMs) => at(atMs).clockJump("n1", 1));
  const list = new RunList(new Progress(), undefined, 10);
  const sizeOf = (plan: unknown): number => (plan === simple.plan ? 2 : 1);
  const world: World = { repeatsExactly: true, shrinkJobs: 1, sizeOf, shrink: async ({ listed }) => listed };
  await printedBy(async () => {
    for (const run of [failedRun(7), simple, failedRun(3, jumps)]) {
      const summary = summaryOf(run);
      const finished = { run, keep: async () => ({ summary, directory: undefined }), discard: async () => summary };
      await list.add(finished, { world, extent: 3, run: async () => undefined });
    }
    return 0;
  });
  expect(list.examples.map(({ position }) => position)).toEqual([1]);
});

test("the shortest story comes first, and only it shows its steps", () => {
  const told = explanationOf(simple) ?? expect.fail("the run is violated");
  const listed = (scope: "raft" | "server", length: number) => {
    const steps = Array.from({ length }, () => ({ kind: "step", text: `a step of ${scope}` }) as const);
    return { summary: { ...summaryOf(simple), scope, explanation: { ...told, steps } }, directory: undefined };
  };
  const entries = causesOf([listed("raft", 9), listed("raft", 9), listed("server", 2)]);
  const lines = entries.flatMap((entry) => linesOfFailingCause(entry, entries));
  expect(shown(lines).join("\n")).toMatch(/^(?!.*a step of raft).*a step of server.*--verbose lists the 9 steps/s);
  expect(shown(lines, true).join("\n")).toContain("a step of raft");
});
