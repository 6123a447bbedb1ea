/*
 * Interrupts that wait for the snapshots, the elections and the log lines of a store, on the planted server small-raft.
 */
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { fileKindOf } from "../../../../scenarios/disk/call-faults.ts";
import type { PlannedFault } from "../../../../scenarios/plan/faults/faults.ts";
import { at } from "../../../../scenarios/plan/faults/timeline.ts";
import { guestOfTarget } from "../../../../sim/targets/guest-targets.ts";
import { guestScope } from "../../../../sim/targets/scope.ts";
import { subjectOf } from "../../../../sim/targets/subject-of.ts";
import { buildMsMax, whyNoGo } from "../../go/go.ts";

test.each([
  ["/data/snapshots/2-31-17.tmp/state.bin", "snapshot"],
  ["/data/Checkpoint.db", "snapshot"],
  ["/data/temp-7.rdb", "snapshot"],
  ["/data/raft.db", "backend"],
  ["/member/snap/db", "backend"],
  ["/data/term.tmp", "other"],
])("the file %s has the kind %s", (path, kind) => {
  expect(fileKindOf(path)).toBe(kind);
});

const file = join(import.meta.dirname, "../../../planted/small-raft/store.ts");

/** Returns the kills of a run that has too few writes for a snapshot. */
async function killsOf(...faults: PlannedFault[]) {
  const subject = subjectOf((await guestOfTarget(file)) ?? expect.unreachable());
  const plan = subject.planOf(subject.searched, 1);
  const phases = { ...plan.phases, safetyMs: 3_000 };
  const { history } = await guestScope.explain(
    subject.complete({ ...plan, phases, faults, clients: plan.clients.slice(0, 1), audits: [] }),
  );
  return history.flatMap((it) =>
    it.type === "fault" && it.fault === "kill" ? `${it.members} in second ${Math.floor(it.atMs / 1_000)}` : [],
  );
}

const noGo = whyNoGo();

describe.skipIf(noGo)(`with Go${noGo ? ` (${noGo})` : ""}`, { timeout: buildMsMax }, () => {
  const snapshot = at(2_000).operation("n2", "snapshot");

  test.each(["snapshotWriteStarted", "snapshotSyncStarted", "snapshotChanged"] as const)(
    "%s ignores the files of the log",
    async (after) => {
      expect(await killsOf(at(0).interrupt({ after, by: "kill" }), snapshot)).toEqual(["n2 in second 2"]);
    },
  );

  test("leaderElected waits for the successor of the leader", async () => {
    const waiting = at(0).interrupt({ after: "leaderElected", by: "kill" });
    const [first, second, ...rest] = await killsOf(waiting, at(1_000).kill("leader"));
    expect([first, second, rest]).toEqual([
      expect.stringMatching(/second 1$/),
      expect.stringMatching(/second [12]$/),
      [],
    ]);
    expect(second?.slice(0, 2)).not.toBe(first?.slice(0, 2));
  });

  test("newLineLogged waits until a node logs a change", async () => {
    expect(await killsOf(at(900).interrupt({ after: "newLineLogged", by: "kill" }), snapshot)).toEqual([
      "n2 in second 2",
    ]);
  });
});
