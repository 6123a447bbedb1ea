/*
 * The cluster of one drill, with one client for each member. For a cluster that was running before the drill, it has
 * clients only. `open` returns when all members serve; `close` leaves no process and no file behind.
 */
import { setTimeout as pause } from "node:timers/promises";
import { compareIds, type MemberId, type Random } from "../../core/index.ts";
import { withProbability } from "../../scenarios/random-values.ts";
import { AlarmDisarmer } from "../../scenarios/session/alarm-disarmer.ts";
import { EtcdClient } from "../client/client.ts";
import { plainRange } from "../client/plain-range.ts";
import { needsToken } from "../cluster/admin-client.ts";
import { ClusterError, LateStartError } from "../cluster/cluster-error.ts";
import { crashReason, lastLogLines } from "../cluster/crash-reason.ts";
import { retryTakenPorts } from "../cluster/link/free-ports.ts";
import type { ProcessState } from "../cluster/supervisor.ts";
import type { ClusterOptions } from "./cluster-options.ts";
import { driveOperator } from "./faults/operator-driver.ts";
import { LoadClient } from "./load/load-client.ts";
import { MemberProcesses, type OwnClusterOptions } from "./member-processes.ts";
import { emptyRead, Nodes } from "./nodes/nodes.ts";
import { startLimitMs } from "./observe/stall-meter.ts";
import { allServe, serverClientsOf } from "./server/server-client.ts";
import type { Target } from "./target.ts";

/** The status that one member reports. */
export interface MemberStatus {
  readonly memberId: MemberId;
  readonly leaderId: MemberId | undefined;
  readonly term: number;
  readonly revision: number;
}

export class Cluster {
  readonly names: readonly string[];
  readonly clients: readonly EtcdClient[];
  readonly #clientsOfUser = new Map<string, readonly EtcdClient[]>();
  readonly #alarms: AlarmDisarmer;
  readonly #closing = new AbortController();
  #disarming: Promise<void> | undefined;
  /** undefined: the cluster was running before the drill. */
  readonly processes: MemberProcesses | undefined;
  /** undefined unless an operator described the nodes of that cluster. */
  readonly nodes: Nodes | undefined;

  readonly #random: Random;

  private constructor(
    { random }: ClusterOptions,
    names: readonly string[],
    clients: readonly EtcdClient[],
    processes: MemberProcesses | undefined,
    nodes?: Nodes,
  ) {
    this.#random = random.fork("followers");
    this.nodes = nodes;
    this.names = names;
    this.clients = clients;
    this.#alarms = new AlarmDisarmer({
      members: names.length,
      canAnswer: (member) => this.stateOf(names[member] ?? "") === "running",
    });
    this.processes = processes;
  }

  /** @throws ClusterError when a member does not serve in time; no process is left then */
  static async open(options: ClusterOptions): Promise<Cluster> {
    const { target } = options;
    if (target.kind === "endpoints" || target.kind === "server") {
      const program = target.kind === "server" ? "the server of the command" : "the running cluster";
      for (const given of options.planned.flatMap(({ flags = [] }) => flags)) options.onSetting?.({ given, program });
    }
    if (target.kind === "endpoints" && target.nodes !== undefined) {
      const nodes = await Nodes.open(target.nodes, options);
      const names = target.nodes.nodes.map(({ name }) => name);
      return new Cluster(options, names, nodes.clients, undefined, nodes);
    }
    if (target.kind === "endpoints") {
      const clients = target.endpoints.map((endpoint) => new EtcdClient({ endpoint }));
      const cluster = new Cluster(options, target.endpoints, clients, undefined);
      try {
        await Promise.all(clients.map(checkNeedsNoUser));
        await cluster.#ready(options);
        return cluster;
      } catch (error) {
        await cluster.close();
        throw error;
      }
    }
    return retryTakenPorts(() => Cluster.#start({ ...options, target }));
  }

  static async #start(options: OwnClusterOptions): Promise<Cluster> {
    const processes = await MemberProcesses.open(options);
    const hasSmallWindows = withProbability(options.random.fork("windows"), 50);
    const clients = loadClientsOf(processes, "root", hasSmallWindows ? smallWindowBytes : undefined);
    const cluster = new Cluster(options, processes.names, clients, processes);
    try {
      await Promise.all(cluster.initialMembers.map((name) => processes.start(name)));
      await cluster.#ready(options);
      const own =
        options.target.kind === "server" ? await serverClientsOf(options.target, processes.addresses) : undefined;
      if (own === undefined) return cluster;
      for (const client of clients) client.close();
      return new Cluster(options, processes.names, own, processes);
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  /** As `clients`, which act as root, for another user. */
  clientsOf(user: string): readonly EtcdClient[] {
    if (user === "root" || this.processes === undefined) return this.clients;
    const clients = this.#clientsOfUser.get(user) ?? loadClientsOf(this.processes, user);
    this.#clientsOfUser.set(user, clients);
    return clients;
  }

  stateOf(name: string): ProcessState {
    return (this.processes ?? this.nodes?.control)?.stateOf(name) ?? "running";
  }

  /** What the members are. */
  get target(): Target["kind"] {
    return this.processes?.target ?? "endpoints";
  }

  /** The members that form the cluster at the start, in plan order. */
  get initialMembers(): readonly string[] {
    return this.processes?.initialMembers ?? this.names;
  }

  /** Whether the member at that position serves clients: it belongs to the cluster and is not a learner. */
  servesClients(member: number): boolean {
    const name = this.names[member];
    if (this.processes === undefined || name === undefined) return true;
    return this.processes.membershipOf(name) === "now" && !this.processes.isLearner(name);
  }

  /** Returns undefined if the member does not answer in time. */
  status(member: number, timeoutMs: number): Promise<MemberStatus | undefined> {
    return statusOf(this.clients[member], timeoutMs);
  }

  /** The current leader according to the member with the highest term; undefined if no member knows a leader. */
  async leader(): Promise<string | undefined> {
    const all = await Promise.all(this.names.map((_, member) => this.status(member, 400)));
    // Another server may name no leader. Its only process is the one that accepts writes.
    if (this.target === "server" && this.names.length === 1) return this.names[0];
    const best = all
      .filter((status) => status !== undefined && status.leaderId !== undefined)
      .sort((a, b) => (b?.term ?? 0) - (a?.term ?? 0))[0];
    const position = all.findIndex((status) => status !== undefined && status.memberId === best?.leaderId);
    return this.names[position];
  }

  /** A running member other than the leader, chosen at random for each call. */
  follower(leader: string | undefined): string | undefined {
    const isMember = (name: string) => (this.processes?.membershipOf(name) ?? "now") === "now";
    const followers = this.names.filter(
      (name) => name !== leader && this.stateOf(name) === "running" && isMember(name),
    );
    return followers.length === 0 ? undefined : followers[this.#random.below(followers.length)];
  }

  /** Whether every running member answers a linearizable read soon. */
  async allServe(): Promise<boolean> {
    const read = { ...plainRange, key: Uint8Array.of(0) };
    const answers = this.names.map(async (name, member) => {
      if (this.stateOf(name) !== "running" || !this.servesClients(member)) return true;
      return (await this.clients[member]?.call(read, { timeoutMs: 300 }).result)?.type === "reply";
    });
    return (await Promise.all(answers)).every(Boolean);
  }

  /** Disarms NOSPACE alarms for some seconds. */
  disarm(): void {
    this.#alarms.begin(performance.now());
    this.#disarming ??= driveOperator(this.#alarms, {
      clients: this.clients,
      signal: this.closing,
      // Nothing is defragmented: a drill's members never come near their quota.
      isOver: () => this.#alarms.isIdle(performance.now()),
    }).finally(() => {
      this.#disarming = undefined;
    });
  }

  /** Resolves when the drill no longer disarms alarms. */
  async stopDisarming(): Promise<void> {
    this.#alarms.begin(Number.NEGATIVE_INFINITY);
    await this.#disarming;
  }

  /** Aborts when the cluster closes. */
  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#disarming;
    for (const client of [this.clients, ...this.#clientsOfUser.values()].flat()) client.close();
    await this.processes?.close();
    await this.nodes?.close();
  }

  async #ready({ signal, logFileOf, planned }: ClusterOptions): Promise<void> {
    const beganMs = performance.now();
    const logOf = (name: string): string => (this.processes === undefined ? "" : lastLogLines(logFileOf(name)));
    for (;;) {
      const all = await Promise.all(this.initialMembers.map((name) => this.status(this.names.indexOf(name), 1_000)));
      if (signal.aborted) throw new ClusterError("interrupted before the cluster was ready");
      const leaders = [...new Set(all.map((status) => status?.leaderId))].sort((a, b) => compareIds(a ?? 0n, b ?? 0n));
      if (leaders.length === 1 && leaders[0] !== undefined) return;
      if (
        this.target === "server" &&
        (await allServe(this.initialMembers.map((name) => this.clients[this.names.indexOf(name)])))
      )
        return;
      const dead = this.initialMembers.find((name) => this.processes?.stateOf(name) === "down");
      if (dead !== undefined)
        throw new ClusterError(
          `member ${dead} ended while the cluster started (${this.processes?.lastEnd(dead)}): ${crashReason(logFileOf(dead)) ?? "its log is empty"}; see ${logFileOf(dead)}${logOf(dead)}`,
        );
      const waitedMs = Math.round(performance.now() - beganMs);
      if (waitedMs > startLimitMs(planned)) {
        const silent = this.initialMembers.filter((_, member) => all[member]?.leaderId === undefined);
        throw new (this.processes === undefined ? ClusterError : LateStartError)(
          `${this.target === "server" ? "no answer to a read" : "no leader that all members know"} within ${waitedMs} ms; without one: ${silent.join(", ")}${logOf(silent[0] ?? this.names[0] ?? "")}`,
        );
      }
      await pause(20);
    }
  }
}

/** Two large responses exhaust it, so that streams wait for their connection and not only for their own window. */
const smallWindowBytes = 96 * 1024;

const loadClientsOf = (
  { addresses, certificates }: MemberProcesses,
  user: string,
  windowBytes?: number,
): EtcdClient[] =>
  addresses.map(
    ({ clientUrl }) => new LoadClient(clientUrl, certificates?.ofUser.get(user) ?? certificates, windowBytes),
  );

/** @throws ClusterError if authentication is enabled; a member would refuse its status, and seem to have no leader */
async function checkNeedsNoUser(client: EtcdClient): Promise<void> {
  const result = await client.call({ ...emptyRead, serializable: true }, { timeoutMs: 10_000 }).result;
  if (result.type !== "status" || !needsToken.test(result.text)) return;
  throw new ClusterError(
    `the cluster requires a user (${result.text}); list its endpoints with user and password in a file, and use --target nodes:FILE (see chaos/drill/nodes/README.md)`,
  );
}

/** Returns undefined if the member does not answer in time. */
export async function statusOf(client: EtcdClient | undefined, timeoutMs: number): Promise<MemberStatus | undefined> {
  const result = await client?.call({ type: "status" }, { timeoutMs }).result;
  if (result?.type !== "reply" || result.reply.answer.type !== "status") return undefined;
  const { header, answer } = result.reply;
  return {
    memberId: header.memberId,
    leaderId: answer.leaderId,
    term: answer.raftTerm,
    revision: header.revision,
  };
}
