/*
 * Decides when one end of a TCP connection gives up. Source: tcp(7), whose defaults it has.
 *
 * Probes and acknowledgements are not simulated. While both links work, each would be answered, so no timer runs and an idle
 * connection costs nothing. When a link stops, the timers compute the moment at which Linux would report ETIMEDOUT.
 */
import { nsPerMs, type Timeline } from "../timeline.ts";

/** The options of a socket that set its timeouts. */
export interface TcpLimits {
  /** Undefined without SO_KEEPALIVE. */
  readonly keepAlive: { readonly idleMs: number; readonly intervalMs: number; readonly probes: number } | undefined;
  /** TCP_USER_TIMEOUT. 0: none. */
  readonly userTimeoutMs: number;
  /** TCP_SYNCNT. */
  readonly connectRetries: number;
}

/** Both directions of a connection. */
export interface Path {
  /** Whether a packet or its acknowledgement would not arrive. */
  isBroken(): boolean;
  /** Calls `onChange` whenever that may have changed. Returns the function that ends the calls. */
  watch(onChange: () => void): () => void;
}

/** What the timers need of their socket. */
interface TimedSocket {
  readonly isConnecting: boolean;
  readonly hasBytesInFlight: boolean;
  readonly isWindowFull: boolean;
  timeOut(): void;
}

/** The 15 retransmissions of `tcp_retries2`. */
const retransmissionsMs = 924_600;
/** Linux counts from the first retransmission, which follows a probe for the lost packet. Each takes 200 ms. */
const firstRetransmissionMs = 400;
const backoffMsMax = 120_000;
const never = Number.POSITIVE_INFINITY;

/** All moments are milliseconds of the timeline, and `never` stands for none. */
export class TcpTimers {
  readonly #socket: TimedSocket;
  readonly #timeline: Timeline;
  readonly #path: Path;
  readonly #unwatch: () => void;
  readonly #openedMs: number;
  /** Undefined after `stop`. */
  #limits: (() => TcpLimits) | undefined;
  #heardMs: number;
  #sentMs = never;
  #brokenMs = never;
  #unacknowledgedMs = never;
  #isIgnored = false;
  /** The earliest check that is in the timeline. */
  #checkMs = never;

  constructor(socket: TimedSocket, timeline: Timeline, path: Path, limits: () => TcpLimits) {
    this.#socket = socket;
    this.#timeline = timeline;
    this.#path = path;
    this.#limits = limits;
    this.#openedMs = this.#nowMs;
    this.#heardMs = this.#nowMs;
    this.#unwatch = path.watch(() => this.#followPath());
    this.#followPath();
  }

  noteReceived(): void {
    this.#heardMs = this.#nowMs;
  }

  noteSent(): void {
    this.#sentMs = this.#nowMs;
    if (this.#brokenMs === never) this.#heardMs = this.#sentMs;
    else this.#unacknowledgedMs = Math.min(this.#unacknowledgedMs, this.#sentMs);
    this.update();
  }

  /** A listener with a full backlog has dropped the request for the connection. */
  noteIgnored(): void {
    this.#isIgnored = true;
    this.update();
  }

  /** Call it after a change of the limits. */
  update(): void {
    const endMs = this.#endMs();
    if (endMs >= this.#checkMs) return;
    this.#checkMs = endMs;
    this.#timeline.at(Math.ceil(endMs * nsPerMs), () => {
      if (this.#checkMs !== endMs) return;
      this.#checkMs = never;
      if (this.#endMs() <= endMs) this.#socket.timeOut();
      else this.update();
    });
  }

  stop(): void {
    this.#limits = undefined;
    this.#unwatch();
  }

  #followPath(): void {
    const isBroken = this.#path.isBroken();
    if (isBroken === (this.#brokenMs !== never)) return;
    this.#brokenMs = isBroken ? this.#nowMs : never;
    this.#unacknowledgedMs = this.#socket.hasBytesInFlight ? this.#brokenMs : never;
    this.update();
  }

  #endMs(): number {
    const { isConnecting, isWindowFull } = this.#socket;
    const isStuck = this.#brokenMs !== never || (isConnecting ? this.#isIgnored : isWindowFull);
    if (!isStuck || this.#limits === undefined) return never;
    const { keepAlive, userTimeoutMs, connectRetries } = this.#limits();
    if (isConnecting) return this.#openedMs + Math.min(userTimeoutMs || never, connectMs(connectRetries));
    // A peer that answers but does not read keeps its connection, unless the user has set a timeout.
    const fullMs = !isWindowFull ? never : userTimeoutMs > 0 ? this.#sentMs : this.#brokenMs;
    const waitingMs = Math.min(this.#unacknowledgedMs, fullMs);
    if (waitingMs !== never) return waitingMs + firstRetransmissionMs + (userTimeoutMs || retransmissionsMs);
    if (keepAlive === undefined) return never;
    const { idleMs, intervalMs, probes } = keepAlive;
    const firstLostProbeMs = this.#heardMs + idleMs * Math.max(1, Math.ceil((this.#brokenMs - this.#heardMs) / idleMs));
    const lostProbes = userTimeoutMs > 0 ? Math.max(1, Math.ceil((userTimeoutMs - idleMs) / intervalMs)) : probes;
    return firstLostProbeMs + lostProbes * intervalMs;
  }

  get #nowMs(): number {
    return this.#timeline.nowNs / nsPerMs;
  }
}

/** The pause between two attempts begins at a second, and doubles. */
function connectMs(retries: number): number {
  const pausesMs = Array.from({ length: retries + 1 }, (_, attempt) => Math.min(1_000 * 2 ** attempt, backoffMsMax));
  return pausesMs.reduce((sum, ms) => sum + ms, 0);
}
