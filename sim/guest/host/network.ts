/*
 * TCP between simulated machines. Each direction between two machines is a link with its own delays and its own stream
 * of random numbers. A clogged link holds its packets, as if TCP sent them again. A cut link loses them, so each connection
 * that has sent on it is reset when it heals, as in a drill.
 */
import type { Random } from "../../../core/index.ts";
import { errno } from "./errno.ts";
import { type Address, type Arrival, type Carrier, readable, Socket } from "./socket.ts";
import { nsPerUs, type Timeline } from "./timeline.ts";

const loopback = 0x7f00_0001;
const loopbackNs = 20 * nsPerUs;
const firstFreePort = 32_768;

export const ipText = (ip: number): string => [24, 16, 8, 0].map((shift) => (ip >>> shift) & 255).join(".");

export interface LinkSettings {
  readonly minDelayNs: number;
  readonly maxDelayNs: number;
  /** A lost packet arrives after TCP's timeout, and delays those behind it. */
  readonly lossPpm: number;
  /** 0: no limit. */
  readonly bytesPerSecond: number;
}
const retransmissionNs = 200_000 * nsPerUs;
/** After a slow link is healed, its waiting bytes are sent within this time. */
const backlogNsMax = 1_000_000 * nsPerUs;

export type Blockage = "clogged" | "cut";

/** The packets of one connection that wait at a link. */
interface HeldPackets {
  deliver(): void;
  lose(): void;
  /** They arrive at this time at the latest. */
  hurry(atNs: number): void;
}

export class Link {
  settings: LinkSettings;
  /** How often a cut has stopped packets. */
  stoppedPackets = 0;
  readonly #random: Random;
  #state: "open" | Blockage = "open";
  readonly #held = new Set<HeldPackets>();
  /** The connections that have sent at a limited rate. */
  readonly #queued = new Set<HeldPackets>();
  #busyUntilNs = 0;

  constructor(settings: LinkSettings, random: Random) {
    this.settings = settings;
    this.#random = random;
  }

  get isBlocked(): boolean {
    return this.#state !== "open";
  }

  block(how: Blockage): void {
    if (this.#state !== "cut") this.#state = how;
  }

  /** The held packets arrive in later events. So does a long backlog of a limited rate, which could take minutes. */
  heal(timeline: Timeline): void {
    for (const { deliver, lose } of this.#held) {
      if (this.#state === "cut") lose();
      else timeline.at(this.arrivalNs(timeline.nowNs, 0), deliver);
    }
    this.#state = "open";
    this.#held.clear();
    for (const { hurry } of this.#queued) hurry(timeline.nowNs + backlogNsMax);
    this.#queued.clear();
    this.#busyUntilNs = Math.min(this.#busyUntilNs, timeline.nowNs + backlogNsMax);
  }

  hold(packets: HeldPackets): void {
    if (this.#state === "cut") this.stoppedPackets += 1;
    this.#held.add(packets);
  }

  noteSent(packets: HeldPackets): void {
    if (this.settings.bytesPerSecond > 0) this.#queued.add(packets);
  }

  arrivalNs(sentNs: number, sizeBytes: number): number {
    const { minDelayNs, maxDelayNs, lossPpm, bytesPerSecond } = this.settings;
    const sendingNs = bytesPerSecond === 0 ? 0 : Math.ceil((sizeBytes * 1e9) / bytesPerSecond);
    this.#busyUntilNs = sendingNs === 0 ? sentNs : Math.max(this.#busyUntilNs, sentNs) + sendingNs;
    const lostNs = lossPpm > 0 && this.#random.below(1e6) < lossPpm ? retransmissionNs : 0;
    const spreadUs = Math.floor((maxDelayNs - minDelayNs) / nsPerUs);
    return this.#busyUntilNs + lostNs + minDelayNs + this.#random.below(spreadUs + 1) * nsPerUs;
  }
}

export interface Listener {
  readonly type: "listener";
  readonly address: Address;
  readonly backlog: Socket[];
  onReady: (mode: number) => void;
  close(isSilent?: boolean): void;
}

/** Observes one direction of a connection. */
export interface Tap {
  sent(bytes: Uint8Array): void;
  /** The bytes have reached an open socket. */
  arrived(count: number): void;
}

export interface NetworkOptions {
  readonly timeline: Timeline;
  readonly random: Random;
  readonly settings: LinkSettings;
  /** True: if a machine does not listen on a port of its loopback address, the first other one that does accepts. */
  readonly sharesLoopback?: boolean;
  /** Returns the observers of a new connection, if it has any. */
  readonly tapsOf?: (client: Address, server: Address) => { readonly request: Tap; readonly response: Tap } | undefined;
}

export class Network {
  readonly #options: NetworkOptions;
  readonly #links = new Map<string, Link>();
  readonly #listeners = new Map<string, Listener>();
  readonly #usedPorts = new Map<number, number>();

  constructor(options: NetworkOptions) {
    this.#options = options;
  }

  link({ from, to }: { readonly from: number; readonly to: number }): Link {
    const name = `${from}>${to}`;
    const link = this.#links.get(name) ?? new Link(this.#options.settings, this.#options.random.fork(name));
    this.#links.set(name, link);
    return link;
  }

  /** Returns an error number if the port is in use. A listener accepts on all addresses of its machine. */
  listen(machine: number, wanted: Address): Listener | number {
    const port = wanted.port || this.#freePort(machine);
    const key = `${machine}:${port}`;
    if (this.#listeners.has(key)) return errno.EADDRINUSE;
    const close = (isSilent?: boolean): void => {
      this.#listeners.delete(key);
      for (const socket of listener.backlog) socket.close(isSilent);
    };
    const address = { ip: wanted.ip, port };
    const listener: Listener = { type: "listener", address, backlog: [], onReady: () => undefined, close };
    this.#listeners.set(key, listener);
    return listener;
  }

  connect(machine: number, to: Address): Socket {
    const isLocal = to.ip === 0 || to.ip === loopback;
    const target = isLocal ? this.#listenerOfLoopback(machine, to.port) : to.ip;
    const client = { ip: isLocal ? loopback : machine, port: this.#freePort(machine) };
    const server = { ip: to.ip || loopback, port: to.port };
    const linkOf = (from: number, other: number) => (from === other ? undefined : this.link({ from, to: other }));
    const taps = this.#options.tapsOf?.(client, server);
    const name = `${client.ip}:${client.port}`;
    const { later } = this.#options.timeline;
    const onLoss = (): void => near.abort();
    const near = Socket.connect(
      { address: client, later, carry: this.#carrierOf(`${name}>`, linkOf(machine, target), taps?.request, onLoss) },
      { address: server, later, carry: this.#carrierOf(`${name}<`, linkOf(target, machine), taps?.response, onLoss) },
      (socket) => {
        const listener = this.#listeners.get(`${target}:${to.port}`);
        listener?.backlog.push(socket);
        listener?.onReady(readable);
        return listener !== undefined;
      },
    );
    return near;
  }

  #listenerOfLoopback(machine: number, port: number): number {
    if (this.#options.sharesLoopback !== true || this.#listeners.has(`${machine}:${port}`)) return machine;
    const key = [...this.#listeners.keys()].find((each) => each.endsWith(`:${port}`));
    return key === undefined ? machine : Number.parseInt(key, 10);
  }

  #freePort(machine: number): number {
    const used = this.#usedPorts.get(machine) ?? 0;
    this.#usedPorts.set(machine, used + 1);
    return firstFreePort + (used % (65_536 - firstFreePort));
  }

  /** @param link undefined within a machine */
  #carrierOf(name: string, link: Link | undefined, tap: Tap | undefined, onLoss: () => void): Carrier {
    const { timeline } = this.#options;
    const packets: { atNs: number; readonly arrive: Arrival; readonly sizeBytes: number }[] = [];
    let lastNs = 0;
    const deliver = (): void => {
      if (link?.isBlocked) {
        if (packets.length > 0) link.hold(held);
        return;
      }
      for (let next = packets[0]; next !== undefined && next.atNs <= timeline.nowNs; next = packets[0]) {
        packets.shift();
        if (next.arrive() === true) tap?.arrived(next.sizeBytes);
      }
    };
    const lose = (): void => {
      packets.length = 0;
      onLoss();
    };
    const hurry = (atNs: number): void => {
      if (lastNs <= atNs) return;
      for (const packet of packets) packet.atNs = Math.min(packet.atNs, atNs);
      lastNs = atNs;
      timeline.at(atNs, deliver);
    };
    const held = { deliver, lose, hurry };
    return (arrive, bytes) => {
      if (bytes !== undefined) {
        timeline.note(name, bytes);
        tap?.sent(bytes);
      }
      const sizeBytes = bytes?.length ?? 0;
      lastNs = Math.max(lastNs, link?.arrivalNs(timeline.nowNs, sizeBytes) ?? timeline.nowNs + loopbackNs);
      packets.push({ atNs: lastNs, arrive, sizeBytes });
      link?.noteSent(held);
      timeline.at(lastNs, deliver);
    };
  }
}
