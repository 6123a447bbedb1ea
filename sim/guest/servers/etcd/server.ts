/*
 * Describes stock etcd to the world: its members, its clients, and the errors in its logs that a member survives.
 */
import { type CheckResult, resultOf, type Violation } from "../../../../scenarios/check/verdict.ts";
import { shortened } from "../../../../scenarios/drive/crash-log.ts";
import { GrpcClient, type GrpcClientOptions } from "../../../../scenarios/drive/grpc-client.ts";
import type { Untested } from "../../../../scenarios/findings/untested.ts";
import { alarmingLines, removedPeerIn } from "../../../../scenarios/server/etcd/member-log.ts";
import type { EtcdOperator } from "../../../../scenarios/server/etcd/operator.ts";
import { ipText } from "../../machine/network.ts";
import type { GuestNode } from "../../world/node.ts";
import type { BesideLoad, MakeFault, Server, ServerKind } from "../../world/server.ts";
import type { Exit, Stage } from "../../world/stage.ts";
import type { Decoder } from "../../world/trace-recorder.ts";
import { clientPort, peerPort } from "./addresses.ts";
import { targetNameOf, testedOf } from "./builds.ts";
import { dialOf } from "./dial.ts";
import { beginExercises, untestedExercises } from "./exercises.ts";
import { EtcdMember } from "./member.ts";
import { operatorOf } from "./operator.ts";
import { messagesOf } from "./peer-streams.ts";
import { isRoutine, raftMessageLabel } from "./raft-message.ts";
import { hasUsers, UserClient } from "./users.ts";

export const etcd: ServerKind<EtcdServer> = { name: "etcd", create: (stage) => new EtcdServer(stage) };

/** Several elections, with the longest timeouts that plans have. */
const startsWithinMs = 120_000;

export class EtcdServer implements Server {
  readonly nodes: readonly EtcdMember[];
  readonly finalReads = {};
  readonly operator: EtcdOperator;
  readonly #stage: Stage;
  /** By user, one for each member. */
  readonly #clients = new Map<string | undefined, readonly GrpcClient[]>();
  /** The first violation of each member and rule. */
  readonly #alarms = new Map<string, Violation>();
  /** Undefined until the history begins. */
  #recordedSettings: Set<string> | undefined;
  #exercises: BesideLoad | undefined;

  constructor(stage: Stage) {
    const observer = { started: this.#recordSettings, line: this.#read };
    this.#stage = stage;
    this.nodes = stage.plan.members.map((planned) => new EtcdMember(stage, planned, observer));
    this.operator = operatorOf(stage, this.nodes, this.clientsOf(undefined));
  }

  get origin(): Server["origin"] {
    const { plan } = this.#stage;
    return { target: targetNameOf(plan), tested: testedOf(plan), startRevision: 1 };
  }

  start(onServing: () => void): void {
    const { timeline, giveUp } = this.#stage;
    const initial = this.nodes.filter(({ membership }) => membership === "now");
    for (const member of initial) member.initialCluster = initial;
    for (const member of initial) member.start();
    const decide = (isServing: boolean): void => {
      if (isServing) onServing();
      else if (timeline.nowMs < startsWithinMs) timeline.later(10, () => this.allServe(decide));
      else giveUp(`the cluster does not serve within ${startsWithinMs} virtual ms`);
    };
    this.allServe(decide);
  }

  begin(): void {
    this.#recordedSettings = new Set();
    for (const member of this.nodes) this.#recordSettings(member);
  }

  besideLoad(makeFault: MakeFault, repetition: number): BesideLoad | undefined {
    const exercises = beginExercises(this.#stage, this, makeFault, repetition);
    this.#exercises ??= exercises;
    return exercises;
  }

  get untested(): readonly Untested[] {
    return [...untestedExercises(this.#stage.plan), ...(this.#exercises?.untested ?? [])];
  }

  /** In a plan with users, a caller without a name is root. */
  clientsOf(user = hasUsers(this.#stage.plan) ? "root" : undefined): readonly GrpcClient[] {
    const clientOf = (member: EtcdMember): GrpcClient => {
      const options = this.connectionTo(member);
      return user === undefined ? new GrpcClient(options) : new UserClient(user, options);
    };
    const clients = this.#clients.get(user) ?? this.nodes.map(clientOf);
    this.#clients.set(user, clients);
    return clients;
  }

  /** The options of a connection to the member's client port. */
  connectionTo({ name, machine }: EtcdMember): GrpcClientOptions {
    return {
      scheme: "http",
      authority: `${ipText(machine.ip)}:${clientPort}`,
      dial: dialOf(this.#stage, machine.ip),
      later: this.#stage.timeline.later,
      onMalformed: (problem) => this.#noteAlarm(name, "response-malformed", `${name}: ${problem}`),
    };
  }

  allServe(answer: (isServing: boolean) => void): void {
    answer(this.nodes.every((member) => member.isServing || !member.isRunning));
  }

  handlesExit(node: GuestNode, { reason }: Exit): boolean {
    return reason === "removal" || (reason === "prematureJoin" && this.operator.repeatJoin(node.name));
  }

  checks(): readonly CheckResult[] {
    const quiet = "no member logged a panic or a rejected frame, or sent a malformed response";
    return [
      resultOf("member-logs", [...this.#alarms.values()], this.nodes.length, quiet),
      ...(this.#exercises?.checks() ?? []),
    ];
  }

  decoderOf(port: number): Decoder | undefined {
    return port === peerPort ? raftMessagesOf : undefined;
  }

  /** Records each setting or flag that a release does not take as given, once. Another release may lack other flags. */
  readonly #recordSettings = ({ settings, program: { build } }: EtcdMember): void => {
    const recorded = this.#recordedSettings;
    if (recorded === undefined) return;
    const events = [
      ...settings.lacking.map(
        (detail) => ({ type: "fault", fault: "setting", members: [], result: "skipped", detail }) as const,
      ),
      ...settings.changed.map((flag) => ({ type: "flag", ...flag, program: `etcd ${build.version}` }) as const),
    ];
    for (const event of events) {
      const key = JSON.stringify(event);
      if (!recorded.has(key)) this.#stage.record({ ...event, atMs: this.#stage.nowMs() });
      recorded.add(key);
    }
  };

  readonly #read = ({ name }: EtcdMember, line: string): void => {
    for (const { rule, pattern } of alarmingLines) {
      if (pattern.test(line)) this.#noteAlarm(name, rule, `${name} logged ${shortened(line)}`);
    }
    const removedUrl = removedPeerIn(line);
    if (removedUrl === undefined) return;
    for (const member of this.nodes) member.isRemoved ||= member.peerUrl === removedUrl;
  };

  #noteAlarm(member: string, rule: string, text: string): void {
    const key = `${member} ${rule}`;
    if (!this.#alarms.has(key)) this.#alarms.set(key, { rule, text, calls: [], watches: [], member });
  }
}

const raftMessagesOf: Decoder = ({ request, response }) =>
  [...messagesOf({ request: Buffer.concat(request), response: Buffer.concat(response) })].map(
    ({ direction, end, message }) => ({
      direction,
      end,
      label: raftMessageLabel(message),
      isRoutine: isRoutine(message),
    }),
  );
