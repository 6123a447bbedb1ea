/*
 * Runs a plan on stock etcd members in virtual time, and records its history.
 */
import { CallFaults } from "../../../scenarios/disk/call-faults.ts";
import { DiskUses } from "../../../scenarios/disk/disk-use.ts";
import { GrpcClient, type GrpcClientOptions } from "../../../scenarios/drive/grpc-client.ts";
import { crashReasonIn } from "../../../scenarios/drive/member-log.ts";
import { type PlanOutcome, PlanRunner } from "../../../scenarios/drive/plan-runner.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { Recorder } from "../../../scenarios/session/recorder.ts";
import { SimRandom } from "../../random.ts";
import { ipText, Network } from "../host/network.ts";
import type { Address } from "../host/socket.ts";
import { Timeline } from "../host/timeline.ts";
import { buildOf, targetNameOf, testedOf } from "../servers/etcd/builds.ts";
import { dialOf } from "../servers/etcd/dial.ts";
import { programOf } from "../servers/etcd/etcd-program.ts";
import { Operator } from "../servers/etcd/operator.ts";
import { hasUsers, UserClient } from "../servers/etcd/users.ts";
import { Faults } from "./faults.ts";
import { settingsOf } from "./links.ts";
import { LogReader, removedPeerIn } from "./log-reader.ts";
import { EtcdMember, type Exit } from "./node.ts";
import { clientPort, peerPort, type Stage } from "./stage.ts";
import { TraceRecorder } from "./trace-recorder.ts";
import type { Watched } from "./watchdog.ts";

/** Several elections, with the longest timeouts that plans have. */
const startsWithinMs = 120_000;
const clientLink = settingsOf({ minDelayMs: 0, maxDelayMs: 0, lossPpm: 0, duplicatePpm: 0, reorderPpm: 0 });

export class EtcdWorld implements Watched {
  readonly plan: Plan;
  readonly timeline = new Timeline();
  readonly recorder: Recorder;
  readonly members: readonly EtcdMember[];
  readonly faults: Faults;
  readonly logs: LogReader;
  /** Only if the run is recorded. */
  readonly trace: TraceRecorder | undefined;
  /** Undefined until the run has ended. */
  outcome: PlanOutcome | undefined;
  /** Why the run cannot give a verdict. */
  obstacle: string | undefined;
  /** Of all members together. */
  installedSnapshots = 0;
  readonly #stage: Stage;
  /** By user, one for each member. */
  readonly #clients = new Map<string | undefined, readonly GrpcClient[]>();
  readonly #operator: Operator;
  readonly #untilMs: number;
  readonly #recordedSettings = new Set<string>();
  #isStopped = false;
  #runner: PlanRunner | undefined;
  /** The time of the timeline at which the history begins. */
  #zeroMs: number | undefined;

  constructor(plan: Plan, { isRecorded, untilMs }: { readonly isRecorded: boolean; readonly untilMs: number }) {
    const { timeline, nowMs } = this;
    this.plan = plan;
    this.#untilMs = untilMs;
    this.recorder = new Recorder({ plan });
    const historyLength = (): number => this.recorder.history.length;
    this.trace = isRecorded ? new TraceRecorder(() => ({ atMs: nowMs(), historyLength: historyLength() })) : undefined;
    this.logs = new LogReader(nowMs, this.trace);
    const random = new SimRandom(plan.seed).fork("etcd");
    const network = new Network({ timeline, random: random.fork("links"), settings: clientLink, tapsOf: this.#tapsOf });
    const diskUses = new DiskUses();
    const diskFaults = new CallFaults(
      timeline.later,
      (id, member) => this.faults.noticeTrap(id, member),
      (member, what) => diskUses.note(member, what, timeline.nowMs),
    );
    const stage: Stage = { plan, random, timeline, network, diskFaults, diskUses, nowMs, record: this.#record };
    this.members = plan.members.map(
      (planned) =>
        new EtcdMember(stage, planned, programOf(buildOf(plan, planned)), {
          started: (member) => this.#recordSettings(member),
          line: (member, line) => this.#read(member, line),
          moment: (member, moment) => {
            if (moment === "snapshotInstalled") this.installedSnapshots += 1;
            this.faults.notice(member, moment);
          },
          exited: (member, exit) => this.#handleExit(member, exit),
        }),
    );
    this.#stage = stage;
    this.#operator = new Operator(stage, this.members, this.#clientsOf(undefined));
    this.faults = new Faults(stage, this.members, this.#operator);
  }

  /** The time of the history. It is 0 while the cluster starts. */
  readonly nowMs = (): number =>
    Math.round((this.timeline.nowMs - (this.#zeroMs ?? this.timeline.nowMs)) * 1_000) / 1_000;

  step(): boolean {
    const isOver = this.outcome !== undefined || this.obstacle !== undefined || this.#isStopped;
    return !isOver && this.timeline.step();
  }

  interrupted(): string | undefined {
    const member = this.members.find(({ process }) => process?.isRunning);
    return member && [`${member.name}:`, ...(member.process?.stacks() ?? [])].join("\n");
  }

  /** @param onServing runs in place of the plan when all members serve. It calls `run` later */
  start(onServing = (): void => this.run(this.plan)): void {
    const initial = this.members.filter(({ membership }) => membership === "now");
    for (const member of initial) member.initialCluster = initial;
    for (const member of initial) member.start();
    const awaitServing = (): void => {
      if (this.#allServe()) {
        this.#begin(initial);
        onServing();
      } else if (this.timeline.nowMs < startsWithinMs) this.timeline.later(10, awaitServing);
      else this.obstacle = `the cluster does not serve within ${startsWithinMs} virtual ms`;
    };
    awaitServing();
  }

  /** The options of a connection to the member's client port. */
  connectionTo({ name, machine }: EtcdMember): GrpcClientOptions {
    return {
      scheme: "http",
      authority: `${ipText(machine.ip)}:${clientPort}`,
      dial: dialOf(this.#stage, machine.ip),
      later: this.timeline.later,
      onMalformed: (problem) => this.logs.noteMalformed(name, problem),
    };
  }

  /** Frees the instances of the members for the next run. */
  close(): void {
    for (const { process } of this.members) process?.kill(true);
  }

  #begin(initial: readonly EtcdMember[]): void {
    const { plan, recorder, members } = this;
    const names = members.map(({ name }) => name);
    this.#zeroMs = this.timeline.nowMs;
    const origin = { scenario: plan.scenario, seed: plan.seed, target: targetNameOf(plan), tested: testedOf(plan) };
    recorder.record({ type: "meta", format: 1, world: "sim", ...origin, members: names, startRevision: 1 });
    for (const { name: member, belief } of initial) {
      recorder.record({ type: "life", atMs: 0, member, event: "started", detail: "serves clients" });
      if (belief !== undefined) recorder.record({ type: "role", atMs: 0, member, ...belief });
    }
    for (const member of members) this.#recordSettings(member);
  }

  /** Runs the clients and faults of a plan, and the final reads. */
  run(plan: Plan): void {
    const { recorder, members, nowMs, faults } = this;
    const names = members.map(({ name }) => name);
    this.#runner = new PlanRunner({
      ...{ plan, recorder, members: names, nowMs, later: this.timeline.later },
      clientsOf: ({ user }) => this.#clientsOf(user),
      // The end of a member is a violation already, and its final reads would only delay the verdict.
      servesClients: (position) => {
        const member = members[position];
        return member?.membership === "now" && !member.isLearner && !this.#isGone(member);
      },
      makeFault: faults.make,
      skipFault: faults.skip,
      allServe: (answer) => answer(this.#allServe()),
      ended: (outcome) => {
        this.outcome = outcome;
        faults.conclude(recorder.history);
      },
    });
    this.#runner.begin();
    if (!Number.isFinite(this.#untilMs)) return;
    this.timeline.later(this.#untilMs, () => {
      this.#isStopped = true;
    });
  }

  /** Records each setting or flag that a release does not take as given, once. Another release may lack other flags. */
  #recordSettings({ settings, program: { build } }: EtcdMember): void {
    if (this.#zeroMs === undefined) return;
    const events = [
      ...settings.lacking.map(
        (detail) => ({ type: "fault", fault: "setting", members: [], result: "skipped", detail }) as const,
      ),
      ...settings.changed.map((flag) => ({ type: "flag", ...flag, program: `etcd ${build.version}` }) as const),
    ];
    for (const event of events) {
      const key = JSON.stringify(event);
      if (!this.#recordedSettings.has(key)) this.recorder.record({ ...event, atMs: this.nowMs() });
      this.#recordedSettings.add(key);
    }
  }

  #read({ name }: EtcdMember, line: string): void {
    this.logs.read(name, line);
    const removedUrl = removedPeerIn(line);
    if (removedUrl === undefined) return;
    for (const member of this.members) member.isRemoved ||= member.peerUrl === removedUrl;
  }

  #handleExit(member: EtcdMember, exit: Exit): void {
    const { reason, wasAsked, lines } = exit;
    const limit = this.logs.limitOf(member.name, exit);
    if (limit !== undefined) this.obstacle = limit;
    else if (reason === "disk") this.faults.noticeLateEnd(member);
    else if (reason === "removal" || (reason === "prematureJoin" && this.#operator.repeatJoin(member))) return;
    // The fault that has asked it to end checks how it ends.
    else if (wasAsked) return;
    else if (this.#zeroMs !== undefined) this.logs.noteCrash(member.name, exit);
    else this.obstacle = `${member.name} does not start: ${crashReasonIn(lines) ?? "its log is empty"}`;
  }

  #isGone(member: EtcdMember): boolean {
    return member.process === undefined && (member.isRemoved || this.logs.hasCrashed(member.name));
  }

  #allServe(): boolean {
    return this.members.every((member) => member.isServing || !member.isRunning);
  }

  /** In a plan with users, a caller without a name is root. */
  #clientsOf(user = hasUsers(this.plan) ? "root" : undefined): readonly GrpcClient[] {
    const clientOf = (member: EtcdMember): GrpcClient => {
      const options = this.connectionTo(member);
      return user === undefined ? new GrpcClient(options) : new UserClient(user, options);
    };
    const clients = this.#clients.get(user) ?? this.members.map(clientOf);
    this.#clients.set(user, clients);
    return clients;
  }

  /** Events before the history's beginning are dropped. */
  readonly #record = (event: HistoryEvent): void => {
    if (this.#zeroMs !== undefined) this.recorder.record(event);
  };

  readonly #tapsOf = (client: Address, server: Address) => {
    const [from, to] = [client, server].map(({ ip }) => this.members.find(({ machine }) => machine.ip === ip));
    return server.port === peerPort && from && to ? this.trace?.tapsOf(from.name, to.name) : undefined;
  };
}
