/*
 * One direction between two machines, with its own delays and its own stream of random numbers. A clogged link holds its
 * packets, as if TCP sent them again. A cut link loses them, so each connection that has sent on it is reset when it heals,
 * as in a drill.
 */
import type { Random } from "../../../core/index.ts";
import { nsPerUs, type Timeline } from "./timeline.ts";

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
    const { maxDelayNs, lossPpm } = this.settings;
    const leftNs = this.#send(sentNs, sizeBytes);
    return leftNs + (this.#happens(lossPpm) ? retransmissionNs : 0) + this.#delayNs(maxDelayNs);
  }

  /** One time for each copy of a datagram that arrives. A slow link drops those that find a long backlog. */
  datagramArrivalsNs(sentNs: number, sizeBytes: number): readonly number[] {
    const { maxDelayNs, lossPpm, duplicatePpm = 0, reorderPpm = 0 } = this.settings;
    if (this.#busyUntilNs > sentNs + backlogNsMax) return [];
    const leftNs = this.#send(sentNs, sizeBytes);
    const length = this.#happens(lossPpm) ? 0 : this.#happens(duplicatePpm) ? 2 : 1;
    const delayNs = (): number => this.#delayNs(maxDelayNs * (this.#happens(reorderPpm) ? reorderFactor : 1));
    return Array.from({ length }, () => leftNs + delayNs());
  }

  /** Delivers a datagram now if the link is open, or after its clog. */
  pass(deliver: () => void): void {
    if (this.#state === "open") deliver();
    else if (this.#state === "cut") this.stoppedPackets += 1;
    else this.hold({ deliver: () => this.pass(deliver), lose: () => undefined, hurry: () => undefined });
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
