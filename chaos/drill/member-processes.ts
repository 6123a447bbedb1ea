/*
 * Processes, disks and links of the members that the drill started: addresses, data directories, disk copies, and which
 * members belong to the cluster. `close` leaves no process and no file behind.
 */

import { existsSync, mkdirSync, readdirSync, rmSync, statSync } from "node:fs";
import { cp } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import type { MemberId, Random } from "../../core/index.ts";
import type { PlannedMember } from "../../scenarios/plan/plan.ts";
import { type ClusterCertificates, makeCertificates } from "../cluster/certificates.ts";
import { crashReason, lastLinesOf, tailOf } from "../cluster/crash-reason.ts";
import { freePorts } from "../cluster/link/free-ports.ts";
import type { Links } from "../cluster/link/links.ts";
import { ProxyLinks } from "../cluster/link/proxy-links.ts";
import type { MemberAddresses } from "../cluster/member-flags.ts";
import { type MemberProgram, memberEnvironment } from "../cluster/programs.ts";
import { failpointVariable, type Release, releasesOf, titleOf } from "../cluster/releases.ts";
import { settingsOf } from "../cluster/settings.ts";
import { type ProcessEnd, type ProcessState, Supervisor } from "../cluster/supervisor.ts";
import { disguiseAsOriginal } from "../member/bootstrap/original-mark.ts";
import type { ClusterOptions } from "./cluster-options.ts";
import type { Disks } from "./disk/disks.ts";
import { FaultPointFiles } from "./disk/fault-point-files.ts";
import { openDisks } from "./disk/open-disks.ts";
import { ServedDisks } from "./disk/served-disks.ts";
import { NamespaceLinks } from "./link/namespace-links.ts";
import type { Ability } from "./machine/abilities.ts";
import { whyNot } from "./machine/capabilities.ts";
import { WallClocks } from "./machine/wall-clock.ts";
import { type ServerTarget, serverEnvironment } from "./server/template.ts";
import { commandOf, type Target } from "./target.ts";

/** Exit code of Faultline's own member when its disk fails. */
const diskExitCode = 74;
/** What other programs log when they stop because of their disk. */
const diskErrors = /input\/output error|no space left on device|disk I\/O error|disk is full/i;

type Program = MemberProgram | ServerTarget;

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
  readonly disks: Disks;
  readonly points: FaultPointFiles;
  /** `host:port` by member. Empty if the plan sets no failpoint. */
  readonly failpointAddresses: ReadonlyMap<string, string>;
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
  readonly disks: Disks;
  readonly points: FaultPointFiles;
  readonly #failpointAddresses: ReadonlyMap<string, string>;
  readonly #clocks: WallClocks;
  /** Certificates of the members and their clients; undefined: no TLS. */
  readonly certificates: ClusterCertificates | undefined;
  /** Members whose disk fails or is full until its repair. */
  readonly #brokenDisks = new Set<string>();
  /** Members whose disk has been broken since their process started. */
  readonly #failingDisks = new Set<string>();
  /** The length of each member's log when its process started. */
  readonly #logOffsets = new Map<string, number>();
  /** Members that have changed to another release. */
  readonly #programs = new Map<string, Program>();
  /** The last change of each member's process or files. Interrupts make their faults beside those of the plan. */
  readonly #turns = new Map<string, Promise<unknown>>();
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
  #isClosed = false;

  private constructor(options: OwnClusterOptions, parts: Parts) {
    this.#options = options;
    this.#root = parts.root;
    this.certificates = parts.certificates;
    this.#supervisor = parts.supervisor;
    this.disks = parts.disks;
    this.points = parts.points;
    this.#failpointAddresses = parts.failpointAddresses;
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
    const links = linksOf(options, root);
    const points = new FaultPointFiles(root);
    let disks: Disks | undefined;
    try {
      const names = options.planned.map(({ name }) => name);
      const { kind, fileSystem } = options.target;
      disks = await openDisks({
        names,
        isOurs: kind === "faultline",
        fileSystem,
        directory: root,
        points,
        machine: options.machine,
      });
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
          dataDir: await disks.create(name),
          clientUrl: `${scheme}://${client}`,
          peerListenUrl: `${scheme}://${peerListen}`,
          peerUrl: `${scheme}://${peer}`,
        });
      }
      const clocks = new WallClocks(root);
      if (uses(options, "clockJump"))
        for (const { name, clockOffsetMs } of options.planned) clocks.jump(name, clockOffsetMs);
      const ports = await freePorts(uses(options, "failpoints") ? names.length : 0);
      const failpointAddresses = new Map(
        ports.map((port, position) => [names[position] ?? "", `${hostOf(endpoints[position]?.client ?? "")}:${port}`]),
      );
      return new MemberProcesses(options, {
        root,
        addresses,
        links,
        disks,
        points,
        failpointAddresses,
        clocks,
        supervisor,
        certificates,
      });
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

  /** The processes of the members that are not down. */
  get pids(): readonly number[] {
    return this.names.flatMap((name) => this.#supervisor.pidOf(name) ?? []);
  }

  /** Returns the member's flags, and reports those that its program does not get as planned. */
  async #flagsOf(member: PlannedMember, program: Program): Promise<readonly string[]> {
    if (program.kind === "server") return [];
    const { flags, lacking, changed } = await settingsOf(program, member);
    for (const detail of lacking) this.#options.onSetting?.({ detail });
    for (const flag of changed) this.#options.onSetting?.({ ...flag, program: await titleOf(program) });
    return flags;
  }

  /** How the member's last process ended, for example "exit code 1" or "SIGKILL". */
  lastEnd(name: string): string {
    return this.#supervisor.lastEndOf(name)?.how ?? "it was never started";
  }

  /** The end of what the member's last process has logged. */
  lastLogLines(name: string): readonly string[] {
    return lastLinesOf(this.logFileOf(name), this.#logOffsets.get(name));
  }

  /** The last panic or fatal line of the member's last process, or else its last line. */
  crashReason(name: string): string | undefined {
    return crashReason(this.logFileOf(name), this.#logOffsets.get(name));
  }

  get target(): OwnClusterOptions["target"]["kind"] {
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
    return this.addressOf(name).peerUrl;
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

  /** Updates the member list for the next start of a member that could not join. It refuses to start with an old list. */
  renewJoin(name: string): void {
    if (!this.#joinedAmong.has(name)) return;
    this.#joinedAmong.set(
      name,
      this.names.filter((other) => this.membershipOf(other) === "now"),
    );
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

  /** Whether the member ended because the drill made its disk fail, or set a failpoint. A member must stop then. */
  isCausedByFault({ name, exitCode }: ProcessEnd): boolean {
    if (this.endedAtFailpoint(name)) return true;
    if (!this.#failingDisks.has(name)) return false;
    return this.#options.target.kind === "faultline" ? exitCode === diskExitCode : diskErrors.test(this.#lastLog(name));
  }

  endedAtFailpoint = (name: string): boolean =>
    this.#failpointAddresses.has(name) && this.#lastLog(name).includes("panic: failpoint panic");
  mayEndByDisk = (name: string): boolean => this.#failingDisks.has(name) && this.stateOf(name) !== "down";

  /** Call this before the member's disk is made to fail. */
  expectDiskFailure(name: string): void {
    this.#brokenDisks.add(name);
    this.#failingDisks.add(name);
  }

  /** Repairs the member's disk: it has space, and works at full speed without errors. */
  repairDisk(name: string): Promise<void> {
    this.#brokenDisks.delete(name);
    return this.disks.repair(name);
  }

  get hasServedDisks(): boolean {
    return this.disks instanceof ServedDisks;
  }

  /** For faults that need the ability `fileCalls`. */
  get servedDisks(): ServedDisks {
    if (this.disks instanceof ServedDisks) return this.disks;
    throw new Error("a fault needs the ability fileCalls, which the plan did not announce");
  }

  logFileOf = (name: string): string => this.#options.logFileOf(name);
  failpointUrlOf = (name: string): string => `http://${this.#failpointAddresses.get(name)}/`;
  programOf = (name: string): Program => this.#programs.get(name) ?? this.#options.target;

  /** The binaries that members can change to. */
  async releases(): Promise<readonly Release[]> {
    const { target } = this.#options;
    return target.kind === "etcd" ? releasesOf(target) : [];
  }

  /** For temporary files; `close` removes it. */
  get directory(): string {
    return this.#root;
  }

  /**
   * Does nothing if the member runs.
   *
   * @param program from now on; default: the one that it ran last
   * @param flags for this start only
   */
  start(name: string, program = this.programOf(name), flags: readonly string[] = []): Promise<void> {
    this.#programs.set(name, program);
    return this.#inTurn([name], async () => {
      if (this.stateOf(name) === "down" && !this.#isClosed) await this.#start(name, program, flags);
    });
  }

  async #start(name: string, program: Program, flags: readonly string[]): Promise<void> {
    if (!this.#brokenDisks.has(name)) this.#failingDisks.delete(name);
    const member = this.addressOf(name);
    const planned = this.#options.planned.find((candidate) => candidate.name === name);
    if (planned === undefined) throw new Error(`no planned member ${name}`);
    if (!existsSync(member.dataDir)) {
      await this.disks.access(name, async () => mkdirSync(member.dataDir, { recursive: true, mode: 0o700 }));
    }
    const among = this.#joinedAmong.get(name);
    const command = commandOf(program, member, {
      members: (among ?? this.initialMembers).map((other) => this.addressOf(other)),
      state: among === undefined ? "new" : "existing",
      token: `drill-${this.#root.split("-").at(-1) ?? ""}`,
      settings: [...(await this.#flagsOf(planned, program)), ...flags],
      certificates: this.certificates,
    });
    const logFile = this.logFileOf(name);
    this.#logOffsets.set(name, statSync(logFile, { throwIfNoEntry: false })?.size ?? 0);
    await this.disks.beforeStart(name);
    await this.#supervisor.start({
      name,
      ...this.links.commandAt(name, command),
      env: {
        ...(program.kind === "server" ? serverEnvironment(this.addresses) : memberEnvironment(program)),
        ...this.points.environmentOf(name),
        ...this.#clocks.environmentOf(name),
        [failpointVariable]: this.#failpointAddresses.get(name),
      },
      logFile,
      onGone: (pid) => {
        this.#clocks.forget(pid);
        this.links.noteProcess(name, undefined);
      },
    });
    this.links.noteProcess(name, this.#supervisor.pidOf(name));
  }

  kill = (name: string): Promise<void> => this.#inTurn([name], () => this.#kill(name));
  pause = (name: string): boolean => this.#supervisor.pause(name);
  resume = (name: string): boolean => this.#supervisor.resume(name);
  /** Waits for the end of the member's current process. */
  ended = (name: string): Promise<ProcessEnd> => this.#supervisor.ended(name);

  async #kill(name: string): Promise<void> {
    await Promise.all([this.#supervisor.kill(name), this.disks.afterKill(name)]);
  }

  /** Asks the member to shut down. Returns its end, or undefined if it took too long and was killed. */
  async terminate(name: string, withinMs: number): Promise<ProcessEnd | undefined> {
    this.expectEnd(name, true);
    this.resume(name);
    this.#supervisor.signal(name, "SIGTERM");
    const end = await Promise.race([this.ended(name), pause(withinMs, undefined, { ref: false })]);
    if (end === undefined) await this.kill(name);
    return end;
  }

  /**
   * Kills the members at the same moment, while syncs are in progress, and removes what no sync had covered.
   *
   * @returns the loss of each member, as a phrase
   */
  losePower(names: readonly string[]): Promise<readonly string[]> {
    return this.#inTurn(names, async () => {
      const random = this.nextRandom();
      await Promise.all(names.map((name) => this.disks.holdSyncs(name)));
      await pause(random.below(lastSyncMsMax + 1));
      await Promise.all(names.map((name) => this.#kill(name)));
      return Promise.all(names.map(async (name) => `${name}: ${await this.disks.losePower(name, random.fork(name))}`));
    });
  }

  /** Moves the member's wall clock by that time. */
  jumpClock(name: string, byMs: number): void {
    this.#clocks.jump(name, byMs);
  }

  /** Lets `change` work on the member's data directory. No process of the member starts meanwhile. */
  changeFiles<Result>(
    name: string,
    { kills }: { readonly kills: boolean },
    change: (dataDir: string) => Result | Promise<Result>,
  ): Promise<Result> {
    return this.#inTurn([name], async () => {
      if (kills) await this.#kill(name);
      return this.disks.access(name, async () => change(this.addressOf(name).dataDir));
    });
  }

  /**
   * Copies the member's disk. A running process is stopped while its files are copied, so that the copy is consistent.
   * Copies must not block: the clients run in this thread.
   */
  copyDisk(name: string, label: string): Promise<void> {
    return this.changeFiles(name, { kills: false }, async (dataDir) => {
      const path = join(this.#root, "copies", `${this.#copies.size}`);
      const paused = this.pause(name);
      try {
        mkdirSync(path, { recursive: true });
        if (existsSync(dataDir)) await cp(dataDir, path, { recursive: true });
      } finally {
        if (paused) this.resume(name);
      }
      this.#copies.set(label, { owner: name, path });
    });
  }

  /**
   * Kills the owner of the copy and replaces its disk by the copy. Returns the owner, or undefined if there is no such
   * copy.
   *
   * @param how `wholeDisk`: the member cannot tell from its files that they are a copy
   */
  async restoreDisk(label: string, how: { readonly wholeDisk: boolean }): Promise<string | undefined> {
    const copy = this.#copies.get(label);
    if (copy === undefined) return undefined;
    await this.changeFiles(copy.owner, { kills: true }, async (dataDir) => {
      rmSync(dataDir, { recursive: true, force: true });
      await cp(copy.path, dataDir, { recursive: true });
      if (how.wholeDisk) await disguiseAsOriginal(join(dataDir, "member", "wal"));
      this.disks.replaced(copy.owner);
    });
    return copy.owner;
  }

  /** Kills the member and deletes its disk. */
  wipeDisk(name: string): Promise<void> {
    return this.changeFiles(name, { kills: true }, (dataDir) => {
      rmSync(dataDir, { recursive: true, force: true });
      this.disks.replaced(name);
      this.#wiped.add(name);
    });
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
    const log = join(this.addressOf(name).dataDir, "member", "wal");
    for (const untilMs = performance.now() + logCreatedWithinMs; performance.now() < untilMs; await pause(50)) {
      if (this.stateOf(name) === "down") return false;
      if (existsSync(log) && readdirSync(log).length > 0) break;
    }
    // It has created a log, so no peer reported that the cluster knows it. It finds its cluster by itself.
    this.#wiped.delete(name);
    this.#supervisor.expectEnd(name, false);
    return true;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    // A copy in progress would create its directory again. Its fault reports its error.
    await this.#inTurn(this.names, () => Promise.all(this.names.map((name) => this.#kill(name))));
    await this.#supervisor.killAll();
    await this.links.close();
    await this.disks.close();
    await this.#supervisor.close();
  }

  /** Returns a separate random stream for each fault, so that one fault does not change the others. */
  nextRandom(): Random {
    this.#randomFaults += 1;
    return this.#options.random.fork(`fault/${this.#randomFaults}`);
  }

  addressOf(name: string): MemberAddresses {
    const member = this.addresses.find((candidate) => candidate.name === name);
    if (member === undefined) throw new Error(`no member ${name}`);
    return member;
  }

  /** Begins the work when all earlier work on these members has ended. */
  #inTurn<Result>(names: readonly string[], work: () => Promise<Result>): Promise<Result> {
    const turn = Promise.allSettled(names.map((name) => this.#turns.get(name))).then(work);
    for (const name of names) this.#turns.set(name, turn);
    return turn;
  }

  /** The end of what the member's last process has logged. */
  #lastLog(name: string): string {
    return tailOf(this.logFileOf(name), this.#logOffsets.get(name));
  }
}

function linksOf({ machine, random }: OwnClusterOptions, root: string): Links {
  const own = random.fork("links");
  if (machine?.network !== "netns") return new ProxyLinks(own);
  return new NamespaceLinks({ directory: join(root, "networks"), capabilities: machine.capabilities, random: own });
}

/** Whether the plan needs the ability and the machine has it. */
const uses = ({ machine }: OwnClusterOptions, ability: Ability): boolean =>
  machine?.needs.has(ability) === true && whyNot(machine.capabilities[ability]) === undefined;

const hostOf = (address: string): string => address.slice(0, address.lastIndexOf(":"));
