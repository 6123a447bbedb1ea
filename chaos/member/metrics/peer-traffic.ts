/*
 * Counts the traffic with each other member for metrics.
 */
import { hexOf, type MemberId } from "../../../core/index.ts";
import { Latency, MessageRate } from "./append-traffic.ts";
import { powers, TallyTable } from "./exposition.ts";

export class PeerTraffic {
  readonly sentBytes = new Map<MemberId, number>();
  /** Messages dropped because the link was full or disconnected. */
  readonly unsent = new Map<MemberId, number>();
  readonly receivedBytes = new Map<MemberId, number>();
  readonly malformed = new Map<MemberId, number>();
  readonly disconnections = new Map<MemberId, number>();
  /** 1 while the other member answers probes. */
  readonly active = new Map<MemberId, number>();
  readonly roundTrips = new TallyTable(powers(0.0001, 2, 16), ["To"]);
  readonly latencies = new Map<MemberId, Latency>();
  readonly appendsTo = new Map<MemberId, number>();
  readonly sentAppends = new MessageRate();
  readonly receivedAppends = new MessageRate();

  noteAppend(to: MemberId, bytes: number): void {
    add(this.appendsTo, to, 1);
    this.sentAppends.note(bytes);
  }
  noteSent(to: MemberId, bytes: number): void {
    add(this.sentBytes, to, bytes);
  }
  noteUnsent(to: MemberId, messages: number): void {
    add(this.unsent, to, messages);
  }
  noteReceived(from: MemberId, bytes: number): void {
    add(this.receivedBytes, from, bytes);
  }
  noteMalformed(from: MemberId): void {
    add(this.malformed, from, 1);
  }
  noteRoundTrip(to: MemberId, ms: number): void {
    this.roundTrips.of(hexOf(to)).observe(ms / 1_000);
    if (!this.latencies.has(to)) this.latencies.set(to, new Latency());
    this.latencies.get(to)?.note(ms);
  }

  /** Adds or removes another member. */
  noteMember(memberId: MemberId, belongs: boolean): void {
    if (!belongs) this.active.delete(memberId);
    else if (!this.active.has(memberId)) this.active.set(memberId, 0);
  }
  noteConnected(memberId: MemberId, alive: boolean): void {
    if (this.active.has(memberId)) this.active.set(memberId, Number(alive));
    if (!alive) add(this.disconnections, memberId, 1);
  }
}

function add(counts: Map<MemberId, number>, memberId: MemberId, more: number): void {
  counts.set(memberId, (counts.get(memberId) ?? 0) + more);
}
