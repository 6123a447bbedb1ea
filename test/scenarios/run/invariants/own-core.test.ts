/*
 * The promise `raft` does not accuse Faultline's own core. That core has pre-vote, learners, joint consensus, snapshots
 * and an asynchronous disk, and its simulator reorders messages and kills a member between two outputs.
 */

import { expect, test } from "vitest";
import type { RaftState } from "../../../../scenarios/run/invariants/observed.ts";
import { RaftWatch } from "../../../../scenarios/run/invariants/raft/raft-watch.ts";
import { SimRandom } from "../../../../sim/machine/random.ts";
import { LimitReached } from "../../../../sim/scopes/raft/failure.ts";
import { generateSetup } from "../../../../sim/scopes/raft/generate/setup.ts";
import { generateSteps } from "../../../../sim/scopes/raft/generate/steps.ts";
import type { Member } from "../../../../sim/scopes/raft/member/member.ts";
import { memberCount, memberNames } from "../../../../sim/scopes/raft/plan/setup.ts";
import { RaftCluster } from "../../../../sim/scopes/raft/world/cluster.ts";
import { DiskFaults } from "../../../../sim/scopes/raft/world/disk-faults.ts";
import { performStep } from "../../../../sim/scopes/raft/world/perform.ts";

/** The nodes of a store file get none of these faults, or are then ignored. */
const losesState = /^(?:wipeDisk|restoreDisk|restoreFiles|damageLog|setClockBack)$/;

function stateOf({ process, disk }: Member): RaftState | undefined {
  if (process === undefined) return undefined;
  const { raft, backend } = process;
  const { term, votedFor } = disk.log.hardState;
  return {
    id: String(raft.id),
    term: raft.term,
    vote: raft.votedFor?.toString(),
    isLeader: raft.role === "leader",
    commit: raft.commitIndex,
    lastIndex: raft.lastIndex,
    termAt: (index) => Reflect.apply(raft.termAt, raft, [index]),
    applied: backend.state.index,
    hash: backend.state.hash,
    voters: raft.configuration.voters.map(String),
    outgoingVoters: raft.configuration.outgoing.map(String),
    stored: { term, vote: votedFor?.toString(), lastIndex: disk.log.lastIndex },
  };
}

function conclusionOf(seed: number) {
  const setup = generateSetup(new SimRandom(seed).fork("setup"));
  const watch = new RaftWatch({
    names: memberNames.slice(0, memberCount(setup)),
    nowMs: () => 0,
    excepts: () => false,
  });
  class Observed extends RaftCluster {
    override start(member: Member): void {
      if (this.canStart(member)) watch.started(member.name, false);
      super.start(member);
    }

    override endStep(member: Member): void {
      if (member.process === undefined) return;
      super.endStep(member);
      watch.note(member.name, stateOf(member));
    }
  }
  const cluster = new Observed({ setup, seed, trace: undefined });
  const disks = new DiskFaults(cluster);
  try {
    for (const step of generateSteps(cluster, new SimRandom(seed).fork("steps"), () => false))
      if (!losesState.test(step.step)) performStep(cluster, disks, step);
  } catch (error) {
    if (!(error instanceof LimitReached)) throw error;
  }
  return watch.conclude();
}

test("the promise raft holds in random runs of the core", () => {
  const seeds = Array.from({ length: 200 }, (_, at) => at + 1);
  const runs = seeds.map((seed) => ({ seed, ...conclusionOf(seed) }));
  expect(runs.filter(({ type }) => type === "violated").slice(0, 3)).toEqual([]);
  const wanted = ["state-differs", "raft's elections", "raft's log"];
  expect(runs.filter(({ parts }) => wanted.every((part) => parts?.includes(part))).length).toBeGreaterThan(
    seeds.length / 2,
  );
});
