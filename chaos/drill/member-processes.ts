/*
 * Processes, disks and links of the members that the drill started: addresses, data directories, disk copies, and which
 * members belong to the cluster. `close` leaves no process and no file behind.
 */

import { existsSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { cp } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import type { MemberId, Random } from "../../core/index.ts";
import { type ClusterCertificates, makeCertificates } from "../cluster/certificates.ts";
import type { Links } from "../cluster/link/links.ts";
import { ProxyLinks } from "../cluster/link/proxy-links.ts";
import type { MemberAddresses } from "../cluster/member-flags.ts";
import { memberEnvironment } from "../cluster/programs.ts";
import { settingsOf } from "../cluster/settings.ts";
import { type ProcessEnd, type ProcessState, Supervisor } from "../cluster/supervisor.ts";
import { readDurableRecord } from "../member/disk/durable-record.ts";
import { durableRecordOf, type FaultPoint, faultPointsVariable, setFaultPoints } from "../member/disk/fault-points.ts";
import type { ClusterOptions } from "./cluster-options.ts";
import { backendsOf, flipStoredValue } from "./disk/backend-file.ts";
import { flipBitInLog } from "./disk/log-damage.ts";
import { losePower } from "./disk/power-loss.ts";
import { SmallDisks } from "./disk/small-disk.ts";
import { NamespaceLinks } from "./link/namespace-links.ts";
import { whyNot } from "./machine/capabilities.ts";
import { WallClocks } from "./machine/wall-clock.ts";
import { commandOf, type Target } from "./target.ts";

/** Exit code of Faultline's own member when its disk fails. */
const diskExitCode = 74;

export type OwnClusterOptions = ClusterOptions & { readonly target: Exclude<Target, { kind: "endpoints" }> };

/**
 * Whether a member belongs to the cluster: not yet, now, or no longer. A drill does not start processes of the first
 * and the last kind.
 */
export type MembershipStatus = "later" | "now" | "nevermore";

/** Longest time that syncs are held back before a power loss, so that the power fails while a sync is in progress. */
const lastSyncMsMax = 60;

/**
 * Time for a member to create its log. It asks its peers for one second first; a busy machine can take long to start
 * the process.
 */
const logCreatedWithinMs = 60_000;

interface Parts {
  readonly root: string;
  readonly addresses: readonly MemberAddresses[];
  readonly links: Links;
  readonly disks: SmallDisks | undefined;
  readonly clocks: WallClocks;
  readonly supervisor: Supervisor;
  readonly certificates: ClusterCertificates | undefined;
}

export class MemberProcesses {
  readonly names: readonly string[];
  readonly initialMembers: readonly string[];
  readonly addresses: readonly MemberAddresses[];
  readonly links: Links;
  readonly #options: OwnClusterOptions;
  readonly #supervisor: Supervisor;
  readonly #root: string;
  readonly #disks: SmallDisks | undefined;
  readonly #clocks: WallClocks;
  /** Certificates of the members and their clients; undefined: no TLS. */
  readonly certificates: ClusterCertificates | undefined;
  /** Fault points of each member. They stay set when its process restarts. */
  readonly #points = new Map<string, Map<FaultPoint, number | undefined>>();
  /** Members whose disk the drill made fail since their process started. */
  readonly #failingDisks = new Set<string>();
  readonly #wiped = new Set<string>();
  /** Number of faults so far that used random numbers. */
  #randomFaults = 0;
  readonly #membership = new Map<string, MembershipStatus>();
  readonly #learners = new Set<string>();
  /** Ids of removed members. A replaced member has a new id and its old address. */
  readonly formerIds = new Set<MemberId>();
  /** For members that joined later: the members listed when they first started. */
  readonly #joinedAmong = new Map<string, readonly string[]>();
  /** Disk copies by label. */
  readonly #copies = new Map<string, { readonly owner: string; readonly path: string }>();
  #copying: Promise<void> | undefined;

  private constructor(options: OwnClusterOptions, parts: Parts) {
    this.#options = options;
    this.#root = parts.root;
    this.certificates = parts.certificates;
    this.#supervisor = parts.supervisor;
    this.#disks = parts.disks;
    this.#clocks = parts.clocks;
    this.addresses = parts.addresses;
    this.links = parts.links;
    this.names = parts.addresses.map(({ name }) => name);
    for (const { name, joins } of options.planned) this.#membership.set(name, joins === true ? "later" : "now");
    this.initialMembers = this.names.filter((name) => this.membershipOf(name) === "now");
  }

  /**
   * Creates addresses, disks and certificates. Starts no process. @throws ToolError when this machine does not allow it
   */
  static async open(options: OwnClusterOptions): Promise<MemberProcesses> {
    const supervisor = new Supervisor({ onEnd: options.onEnd });
    const root = supervisor.temporaryDirectory("faultline-drill-");
    const links = linksOf(options, { root, supervisor });
    const disks = hasSmallDisks(options) ? new SmallDisks(root) : undefined;
    try {
      const names = options.planned.map(({ name }) => name);
      const endpoints = await links.open(names);
      const hosts = endpoints.flatMap(({ client, peerListen }) => [client, peerListen].map(hostOf));
      const { users = [] } = options;
      const hasTls = options.target.tls === true || users.length > 0;
      const certificates = hasTls ? await makeCertificates(root, [...new Set(hosts)], users) : undefined;
      const scheme = certificates === undefined ? "http" : "https";
      const addresses: MemberAddresses[] = [];
      for (const [position, { client, peerListen, peer }] of endpoints.entries()) {
        const name = names[position] ?? "";
        addresses.push({
          name,
          dataDir: disks === undefined ? join(root, name) : await disks.mount(name),
          clientUrl: `${scheme}://${client}`,
          peerListenUrl: `${scheme}://${peerListen}`,
          peerUrl: `${scheme}://${peer}`,
        });
      }
      const clocks = new WallClocks(root);
      if (movesClocks(options)) for (const { name, clockOffsetMs } of options.planned) clocks.jump(name, clockOffsetMs);
      return new MemberProcesses(options, { root, addresses, links, disks, clocks, supervisor, certificates });
    } catch (error) {
      await links.close();
      await disks?.close();
      await supervisor.close();
      throw error;
    }
  }

  stateOf(name: string): ProcessState {
    return this.#supervisor.stateOf(name);
  }

  /** The planned settings that the members' program does not have, as phrases. */
  async lackingSettings(): Promise<readonly string[]> {
    const all = await Promise.all(this.#options.planned.map((member) => settingsOf(this.#options.target, member)));
    return [...new Set(all.flatMap(({ lacking }) => lacking))];
  }

  /** How the member's last process ended, for example "exit code 1" or "SIGKILL". */
  lastEnd(name: string): string {
    return this.#supervisor.lastEndOf(name)?.how ?? "it was never started";
  }

  get target(): "faultline" | "etcd" {
    return this.#options.target.kind;
  }

  membershipOf(name: string): MembershipStatus {
    return this.#membership.get(name) ?? "nevermore";
  }

  isLearner(name: string): boolean {
    return this.#learners.has(name);
  }

  /** The address at which other members reach this one: the proxy in front of it. */
  peerUrlOf(name: string): string {
    return this.#addressOf(name).peerUrl;
  }

  /**
   * Starts the process of a member that was added to the cluster. `among`: the members of the cluster, including this
   * one.
   */
  async join(name: string, how: { readonly among: readonly string[]; readonly asLearner: boolean }): Promise<void> {
    this.#membership.set(name, "now");
    this.#joinedAmong.set(name, how.among);
    this.#wiped.delete(name);
    if (how.asLearner) this.#learners.add(name);
    await this.start(name);
  }

  promote(name: string): void {
    this.#learners.delete(name);
  }

  demote(name: string): void {
    this.#learners.add(name);
  }

  /** Whether the member's process may end by itself. */
  expectEnd(name: string, isExpected: boolean): void {
    this.#supervisor.expectEnd(name, isExpected);
  }

  /** Notes that the member was removed from the cluster: its process may end, and is never started again. */
  leave(name: string): void {
    this.#membership.set(name, "nevermore");
    this.#supervisor.expectEnd(name);
  }

  /** Whether the member ended because the drill made its disk fail. A member must stop in that case. */
  isCausedByDisk({ name, how }: ProcessEnd): boolean {
    return this.#failingDisks.has(name) && how === `exit code ${diskExitCode}`;
  }

  async start(name: string): Promise<void> {
    if (!this.#isFailing(name)) this.#failingDisks.delete(name);
    const member = this.#addressOf(name);
    const planned = this.#options.planned.find((candidate) => candidate.name === name);
    if (planned === undefined) throw new Error(`no planned member ${name}`);
    mkdirSync(member.dataDir, { recursive: true, mode: 0o700 });
    const among = this.#joinedAmong.get(name);
    const command = commandOf(this.#options.target, member, {
      members: (among ?? this.initialMembers).map((other) => this.#addressOf(other)),
      state: among === undefined ? "new" : "existing",
      token: `drill-${this.#root.split("-").at(-1) ?? ""}`,
      settings: (await settingsOf(this.#options.target, planned)).flags,
      certificates: this.certificates,
    });
    await this.#supervisor.start({
      name,
      ...this.links.commandAt(name, command),
      env: {
        ...memberEnvironment(),
        [faultPointsVariable]: this.#pointsFileOf(name),
        ...this.#clocks.environmentOf(name),
      },
      logFile: this.#options.logFileOf(name),
      onGone: (pid) => this.#clocks.forget(pid),
    });
  }

  kill = (name: string): Promise<void> => this.#supervisor.kill(name);
  pause = (name: string): boolean => this.#supervisor.pause(name);
  resume = (name: string): boolean => this.#supervisor.resume(name);

  /**
   * Simulates a power loss: kills the members at the same moment, while syncs are in progress, and removes what no sync
   * had covered. Only for Faultline's own members.
   *
   * @returns the loss of each member, as a phrase
   */
  async losePower(names: readonly string[]): Promise<readonly string[]> {
    const running = names.filter((name) => this.stateOf(name) === "running");
    for (const name of running) this.setFaultPoint(name, "hold-sync");
    const random = this.#nextRandom();
    if (running.length > 0) await pause(random.below(lastSyncMsMax + 1));
    await Promise.all(names.map((name) => this.#supervisor.kill(name)));
    for (const name of running) this.clearFaultPoints(name, ["hold-sync"]);
    return names.map((name) => {
      const durable = readDurableRecord(durableRecordOf(this.#pointsFileOf(name)));
      if (durable === undefined) return `${name}: it had not yet opened its log`;
      return `${name}: ${losePower(this.#addressOf(name).dataDir, durable, random.fork(name))}`;
    });
  }

  /** Moves the member's wall clock by that time. */
  jumpClock(name: string, byMs: number): void {
    this.#clocks.jump(name, byMs);
  }

  /**
   * Copies the member's disk. A running process is stopped while its files are copied, so that the copy is consistent.
   */
  async copyDisk(name: string, label: string): Promise<void> {
    const { dataDir } = this.#addressOf(name);
    const copy = join(this.#root, "copies", `${this.#copies.size}`);
    const paused = this.#supervisor.stateOf(name) === "running" && this.#supervisor.pause(name);
    try {
      mkdirSync(copy, { recursive: true });
      if (existsSync(dataDir)) await this.#copy({ from: dataDir, to: copy });
    } finally {
      if (paused) this.#supervisor.resume(name);
    }
    this.#copies.set(label, { owner: name, path: copy });
  }

  /**
   * Kills the owner of the copy and replaces its disk by the copy. Returns the owner, or undefined if there is no such
   * copy.
   */
  async restoreDisk(label: string): Promise<string | undefined> {
    const copy = this.#copies.get(label);
    if (copy === undefined) return undefined;
    await this.#supervisor.kill(copy.owner);
    const { dataDir } = this.#addressOf(copy.owner);
    rmSync(dataDir, { recursive: true, force: true });
    await this.#copy({ from: copy.path, to: dataDir });
    // All bytes of a copy count as synced.
    rmSync(durableRecordOf(this.#pointsFileOf(copy.owner)), { force: true });
    return copy.owner;
  }

  /** Must not block: the proxies run in this thread, so all links would stop and the members would elect a new leader. */
  #copy({ from, to }: { readonly from: string; readonly to: string }): Promise<void> {
    this.#copying = cp(from, to, { recursive: true });
    return this.#copying;
  }

  /** Kills the member and deletes its disk. */
  async wipeDisk(name: string): Promise<void> {
    await this.#supervisor.kill(name);
    rmSync(this.#addressOf(name).dataDir, { recursive: true, force: true });
    rmSync(durableRecordOf(this.#pointsFileOf(name)), { force: true });
    this.#wiped.add(name);
  }

  /** Whether the member's disk was wiped and the member has not served since. */
  isWiped(name: string): boolean {
    return this.#wiped.has(name);
  }

  /**
   * Waits for a wiped member that was started. Returns false if it ended by itself, as it must if its cluster knows it.
   */
  async servesAfterWipe(name: string): Promise<boolean> {
    this.#supervisor.expectEnd(name);
    const log = join(this.#addressOf(name).dataDir, "member", "wal");
    for (const untilMs = performance.now() + logCreatedWithinMs; performance.now() < untilMs; await pause(50)) {
      if (this.stateOf(name) === "down") return false;
      if (existsSync(log) && readdirSync(log).length > 0) break;
    }
    // It has created a log, so no peer reported that the cluster knows it. It finds its cluster by itself.
    this.#wiped.delete(name);
    this.#supervisor.expectEnd(name, false);
    return true;
  }

  /**
   * Flips a bit of a stored value while the member runs. Returns which one, or undefined if the member stores nothing.
   */
  flipValue(name: string): string | undefined {
    const backend = backendsOf(join(this.#addressOf(name).dataDir, "member", "snap")).at(-1);
    return backend === undefined ? undefined : flipStoredValue(backend, this.#nextRandom());
  }

  /** Sets a fault point of the member in addition to the others. Only Faultline's own members read fault points. */
  setFaultPoint(name: string, point: FaultPoint, value?: number): void {
    const points = this.#pointsOf(name);
    points.set(point, value);
    if (diskFailures.includes(point)) this.#failingDisks.add(name);
    setFaultPoints(this.#pointsFileOf(name), points);
    // This one acts once. Without this, the next change of the file would set it again.
    points.delete("fail-sync-once");
  }

  clearFaultPoints(name: string, points: readonly FaultPoint[]): void {
    for (const point of points) this.#pointsOf(name).delete(point);
    setFaultPoints(this.#pointsFileOf(name), this.#pointsOf(name));
  }

  /** Fills the member's disk. Returns how, as a phrase. */
  async fillDisk(name: string): Promise<string> {
    this.#failingDisks.add(name);
    if (this.#disks === undefined) {
      this.setFaultPoint(name, "no-room");
      return "its disk reports that it is full";
    }
    return `its disk is full: the last ${await this.#disks.fill(name)} bytes were written`;
  }

  freeDiskSpace(name: string): void {
    this.#disks?.free(name);
    this.clearFaultPoints(name, ["no-room"]);
  }

  /** Repairs the member's disk: it has space and syncs normally. */
  repairDisk(name: string): void {
    this.freeDiskSpace(name);
    this.clearFaultPoints(name, ["fail-sync", "slow-sync"]);
  }

  #isFailing(name: string): boolean {
    return diskFailures.some((point) => this.#pointsOf(name).has(point)) || this.#disks?.isFull(name) === true;
  }

  #pointsOf(name: string): Map<FaultPoint, number | undefined> {
    const points = this.#points.get(name) ?? new Map<FaultPoint, number | undefined>();
    this.#points.set(name, points);
    return points;
  }

  #pointsFileOf(name: string): string {
    return join(this.#root, `${name}.faults`);
  }

  /**
   * Kills the member and flips one bit in the written part of its log. Only for Faultline's own members.
   *
   * @returns the position, or undefined if the log is empty
   */
  async damageLog(name: string): Promise<string | undefined> {
    await this.#supervisor.kill(name);
    return flipBitInLog(this.#addressOf(name).dataDir, this.#nextRandom());
  }

  async close(): Promise<void> {
    await this.#supervisor.killAll();
    // A copy in progress would create its directory again. Its fault reports its error.
    await Promise.allSettled([this.#copying]);
    await this.links.close();
    await this.#disks?.close();
    await this.#supervisor.close();
  }

  /** Returns a separate random stream for each fault, so that one fault does not change the others. */
  #nextRandom(): Random {
    this.#randomFaults += 1;
    return this.#options.random.fork(`fault/${this.#randomFaults}`);
  }

  #addressOf(name: string): MemberAddresses {
    const member = this.addresses.find((candidate) => candidate.name === name);
    if (member === undefined) throw new Error(`no member ${name}`);
    return member;
  }
}

/** Fault points at which Faultline's own member must stop. */
const diskFailures: readonly FaultPoint[] = ["fail-sync", "fail-sync-once", "no-room"];

function linksOf(
  { machine, random }: OwnClusterOptions,
  { root, supervisor }: { readonly root: string; readonly supervisor: Supervisor },
): Links {
  const own = random.fork("links");
  if (machine?.network !== "netns") return new ProxyLinks({ pidOf: (name) => supervisor.pidOf(name), random: own });
  return new NamespaceLinks({ directory: join(root, "networks"), capabilities: machine.capabilities, random: own });
}

/** Only in the drill's own mount namespace, and only if the plan fills a disk. */
const hasSmallDisks = ({ machine }: OwnClusterOptions): boolean =>
  machine?.network === "netns" && machine.needs.has("fullDisk") && whyNot(machine.capabilities.fullDisk) === undefined;

const movesClocks = ({ machine }: OwnClusterOptions): boolean =>
  machine?.needs.has("clockJump") === true && whyNot(machine.capabilities.clockJump) === undefined;

const hostOf = (address: string): string => address.slice(0, address.lastIndexOf(":"));
