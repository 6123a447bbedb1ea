/*
 * Describes etcd, or Faultline's member, to the world: its members, its clients, and the errors that they log.
 */

import { memberIdOf } from "../../../core/index.ts";
import { buildsIn } from "../../../scenarios/plan/plan.ts";
import type { AuditedServer } from "../../../scenarios/run/audited.ts";
import { GrpcClient, type GrpcClientOptions } from "../../../scenarios/run/clients/grpc-client.ts";
import type { BesideLoad, MakeFault } from "../../../scenarios/run/server.ts";
import { ready, sleep, type Work } from "../../../scenarios/run/work.ts";
import { auditedEtcdOf } from "../../../scenarios/targets/etcd/audited.ts";
import { LostDisks, mayHaveLostState } from "../../../scenarios/targets/etcd/lost-disks.ts";
import { alarmIn, removedPeerIn } from "../../../scenarios/targets/etcd/member-log.ts";
import type { EtcdOperator } from "../../../scenarios/targets/etcd/operator.ts";
import type { Untested } from "../../../scenarios/verdict/untested.ts";
import { ipText } from "../../machine/net/network.ts";
import type { GuestServer, ServerKind } from "../../world/server.ts";
import type { Stage } from "../../world/stage.ts";
import type { Decoder } from "../../world/trace-recorder.ts";
import { clientPort, peerPort } from "./addresses.ts";
import { areOwn, targetNameOf, testedOf } from "./builds.ts";
import { dialOf } from "./dial.ts";
import { disksOf } from "./disks.ts";
import { beginExercises, untestedExercises } from "./exercises.ts";
import { EtcdMember } from "./member.ts";
import { operatorOf } from "./operator.ts";
import { messagesOf } from "./peer-streams.ts";
import { isRoutine, raftMessageLabel } from "./raft-message.ts";
import { hasUsers, UserClient } from "./users.ts";

export const etcd: ServerKind<EtcdServer> = { name: "etcd", create: (stage) => new EtcdServer(stage) };

/** Several elections, with the longest timeouts that plans have. */
const startsWithinMs = 120_000;

export class EtcdServer implements GuestServer {
  /** A search gives etcd far more load than a store, and a user cannot raise its budgets. */
  readonly budgetTerms = { stated: { events: 1_250_000, outputMb: 64, diskMb: 2_000, residentMb: 2_000 } };
  readonly nodes: readonly EtcdMember[];
  readonly names: readonly string[];
  readonly operator: EtcdOperator;
  readonly audited: AuditedServer;
  readonly isOwnMember: boolean;
  readonly lostDisks: LostDisks | undefined;
  readonly #stage: Stage;
  /** By user, one for each member. */
  readonly #clients = new Map<string | undefined, readonly GrpcClient[]>();
  /** Undefined until the history begins. */
  #recordedSettings: Set<string> | undefined;

  constructor(stage: Stage) {
    const observer = { started: this.#recordSettings, line: this.#read };
    this.#stage = stage;
    this.isOwnMember = areOwn(buildsIn(stage.plan));
    this.nodes = stage.plan.members.map((planned) => new EtcdMember(stage, planned, observer));
    this.names = this.nodes.map(({ name }) => name);
    this.operator = operatorOf(stage, this.nodes, this.clientsOf(undefined));
    this.lostDisks = this.isOwnMember ? new LostDisks(disksOf(stage, this.nodes), this.operator) : undefined;
    this.audited = auditedEtcdOf({
      ...{ planned: stage.plan.members, clients: this.clientsOf(), later: stage.timeline.later },
      isVoter: (position) => this.servesClients(position),
      whyNotReady: (position) => ready(this.nodes[position]?.isServing ? undefined : "it does not serve clients"),
      leader: () => {
        const position = this.nodes.findIndex(({ isRunning, belief }) => isRunning && belief?.role === "leader");
        return ready(position < 0 ? undefined : position);
      },
    });
  }

  get origin(): GuestServer["origin"] {
    const { plan } = this.#stage;
    return { target: targetNameOf(buildsIn(plan)), tested: testedOf(plan), startRevision: 1 };
  }

  *start(): Work<string | undefined> {
    const { timeline } = this.#stage;
    const initial = this.nodes.filter(({ membership }) => membership === "now");
    for (const member of initial) member.initialCluster = initial;
    for (const member of initial) member.start();
    for (; !(yield* this.allServe()); yield* sleep(timeline.later, 10)) {
      if (timeline.nowMs < startsWithinMs) continue;
      const refusals = new Set(initial.flatMap((member) => member.reportRefusals()));
      return [`the cluster does not serve within ${startsWithinMs} virtual ms`, ...refusals].join("\n");
    }
    return undefined;
  }

  begin(): void {
    this.#recordedSettings = new Set();
    for (const member of this.nodes) this.#recordSettings(member);
  }

  besideLoad(makeFault: MakeFault, repetition: number): BesideLoad | undefined {
    return beginExercises(this.#stage, this, makeFault, repetition);
  }

  get untested(): readonly Untested[] {
    return untestedExercises(this.#stage.plan);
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
      onMalformed: (problem) =>
        this.#stage.logs.note({
          rule: "response-malformed",
          text: `${name}: ${problem}`,
          calls: [],
          watches: [],
          member: name,
        }),
    };
  }

  allServe(): Work<boolean> {
    return ready(this.nodes.every((member) => member.isServing || !member.isRunning));
  }

  /** A member ends when it learns of its removal, which can be before the operator knows the outcome. */
  servesClients(position: number): boolean {
    const node = this.nodes[position];
    return node?.membership === "now" && !node.isLearner && !(node.isRemoved && node.process === undefined);
  }

  decoderOf(port: number): Decoder | undefined {
    return port === peerPort && !this.isOwnMember ? raftMessagesOf : undefined;
  }

  /** Records each setting or flag that a release does not take as given, once. Another release may lack other flags. */
  readonly #recordSettings = ({ settings, program: { title } }: EtcdMember): void => {
    const recorded = this.#recordedSettings;
    if (recorded === undefined) return;
    const events = [
      ...settings.lacking.map(
        (detail) => ({ type: "fault", fault: "setting", members: [], result: "skipped", detail }) as const,
      ),
      ...settings.changed.map((flag) => ({ type: "flag", ...flag, program: title }) as const),
    ];
    for (const event of events) {
      const key = JSON.stringify(event);
      if (!recorded.has(key)) this.#stage.record({ ...event, atMs: this.#stage.nowMs() });
      recorded.add(key);
    }
  };

  readonly #read = ({ name }: EtcdMember, line: string): void => {
    const { plan, nowMs } = this.#stage;
    const alarm = alarmIn(name, line, () => mayHaveLostState(plan.members, this.lostDisks, nowMs()));
    if (alarm !== undefined) this.#stage.logs.note(alarm);
    const removed = removedPeerIn(line);
    // A member that replays its log reports the removal again, when a replacement may have that address.
    if (removed === undefined || this.operator.hasRemoved(memberIdOf(removed.memberId))) return;
    for (const member of this.nodes) member.isRemoved ||= member.peerUrl === removed.peerUrl;
  };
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
