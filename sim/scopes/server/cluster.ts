/*
 * The simulated cluster of a run: the world of the cluster scope, with its invariants, but without its clients.
 */
import { type Input, type Member, type Output, startMember } from "../../../core/index.ts";
import type { Fault } from "../../../scenarios/plan/faults/faults.ts";
import { coreTarget, type Plan, planFormat, planVersion } from "../../../scenarios/plan/plan.ts";
import type { StartMember } from "../cluster/machine/host-world.ts";
import type { MemberHost } from "../cluster/machine/member-host.ts";
import { World } from "../cluster/world.ts";
import { RuleError } from "../steps/small-scope.ts";
import { learnersMax } from "../store/model/cluster.ts";
import { Calm } from "./calm.ts";
import { memberNames, type ServerSetup } from "./plan.ts";

/** Short timeouts keep runs short. A `fill` is one large transaction. */
const baseSettings = {
  tickMs: 150,
  electionTicks: 5,
  requestTimeoutMs: 1_500,
  leaseCheckpointMs: 1_000,
  autoCompactionCheckMs: 600,
  snapshotCatchUpEntries: 0,
  learnersMax,
  txnOperationsMax: 5_000,
};

/** One step of a member, before its outputs are carried out. */
export interface MemberStep {
  readonly host: MemberHost;
  readonly member: Member;
  /** The step's only input, if the step did nothing else. */
  readonly sole: Input | undefined;
  readonly outputs: readonly Output[];
}

/** What the starts of members share with their cluster. */
interface Starts {
  /** By name: the newest process. */
  readonly members: Map<string, Member>;
  forceNewCluster: boolean;
}

export class ServerCluster extends World {
  onStep: ((step: MemberStep) => void) | undefined;
  /** The member that must stop, because its data differs from that of the others. */
  inconsistent: MemberHost | undefined;
  readonly #starts: Starts;
  readonly #calm = new Calm();

  constructor(setup: ServerSetup, seed: number) {
    const starts: Starts = { members: new Map(), forceNewCluster: false };
    const start: StartMember = (options) => {
      const started = startMember({ ...options, forceNewCluster: starts.forceNewCluster });
      if (started.ok) starts.members.set(options.identity.name, started.member);
      return started;
    };
    super(planOf(setup, seed), { startMember: start, recodeEvery: 16 });
    this.#starts = starts;
    this.startOperator();
  }

  get nowMs(): number {
    return this.timeUs / 1_000;
  }

  /** Infinite while the cluster is disturbed. */
  get calmSinceMs(): number {
    return this.hosts.every(({ isUp }) => isUp) ? this.#calm.sinceMs : Number.POSITIVE_INFINITY;
  }

  override makeFault(fault: Fault, salt?: number): void {
    this.#calm.noteFault(fault, this.nowMs);
    super.makeFault(fault, salt);
  }

  override stepped(host: MemberHost, inputs: readonly Input[], outputs: readonly Output[], sole?: Input): void {
    super.stepped(host, inputs, outputs, sole);
    // The members first start during the constructor of `World`, before this class has any field.
    if (this.onStep === undefined) return;
    const member = this.#starts.members.get(host.name);
    if (member === undefined) return;
    this.#calm.noteStep(member, inputs, outputs, this.nowMs);
    this.#calm.noteProposals(inputs, { window: host.config.thresholdMax, nowMs: this.nowMs });
    this.onStep({ host, member, sole, outputs });
  }

  /** The process that runs on that machine. */
  memberOf(host: MemberHost): Member | undefined {
    return host.isUp ? this.#starts.members.get(host.name) : undefined;
  }

  override memberFailed(host: MemberHost, rule: string, reason: string, message?: string): void {
    if (host !== this.inconsistent || !reason.includes("data inconsistency"))
      super.memberFailed(host, rule, reason, message);
  }

  /** Starts a stopped member as the sole member of its cluster. */
  forceNewCluster(host: MemberHost): void {
    this.invariants.forgetLeaders();
    this.#starts.forceNewCluster = true;
    host.start();
    this.#starts.forceNewCluster = false;
  }

  /** Runs until the condition holds, but at most for that time. @throws RuleError if an invariant is broken */
  runUntil(isDone: () => boolean, limitMs: number): boolean {
    let isLate = false;
    this.later(limitMs, () => {
      isLate = true;
    });
    while (!isLate && this.broken === undefined && !isDone()) this.stepEvent();
    this.throwIfBroken();
    return isDone();
  }

  wait(ms: number): void {
    this.runUntil(() => false, ms);
  }

  throwIfBroken(): void {
    if (this.broken !== undefined) throw new RuleError(this.broken.rule, this.broken.text);
  }
}

/** The fault phase never ends, because the steps and the final check control the run. */
function planOf({ members, settings }: ServerSetup, seed: number): Plan {
  const config = { ...baseSettings, ...settings };
  return {
    format: planFormat,
    version: planVersion,
    scenario: "server",
    seed,
    members: memberNames.slice(0, members).map((name) => ({ name, config, clockOffsetMs: 0, clockDriftPpm: 0 })),
    link: { minDelayMs: 1, maxDelayMs: 3, lossPpm: 0, duplicatePpm: 0, reorderPpm: 0 },
    target: coreTarget,
    syncMs: { min: 0, max: 3 },
    faults: [],
    clients: [],
    watches: [],
    phases: { safetyMs: 1e9, progressBoundMs: 0, settleMs: 0 },
    checks: [],
  };
}
