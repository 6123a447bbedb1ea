/*
 * The cluster of one drill as its clients see it: one client for each member, and the questions that faults and observers
 * ask. It asks them through etcd's API; the cluster of a store without that API overrides the questions.
 */

import { availableParallelism, loadavg } from "node:os";
import { setTimeout as pause } from "node:timers/promises";
import { defaultMemberConfig, type MemberId } from "../../../core/index.ts";
import type { Plan, PlannedMember } from "../../../scenarios/plan/plan.ts";
import type { AuditedServer } from "../../../scenarios/run/audited.ts";
import type { MemberClient } from "../../../scenarios/run/clients/member-client.ts";
import type { Candidates } from "../../../scenarios/run/faults/fault-targets.ts";
import type { Operations } from "../../../scenarios/run/faults/machines.ts";
import type { Server } from "../../../scenarios/run/server.ts";
import { auditedEtcdOf } from "../../../scenarios/targets/etcd/audited.ts";
import type { EtcdClient } from "../../client/client.ts";
import { plainRange } from "../../client/plain-range.ts";
import { withCallbacks } from "../../client/with-callbacks.ts";
import { ClusterError } from "../../cluster/cluster-error.ts";
import type { ProcessState } from "../../cluster/process/supervisor.ts";
import { Timers } from "../load/timers.ts";
import { workOf } from "../load/work-promises.ts";
import type { ClusterOptions } from "./cluster-options.ts";
import type { MembershipStatus } from "./member-processes.ts";

/** A linearizable read that touches no key of an operator. */
export const emptyRead = { ...plainRange, key: Buffer.from("/faultline-drill/"), countOnly: true };

/** What a drill knows about the members without asking them. By default, each is a voter that runs. */
export interface KnownMembers {
  readonly names: readonly string[];
  stateOf?(name: string): ProcessState;
  membershipOf?(name: string): MembershipStatus;
  isLearner?(name: string): boolean;
  /** Absent: the members have no log on this machine. */
  readonly logFileOf?: (name: string) => string;
}

export interface Connections {
  /** One for each member, or none if the members lack etcd's API. They act as root. */
  readonly clients: readonly EtcdClient[];
  /** Creates the clients of another user. Absent: `clients` serve for all. */
  readonly connectAs?: (user: string) => readonly EtcdClient[];
  /** A member may serve although its status names no leader. */
  readonly mayLackLeader?: boolean;
}

/** The status that one member reports. */
export interface MemberStatus {
  readonly memberId: MemberId;
  readonly leaderId: MemberId | undefined;
  readonly term: number;
  readonly revision: number;
  /** Absent: the store has no learners. */
  readonly isLearner?: boolean;
}

/** What a server with a load of its own needs of its run. */
export interface RunContext {
  readonly plan: Plan;
  /** The clock of the history. */
  readonly nowMs: () => number;
}

export class Cluster {
  readonly names: readonly string[];
  readonly clients: readonly EtcdClient[];
  readonly logFileOf: KnownMembers["logFileOf"];
  /** Only a store file defines these two. */
  operations: Operations | undefined;
  restartsAfterDiskError: boolean | undefined;
  readonly #members: KnownMembers;
  readonly #connections: Connections;
  readonly #options: ClusterOptions;
  readonly #clientsOfUser = new Map<string, readonly EtcdClient[]>();
  readonly #timers = new Timers();
  /** Its timers end with the cluster. */
  readonly later = this.#timers.later;
  readonly #closing = new AbortController();
  #followersChosen = 0;

  constructor(members: KnownMembers, connections: Connections, options: ClusterOptions) {
    this.names = members.names;
    this.clients = connections.clients;
    this.logFileOf = members.logFileOf;
    this.#members = members;
    this.#connections = connections;
    this.#options = options;
  }

  /** @param broken receives the error of a call that has failed without a result */
  serverOf(broken: (error: unknown) => void, _run: RunContext): Server {
    return {
      names: this.names,
      clientsOf: (user = "root") => this.#clientsOf(user).map((client) => withCallbacks(client, broken)),
      allServe: () => workOf(() => this.allServe()),
      servesClients: (member) => this.servesClients(member),
    };
  }

  /** For members that take etcd's flags, and so have the planned election timeouts. */
  auditedBy(clients: readonly MemberClient[]): AuditedServer {
    return auditedEtcdOf({
      ...{ planned: this.#options.planned, clients, later: this.later },
      isVoter: (member) => this.servesClients(member),
      whyNotReady: (member) => workOf(() => this.#whyNotReady(member)),
      leader: () =>
        workOf(async () => {
          const name = await this.leader();
          return name === undefined ? undefined : this.names.indexOf(name);
        }),
    });
  }

  /** A learner refuses linearizable reads, so its status must do. */
  async #whyNotReady(member: number): Promise<string | undefined> {
    const status = await this.status(member, readyMs);
    if (status === undefined) return "it does not report its status";
    return status.isLearner || (await this.serves(member, readyMs)) ? undefined : "it answers no linearizable read";
  }

  #clientsOf(user: string): readonly EtcdClient[] {
    const { connectAs } = this.#connections;
    if (user === "root" || connectAs === undefined) return this.clients;
    const clients = this.#clientsOfUser.get(user) ?? connectAs(user);
    this.#clientsOfUser.set(user, clients);
    return clients;
  }

  stateOf = (name: string): ProcessState => this.#members.stateOf?.(name) ?? "running";
  /** Whether it belongs to the cluster now. */
  isMember = (name: string): boolean => (this.#members.membershipOf?.(name) ?? "now") === "now";
  isLearner = (name: string): boolean => this.isMember(name) && this.#members.isLearner?.(name) === true;

  /** Whether the member at that position serves clients: it belongs to the cluster and is not a learner. */
  servesClients(member: number): boolean {
    const name = this.names[member];
    return name === undefined || (this.isMember(name) && !this.isLearner(name));
  }

  /** Returns undefined if the member does not answer in time. */
  status(member: number, timeoutMs: number): Promise<MemberStatus | undefined> {
    return statusOf(this.clients[member], timeoutMs);
  }

  /** The current leader according to the member with the highest term; undefined if no member knows a leader. */
  async leader(timeoutMs = 400): Promise<string | undefined> {
    const all = await Promise.all(this.names.map((_, member) => this.status(member, timeoutMs)));
    // Another server may name no leader. Its only process is the one that accepts writes.
    if (this.#connections.mayLackLeader && this.names.length === 1) return this.names[0];
    const best = all
      .filter((status) => status !== undefined && status.leaderId !== undefined)
      .sort((a, b) => (b?.term ?? 0) - (a?.term ?? 0))[0];
    const position = all.findIndex((status) => status !== undefined && status.memberId === best?.leaderId);
    return this.names[position];
  }

  /** The members that a fault can name. Each call chooses another random follower. */
  candidates(leader: string | undefined): Candidates {
    return {
      names: this.names,
      leader: () => leader,
      isRunning: (name) => this.stateOf(name) === "running" && this.isMember(name),
      choose: (count) => this.#options.random.fork(`follower/${this.#followersChosen++}`).below(count),
    };
  }

  /** Whether every running member answers a linearizable read soon. */
  async allServe(timeoutMs = 300): Promise<boolean> {
    const answers = this.names.map(async (name, member) => {
      return this.stateOf(name) !== "running" || !this.servesClients(member) || this.serves(member, timeoutMs);
    });
    return (await Promise.all(answers)).every(Boolean);
  }

  async serves(member: number, timeoutMs: number): Promise<boolean> {
    return (await this.clients[member]?.ask(emptyRead, { timeoutMs })) !== undefined;
  }

  /**
   * Returns the current revision of an empty store. The store must be empty because the checks know only what the drill
   * wrote.
   *
   * @throws ClusterError when the store has keys
   */
  async emptyStoreRevision(): Promise<number> {
    const count = { ...emptyRead, key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
    const read = () => this.clients[0]?.ask(count, { timeoutMs: 10_000 });
    let answer = await read();
    // A read fails if the leader changes meanwhile.
    for (let attempts = 1; attempts < firstReadsMax && answer === undefined; attempts++) answer = await read();
    if (answer === undefined) throw new ClusterError(`${this.names[0]} did not answer how many keys it has`);
    if (answer.count > 0) {
      throw new ClusterError(
        `the cluster holds ${answer.count} keys; a drill needs an empty key space, because its checks know only what it wrote; with --target nodes:FILE it keeps to a prefix`,
      );
    }
    return answer.header.revision;
  }

  /** Aborts when the cluster closes. */
  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  async close(): Promise<void> {
    this.#closing.abort();
    this.#timers.close();
    for (const client of [this.clients, ...this.#clientsOfUser.values()].flat()) client.close();
  }

  /**
   * Waits until all members know the same leader, or serve without one.
   *
   * @param check called between two attempts; it may throw to end the wait
   * @returns the members without a leader and the problem, if the time is over
   */
  async untilReady(
    check?: () => void,
  ): Promise<{ readonly silent: readonly string[]; readonly problem: string } | undefined> {
    const { mayLackLeader } = this.#connections;
    const names = this.names.filter(this.isMember);
    for (const beganMs = performance.now(); ; await pause(20)) {
      const all = await Promise.all(names.map((name) => this.status(this.names.indexOf(name), 1_000)));
      if (this.#options.signal.aborted) throw new ClusterError("interrupted before the cluster was ready");
      const leaders = new Set(all.map((status) => status?.leaderId));
      const isReady =
        (leaders.size === 1 && !leaders.has(undefined)) || (mayLackLeader && (await this.allServe(1_000)));
      check?.();
      if (isReady) return undefined;
      const waitedMs = Math.round(performance.now() - beganMs);
      if (waitedMs <= startLimitMs(this.#options.planned)) continue;
      const silent = names.filter((_, member) => all[member]?.leaderId === undefined);
      const lack = mayLackLeader ? "no answer to a read" : "no leader that all members know";
      return { silent, problem: `${lack} within ${waitedMs} ms; without one: ${silent.join(", ")}` };
    }
  }
}

const firstReadsMax = 3;
/** Time limit of one question to a member that has restarted. */
const readyMs = 2_000;

/** On an idle machine, a member needs less than a second to start. */
const startMs = 5_000;
const startMsMax = 120_000;

/** Time for members to start and elect a leader. It grows with the square of the processes that wait for each core. */
function startLimitMs(members: readonly PlannedMember[]): number {
  const electionsMs = members.map(({ config }) => {
    const { tickMs, electionTicks } = { ...defaultMemberConfig, ...config };
    return tickMs * electionTicks;
  });
  const load = (loadavg()[0] ?? 0) / availableParallelism();
  return Math.min(startMsMax, startMs * (1 + load * load)) + 6 * Math.min(...electionsMs);
}

/** Returns undefined if the member does not answer in time. */
export async function statusOf(client: EtcdClient | undefined, timeoutMs: number): Promise<MemberStatus | undefined> {
  const status = await client?.ask({ type: "status" }, { timeoutMs });
  if (status === undefined) return undefined;
  const { header, leaderId, raftTerm, isLearner } = status;
  return { memberId: header.memberId, leaderId, term: raftTerm, revision: header.revision, isLearner };
}
