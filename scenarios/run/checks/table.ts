/*
 * All checks of a run on real programs, in the simulator and in drills. The run, `except` of store files, the baseline
 * run and `faultline list checks` follow from this table. test/worlds/checks/ demands subjects for each row.
 */

import { allChecks } from "../../check/all.ts";
import type { CheckName } from "../../plan/checks.ts";
import { type Plan, traitsOfTarget } from "../../plan/plan.ts";
import { assertions } from "./assertions.ts";
import { crashes } from "./crashes.ts";
import { exceptions } from "./exceptions.ts";
import { finalReads } from "./final-reads.ts";
import { finalWrites } from "./final-writes.ts";
import { idle } from "./idle.ts";
import { invariants, raft } from "./invariants.ts";
import { majority } from "./majority.ts";
import { restarts } from "./restarts.ts";
import { type CheckFacts, lacksInRealTime, type NodeCheck } from "./row.ts";
import { shutdowns } from "./shutdowns.ts";

/** Its work is in sim/world/inspection. */
export const leaks: NodeCheck<"holdings"> = {
  name: "leaks",
  meaning: "No node accumulates goroutines, open files, sockets or memory that remain after its clients have left.",
  needs: ["holdings"],
  isOfServer: true,
  begin: ({ holdings }) => holdings,
};

/**
 * In each phase, the rows act in this order. A restart could cure a follower, so `majority` stands before `restarts`. A
 * busy loop would make the search for leaks slow, so `idle` stands before `leaks`. A write could end such a loop, and
 * `leaks` lets locks expire, so `final-writes` stands between them.
 */
export const nodeChecks: readonly NodeCheck[] = [
  crashes,
  assertions,
  raft,
  invariants,
  exceptions,
  majority,
  restarts,
  finalReads,
  shutdowns,
  idle,
  finalWrites,
  leaks,
];

/** The other rows need clients of Faultline's own, which the plan of a folder lacks. */
export const nodeChecksOf = ({ target }: Plan): readonly NodeCheck[] =>
  traitsOfTarget(target).hasClients ? nodeChecks : [crashes, assertions, exceptions, shutdowns];

const partsOfHistoryChecks = new Map<string, NonNullable<CheckFacts["parts"]>>([
  [
    "progress" satisfies CheckName,
    { "disk-recovery": "A node works again after an error of its disk, without a restart." },
  ],
]);

/** The checks that read only the history. A plan names those that apply, and balance.ts demands their results. */
const historyChecks: readonly CheckFacts[] = allChecks().map(({ name, meaning }) => ({
  name,
  meaning,
  parts: partsOfHistoryChecks.get(name) ?? {},
}));

/** Only a folder has this check. Its work is in scenarios/targets/folder/run/command-check.ts. */
export const commandsRow: CheckFacts = {
  name: "commands",
  meaning: "Each of your test commands ends with exit code 0, unless a fault explains its failure.",
};

/** All rows. The checks of the history come first. */
export const checkTable: readonly CheckFacts[] = [...historyChecks, ...nodeChecks, commandsRow];

/** Returns undefined for a result that is about the run itself, such as `run-complete`. */
export const checkNamed = (name: string): CheckFacts | undefined => checkTable.find((row) => row.name === name);

/** Whether no drill has the check. */
export const isOnlySimulated = (name: string | undefined): boolean =>
  name === raft.name || name === invariants.name || isInspection(name);

/** Whether the check looks into simulated nodes after their plan, which no drill can. */
export const isInspection = (name: string | undefined): boolean =>
  nodeChecks.some((row) => row.name === name && row.needs.some((need) => need in lacksInRealTime));
