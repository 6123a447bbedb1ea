/*
 * The `raft` scope: Raft, its log and its snapshots, without the rest of a member. README.md describes steps and rules.
 */

import type { Raft, Random } from "../../core/raft-only.ts";
import { beliefsText } from "../../scenarios/history/beliefs.ts";
import type { MemberSnapshot } from "../../scenarios/history/trace.ts";
import { raftBeliefOf } from "../raft-belief.ts";
import type { SmallScope, StepWorld, WorldStart } from "../steps/small-scope.ts";
import { Blocked, LimitReached } from "./failure.ts";
import { runFinalCheck } from "./final/final-checks.ts";
import { generateSetup } from "./generate/setup.ts";
import { generateSteps } from "./generate/steps.ts";
import { type RaftSetup, setupShape } from "./plan/setup.ts";
import { type RaftStep, stepShape } from "./plan/step.ts";
import { UndetectedLoss } from "./rules/limits.ts";
import { merged, similarSetup, simplerSetups, simplerSteps, standIn } from "./simplify.ts";
import { finishText, setupText, tell } from "./story.ts";
import { RaftCluster } from "./world/cluster.ts";
import { DiskFaults } from "./world/disk-faults.ts";
import { performStep } from "./world/perform.ts";
import { entryText, snapshotOf } from "./world/snapshot.ts";

export const raftScope: SmallScope<RaftSetup, RaftStep> = {
  name: "raft",
  setupShape,
  stepShape,
  generateSetup,
  start: (options) => new RaftWorld(options),
  setupText,
  tell,
  finishText,
  simplerSetups,
  similarSetup,
  simplerSteps,
  merged,
  standIn,
  entryText,
};

class RaftWorld implements StepWorld<RaftStep> {
  readonly #cluster: RaftCluster;
  readonly #disks: DiskFaults;
  limit: string | undefined;
  isBlocked = false;
  lossUndone = false;

  constructor(options: WorldStart<RaftSetup>) {
    this.#cluster = new RaftCluster(options);
    this.#disks = new DiskFaults(this.#cluster);
  }

  get events(): number {
    return this.#cluster.events;
  }
  get digest(): number {
    return this.#cluster.digest;
  }

  get beliefs(): string {
    const started = this.#cluster.members.filter(({ incarnations, raft }) => incarnations.length > 0 || raft);
    return beliefsText(started.map(({ name, raft }) => [name, raft === undefined ? "down" : beliefOf(raft)]));
  }

  generateSteps(random: Random): Iterable<RaftStep> {
    return generateSteps(this.#cluster, random, () => this.limit !== undefined);
  }

  perform(step: RaftStep): void {
    try {
      if (this.limit === undefined) performStep(this.#cluster, this.#disks, step);
    } catch (error) {
      this.#handleLimit(error);
    }
  }

  finish(): void {
    try {
      if (this.limit === undefined) runFinalCheck(this.#cluster);
    } catch (error) {
      this.#handleLimit(error);
      // The check begins again if a loss was undone.
      this.finish();
    }
  }

  snapshots(): readonly MemberSnapshot[] {
    return this.#cluster.members.filter(({ incarnations }) => incarnations.length > 0).map(snapshotOf);
  }

  #handleLimit(error: unknown): void {
    if (!(error instanceof LimitReached)) throw error;
    if (error instanceof UndetectedLoss && this.#disks.undoLoss(error.member)) {
      this.#cluster.tracer?.line(`the loss is undone: ${error.message}`);
      this.lossUndone = true;
      return;
    }
    this.#cluster.tracer?.line(`the run ends at a limit of recovery: ${error.message}`);
    this.limit = error.message;
    this.isBlocked = error instanceof Blocked;
  }
}

const beliefOf = (raft: Raft): string =>
  `${raftBeliefOf(raft)}${raft.recoveryStatus === "normal" ? "" : `, ${raft.recoveryStatus}`}`;
