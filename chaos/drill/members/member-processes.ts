/*
 * The members that a drill has started: their disks, disk copies and clocks, and which of them belong to the cluster.
 * `close` leaves no process and no file behind.
 */

import { existsSync, mkdirSync, rmSync } from "node:fs";
import { cp } from "node:fs/promises";
import { basename, join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { assert, type Random } from "../../../core/index.ts";
import { messageOf } from "../../../core/text.ts";
import type { BudgetTerms } from "../../../scenarios/plan/budget-limits.ts";
import type { FileSystemKind, LossKind } from "../../../scenarios/plan/hazards.ts";
import type { PlannedMember } from "../../../scenarios/plan/plan.ts";
import type { NodeEvent } from "../../../scenarios/run/events.ts";
import type { DataFiles } from "../../../scenarios/run/faults/disk-damage.ts";
import type { FaultResult } from "../../../scenarios/run/faults/fault-effect.ts";
import type { Signs } from "../../../scenarios/run/faults/observed-effect.ts";
import { crashReasonIn, noSpaceLine } from "../../../scenarios/run/logs/crash-log.ts";
import { type End, endOf, killedBy } from "../../../scenarios/run/process-ends.ts";
import { type EndedProcess, ProcessTimes } from "../../../scenarios/run/process-exit.ts";
import { programOf } from "../../../scenarios/targets/store/command.ts";
import { ClusterError } from "../../cluster/cluster-error.ts";
import { freePorts } from "../../cluster/link/free-ports.ts";
import type { Command } from "../../cluster/link/links.ts";
import { ProxyLinks } from "../../cluster/link/proxy-links.ts";
import { LocalMembers } from "../../cluster/local-members.ts";
import type { InitialCluster, MemberAddresses } from "../../cluster/member-flags.ts";
import { type CommandEnd, type CommandStart, statusOf } from "../../cluster/process/running-command.ts";
import type { ProcessStart, TimedEnd } from "../../cluster/process/supervisor.ts";
import type { Environment } from "../../cluster/programs.ts";
import { failpointVariable } from "../../cluster/stock-etcd.ts";
import { disguiseAsOriginal } from "../../member/bootstrap/original-mark.ts";
import { exitCodes } from "../../member/exit-codes.ts";
import type { Disks } from "../disk/disks.ts";
import { FaultPointFiles } from "../disk/fault-point-files.ts";
import { copyFiles, memberFilesOf } from "../disk/member-files.ts";
import { openDisks } from "../disk/open-disks.ts";
import { ServedDisks } from "../disk/served-disks.ts";
import { NamespaceLinks } from "../link/namespace-links.ts";
import { type Ability, whyNot } from "../machine/abilities.ts";
import { WallClocks } from "../machine/wall-clock.ts";
import { BudgetWatch, fileSizesBelow } from "./budget-watch.ts";
import type { ClusterOptions, SettingNote } from "./cluster-options.ts";
import { NodeOutput, type OutputSetup } from "./node-output.ts";

/** Returns the command that starts a member, the settings that it lacks, and any further commands of that member. */
export type Launcher = (
  member: MemberAddresses & Pick<PlannedMember, "config" | "flags">,
  cluster: InitialCluster,
) => Promise<
  Command & { readonly env: Environment; readonly notes: readonly SettingNote[]; readonly others?: readonly Command[] }
>;

/** What the members run. */
export interface MemberSetup extends Pick<ProcessStart, "mayLeaveGroup">, Pick<EndedProcess, "isSupervised"> {
  readonly launcher: Launcher;
  /** Each start waits for it. It is for a command that prepares the surroundings of the real program. */
  readonly untilStarted?: (name: string) => Promise<void> | undefined;
  /** The binaries that members can change to. */
  readonly releases?: () => Promise<readonly { readonly version: string; readonly launcher: Launcher }[]>;
  /** The program makes disk faults at the drill's request, and reports a failed disk by its exit code. */
  readonly hasFaultPoints?: boolean;
  /** The fault `shutDown` allows this much more time for each peer. */
  readonly shutdownMsPerPeer?: number;
  /** The time that the server may need for an orderly stop, if its file says so. */
  readonly stopMs?: number | undefined;
  /** Its messages are not known. So its log is not checked. */
  readonly hasUnknownLog?: boolean;
  /** Only the nodes of a store have it. Others write straight to their logs. */
  readonly output?: OutputSetup;
  /**
   * The members dial each other directly, on these ports. Only network namespaces can then break their links. Absent:
   * they have one peer port, and advertise the address that the drill gives them.
   */
  readonly directPorts?: readonly number[];
  /** Absent: the members have no budgets. */
  readonly budgetTerms?: BudgetTerms;
  readonly tls?: boolean | undefined;
  readonly fileSystem?: FileSystemKind | undefined;
}

/**
 * Whether a member belongs to the cluster: not yet, now, or no longer. A drill does not start processes of the first
 * and the last kind.
 */
export type MembershipStatus = "later" | "now" | "nevermore";

/** Longest time that syncs are held back before a power loss, so that the power fails while a sync is in progress. */
const lastSyncMsMax = 60;

export class MemberProcesses extends LocalMembers {
  readonly setup: MemberSetup;
  readonly points = new FaultPointFiles(this.directory);
  readonly clocks = new WallClocks(this.directory);
  readonly #options: ClusterOptions;
  #disks: Disks | undefined;
  /** `host:port` by member. Empty if the plan sets no failpoint. */
  readonly #failpointAddresses = new Map<string, string>();
  readonly #times = new Map<string, ProcessTimes>();
  /** By member: the ends of the commands of its last start. The first one counts for the member. */
  readonly #ends = new Map<string, readonly [End, ...End[]]>();
  readonly #outputs = new Map<string, NodeOutput>();
  /** Members that have changed to another release. */
  readonly #launchers = new Map<string, Launcher>();
  /** The last change of each member's process or files. Interrupts make their faults beside those of the plan. */
  readonly #turns = new Map<string, Promise<unknown>>();
  /** Number of faults so far that used random numbers. */
  #randomFaults = 0;
  readonly #membership = new Map<string, MembershipStatus>();
  readonly #learners = new Set<string>();
  /** The present processes of these members may refuse their empty disks. */
  readonly #emptyDisks = new Set<string>();
  /** For members that joined later: the members listed when they first started. */
  readonly #joinedAmong = new Map<string, readonly string[]>();
  /** Disk copies by label. */
  readonly #copies = new Map<string, { readonly owner: string; readonly path: string }>();
  #isClosed = false;
  /** Set by `prepare` if the members have budgets. After an excess, all of them stay down. */
  watch: BudgetWatch | undefined;

  /** The caller calls `close`, also after an error. */
  constructor(setup: MemberSetup, options: ClusterOptions) {
    const names = options.planned.map(({ name }) => name);
    super({
      ...options,
      names,
      prefix: "faultline-drill-",
      linksOf: (directory) => linksOf(setup, options, directory),
    });
    this.setup = setup;
    this.#options = options;
    for (const { name, joins } of options.planned) this.#membership.set(name, joins === true ? "later" : "now");
  }

  /** Creates disks, addresses and clocks. Starts no process. @throws ToolError when this machine does not allow it */
  async prepare(): Promise<void> {
    const { names, directory, points } = this;
    const { hasFaultPoints: isOurs = false, fileSystem = this.#options.fileSystem, tls } = this.setup;
    const { machine, planned, users = [] } = this.#options;
    const uses = (ability: Ability) =>
      machine?.needs.has(ability) && whyNot(machine.capabilities[ability]) === undefined;
    this.#disks = await openDisks({ names, isOurs, fileSystem, directory, points, machine });
    await this.open({ tls: tls === true || users.length > 0, users, dataDirOf: (name) => this.disks.create(name) });
    if (this.setup.budgetTerms !== undefined) this.#watchBudgets(this.setup.budgetTerms);
    if (uses("clockJump")) for (const { name, clockOffsetMs } of planned) this.clocks.jump(name, clockOffsetMs);
    for (const { name, clientUrl } of uses("failpoints") ? this.addresses : []) {
      this.#failpointAddresses.set(name, `${new URL(clientUrl).hostname}:${await freePorts(1)}`);
    }
  }

  #watchBudgets(terms: BudgetTerms): void {
    const { names } = this;
    const filesOf = async (name: string) => [
      ...(await (this.hasServedDisks
        ? this.servedDisks.sizesOf(name)
        : fileSizesBelow(this.addressOf(name).dataDir, "/data"))),
      ...(await fileSizesBelow(this.scratchOf(name), "/")),
    ];
    this.watch = new BudgetWatch(terms, { names, filesOf, processesOf: (name) => this.processesOf(name) });
    this.watch.exceeded.addEventListener("abort", () => {
      this.#isClosed = true;
      // `close` waits for these turns, and repeats a kill that has failed.
      void Promise.allSettled(names.map((name) => this.kill(name)));
    });
  }

  /** The directory for a member's files that no fault reaches. It need not exist. */
  scratchOf = (name: string): string => join(this.directory, ".lasting", name);

  get disks(): Disks {
    if (this.#disks === undefined) throw new Error("the members are not prepared");
    return this.#disks;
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
    if (how.asLearner) this.#learners.add(name);
    await this.startMember(name);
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

  /** Notes that the member was removed from the cluster: its process may end, and is never started again. */
  leave(name: string): void {
    this.#membership.set(name, "nevermore");
    this.expectEnd(name);
  }

  /** Sets whether the member's present process may refuse its empty disk. */
  expectRefusal(name: string, isExpected: boolean): void {
    if (isExpected) this.#emptyDisks.add(name);
    else this.#emptyDisks.delete(name);
  }

  /** Says why the commands of the member have ended the last time. The first end counts for the member. */
  endsOf(name: string): readonly [End, ...End[]] {
    const ends = this.#ends.get(name);
    assert(ends !== undefined, "only a member that has ended is asked for its end");
    return ends;
  }

  /** What the SDKs of all processes have reported. @throws ClusterError if a part of a member's output is missing */
  assertionEvents(): Extract<NodeEvent, { type: "assertion" }>[] {
    return [...this.#outputs].flatMap(([node, { assertions, failure }]) => {
      if (failure !== undefined)
        throw new ClusterError(
          `the drill cannot gather the log of ${node}, so the run shows nothing: ${messageOf(failure)}`,
        );
      const hasDiskFailed = this.disks.failedAtMs(node, this.lastLog(node)) !== undefined;
      return assertions.map((assertion) => ({ type: "assertion", node, assertion, hasDiskFailed }));
    });
  }

  async #noteEnds(name: string, commands: readonly Command[], ends: readonly [TimedEnd, ...TimedEnd[]]): Promise<void> {
    const [output, times] = [this.#outputs.get(name), this.#timesOf(name).ended()];
    const programs = commands.map(({ command, args }) => basename(programOf([command, ...args])));
    for (const { pid } of ends) this.clocks.forget(pid);
    await output?.end();
    const judged = ({ end, position, atMs: endedAtMs }: TimedEnd): End => {
      if (end.askedBy === "SIGKILL" && end.signal === "SIGKILL") return killedBy("SIGKILL");
      const log = output?.linesOf(position) ?? this.lastLog(name);
      const exit = { status: statusOf(end), program: output && programs[position], isOfWrapper: end.isOfWrapper };
      const diskDelays = this.disks.delaysOf?.(name) ?? [];
      return endOf(exit, { ...times, diskDelays, endedAtMs, ...this.#factsOf(name, end, log) });
    };
    this.#ends.set(name, [judged(ends[0]), ...ends.slice(1).map(judged)]);
  }

  #factsOf(name: string, { exitCode, askedBy, expected }: CommandEnd, log: readonly string[]) {
    // Faultline's member ends with one of these codes because of its disk, and in its start also with the system's error.
    const mayBeDisk =
      exitCode === exitCodes.disk || exitCode === exitCodes.failed || noSpaceLine.test(crashReasonIn(log) ?? "");
    return {
      log,
      failedAtMs: this.disks.failedAtMs(name, log),
      wasAsked: askedBy === "SIGTERM",
      wasKilled: askedBy === "SIGKILL",
      stopMs: this.setup.stopMs,
      isSupervised: this.setup.isSupervised === true,
      isRemoved: (expected && askedBy === undefined) || this.membershipOf(name) === "nevermore",
      hasEmptyDisk: this.#emptyDisks.has(name),
      reportsBug: this.setup.hasFaultPoints === true && !mayBeDisk,
      hasFailpoints: this.#failpointAddresses.has(name),
      hasJoined: this.#joinedAmong.has(name),
    } satisfies Partial<EndedProcess>;
  }

  #timesOf(name: string): ProcessTimes {
    // Disks report their times on the wall clock.
    const times = this.#times.get(name) ?? new ProcessTimes(Date.now);
    this.#times.set(name, times);
    return times;
  }

  override pause(name: string): boolean {
    const isPaused = super.pause(name);
    if (isPaused) this.#timesOf(name).paused();
    return isPaused;
  }

  override resume(name: string): boolean {
    const isResumed = super.resume(name);
    if (isResumed) this.#timesOf(name).resumed();
    return isResumed;
  }

  /** Call this before the member's disk is made to fail. */
  expectDiskFailure(name: string): void {
    this.#timesOf(name).isDiskRepaired = false;
  }

  /** Repairs the member's disk: it has space, and works at full speed without errors. */
  async repairDisk(name: string): Promise<void> {
    await this.disks.repair(name);
    this.#timesOf(name).isDiskRepaired = true;
  }

  /** What shows the effect of faults. @throws ClusterError if the drill's own disks or proxies have failed */
  async signs(): Promise<Signs> {
    try {
      const uses = this.names.map(async (name) => [name, await this.disks.useOf(name)] as const);
      const [disks, stoppedData] = await Promise.all([Promise.all(uses), this.links.stoppedData()]);
      return { disks: new Map(disks), stoppedData };
    } catch (error) {
      throw new ClusterError(`a part of the drill itself has failed, so the run shows nothing: ${messageOf(error)}`);
    }
  }

  get hasServedDisks(): boolean {
    return this.disks instanceof ServedDisks;
  }

  /** For faults that need the ability `fileCalls`. */
  get servedDisks(): ServedDisks {
    if (this.disks instanceof ServedDisks) return this.disks;
    throw new Error("a fault needs the ability fileCalls, which the plan did not announce");
  }

  failpointUrlOf = (name: string): string => `http://${this.#failpointAddresses.get(name)}/`;
  launcherOf = (name: string): Launcher => this.#launchers.get(name) ?? this.setup.launcher;

  /**
   * Does nothing if the member runs.
   *
   * @param launcher from now on; default: the one that started it last
   * @param flags for this start only
   */
  startMember(name: string, launcher = this.launcherOf(name), flags: readonly string[] = []): Promise<void> {
    this.#launchers.set(name, launcher);
    return this.#inTurn([name], async () => {
      if (this.stateOf(name) === "down" && !this.#isClosed) await this.#start(name, launcher, flags);
    });
  }

  async #launchAll(name: string, commands: readonly [Command, ...Command[]], env: Environment): Promise<void> {
    const output = this.#outputOf(name);
    await output?.begin([...commands.flatMap(({ args }) => args), ...Object.entries(env).map((it) => it.join("="))]);
    const startOf = (command: Command): CommandStart => {
      const start = { ...command, env, mayLeaveGroup: this.setup.mayLeaveGroup, logFile: this.logFileOf(name) };
      return output?.add(start) ?? start;
    };
    this.#timesOf(name).started();
    this.#emptyDisks.delete(name);
    try {
      await this.launch(name, {
        ...startOf(commands[0]),
        others: commands.slice(1).map(startOf),
        onGone: (ends) => this.#noteEnds(name, commands, ends),
      });
    } catch (error) {
      await output?.end();
      throw error;
    }
  }

  #outputOf(name: string): NodeOutput | undefined {
    const { output: setup } = this.setup;
    if (setup !== undefined && !this.#outputs.has(name)) {
      const paths = { dataDir: this.addressOf(name).dataDir, scratch: this.directory, logFile: this.logFileOf(name) };
      this.#outputs.set(
        name,
        new NodeOutput({
          ...setup,
          ...paths,
          name,
          meter: this.watch?.budgets.meterOf(name),
          pids: () => this.pidsOf(name),
        }),
      );
    }
    return this.#outputs.get(name);
  }

  async #start(name: string, launcher: Launcher, flags: readonly string[]): Promise<void> {
    const member = this.addressOf(name);
    const planned = this.#options.planned.find((candidate) => candidate.name === name);
    if (planned === undefined) throw new Error(`no planned member ${name}`);
    if (!existsSync(member.dataDir)) {
      await this.disks.access(name, async () => mkdirSync(member.dataDir, { recursive: true, mode: 0o700 }));
    }
    if (this.#options.machine?.needs.has("diskDamage") && !existsSync(this.#originalOf(name))) {
      await this.disks.access(name, async () => copyFiles({ from: member.dataDir, to: this.#originalOf(name) }));
    }
    const among = this.#joinedAmong.get(name);
    const initial = this.#options.planned.flatMap((other) => (other.joins === true ? [] : other.name));
    const cluster = among === undefined ? this.clusterOf(initial, "new") : this.clusterOf(among, "existing");
    const { notes, env, command, args, others = [] } = await launcher({ ...planned, ...member }, cluster);
    for (const note of notes) this.#options.onSetting?.(note);
    await this.disks.beforeStart(name);
    await this.#launchAll(name, [{ command, args: [...args, ...flags] }, ...others], {
      ...env,
      ...this.points.environmentOf(name),
      ...this.clocks.environmentOf(name),
      [failpointVariable]: this.#failpointAddresses.get(name),
      ...(planned.etcdVerify && { ETCD_VERIFY: planned.etcdVerify }),
    }).catch((error: unknown) => {
      throw new ClusterError(`${name} cannot be started: ${messageOf(error)}`);
    });
    await this.setup.untilStarted?.(name);
  }

  override kill(name: string): Promise<void> {
    return this.#inTurn([name], () => this.#kill(name));
  }

  async #kill(name: string): Promise<void> {
    await Promise.all([super.kill(name), this.#disks?.afterKill(name)]);
  }

  /** The member must be running or paused. Returns undefined if it had to be killed after that time. */
  async shutDown(name: string, withinMs: number): Promise<End | undefined> {
    const isInTime = await this.stop(name, withinMs);
    return isInTime ? this.endsOf(name)[0] : undefined;
  }

  /**
   * Kills the members at the same moment, while syncs are in progress, and removes what no sync had covered.
   *
   * @returns the loss of each member, as a phrase
   */
  losePower(names: readonly string[], kind?: LossKind): Promise<readonly string[]> {
    return this.#inTurn(names, async () => {
      const random = this.nextRandom();
      await Promise.all(names.map((name) => this.disks.holdSyncs(name)));
      await pause(random.below(lastSyncMsMax + 1));
      await Promise.all(names.map((name) => this.#kill(name)));
      return Promise.all(names.map((name) => this.disks.losePower(name, random.fork(name), kind)));
    });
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

  /** Kills the member, and lets `damage` work on its files. */
  damageFiles(name: string, damage: (files: DataFiles, random: Random) => FaultResult): Promise<FaultResult> {
    return this.changeFiles(name, { kills: true }, (directory) => {
      const result = damage(memberFilesOf({ directory, original: this.#originalOf(name) }), this.#options.random);
      this.#timesOf(name).isDamaged ||= result.skipped !== true;
      return result;
    });
  }

  /** The copy of the member's directory from before its first start. Only a plan that damages files has one. */
  #originalOf = (name: string): string => join(this.directory, "originals", name);

  /**
   * Copies the member's disk. A running process is stopped while its files are copied, so that the copy is consistent.
   * Copies must not block: the clients run in this thread.
   */
  copyDisk(name: string, label: string): Promise<void> {
    return this.changeFiles(name, { kills: false }, async (dataDir) => {
      const path = join(this.directory, "copies", `${this.#copies.size}`);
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
    });
  }

  override async close(): Promise<void> {
    this.#isClosed = true;
    // A copy in progress would create its directory again. Its fault reports its error.
    await this.#inTurn(this.names, () => Promise.all(this.names.map((name) => this.#kill(name))));
    try {
      await this.watch?.close();
    } finally {
      await this.#disks?.close();
      await super.close();
    }
  }

  /** Returns a separate random stream for each fault, so that one fault does not change the others. */
  nextRandom(): Random {
    this.#randomFaults += 1;
    return this.#options.random.fork(`fault/${this.#randomFaults}`);
  }

  /** Begins the work when all earlier work on these members has ended. */
  #inTurn<Result>(names: readonly string[], work: () => Promise<Result>): Promise<Result> {
    const turn = Promise.allSettled(names.map((name) => this.#turns.get(name))).then(work);
    for (const name of names) this.#turns.set(name, turn);
    return turn;
  }
}

function linksOf(
  { directPorts }: MemberSetup,
  { machine, random, planned }: ClusterOptions,
  directory: string,
): ProxyLinks {
  const own = random.fork("links");
  if (machine?.network !== "netns")
    return new ProxyLinks({ random: own, isDirect: planned.length === 1 || directPorts !== undefined });
  return new NamespaceLinks({
    directory: join(directory, "networks"),
    capabilities: machine.capabilities,
    peerPorts: directPorts,
    random: own,
  });
}
