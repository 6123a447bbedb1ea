/*
 * Performs the steps of a run on a cluster of whole members.
 */
import { type Random, unreachable } from "../../../core/index.ts";
import { beliefsText } from "../../../scenarios/history/beliefs.ts";
import type { MemberSnapshot } from "../../../scenarios/history/trace.ts";
import type { MemberHost } from "../cluster/machine/member-host.ts";
import { snapshotOf } from "../cluster/recording.ts";
import type { StepWorld, WorldStart } from "../steps/small-scope.ts";
import { resolveOperation } from "../store/calls.ts";
import { isEmptyRange } from "../store/model/users.ts";
import { Clients } from "./clients.ts";
import { ServerCluster } from "./cluster.ts";
import { runFinalCheck } from "./final-check.ts";
import { FollowedLog } from "./followed-log.ts";
import { generateSteps } from "./generate.ts";
import { checkRiskyChanges } from "./membership-check.ts";
import {
  type CallStep,
  type KeepAliveStep,
  type ServerSetup,
  type ServerStep,
  unsentOperations,
  type WatchStep,
} from "./plan.ts";
import type { Sent } from "./requests.ts";
import { runRestCheck } from "./rest-check.ts";

/** Enough for a reply in a cluster that works, also after a password check. */
const replyMs = 200;
const firstLeaderMs = 5_000;

export class ServerWorld implements StepWorld<ServerStep> {
  readonly #start: WorldStart<ServerSetup>;
  readonly #cluster: ServerCluster;
  readonly #log: FollowedLog;
  readonly #clients: Clients;
  /** The ids that a step has tried to add as voters, although they never run, and those that it has tried to demote. */
  #absentVoters: ReadonlySet<number> = new Set();
  #demoted: ReadonlySet<number> = new Set();
  #performed = 0;
  /** The digest ends before the check of the rest, so that the digest of a plan does not depend on that check. */
  #finalDigest: number | undefined;

  constructor(start: WorldStart<ServerSetup>) {
    const { setup, seed, trace } = start;
    this.#start = start;
    this.#cluster = new ServerCluster(setup, seed);
    this.#log = new FollowedLog(setup.members);
    this.#clients = new Clients(this.#cluster, this.#log, trace);
    this.#cluster.runUntil(() => this.#cluster.hosts.every(({ hasPublished }) => hasPublished), firstLeaderMs);
  }

  get events(): number {
    return this.#cluster.events;
  }

  get digest(): number {
    return this.#finalDigest ?? this.#cluster.digest.word;
  }

  get beliefs(): string {
    return beliefsText(
      this.#cluster.hosts.map(({ name, member }) => [
        name,
        member === undefined ? "down" : `${member.raft.role}, applied ${member.appliedIndex}`,
      ]),
    );
  }

  generateSteps(random: Random): Iterable<ServerStep> {
    const { setup, seed } = this.#start;
    return generateSteps(random, {
      members: setup.members,
      seed,
      performed: this.#performed,
      state: () => this.#log.lastState,
      hasLeader: (name) =>
        this.#cluster.hosts.some((host) => host.name === name && host.member?.raft.leaderId !== undefined),
      leader: () => this.#cluster.hosts.findIndex(({ member }) => member?.raft.role === "leader"),
    });
  }

  perform(step: ServerStep): void {
    this.#performed += 1;
    if (step.step === "wait") this.#cluster.wait(step.ms);
    else if (step.step === "abandon") this.#clients.abandon();
    else if (step.step === "closeStreams") this.#clients.closeStreams();
    else if (step.step === "fault") this.#cluster.makeFault(step.fault);
    else {
      const host = this.#cluster.hosts.find(({ name, isUp }) => name === step.member && isUp);
      const isWaiting = host && this.#send(host, step);
      if (isWaiting !== undefined && step.overlaps !== true) this.#cluster.runUntil(() => !isWaiting(), replyMs);
    }
    this.#cluster.throwIfBroken();
  }

  finish(): void {
    const { setup, seed } = this.#start;
    const run = { cluster: this.#cluster, clients: this.#clients, log: this.#log, setup, seed };
    runFinalCheck(run);
    this.#finalDigest = this.digest;
    runRestCheck(run);
    checkRiskyChanges(run);
  }

  snapshots(): readonly MemberSnapshot[] {
    return this.#cluster.hosts.map(snapshotOf);
  }

  /** @returns whether a reply is outstanding; undefined if nothing was sent */
  #send(host: MemberHost, step: CallStep | WatchStep | KeepAliveStep): (() => boolean) | undefined {
    switch (step.step) {
      case "call": {
        const sent = this.#resolve(step.operation);
        return sent && this.#clients.call(host, step, sent);
      }
      case "watch":
        return step.key === "" || isEmptyRange(step) ? undefined : this.#clients.watch(host, step);
      case "keepAlive":
        return this.#clients.keepAlive(host, step);
      default:
        return unreachable(step);
    }
  }

  /** Returns undefined for an operation that no client can send, or that this world cannot follow. */
  #resolve(planned: CallStep["operation"]): Sent | undefined {
    switch (planned.op) {
      case "moveLeader":
      case "validateDowngrade":
      case "listAlarms":
      case "grantAnyLease":
      case "loggedRange":
        return planned;
      case "changeMembers":
        return this.#admitChanges(planned.changes) ? planned : undefined;
      default: {
        // The store scope has all other operations.
        const resolved = resolveOperation(this.#log.observed, planned);
        return isSent(resolved) ? resolved : undefined;
      }
    }
  }

  /** Only the initial members run. The cluster must keep them, and they must remain a majority of its voters. */
  #admitChanges(changes: Extract<Sent, { op: "changeMembers" }>["changes"]): boolean {
    const { members } = this.#start.setup;
    const idsOf = (kind: string): number[] => changes.filter(({ change }) => change === kind).map(({ id }) => id);
    const absentVoters = new Set([...this.#absentVoters, ...idsOf("add").filter((id) => id > members)]);
    const demoted = new Set([...this.#demoted, ...idsOf("demote").filter((id) => id <= members)]);
    const isSafe =
      changes.length > 0 &&
      idsOf("remove").every((id) => id > members) &&
      (changes.length === 1 || idsOf("promote").every((id) => id <= members)) &&
      (absentVoters.size === 0 || absentVoters.size < members - demoted.size);
    if (isSafe) [this.#absentVoters, this.#demoted] = [absentVoters, demoted];
    return isSafe;
  }
}

const isSent = (operation: ReturnType<typeof resolveOperation>): operation is Extract<typeof operation, Sent> =>
  operation.op !== "checkpoint" && !unsentOperations.some((op) => op === operation.op);
