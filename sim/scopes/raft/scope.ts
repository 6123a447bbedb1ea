/*
 * The `raft` scope: Raft, its log and its snapshots, without the rest of a member. README.md describes steps and rules.
 */

import type { Raft, Random } from "../../../core/raft-only.ts";
import { beliefsText } from "../../../scenarios/history/beliefs.ts";
import type { MemberSnapshot } from "../../../scenarios/history/trace.ts";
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
  #hasEnded = false;
  #isLimitTraced = false;

  constructor(options: WorldStart<RaftSetup>) {
    this.#cluster = new RaftCluster(options);
    this.#disks = new DiskFaults(this.#cluster);
  }

  /** A loss that no member has noticed counts only if it has cost a write. */
  get limit(): string | undefined {
    const { limit, ledger } = this.#cluster.history;
    return limit instanceof UndetectedLoss && !ledger.hasLostWrite ? undefined : limit?.message;
  }
  get isBlocked(): boolean {
    return this.#cluster.history.limit instanceof Blocked;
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
    return generateSteps(this.#cluster, random, () => this.#hasEnded);
  }

  perform(step: RaftStep): void {
    this.#run(() => performStep(this.#cluster, this.#disks, step));
  }

  finish(): void {
    this.#run(() => runFinalCheck(this.#cluster));
  }

  snapshots(): readonly MemberSnapshot[] {
    return this.#cluster.members.filter(({ incarnations }) => incarnations.length > 0).map(snapshotOf);
  }

  /** A limit that interrupts the work ends the run. The others only end the rules that assume one history. */
  #run(work: () => void): void {
    if (this.#hasEnded) return;
    const { history, tracer } = this.#cluster;
    try {
      work();
    } catch (error) {
      if (!(error instanceof LimitReached)) throw error;
      history.limit ??= error;
      this.#hasEnded = true;
    }
    if (history.limit === undefined || this.#isLimitTraced) return;
    this.#isLimitTraced = true;
    tracer?.line(`the run has reached a limit of recovery: ${history.limit.message}`);
  }
}

const beliefOf = (raft: Raft): string =>
  `${raftBeliefOf(raft)}${raft.recoveryStatus === "normal" ? "" : `, ${raft.recoveryStatus}`}`;
