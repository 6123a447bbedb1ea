/*
 * A simulated Faultline cluster as a target: simulated machines, clocks, disks and links, and the same call bridge,
 * lock service and election service as in the real process. Before it delivers an answer, all members have applied all
 * committed entries, so that the next request can go to any member.
 */

import { CallBridge, type CallStatus, credentialOf } from "../../../../chaos/member/calls/call-bridge.ts";
import type { CallTarget } from "../../../../chaos/member/calls/call-router.ts";
import { CallRouter } from "../../../../chaos/member/calls/call-router.ts";
import type { UntimedInput } from "../../../../chaos/member/loop.ts";
import { electionService } from "../../../../chaos/member/services/election.ts";
import { lockService } from "../../../../chaos/member/services/lock.ts";
import {
  clusterIdOf,
  defaultMemberConfig,
  type Input,
  type Member,
  type MemberConfig,
  type MemberRecord,
  memberIdOf,
  type PeerMessage,
  type RefusalName,
  type Reply,
  requestIdOf,
  rpcCodeNumbers,
  type StreamReply,
  startMember,
  streamIdOf,
} from "../../../../core/index.ts";
import type { BrokenRule } from "../../../../scenarios/check/verdict.ts";
import { SimRandom } from "../../../../sim/machine/random.ts";
import { Schedule } from "../../../../sim/machine/schedule.ts";
import { roundTrip } from "../../../../sim/scopes/cluster/codec-round-trip.ts";
import { kindOrders, kinds } from "../../../../sim/scopes/cluster/event-kinds.ts";
import type { HostWorld, PasswordWork } from "../../../../sim/scopes/cluster/machine/host-world.ts";
import { MemberHost } from "../../../../sim/scopes/cluster/machine/member-host.ts";
import { SimNetwork } from "../../../../sim/scopes/cluster/network.ts";
import { Invariants } from "../../../../sim/scopes/invariants.ts";
import { type Caller, type OpenStream, type Outcome, okStatus, type PendingCall, type Target } from "./target.ts";

const link = { minDelayMs: 1, maxDelayMs: 2, lossPpm: 0, duplicatePpm: 0, reorderPpm: 0 };
const messageOrder = kindOrders[kinds.peerMessage] ?? 0;
const codeNames = new Map<number, string>(Object.entries(rpcCodeNumbers).map(([name, number]) => [number, name]));
const startMs = 60_000;
const steadyMs = 6_000;

/** One simulated cluster. */
class SimCluster implements HostWorld<MemberHost> {
  readonly schedule = new Schedule();
  readonly hosts: readonly MemberHost[];
  readonly seams: readonly CallBridge[];
  readonly tlsBySide: readonly CallTarget[];
  timeUs = 0;
  readonly #network: SimNetwork;
  readonly #invariants: Invariants;
  #failed: string | undefined;
  #membersChosen = 0;
  /** An answer was delivered since the last check, so promises may be waiting to continue. */
  answered = false;
  #isTelling = false;

  constructor(options: { readonly size: number; readonly seed: number; readonly config: Partial<MemberConfig> }) {
    const { size, seed } = options;
    const names = Array.from({ length: size }, (_, slot) => `m${slot + 1}`);
    const members = names.map(
      (name, slot): MemberRecord => ({
        memberId: memberIdOf(BigInt(slot + 1)),
        name: "",
        peerUrls: [`http://${name}:2380`],
        clientUrls: [],
        isLearner: false,
      }),
    );
    this.#network = new SimNetwork({ seed, members: size, law: link });
    this.#invariants = new Invariants(names);
    const random = new SimRandom(seed);
    this.hosts = names.map(
      (name, slot) =>
        new MemberHost({
          slot,
          name,
          memberId: memberIdOf(BigInt(slot + 1)),
          clusterId: clusterIdOf(0xd1ffn),
          members,
          config: { ...defaultMemberConfig, ...options.config },
          clockOffsetMs: slot * 1_000,
          clockDriftPpm: 0,
          syncMs: { min: 0.1, max: 0.3 },
          seed,
          random: random.fork(`member/${name}`),
          startMember,
          world: this,
        }),
    );
    this.seams = this.hosts.map(
      (host) =>
        new CallBridge({
          submit: (input) => this.#submit(host, input),
          facts: { version: "3.7.1", storageVersion: "3.7.0", quotaBytes: defaultMemberConfig.quotaBytes },
          ...(options.config.simpleTokens === false && { signToken }),
          chooseMemberId: () => memberIdOf(100n + BigInt(++this.#membersChosen)),
        }),
    );
    this.tlsBySide = this.seams.map(
      (callBridge) => new CallRouter(callBridge, new Map([...lockService(callBridge), ...electionService(callBridge)])),
    );
    for (const host of this.hosts) host.start();
    for (const host of this.hosts) {
      for (const { memberId } of this.hosts) {
        if (memberId !== host.memberId) host.step({ type: "peerLink", nowMs: host.nowMs, memberId, connected: true });
      }
    }
  }

  // ---- HostWorld -----------------------------------------------------------------------------------------------

  send(from: number, message: PeerMessage): void {
    const to = Number(message.to) - 1;
    const receiver = this.hosts[to];
    if (receiver === undefined || to === from) return;
    for (const delayMs of this.#network.send(from, to)) {
      const atUs = this.timeUs + delayMs * 1_000;
      this.schedule.add(atUs, messageOrder, kinds.peerMessage, to, receiver.processNumber, from, message);
    }
  }

  replied(host: MemberHost, requestId: number, reply: Reply): void {
    this.#tell(host, (callBridge) => callBridge.reply(requestIdOf(requestId), reply));
  }

  streamReplied(host: MemberHost, streamId: number, reply: StreamReply): void {
    this.#tell(host, (callBridge) => callBridge.streamReply(streamIdOf(streamId), reply));
  }

  streamEnded(host: MemberHost, streamId: number, refusal: RefusalName | undefined): void {
    this.#tell(host, (callBridge) => callBridge.streamEnded(streamIdOf(streamId), refusal));
  }

  #tell(host: MemberHost, tell: (callBridge: CallBridge) => void): void {
    const callBridge = this.seams[host.slot];
    if (callBridge === undefined) return;
    this.answered = true;
    this.#isTelling = true;
    tell(callBridge);
    this.#isTelling = false;
  }

  /** Defers a request that was sent in response to an answer: a member is not stepped while it produces outputs. */
  #submit(host: MemberHost, input: UntimedInput): void {
    if (this.#isTelling) queueMicrotask(() => host.step({ nowMs: host.nowMs, ...input } as Input));
    else host.step({ nowMs: host.nowMs, ...input } as Input);
  }

  /** Uses readable hashes. Deferred for the same reason. */
  passwordGiven(host: MemberHost, { type, requestId, password, ...rest }: PasswordWork & { hash?: string }): void {
    this.answered = true;
    const hash = `hash of ${password}`;
    queueMicrotask(() => {
      if (type === "hashPassword") host.step({ type: "passwordHashed", nowMs: host.nowMs, requestId, hash });
      else host.step({ type: "passwordChecked", nowMs: host.nowMs, requestId, matches: rest.hash === hash });
    });
  }

  roleChanged(): void {}
  stepped(host: MemberHost): void {
    if (host.member !== undefined) this.#invariants.afterStep(host.slot, host.member);
  }
  processStarted(): void {}
  processEnded(): void {}
  alarmsChanged(): void {}
  compactedByItself(): void {}
  removedItself(host: MemberHost): void {
    host.leave();
  }

  memberFailed(host: MemberHost, rule: string, reason: string): void {
    this.#failed ??= `${host.name}: ${rule}: ${reason}`;
  }

  // ---- the world -----------------------------------------------------------------------------------------------

  /** @throws when a member stopped or an invariant was violated */
  stepEvent(): void {
    const event = this.schedule.take();
    if (event === undefined) throw new Error("nothing is left to happen in the simulated cluster");
    this.timeUs = event.timeUs;
    const host = this.hosts[event.slot];
    if (host?.isUp === true && host.processNumber === event.processNumber) {
      if (event.kind !== kinds.peerMessage) host.handle(event);
      else this.#deliver(host, event.payload as PeerMessage);
    }
    const broken: BrokenRule | undefined = this.#invariants.broken;
    const failed = this.#failed ?? (broken === undefined ? undefined : `${broken.rule}: ${broken.text}`);
    if (failed !== undefined) throw new Error(`the simulated cluster failed: ${failed}`);
  }

  #deliver(host: MemberHost, message: PeerMessage): void {
    const arrived = roundTrip(message);
    if ("malformed" in arrived) throw new Error(`a message does not survive its bytes: ${arrived.malformed}`);
    host.step({ type: "peerMessage", nowMs: host.nowMs, message: arrived });
  }

  /** Whether all members know the names of all members. */
  get hasPublished(): boolean {
    return this.hosts.every(({ member }) => (member as Member | undefined)?.members.every(({ name }) => name !== ""));
  }

  get isSettled(): boolean {
    const [first] = this.hosts;
    const applied = first?.member?.appliedIndex ?? 0;
    return this.hosts.every(
      ({ member }) =>
        member !== undefined &&
        member.appliedIndex === applied &&
        member.raft.lastIndex === applied &&
        member.raft.leaderId !== undefined,
    );
  }
}

export interface SimTargetOptions {
  readonly size: number;
  readonly seed: number;
  readonly config?: Partial<MemberConfig>;
}

export class SimTarget implements Target {
  readonly name: string;
  readonly memberIds: readonly bigint[];
  readonly #options: SimTargetOptions;
  #cluster: SimCluster;
  #lives = 0;

  private constructor(options: SimTargetOptions) {
    this.name = options.size === 1 ? "simulated member" : `simulated ${options.size} members`;
    this.memberIds = Array.from({ length: options.size }, (_, slot) => BigInt(slot + 1));
    this.#options = options;
    this.#cluster = this.#begin();
  }

  static async start(options: SimTargetOptions): Promise<SimTarget> {
    const target = new SimTarget(options);
    await target.#ready();
    return target;
  }

  /**
   * The simulator has no backend files and no downgrades. With three members, the called member may not be the leader.
   */
  serves(method: string): boolean {
    if (method === "MoveLeader") return this.#options.size === 1;
    return !["Hash", "Defragment", "Snapshot", "Downgrade"].includes(method);
  }

  call(path: string, request: Uint8Array, caller: Caller): PendingCall {
    let giveUp = (): void => {};
    const result = new Promise<Outcome>((resolve) => {
      giveUp = this.#entrance(caller).unary(path, request, optionsOf(caller), {
        answer: (bytes) => resolve({ type: "answer", bytes }),
        fail: (status) => resolve({ type: "status", ...named(status) }),
      });
    });
    return { result, cancel: () => giveUp() };
  }

  open(path: string, caller: Caller): OpenStream {
    const replies: Uint8Array[] = [];
    let ended: OpenStream["ended"];
    const stream = this.#entrance(caller).open(path, optionsOf(caller), {
      send(bytes, taken) {
        replies.push(bytes);
        taken();
      },
      end(status) {
        ended ??= status === undefined ? okStatus : named(status);
      },
    });
    return {
      replies,
      get ended() {
        return ended;
      },
      send: (bytes) => stream?.message(bytes),
      halfClose: () => stream?.halfClosed(),
      cancel: () => stream?.gone(),
    };
  }

  async until(condition: () => boolean, limitMs: number): Promise<boolean> {
    const cluster = this.#cluster;
    const endUs = cluster.timeUs + limitMs * 1_000;
    for (;;) {
      // Let the promises of delivered answers run before the next event; the bridge can also send requests one turn
      // later.
      cluster.answered = false;
      await new Promise((resolve) => setImmediate(resolve));
      if (cluster.answered) continue;
      if (condition() && cluster.isSettled) return true;
      if (cluster.timeUs > endUs) return false;
      while (!cluster.answered && cluster.timeUs <= endUs && !(condition() && cluster.isSettled)) cluster.stepEvent();
    }
  }

  async restart(): Promise<void> {
    this.#cluster = this.#begin();
    await this.#ready();
  }

  async close(): Promise<void> {}

  #begin(): SimCluster {
    const { size, seed, config = {} } = this.#options;
    this.#lives += 1;
    return new SimCluster({ size, seed: seed + this.#lives, config });
  }

  async #ready(): Promise<void> {
    const cluster = this.#cluster;
    if (!(await this.until(() => cluster.hasPublished, startMs)))
      throw new Error("the simulated cluster does not start");
    // Members can be added only after the others have been connected for this time.
    await this.until(() => false, steadyMs);
  }

  #entrance({ member }: Caller): CallTarget {
    const { tlsBySide } = this.#cluster;
    const entrance = tlsBySide[member % tlsBySide.length];
    if (entrance === undefined) throw new Error(`there is no member ${member}`);
    return entrance;
  }
}

const optionsOf = ({ token }: Caller) =>
  token === undefined
    ? { requireLeader: false }
    : { requireLeader: false, credential: token.startsWith("{") ? JSON.parse(token) : credentialOf(token) };

/** The simulated cluster needs no signature, so such a token is its credential as JSON. */
const signToken = (user: string, authRevision: number, passwordStamp?: number): Promise<string> =>
  Promise.resolve(JSON.stringify({ type: "signed", user, authRevision, passwordStamp }));

const named = ({ code, text }: CallStatus): { readonly code: string; readonly text: string } => ({
  code: codeNames.get(code) ?? String(code),
  text,
});
