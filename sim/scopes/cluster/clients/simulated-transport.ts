/*
 * The transport of one client of a program to simulated members. Requests are decoded and replies encoded with the
 * tables of a real member.
 */

import {
  defaultMemberConfig,
  type LeaseId,
  memberIdOf,
  type Request,
  rpcCodeNumbers,
  type StreamRequest,
} from "../../../../core/index.ts";
import { callsByPath, streamCalls, type UnaryCall, unaryCalls } from "../../../../core/wire/calls.ts";
import { connectionRefused } from "../../../../scenarios/history/call-errors.ts";
import type { CallOptions } from "../../../../scenarios/run/clients/session-links.ts";
import type { Recorder } from "../../../../scenarios/run/session/recorder.ts";
import {
  type CallHead,
  type CallListener,
  droppedStatus,
  healthPath,
  type OpenCall,
  okStatus,
  refusedStatus,
  type Status,
  statusOfRefusal,
} from "../../../../scenarios/targets/client/calls/transport.ts";
import { hashName } from "../../../machine/random.ts";
import type { ClientLinks, LinksWorld } from "./client-links.ts";
import type { CallerId, Result } from "./client-traffic.ts";

/** The versions that a member reports in `status`. */
export interface Release {
  readonly version: string;
  readonly storageVersion: string;
}

interface TransportOptions {
  readonly world: LinksWorld & { readonly links: ClientLinks; readonly recorder: Recorder };
  readonly link: number;
  readonly release: Release;
  /** The user of the client's certificate, if it has one. */
  readonly user: string | undefined;
  /** Runs `deliver`, which calls the program, outside the step of the world. */
  readonly onResult: (deliver: () => void) => void;
}

const nothing = (): void => {};

/** The core has no request for it. Status travels in its place, so that a member that is down refuses it. */
const healthCheck: UnaryCall = {
  ...unaryCalls.status,
  decodeRequest: () => unaryCalls.status.decodeRequest(new Uint8Array()),
  // HealthCheckResponse with the status SERVING.
  encodeAnswer: () => Uint8Array.of(8, 1),
};

export class SimulatedTransport {
  readonly #options: TransportOptions;
  readonly #links: ClientLinks;
  readonly #caller: CallerId;
  /** Receivers of results, by the id of the call or stream. */
  readonly #waiting = new Map<number, (result: Result) => void>();

  constructor(options: TransportOptions) {
    this.#options = options;
    this.#links = options.world.links;
    const receive = (result: Result): void =>
      options.onResult(() => this.#waiting.get("callId" in result ? result.callId : result.watch)?.(result));
    this.#caller = this.#links.connect({ link: options.link, receive });
  }

  readonly open = ({ path, member, requireLeader, token }: CallHead, listener: CallListener): OpenCall => {
    const { user } = this.#options;
    const certificate = user === undefined ? undefined : ({ type: "certificate", user } as const);
    const credential = token === undefined ? certificate : ({ type: "token", token } as const);
    const options = { member, requireLeader, credential };
    const known = path === healthPath ? healthCheck : callsByPath.get(path);
    const method = path === "/etcdserverpb.Maintenance/Defragment" ? this.#defragment(member) : known;
    if (method === undefined) {
      const text = `${path} is not simulated; run the program on real members with the option target: "faultline"`;
      const send = (): void => listener.end({ code: rpcCodeNumbers.UNIMPLEMENTED, text });
      return { send, halfClose: nothing, cancel: nothing };
    }
    if (method.kind === "unary") return this.#unary(method, options, listener);
    return method.stream === "watch" ? this.#watch(options, listener) : this.#keepAlive(options, listener);
  };

  #unary(method: UnaryCall, options: CallOptions, listener: CallListener): OpenCall {
    const id = this.#expect((result) => {
      this.#waiting.delete(id);
      if (result.type !== "reply" || !("answer" in result.reply)) return listener.end(failureOf(result));
      const facts = { ...this.#options.release, quotaBytes: defaultMemberConfig.quotaBytes };
      listener.message(method.encodeAnswer(result.reply.header, result.reply.answer, facts), nothing);
      listener.end(okStatus);
    });
    return {
      send: (bytes) => this.#links.call(this.#caller, id, this.#prepared(method.decodeRequest(bytes)), options),
      halfClose: nothing,
      cancel: () => this.#abandon(id, options),
    };
  }

  /** Does the part of a membership change that is outside the core. */
  #prepared(request: Request): Request {
    if (request.type === "memberRemove") {
      this.#options.world.hosts.find(({ memberId }) => memberId === request.memberId)?.leave();
    }
    if (request.type !== "memberAdd") return request;
    const hash = hashName(`${request.peerUrls} ${this.#options.world.timeUs}`);
    return { ...request, memberId: memberIdOf(2n ** 32n + BigInt(hash)) };
  }

  /** The core has no request for Defragment. HashKV travels in its place, because it needs the same permission. */
  #defragment(member: number): UnaryCall {
    return {
      ...unaryCalls.hashKv,
      encodeAnswer: () => {
        this.#options.world.hosts[member]?.disk.backend.defragment();
        return new Uint8Array();
      },
    };
  }

  /** A watch stream reaches the member with its first request. */
  #watch(options: CallOptions, listener: CallListener): OpenCall {
    const taken = (): void => this.#links.drainedWatch(id, options.member, 1);
    const id = this.#expect((result) => {
      if (result.type === "watchReply") return listener.message(streamCalls.watch.encodeReply(result.reply), taken);
      this.#waiting.delete(id);
      listener.end(failureOf(result));
    });
    let isOpen = false;
    return {
      send: (bytes) => {
        const request: StreamRequest | undefined = streamCalls.watch.decodeRequest(bytes);
        if (request === undefined) return;
        if (isOpen) this.#links.requestOnWatch(id, options.member, request);
        else this.#links.openWatch(this.#caller, id, request, options);
        isOpen = true;
      },
      halfClose: nothing,
      cancel: () => {
        if (this.#waiting.delete(id)) this.#links.closeWatch(id, options.member);
      },
    };
  }

  /** Requests of a keep-alive stream travel one after the other, as etcd answers them. */
  #keepAlive(options: CallOptions, listener: CallListener): OpenCall {
    const queue: LeaseId[] = [];
    let id = 0;
    let isHalfClosed = false;
    let isOver = false;
    const end = (status: Status): void => {
      isOver = true;
      listener.end(status);
    };
    const receive = (result: Result): void => {
      this.#waiting.delete(id);
      if (result.type !== "reply" || "ok" in result.reply) end(failureOf(result));
      else listener.message(streamCalls.leaseKeepAlive.encodeReply(result.reply), nothing);
      sendNext();
    };
    const sendNext = (): void => {
      if (isOver || this.#waiting.has(id)) return;
      const lease = queue.shift();
      if (lease !== undefined) {
        id = this.#expect(receive);
        this.#links.keepAlive(this.#caller, id, lease, options);
      } else if (isHalfClosed) end(okStatus);
    };
    return {
      send: (bytes) => {
        const request = streamCalls.leaseKeepAlive.decodeRequest(bytes);
        if (request?.type === "leaseKeepAlive") queue.push(request.leaseId);
        sendNext();
      },
      halfClose: () => {
        isHalfClosed = true;
        sendNext();
      },
      cancel: () => {
        isOver = true;
        this.#abandon(id, options);
      },
    };
  }

  /** Returns an id that no other caller of the world uses. */
  #expect(receive: (result: Result) => void): number {
    const id = this.#options.world.recorder.freshCall();
    this.#waiting.set(id, receive);
    return id;
  }

  #abandon(id: number, { member }: CallOptions): void {
    if (this.#waiting.delete(id)) this.#links.abandon(id, member);
  }
}

function failureOf(result: Result): Status {
  if (result.type === "reply" && "refusal" in result.reply) return statusOfRefusal(result.reply.refusal);
  if (result.type !== "ended") return result.type === "connectionRefused" ? refusedStatus : droppedStatus;
  if (result.refusal !== undefined) return statusOfRefusal(result.refusal);
  return result.reason === connectionRefused ? refusedStatus : droppedStatus;
}
