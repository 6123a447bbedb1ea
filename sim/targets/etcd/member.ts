/*
 * A node that runs etcd: its flags, and what its log tells about it.
 */

import { assert, type MemberId, memberIdOf } from "../../../core/index.ts";
import type { PlannedMember } from "../../../scenarios/plan/plan.ts";
import { logMessageOf } from "../../../scenarios/run/logs/crash-log.ts";
import { type Work, within } from "../../../scenarios/run/work.ts";
import {
  logMomentNames,
  momentFinder,
  rolesIn,
  showsCopy,
  showsServing,
} from "../../../scenarios/targets/etcd/member-log.ts";
import type { MemberSettings } from "../../../scenarios/targets/etcd/member-settings.ts";
import { homePath } from "../../linux/kernel/system-files.ts";
import { ipText } from "../../machine/net/network.ts";
import type { GuestExit, GuestProcess, Launch } from "../../machine/process.ts";
import { GuestNode } from "../../world/node.ts";
import { empty } from "../../world/node-files.ts";
import type { LogLine, Stage } from "../../world/stage.ts";
import { setUpMachine } from "../store/first-start.ts";
import { clientPort, ipOf, peerPort } from "./addresses.ts";
import { buildOf } from "./builds.ts";
import { type EtcdProgram, programOf } from "./etcd-program.ts";
import { readGauges } from "./gauges.ts";
import { startTool } from "./launch/own-member.ts";
import { hasUsers, storeKey, userFlags } from "./users.ts";

export interface MemberObserver {
  started(member: EtcdMember): void;
  line(member: EtcdMember, line: string): void;
}

/** The steps of a member that often explain a failure. */
const notableMessage = /snapshot|compact|defrag|consistent index/i;
const toolMs = 60_000;

export class EtcdMember extends GuestNode {
  program: EtcdProgram;
  /** The members with which its first process starts. */
  initialCluster: readonly EtcdMember[] = [];
  loggedId: MemberId | undefined;
  /** Its files are a restored backup, and it has not said so yet. */
  hasUnnoticedCopy = false;
  readonly #observer: MemberObserver;
  readonly #finders = logMomentNames.map((moment) => ({ moment, showsMoment: momentFinder(moment) }));
  #servingProcess: GuestProcess | undefined;
  #flagsOfStart: readonly string[] = [];

  constructor(stage: Stage, planned: PlannedMember, observer: MemberObserver) {
    const ip = ipOf(stage.plan.members.indexOf(planned));
    // The site of a native thread is a system call, which belongs to no package.
    const stallsThreads = buildOf(stage.plan, planned).native !== undefined;
    super(stage, planned, { ip, isOwn: (name) => stallsThreads || name.startsWith("go.etcd.io/") });
    this.#observer = observer;
    this.program = programOf(buildOf(stage.plan, planned));
    // A native guest cannot create its data directory in the root.
    if (this.program.build.native !== undefined) setUpMachine(this.machine, []);
    if (hasUsers(stage.plan)) storeKey(this.machine.disk.tree);
  }

  get peerUrl(): string {
    return `http://${ipText(this.machine.ip)}:${peerPort}`;
  }

  get settings(): MemberSettings {
    return this.program.settingsOf(this.planned);
  }

  get isServing(): boolean {
    return this.process !== undefined && this.process === this.#servingProcess;
  }

  override start(): void {
    super.start();
    this.#observer.started(this);
  }

  /** @param flags for this start only */
  startWith(flags: readonly string[]): void {
    this.#flagsOfStart = flags;
    this.start();
    this.#flagsOfStart = [];
  }

  /** Kills it, and empties its data directory. */
  wipe(): void {
    const { tree } = this.machine.disk;
    const data = tree.root.entries.get(homePath.slice(1));
    assert(data?.type === "directory", "a native member has its data directory from the start");
    this.kill({ powerLoss: false });
    this.hasUnnoticedCopy = false;
    empty(tree, data);
    tree.syncAll();
  }

  /** Runs Faultline's `etcdutl` on its machine, while it is down. Returns the output of a tool that has failed. */
  *runTool(words: readonly string[]): Work<string | undefined> {
    const { timeline, random, giveUp } = this.stage;
    const lines: string[] = [];
    const exit = yield* within<GuestExit>(timeline.later, toolMs, (done) => {
      // As the process of this node, it ends with the world.
      const tool = startTool(words, {
        ...{ machine: this.machine, random: random.fork(`tool/${this.name}`), giveUp },
        onLine: (line) => lines.push(line),
        onExit: (ended) => timeline.later(0, () => done(ended)),
      });
      this.process = tool;
      return () => tool.kill(false);
    });
    this.process = undefined;
    if (exit === undefined) lines.push(`etcdutl did not end within ${toolMs} ms`);
    return exit?.code === 0 ? undefined : lines.join("\n");
  }

  override readGauges(onGauge: (name: string, count: number) => void): void {
    readGauges(this.machine, onGauge);
  }

  protected launch(options: Launch): GuestProcess {
    const { plan, giveUp } = this.stage;
    const flags = [
      ...this.#placeFlags(),
      ...this.settings.flags,
      ...(hasUsers(plan) ? userFlags : []),
      ...this.#flagsOfStart,
    ];
    const { etcdVerify } = this.planned;
    const variables = new Map(etcdVerify === undefined ? [] : [["ETCD_VERIFY", etcdVerify]]);
    const seed = plan.seed + plan.members.indexOf(this.planned);
    return this.program.launcher.start({ flags, variables, seed }, { ...options, giveUp });
  }

  protected read(line: string): void {
    this.stage.log(this.name, logLineOf(line));
    this.#observer.line(this, line);
    if (this.hasUnnoticedCopy) this.#expectCopy(line);
    if (showsServing(line)) this.#servingProcess = this.process;
    for (const { memberId, belief } of rolesIn(line)) {
      this.loggedId = memberIdOf(memberId);
      this.believe(belief);
    }
    for (const { moment, showsMoment } of this.#finders) if (showsMoment(line)) this.stage.notice(this.name, moment);
  }

  /** While its peers run, they repair a member that trusts an old copy. So no client would notice that mistake. */
  #expectCopy(line: string): void {
    this.hasUnnoticedCopy = !showsCopy(line) && !showsServing(line);
    if (!showsServing(line)) return;
    const text = `${this.name} serves clients from a restored copy of its data directory, and has not noticed that`;
    this.stage.logs.note({ rule: "copy-unnoticed", text, calls: [], watches: [], member: this.name });
  }

  #placeFlags(): readonly string[] {
    const clientUrl = `http://${ipText(this.machine.ip)}:${clientPort}`;
    return Object.entries({
      name: this.name,
      "data-dir": homePath,
      "listen-client-urls": clientUrl,
      "advertise-client-urls": clientUrl,
      "listen-peer-urls": this.peerUrl,
      "initial-advertise-peer-urls": this.peerUrl,
      "initial-cluster": this.initialCluster.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(","),
      "initial-cluster-state": this.joins ? "existing" : "new",
    }).map(([name, value]) => `--${name}=${value}`);
  }
}

function logLineOf(text: string): LogLine {
  const describe = () => {
    const label = logMessageOf(text);
    return {
      label,
      isNotable: text.includes('"caller":"') && notableMessage.test(label) && !label.startsWith("starting"),
    };
  };
  return { text, describe };
}
