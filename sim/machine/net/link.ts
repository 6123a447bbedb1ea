/*
 * One direction between two machines, with its own delays and its own stream of random numbers. A clogged link holds its
 * packets, as if TCP sent them again. A cut link loses them, so each connection that has sent on it is reset when it heals.
 * With the hazard `lateBytes`, TCP sends those again too.
 */
import type { Random } from "../../../core/index.ts";
import { nsPerUs, type Timeline } from "../timeline.ts";

export interface LinkSettings {
  readonly minDelayNs: number;
  readonly maxDelayNs: number;
  /** A lost packet of TCP arrives after a timeout, and delays those behind it. A lost datagram never arrives. */
  readonly lossPpm: number;
  /** The datagrams that arrive twice. Absent: 0. */
  readonly duplicatePpm?: number;
  /** The datagrams that take up to ten times the longest delay. Absent: 0. */
  readonly reorderPpm?: number;
  /** 0: no limit. */
  readonly bytesPerSecond: number;
}
const reorderFactor = 10;
const retransmissionNs = 200_000 * nsPerUs;
/** After a slow link is healed, its waiting bytes are sent within this time. */
const backlogNsMax = 1_000_000 * nsPerUs;
/** TCP doubles its pause between two attempts. A longer one would count against the server's time for a recovery. */
const backoffNsMax = 1_000_000 * nsPerUs;

export type Blockage = "clogged" | "cut";

/** The packets of one connection that wait at a link. */
export interface HeldPackets {
  /** Absent: a datagram. */
  readonly connection?: { readonly name: string; readonly openedNs: number };
  readonly deliver: () => void;
  lose(): void;
  /** They arrive at this time at the latest. */
  hurry(atNs: number): void;
  /** They arrive at this time at the earliest. */
  postpone?(atNs: number): void;
}

interface LinkOptions {
  readonly timeline: Timeline;
  readonly random: Random;
  readonly settings: LinkSettings;
  readonly hasLateBytes: boolean;
}

export class Link {
  settings: LinkSettings;
  /** How often a cut or a lag has stopped packets. */
  stoppedPackets = 0;
  /** They run after each change that may stop or release a connection. */
  readonly watchers = new Set<() => void>();
  readonly #options: LinkOptions;
  readonly #random: Random;
  #state: "open" | Blockage = "open";
  /** With the time since which they wait. */
  readonly #held = new Map<HeldPackets, number>();
  /** Each tells whether it holds that connection back. */
  #lags: ((connection: NonNullable<HeldPackets["connection"]>) => boolean)[] = [];
  #isReceiverOff = false;
  /** The connections that have sent at a limited rate. */
  readonly #queued = new Set<HeldPackets>();
  #busyUntilNs = 0;

  constructor(options: LinkOptions) {
    this.#options = options;
    this.settings = options.settings;
    this.#random = options.random;
  }

  block(how: Blockage): void {
    if (this.#state !== "cut") this.#state = how;
    this.notify();
  }

  /** Holds back that share of the connections that are open now, until the link heals. */
  lag(percent: number): void {
    const sinceNs = this.#options.timeline.nowNs;
    const random = this.#random.fork(`lag/${sinceNs}`);
    this.#lags.push(({ name, openedNs }) => openedNs < sinceNs && random.fork(name).below(100) < percent);
    this.notify();
  }

  /** Holds back what the client with that port sends, until the link heals. */
  delayRequest(clientPort: number): void {
    this.#lags.push(({ name }) => name.endsWith(`:${clientPort}>`));
    this.notify();
  }

  /** A receiver without power gets no datagrams. TCP repeats its packets until the power is back. */
  setReceiverPower(isOn: boolean): void {
    this.#isReceiverOff = !isOn;
    if (isOn && this.#state === "open") this.#release();
    this.notify();
  }

  /** The held packets arrive in later events. So does a long backlog of a limited rate, which could take minutes. */
  heal(): void {
    const { timeline } = this.#options;
    this.#release();
    this.#state = "open";
    this.#lags = [];
    for (const packets of this.#queued) packets.hurry(timeline.nowNs + backlogNsMax);
    this.#queued.clear();
    this.#busyUntilNs = Math.min(this.#busyUntilNs, timeline.nowNs + backlogNsMax);
    this.notify();
  }

  /** Runs the watchers. */
  notify(): void {
    for (const watcher of this.watchers) watcher();
  }

  #release(): void {
    const { timeline, hasLateBytes } = this.#options;
    const { nowNs } = timeline;
    for (const [packets, sinceNs] of this.#held) {
      if (this.#state !== "cut") timeline.at(this.arrivalNs(nowNs, 0), packets.deliver);
      else if (hasLateBytes)
        packets.postpone?.(nowNs + this.#random.below(Math.min(nowNs - sinceNs, backoffNsMax) + 1));
      else packets.lose();
    }
    this.#held.clear();
  }

  /** Returns true if the packets cannot pass. The link then loses them, or delivers them later. */
  holds(packets: HeldPackets): boolean {
    if (!this.stops(packets)) return false;
    if (this.#state === "cut" || this.#isLagging(packets)) this.stoppedPackets += 1;
    if (!this.#held.has(packets)) this.#held.set(packets, this.#options.timeline.nowNs);
    return true;
  }

  /** Whether such packets would have to wait now. */
  stops(packets: HeldPackets): boolean {
    return this.#state !== "open" || this.#isReceiverOff || this.#isLagging(packets);
  }

  #isLagging({ connection }: HeldPackets): boolean {
    return connection !== undefined && this.#lags.some((holdsBack) => holdsBack(connection));
  }

  noteSent(packets: HeldPackets): void {
    if (this.settings.bytesPerSecond > 0) this.#queued.add(packets);
  }

  arrivalNs(sentNs: number, sizeBytes: number): number {
    const { maxDelayNs, lossPpm } = this.settings;
    const leftNs = this.#send(sentNs, sizeBytes);
    return leftNs + (this.#happens(lossPpm) ? retransmissionNs : 0) + this.#delayNs(maxDelayNs);
  }

  /** One time for each copy of a datagram that arrives. A slow link drops those that find a long backlog. */
  datagramArrivalsNs(sentNs: number, sizeBytes: number): readonly number[] {
    const { lossPpm, duplicatePpm = 0 } = this.settings;
    if (this.#busyUntilNs > sentNs + backlogNsMax) return [];
    const leftNs = this.#send(sentNs, sizeBytes);
    const length = this.#happens(lossPpm) ? 0 : this.#happens(duplicatePpm) ? 2 : 1;
    if (length === 0) return [];
    const firstNs = leftNs + this.#datagramDelayNs();
    return length === 1 ? [firstNs] : [firstNs, leftNs + this.#datagramDelayNs()];
  }

  #datagramDelayNs(): number {
    const { maxDelayNs, reorderPpm = 0 } = this.settings;
    return this.#delayNs(maxDelayNs * (this.#happens(reorderPpm) ? reorderFactor : 1));
  }

  get isClogged(): boolean {
    return this.#state === "clogged";
  }

  /** Whether `pass` would deliver a datagram at once. */
  get isOpen(): boolean {
    return this.#state === "open" && !this.#isReceiverOff;
  }

  /** Delivers a datagram now if the link is open, or after its clog. */
  pass(deliver: () => void): void {
    if (this.#state === "cut") this.stoppedPackets += 1;
    else if (this.#isReceiverOff) return;
    else if (this.#state === "open") deliver();
    else this.holds({ deliver: () => this.pass(deliver), lose: () => undefined, hurry: () => undefined });
  }

  /** Returns the time at which the last byte leaves. */
  #send(sentNs: number, sizeBytes: number): number {
    const { bytesPerSecond } = this.settings;
    const sendingNs = bytesPerSecond === 0 ? 0 : Math.ceil((sizeBytes * 1e9) / bytesPerSecond);
    this.#busyUntilNs = sendingNs === 0 ? sentNs : Math.max(this.#busyUntilNs, sentNs) + sendingNs;
    return this.#busyUntilNs;
  }

  #happens(ppm: number): boolean {
    return ppm > 0 && this.#random.below(1e6) < ppm;
  }

  #delayNs(mostNs: number): number {
    const { minDelayNs } = this.settings;
    return minDelayNs + this.#random.below(Math.floor((mostNs - minDelayNs) / nsPerUs) + 1) * nsPerUs;
  }
}
