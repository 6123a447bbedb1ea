/*
 * Logs repeatedly that another member is unreachable, with etcd's messages, because operators' alerts match them.
 * Source: the peer prober of etcd's network layer.
 */
import { hexOf, type MemberId } from "../../../core/index.ts";
import type { Log } from "../log/log.ts";

/** Interval between two checks; shorter while the member is unreachable. */
const unhealthyMs = 5_000;
const healthyMs = 30_000;

export class PeerHealth {
  readonly #log: Log;
  readonly #memberId: MemberId;
  #checkMs: number;
  /** Round trip of the last answered probe; 0: none was answered yet. */
  roundTripMs = 0;
  /** Reason of the last failure. */
  error = "";

  constructor(memberId: MemberId, log: Log, nowMs: number) {
    this.#memberId = memberId;
    this.#log = log;
    this.#checkMs = nowMs + unhealthyMs;
  }

  /**
   * Call it often: it decides itself when the next check is due.
   *
   * @param isAlive whether the member answers probes
   */
  check(nowMs: number, isAlive: boolean): void {
    if (nowMs < this.#checkMs) return;
    this.#checkMs = nowMs + (isAlive ? healthyMs : unhealthyMs);
    if (isAlive) return;
    this.#log.warn("prober detected unhealthy status", {
      "round-tripper-name": "ROUND_TRIPPER_RAFT_MESSAGE",
      "remote-peer-id": hexOf(this.#memberId),
      rtt: `${this.roundTripMs.toFixed(3)}ms`,
      error: this.error,
    });
  }
}

const causes: { readonly [code: string]: string } = {
  ECONNREFUSED: "connect: connection refused",
  ECONNRESET: "read: connection reset by peer",
  EHOSTUNREACH: "connect: no route to host",
  ENETUNREACH: "connect: network is unreachable",
  ETIMEDOUT: "i/o timeout",
};

/** Describes a failed connection attempt like Go's net package. */
export const dialError = (address: string, { code, message }: NodeJS.ErrnoException): string =>
  `dial tcp ${address}: ${causes[code ?? ""] ?? message}`;
