/*
 * A cluster of core members with an instant, lossless network and instant disks, for tests of a member's answers. Time
 * passes only when a test calls `pass`. Unlike the simulator it has no randomness, no history, and few faults.
 */
import type { Credential } from "../../core/auth/identity.ts";
import { defaultMemberConfig, type MemberConfig } from "../../core/config.ts";
import type { RefusalName } from "../../core/errors.ts";
import {
  clusterIdOf,
  type MemberId,
  memberIdOf,
  type RequestId,
  requestIdOf,
  type StreamId,
  streamIdOf,
  type WriteId,
} from "../../core/ids.ts";
import type { Input, StreamKind } from "../../core/input.ts";
import type { Member } from "../../core/member.ts";
import type { MemberEvent, Output } from "../../core/output.ts";
import type { PeerMessage } from "../../core/peer/message.ts";
import type { Random } from "../../core/ports.ts";
import type { MemberRecord, Reply, Request, StreamReply, StreamRequest } from "../../core/request.ts";
import { startMember } from "../../core/start.ts";
import type { LogSegment } from "../../core/storage/log-store.ts";
import { SimBackend } from "../../sim/scopes/backend/backend.ts";
import type { NarrowLinks } from "./narrow-links.ts";

/** A deterministic number sequence for election timeouts and lease ids. */
export function countingRandom(seed: number): Random {
  let state = seed;
  const next = (): number => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return state;
  };
  return {
    nextUint32: next,
    below: (bound) => next() % bound,
    fork: (name) => countingRandom([...name].reduce((hash, letter) => (hash * 31 + letter.charCodeAt(0)) >>> 0, seed)),
  };
}

/** Limit of messages delivered without time passing. It detects members that answer each other forever. */
const deliveriesMax = 100_000;

export interface TestStream {
  readonly replies: StreamReply[];
  /** Undefined while the stream is open; then "ok" or the refusal with which the member ended it. */
  ended: RefusalName | "ok" | undefined;
}

export class TestMember {
  readonly name: string;
  backend = new SimBackend();
  readonly segments = new Map<string, Uint8Array>();
  member: Member | undefined;
  incarnation = 0;
  isCutOff = false;
  /** The reason with which the member stopped after its removal; undefined while it belongs to the cluster. */
  removedBecause: string | undefined;
  /** If set, it receives the reason of any other stop. Otherwise such a stop throws. */
  onStop: ((reason: string) => void) | undefined;
  readonly events: MemberEvent[] = [];
  /** Number of outputs so far by type. Peer messages are counted by their own type. */
  readonly outputCounts = new Map<Output["type"] | PeerMessage["type"], number>();
  mostStreamRepliesOfStep = 0;
  readonly replies = new Map<RequestId, Reply>();
  readonly streams = new Map<StreamId, TestStream>();
  /** Password hashing and checking in progress. It stays here while `holdsPasswords` is set. */
  readonly passwords: Extract<Output, { readonly type: "hashPassword" | "checkPassword" }>[] = [];
  holdsPasswords = false;
  /** Log writes in progress, oldest first. They stay here while `holdsWrites` is set. */
  readonly writes: WriteId[] = [];
  holdsWrites = false;

  constructor(name: string) {
    this.name = name;
  }

  get running(): Member {
    if (this.member === undefined) throw new Error(`${this.name} is down`);
    return this.member;
  }
}

export class TestCluster {
  readonly config: MemberConfig;
  readonly members: TestMember[];
  /** The initial members. */
  readonly #records: readonly MemberRecord[];
  readonly #inbox: PeerMessage[] = [];
  #delivering = false;
  #lastId = 0;
  nowMs = 1_000;
  /** Release of each member by position from 0; undefined: the default. Read when a member starts. */
  readonly versions: string[];
  /** Whether consecutive messages for one member are processed in one step. */
  batchesMessages = false;
  /** Links with limited bandwidth for all further messages. Undefined: each message arrives immediately. */
  links: NarrowLinks | undefined;

  constructor(options: {
    readonly size: number;
    readonly learners?: number;
    readonly config?: Partial<MemberConfig>;
    readonly versions?: readonly string[];
  }) {
    this.versions = [...(options.versions ?? [])];
    // Calls take no time here, so a member that is cut off would count as responding, and never need a snapshot.
    this.config = { ...defaultMemberConfig, catchUpBytesMax: 0, ...options.config };
    const size = options.size + (options.learners ?? 0);
    this.#records = Array.from({ length: size }, (_, position) => ({
      memberId: memberIdOf(BigInt(position + 1)),
      name: "",
      peerUrls: [`http://127.0.0.1:${10_000 + position}`],
      clientUrls: [],
      isLearner: position >= options.size,
    }));
    this.members = this.#records.map((_, position) => new TestMember(`m${position + 1}`));
    for (const each of this.members) this.start(each);
  }

  member(position: number): TestMember {
    const found = this.members[position - 1];
    if (found === undefined) throw new Error(`there is no member ${position}`);
    return found;
  }

  /** The leader with the highest term, even if it is cut off. */
  get leader(): TestMember {
    const leaders = this.members.filter((each) => each.member?.raft.role === "leader");
    const newest = leaders.sort((a, b) => b.running.raft.term - a.running.raft.term)[0];
    if (newest === undefined) throw new Error("there is no leader");
    return newest;
  }

  get followers(): readonly TestMember[] {
    const { leader } = this;
    return this.members.filter((each) => each !== leader);
  }

  /** Starts the process of an added member. Its id is its position from 1. */
  join(): TestMember {
    const each = new TestMember(`m${this.members.length + 1}`);
    this.members.push(each);
    this.start(each);
    return each;
  }

  /** Reports all connections, and passes the time after which a member counts a connection as stable. */
  connect(): void {
    this.reportLinks();
    this.pass(5_100);
  }

  /** Reports to each member that it is connected to every running member. */
  reportLinks(): void {
    for (const each of this.members) {
      for (const [position, other] of this.members.entries()) {
        if (other === each) continue;
        this.reportLink(each, memberIdOf(BigInt(position + 1)), other.member !== undefined);
      }
    }
  }

  /** Reports to a member whether it is connected to another one. */
  reportLink(each: TestMember, memberId: MemberId, connected: boolean): void {
    this.#step(each, { type: "peerLink", nowMs: this.nowMs, memberId, connected });
  }

  start(each: TestMember): void {
    each.incarnation += 1;
    const position = this.members.indexOf(each);
    const segments: LogSegment[] = [...each.segments].map(([name, bytes]) => ({ name, bytes }));
    const started = startMember({
      identity: {
        name: each.name,
        memberId: memberIdOf(BigInt(position + 1)),
        clusterId: clusterIdOf(77n),
        clientUrls: [`http://127.0.0.1:${20_000 + position}`],
        ...(this.versions[position] === undefined ? {} : { version: this.versions[position] }),
      },
      config: this.config,
      segments,
      backend: each.backend,
      members: this.#records,
      random: countingRandom(position + 1),
      incarnation: each.incarnation,
      nowMs: this.nowMs,
    });
    if (!started.ok) throw new Error(started.reason);
    each.member = started.member;
    this.#carryOut(each, started.outputs);
    this.#deliver();
  }

  /** Stops the process and keeps its disk. */
  stop(each: TestMember): void {
    each.member = undefined;
    each.streams.clear();
  }

  /** Stops the process and deletes all its data. */
  wipe(each: TestMember): void {
    this.stop(each);
    each.segments.clear();
    each.backend = new SimBackend();
  }

  /** Advances the time tick by tick. */
  pass(ms: number): void {
    const endMs = this.nowMs + ms;
    while (this.nowMs < endMs) {
      this.nowMs += this.config.tickMs;
      for (const each of this.members) this.#step(each, { type: "tick", nowMs: this.nowMs });
      this.#inbox.push(...(this.links?.tick() ?? []));
      this.#deliver();
    }
  }

  /** Advances the time until all running, connected members know the same leader, and returns it. */
  elect(): TestMember {
    for (let waited = 0; waited < 100; waited++) {
      const connected = this.members.filter((each) => each.member !== undefined && !each.isCutOff);
      const known = new Set(connected.map((each) => each.running.raft.leaderId));
      const [leaderId] = known;
      const found = connected.find((each) => each.running.raft.id === leaderId && each.running.raft.role === "leader");
      if (known.size === 1 && found !== undefined) return found;
      this.pass(this.config.tickMs);
    }
    throw new Error("no leader was elected within 100 ticks");
  }

  /** Sends a request. {@link reply} returns the reply once it has arrived. */
  submit(each: TestMember, request: Request, requireLeader = false, credential?: Credential): RequestId {
    this.#lastId += 1;
    const requestId = requestIdOf(this.#lastId);
    const call = { requestId, request, requireLeader, ...(credential === undefined ? {} : { credential }) };
    this.#step(each, { type: "clientRequest", nowMs: this.nowMs, ...call });
    this.#deliver();
    return requestId;
  }

  /** Cancels a request, as a client does that disconnects. */
  cancel(each: TestMember, requestId: RequestId): void {
    this.#step(each, { type: "clientGone", nowMs: this.nowMs, requestId });
    this.#deliver();
  }

  /** Sends requests that the member processes in one step. */
  submitAll(each: TestMember, requests: readonly Request[]): readonly RequestId[] {
    const inputs = requests.map((request): Extract<Input, { type: "clientRequest" }> => {
      this.#lastId += 1;
      const requestId = requestIdOf(this.#lastId);
      return { type: "clientRequest", nowMs: this.nowMs, requestId, request, requireLeader: false };
    });
    this.#stepAll(each, inputs);
    this.#deliver();
    return inputs.map(({ requestId }) => requestId);
  }

  reply(each: TestMember, requestId: RequestId): Reply | undefined {
    return each.replies.get(requestId);
  }

  /** Sends a request and returns the reply. Throws if the reply needs time to pass. */
  call(each: TestMember, request: Request, credential?: Credential): Reply {
    const reply = this.reply(each, this.submit(each, request, false, credential));
    if (reply === undefined) throw new Error(`${request.type} got no immediate reply`);
    return reply;
  }

  openStream(
    each: TestMember,
    kind: StreamKind,
    requireLeader = false,
    credential?: Credential,
  ): { id: StreamId; stream: TestStream } {
    this.#lastId += 1;
    const id = streamIdOf(this.#lastId);
    const stream: TestStream = { replies: [], ended: undefined };
    each.streams.set(id, stream);
    const opened = { streamId: id, kind, requireLeader, ...(credential === undefined ? {} : { credential }) };
    this.#step(each, { type: "streamOpened", nowMs: this.nowMs, ...opened });
    this.#deliver();
    return { id, stream };
  }

  /** Closes the stream on the side of the client. */
  close(each: TestMember, streamId: StreamId): void {
    this.#step(each, { type: "streamClosed", nowMs: this.nowMs, streamId });
    this.#deliver();
  }

  send(each: TestMember, streamId: StreamId, request: StreamRequest): void {
    this.#step(each, { type: "streamRequest", nowMs: this.nowMs, streamId, request });
    this.#deliver();
  }

  /** Completes the oldest held write. */
  finishWrite(each: TestMember): void {
    const writeId = each.writes.shift();
    if (writeId === undefined) throw new Error(`${each.name} has no write in progress`);
    this.#step(each, { type: "writeDone", nowMs: this.nowMs, writeId });
    this.#deliver();
  }

  /** Completes the held password work. */
  finishPasswords(each: TestMember): void {
    this.#workPasswords(each);
    this.#deliver();
  }

  /** Uses readable hashes instead of bcrypt. */
  #workPasswords(each: TestMember): void {
    for (const work of each.passwords.splice(0)) {
      const { requestId, password } = work;
      const hash = `hash of ${password}`;
      if (work.type === "hashPassword") {
        this.#step(each, { type: "passwordHashed", nowMs: this.nowMs, requestId, hash });
      } else {
        this.#step(each, { type: "passwordChecked", nowMs: this.nowMs, requestId, matches: work.hash === hash });
      }
    }
  }

  /** Delivers a message that a test made. Its sender is the one that the message names. */
  receive(each: TestMember, message: PeerMessage): void {
    this.#step(each, { type: "peerMessage", nowMs: this.nowMs, message });
    this.#deliver();
  }

  /** Reports that the member's disk is full, or has free space again. */
  reportDiskSpace(each: TestMember, isFull: boolean): void {
    this.#step(each, { type: "diskSpace", nowMs: this.nowMs, isFull });
    this.#deliver();
  }

  /** Reports that the member has little memory left, or enough again. */
  reportMemorySpace(each: TestMember, isFull: boolean): void {
    this.#step(each, { type: "memorySpace", nowMs: this.nowMs, isFull });
    this.#deliver();
  }

  #step(each: TestMember, input: Input): void {
    if (each.member !== undefined) this.#carryOut(each, each.member.step(input));
  }

  #stepAll(each: TestMember, inputs: readonly Input[]): void {
    if (each.member !== undefined) this.#carryOut(each, each.member.stepAll(inputs));
  }

  #carryOut(each: TestMember, outputs: readonly Output[]): void {
    // The outputs below cause further steps, whose replies must not overtake these.
    const streamReplies = outputs.filter((output) => output.type === "streamReply");
    for (const { streamId, reply } of streamReplies) each.streams.get(streamId)?.replies.push(reply);
    each.mostStreamRepliesOfStep = Math.max(each.mostStreamRepliesOfStep, streamReplies.length);
    for (const output of outputs) {
      const kind = output.type === "sendMessage" ? output.message.type : output.type;
      each.outputCounts.set(kind, (each.outputCounts.get(kind) ?? 0) + 1);
      switch (output.type) {
        case "sendMessage":
          if (this.links === undefined) this.#inbox.push(output.message);
          else this.links.send(output.message);
          break;
        case "writeLog":
          for (const operation of output.operations) applyLogOperation(each.segments, operation);
          if (output.sync && each.holdsWrites) each.writes.push(output.writeId);
          else if (output.sync) this.#step(each, { type: "writeDone", nowMs: this.nowMs, writeId: output.writeId });
          break;
        case "syncBackend":
          this.#step(each, { type: "backendSynced", nowMs: this.nowMs, writeId: output.writeId });
          break;
        case "reply":
          each.replies.set(output.requestId, output.reply);
          break;
        case "streamReply":
          this.#step(each, { type: "streamDrained", nowMs: this.nowMs, streamId: output.streamId, replies: 1 });
          break;
        case "streamEnded": {
          const stream = each.streams.get(output.streamId);
          if (stream !== undefined) stream.ended = output.refusal ?? "ok";
          break;
        }
        case "hashPassword":
        case "checkPassword":
          each.passwords.push(output);
          if (!each.holdsPasswords) this.#workPasswords(each);
          break;
        case "event":
          each.events.push(output.event);
          break;
        case "staleIncarnation":
          throw new Error(`${each.name} was replaced by its incarnation ${output.incarnation}`);
        case "stop":
          if (output.cause === "removed") each.removedBecause = output.reason;
          else if (each.onStop !== undefined) each.onStop(output.reason);
          else throw new Error(`${each.name} stopped: ${output.reason}`);
          this.stop(each);
          return;
      }
    }
  }

  #deliver(): void {
    if (this.#delivering) return;
    this.#delivering = true;
    let delivered = 0;
    for (let message = this.#inbox.shift(); message !== undefined; message = this.#inbox.shift()) {
      delivered += 1;
      if (delivered > deliveriesMax)
        throw new Error(`the members exchange more than ${deliveriesMax} messages without time passing`);
      const from = this.member(Number(message.from));
      // Members know an added member before its process starts.
      const to = this.members[Number(message.to) - 1];
      if (to === undefined) continue;
      if (from.isCutOff || to.isCutOff) continue;
      const inputs: Input[] = [{ type: "peerMessage", nowMs: this.nowMs, message }];
      while (this.batchesMessages && this.#inbox[0]?.to === message.to) {
        inputs.push({ type: "peerMessage", nowMs: this.nowMs, message: this.#inbox.shift() as PeerMessage });
      }
      this.#stepAll(to, inputs);
    }
    this.#delivering = false;
  }
}

/** Applies one log operation to the segments in memory. */
function applyLogOperation(
  segments: Map<string, Uint8Array>,
  operation: Extract<Output, { type: "writeLog" }>["operations"][number],
): void {
  const bytes = segments.get(operation.segment) ?? new Uint8Array(0);
  switch (operation.type) {
    case "create":
      segments.set(operation.segment, new Uint8Array(0));
      break;
    case "append": {
      const longer = new Uint8Array(Math.max(bytes.length, operation.offset + operation.bytes.length));
      longer.set(bytes);
      longer.set(operation.bytes, operation.offset);
      segments.set(operation.segment, longer);
      break;
    }
    case "truncate":
      segments.set(operation.segment, bytes.slice(0, operation.sizeBytes));
      break;
    case "remove":
      segments.delete(operation.segment);
      break;
    case "setAside":
      break;
  }
}
