/*
 * What exercises need from a world: its time, a link to each member, and an operator's control of the processes.
 */

import type { Later } from "../../../../later.ts";
import type { Fault } from "../../../../plan/faults/faults.ts";
import type { End } from "../../../../run/process-ends.ts";
import type { Source, Work } from "../../../../run/work.ts";

export interface ExercisedCluster {
  readonly nowMs: () => number;
  readonly later: Later;
  /** The processor time that the thread of the load has used so far. It stays 0 where computing takes no time. */
  readonly busyMs: () => number;
  readonly sha256: (bytes: Uint8Array) => Uint8Array;
  /** One for each member of the plan. */
  readonly links: readonly MemberLink[];
  /** The links present a certificate, which is that of root if the plan has users. */
  readonly hasCertificates: boolean;
  /** Absent: the links send each HTTP request over HTTP/1.1. */
  readonly hasWebSockets?: true;
  /** The members are Faultline's. */
  readonly isOwn: boolean;
  /** The members whose processes run, including learners. */
  running(): readonly string[];
  /** As far as the world knows. It may have missed a promotion. */
  isVoter(name: string): boolean;
  /** Makes a fault that the history shows. */
  makeFault(fault: Fault): Work<unknown>;
  readonly operator: { stopDisarming(): Work };
  /** Advances the clocks of all members. Absent: the world has real time. */
  readonly skipTime?: (byMs: number) => void;
  kill(name: string): Work<unknown>;
  /** Returns undefined if the member had to be killed after that time. */
  shutDown(name: string, withinMs: number): Work<End | undefined>;
  /** @param flags for this start only */
  start(name: string, flags?: readonly string[]): Work;
  /** Returns the path at which every member finds the file. */
  writeFile(name: string, text: string): Work<string>;
  /** The same address under a host name. Undefined: it has none. */
  aliasOf(peerUrl: string): string | undefined;
  /** The member's peer URL with a free port. Undefined: the world cannot tell which ports are free. */
  movedPeerUrl(name: string): Work<string | undefined>;
  /** Replaces the data directory of a member that is down. Returns the tool's error, if any. */
  restore(name: string, snapshot: Uint8Array): Work<string | undefined>;
}

/** The connections to one member. A source throws an error with the message of the member or of the connection. */
export interface MemberLink {
  readonly name: string;
  grpc(request: GrpcRequest): Source<Uint8Array>;
  /** An incomplete response ends with an error. */
  http(request: HttpRequest): Source<Piece>;
  close(): void;
}

export interface GrpcRequest {
  readonly path: string;
  readonly messages: readonly Uint8Array[];
  /** The client's half of the stream stays open after the messages. */
  readonly staysOpen: boolean;
  readonly metadata: { readonly token?: string; readonly requireLeader?: boolean; readonly timeoutMs: number };
}

export type Protocol = "http1" | "http2" | "webSocket";

export interface HttpRequest {
  /** Only Faultline's member gets another one than "http1". */
  readonly protocol: Protocol;
  /** The HTTP/2 window of the stream before and after the response begins. grpc-go also changes open windows. */
  readonly windowBytes: readonly [number, number];
  readonly verb: string;
  readonly path: string;
  readonly headers: { readonly [name: string]: string };
  readonly body: string;
}

/** A part of a response. Every response has at least one. */
export interface Piece {
  readonly status: number;
  readonly text: string;
}
