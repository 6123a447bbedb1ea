/*
 * One direction of a TCP connection, on its way over a link. Its packets arrive in order.
 */

import { nsPerUs, type Route, type Timeline } from "../timeline.ts";
import type { HeldPackets, Link } from "./link.ts";
import type { Arrival, Carrier } from "./socket.ts";
import type { Path } from "./tcp-timers.ts";

/** The time of a packet within one machine. */
export const loopbackNs = 20 * nsPerUs;
/** The receiver has this time to read the first part of a write before its rest arrives. */
const restNs = 200 * nsPerUs;

/** Observes one direction of a connection. */
export interface Tap {
  sent(bytes: Uint8Array): void;
  /** The bytes have reached an open socket. */
  arrived(count: number): void;
}

interface FlowOptions {
  readonly timeline: Timeline;
  readonly name: string;
  readonly route: Route;
  /** Undefined within a machine. */
  readonly link: Link | undefined;
  readonly tap: Tap | undefined;
  /** Runs when a cut has destroyed packets. */
  readonly onLoss: () => void;
  /** Runs when a fault keeps bytes from arriving. */
  readonly onHeld?: () => void;
  /** Sees each write that is about to arrive. Returns true if it has broken the connection there. */
  readonly breaksAt: (bytes: Uint8Array) => boolean;
}

interface Packet {
  atNs: number;
  readonly arrive: Arrival;
  readonly bytes: Uint8Array | undefined;
  readonly isRest: boolean;
}

/** The packets that one socket has sent, and its peer has not received yet. */
export class Flow implements HeldPackets {
  readonly connection: { readonly name: string; readonly openedNs: number };
  readonly #options: FlowOptions;
  #packets: Packet[] = [];
  #lastNs = 0;
  #isSilent = false;
  #isBroken = false;

  constructor(options: FlowOptions) {
    this.#options = options;
    this.connection = { name: options.name, openedNs: options.timeline.nowNs };
  }

  /** The path of a connection with these two directions. */
  static pathOf(...flows: readonly [Flow, Flow]): Path {
    return {
      isBroken: () => flows.some((flow) => flow.#isSilent || flow.#options.link?.stops(flow)),
      watch(onChange) {
        for (const flow of flows) flow.#options.link?.watchers.add(onChange);
        return () => {
          for (const flow of flows) flow.#options.link?.watchers.delete(onChange);
        };
      },
    };
  }

  readonly carry: Carrier = (arrive, bytes, isRest = false) => {
    const { timeline, name, route, link, tap } = this.#options;
    if (bytes !== undefined) {
      timeline.note(name, bytes, route);
      tap?.sent(bytes);
    }
    const dueNs = link?.arrivalNs(timeline.nowNs, bytes?.length ?? 0) ?? timeline.nowNs + loopbackNs;
    this.#lastNs = Math.max(this.#lastNs + (isRest ? restNs : 0), dueNs);
    this.#packets.push({ atNs: this.#lastNs, arrive, bytes, isRest });
    link?.noteSent(this);
    timeline.at(this.#lastNs, this.deliver);
  };

  readonly deliver = (): void => {
    const { timeline, link, tap, onHeld } = this.#options;
    if (this.#packets.length === 0 || this.#isSilent || link?.holds(this)) {
      if (this.#packets.some(({ bytes }) => bytes?.length)) onHeld?.();
      return;
    }
    for (let next = this.#packets[0]; next !== undefined && next.atNs <= timeline.nowNs; next = this.#packets[0]) {
      if (this.#isBroken) this.lose();
      if (this.#isBroken || this.#breaksAt(next)) return;
      this.#packets.shift();
      if (next.arrive() === true) tap?.arrived(next.bytes?.length ?? 0);
    }
  };

  #breaksAt({ bytes, isRest }: Packet): boolean {
    if (!bytes?.length || isRest) return false;
    const rest = this.#packets[1];
    return this.#options.breaksAt(rest?.isRest && rest.bytes ? Buffer.concat([bytes, rest.bytes]) : bytes);
  }

  /** Whether only the first part of a write has arrived. */
  get isWithinWrite(): boolean {
    return this.#packets[0]?.isRest === true;
  }

  /** The packets on their way are lost, and each further one resets the connection. */
  breakOff(): void {
    this.#isBroken = true;
    this.#packets = [];
  }

  /** No packet arrives any more, and no healing resets the connection. Only the timers of its ends can close it. */
  silence(): void {
    this.#isSilent = true;
    this.#options.link?.notify();
  }

  lose(): void {
    if (this.#isSilent) return;
    this.#packets = [];
    this.#options.onLoss();
  }

  hurry(atNs: number): void {
    if (this.#lastNs <= atNs) return;
    for (const packet of this.#packets) packet.atNs = Math.min(packet.atNs, atNs);
    this.#lastNs = atNs;
    this.#options.timeline.at(atNs, this.deliver);
  }

  postpone(atNs: number): void {
    for (const packet of this.#packets) packet.atNs = Math.max(packet.atNs, atNs);
    this.#lastNs = Math.max(this.#lastNs, atNs);
    this.#options.timeline.at(atNs, this.deliver);
  }
}
