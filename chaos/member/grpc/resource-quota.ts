/*
 * Limits what all clients together make this process keep: incomplete requests, unread responses, and open calls.
 * HTTP/2 windows limit one stream; these limits apply to clients that open thousands of them. A connection below its
 * equal share is always served, so that one client cannot use up the resources of all others.
 *
 * The total can therefore exceed the limit: the first connection can use all of it, the second half of it, the third a
 * third. With n connections the total is at most the n-th harmonic number times the limit, 10 times for 12,000
 * connections.
 *
 * Large responses of unary calls count only as unsent answers (../calls/unsent-answers.ts). One of them can exceed the whole
 * limit, and would otherwise fail all other calls of its connection while the client reads it.
 */

export const resourceLimits = {
  /** All connections together. Beyond it, a connection above its equal share gets no new calls. */
  bytesMax: 256 * 1024 * 1024,
  /** A response above this size is large. A page of a list of Kubernetes is usually smaller. */
  largeResponseBytes: 16 * 1024 * 1024,
  /** All connections together. Further calls are refused before they are read. Higher than the limits of the core. */
  callsMax: 250_000,
} as const;

/** Usage of all connections. */
export class ResourceQuota {
  bytes = 0;
  calls = 0;
  /** Connections with a usage above 0. */
  holders = 0;
}

/** Usage of one connection. */
export class ResourceUse {
  readonly #all: ResourceQuota;
  bytes = 0;

  constructor(all: ResourceQuota) {
    this.#all = all;
  }

  /** @param bytes negative when memory is released */
  add(bytes: number): void {
    const before = this.bytes;
    this.bytes += bytes;
    this.#all.holders += Number(this.bytes > 0) - Number(before > 0);
    this.#all.bytes += bytes;
  }

  get isTooMuch(): boolean {
    const { bytesMax } = resourceLimits;
    return this.#all.bytes > bytesMax && this.bytes * this.#all.holders > bytesMax;
  }

  /** Counts a new call. Returns false if there are too many. */
  takeCall(): boolean {
    if (this.#all.calls >= resourceLimits.callsMax) return false;
    this.#all.calls += 1;
    return true;
  }

  endCall(): void {
    this.#all.calls -= 1;
  }
}
