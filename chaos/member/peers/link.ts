/*
 * Sends messages to one other member, and logs the state of the connections to it. A link has two channels, each with a
 * connection of its own: one for entries and snapshots, and one for everything else. On a single connection, a heartbeat
 * would wait for the megabytes before it, and the follower would start an election. etcd's rafthttp does the same.
 */
import { hexOf, type MemberId, type PeerCodecVersion, type PeerMessage } from "../../../core/index.ts";
import { peerTimeoutLeastMs } from "../flags/flags.ts";
import type { Log, LogFields } from "../log/log.ts";
import type { PeerTraffic } from "../metrics/peer-traffic.ts";
import { type ChannelFailure, type ChannelOptions, PeerChannel } from "./channel.ts";
import { probeMs } from "./connection.ts";
import { type Connect, connectPlain } from "./dial.ts";
import { PeerHealth } from "./health.ts";
import { greetingOf, type PeerSelf, removedText } from "./stream.ts";

export interface PeerAddress {
  readonly memberId: MemberId;
  /** URLs or "host:port", tried in turn. */
  readonly addresses: readonly string[];
}

export interface PeerLinkOptions extends PeerSelf {
  readonly encode: (message: PeerMessage, version: PeerCodecVersion) => Uint8Array;
  readonly log: Log;
  /** Opens connections. Absent: plain TCP, and no connections to members that are still unknown here. */
  readonly connect?: Connect;
  /** The other member reports that this member was removed from the cluster. */
  readonly onRemoved?: (by: MemberId) => void;
  /** The connection to that member was established or lost. */
  readonly onLink?: (memberId: MemberId, connected: boolean) => void;
  /** Maximum size of the queue of each channel. */
  readonly queuedBytesMax?: number;
  /** Closes a connection if the other member reads nothing for this long although data is waiting. */
  readonly writeTimeoutMs?: number;
}

/** Starts of refusals for which etcd has a log message of its own. */
const refusalCauses: { readonly [start: string]: string } = {
  "cluster ID mismatch": " due to cluster ID mismatch",
  "incompatible version": " due to server version incompatibility",
};
/** A peer can send any text as a refusal, so the number of remembered texts needs a limit. */
const loggedProblemsMax = 32;
const standardQueuedBytesMax = 64 * 1024 * 1024;

/** The messages that can be large, and those that should not overtake them. */
const bulkTypes: ReadonlySet<PeerMessage["type"]> = new Set([
  "append",
  "timeoutNow",
  "snapshotChunk",
  "propose",
  "proposeConfiguration",
  "leaseQueryReply",
]);

export class PeerLink {
  readonly memberId: MemberId;
  readonly #options: PeerLinkOptions;
  readonly #traffic: PeerTraffic;
  readonly #control: PeerChannel;
  readonly #bulk: PeerChannel;
  readonly #channels: readonly PeerChannel[];
  /** Time since which the other member answers on both channels; undefined: it does not. */
  #connectedSinceMs: number | undefined;
  #probeTimer: NodeJS.Timeout | undefined;
  #stopped = false;
  #dropped = 0;
  #tickedMs = 0;
  /** A problem that persists is logged once, not for each attempt. */
  readonly #loggedProblems = new Set<string>();
  #health: PeerHealth;

  constructor({ memberId, addresses }: PeerAddress, options: PeerLinkOptions, traffic: PeerTraffic) {
    this.memberId = memberId;
    this.#options = options;
    this.#traffic = traffic;
    this.#health = new PeerHealth(memberId, options.log, performance.now());
    const shared: Omit<ChannelOptions, "onStatus"> = {
      connect: options.connect ?? connectPlain,
      greeting: (version) => greetingOf(options, memberId, version),
      queuedBytesMax: options.queuedBytesMax ?? standardQueuedBytesMax,
      writeTimeoutMs: options.writeTimeoutMs ?? peerTimeoutLeastMs,
      onSent: (sizeBytes) => traffic.noteSent(memberId, sizeBytes),
      onFailure: (failure) => this.#noteFailure(failure),
    };
    this.#control = new PeerChannel(addresses, { ...shared, onStatus: (roundTripMs) => this.#noteStatus(roundTripMs) });
    // A round trip on this channel includes the time of the data before the probe.
    this.#bulk = new PeerChannel(addresses, { ...shared, onStatus: () => this.#noteStatus(undefined) });
    this.#channels = [this.#control, this.#bulk];
  }

  get connected(): boolean {
    return this.#control.isOpen && this.#bulk.isOpen;
  }

  get connectedSinceMs(): number | undefined {
    return this.#connectedSinceMs;
  }

  /** See {@link PeerChannel.isDelivering}. */
  get isDelivering(): boolean {
    return this.#bulk.isDelivering;
  }

  start(): void {
    this.#health = new PeerHealth(this.memberId, this.#options.log, performance.now());
    for (const channel of this.#channels) channel.start();
    this.#tickedMs = performance.now();
    this.#probeTimer = setInterval(() => this.#tick(), probeMs);
  }

  stop(): void {
    this.#stopped = true;
    clearInterval(this.#probeTimer);
    for (const channel of this.#channels) channel.stop();
    this.#noteStatus(undefined);
  }

  /** See {@link PeerChannel.move}. */
  move(addresses: readonly string[]): void {
    for (const channel of this.#channels) channel.move(addresses);
  }

  /** See {@link PeerChannel.noteOnline}. */
  noteOnline(): void {
    for (const channel of this.#channels) channel.noteOnline();
  }

  send(message: PeerMessage): void {
    const channel = bulkTypes.has(message.type) ? this.#bulk : this.#control;
    const { version } = channel;
    if (version === undefined) {
      this.#traffic.noteUnsent(this.memberId, 1);
      return;
    }
    const bytes = this.#options.encode(message, version);
    if (message.type === "append") this.#traffic.noteAppend(message.to, bytes.length);
    const dropped = channel.send(bytes);
    if (dropped === 0) return;
    this.#dropped += dropped;
    this.#traffic.noteUnsent(this.memberId, dropped);
  }

  #tick(): void {
    const sinceTickMs = performance.now() - this.#tickedMs;
    this.#tickedMs += sinceTickMs;
    // After so long a pause of this process, the other member has closed the connections, but they still look open.
    // A write that is forwarded over them would be lost, and its client would wait for the request timeout.
    if (sinceTickMs >= peerTimeoutLeastMs) for (const channel of this.#channels) channel.abandon();
    this.#health.check(performance.now(), this.#connectedSinceMs !== undefined);
    if (this.#dropped > 0) {
      this.#log("warn", "dropped internal Raft message since sending buffer is full", { dropped: this.#dropped });
      this.#dropped = 0;
    }
    for (const channel of this.#channels) channel.tick();
  }

  #noteStatus(roundTripMs: number | undefined): void {
    if (roundTripMs !== undefined) {
      this.#health.roundTripMs = roundTripMs;
      this.#traffic.noteRoundTrip(this.memberId, roundTripMs);
    }
    const isAlive = this.#control.isAnswered && this.#bulk.isAnswered;
    if (isAlive === (this.#connectedSinceMs !== undefined)) return;
    this.#connectedSinceMs = isAlive ? performance.now() : undefined;
    this.#loggedProblems.clear();
    this.#traffic.noteConnected(this.memberId, isAlive);
    if (isAlive) this.#log("info", "established TCP streaming connection with remote peer");
    else this.#log("warn", "lost TCP streaming connection with remote peer");
    this.#options.onLink?.(this.memberId, isAlive);
  }

  #noteFailure({ kind, text }: ChannelFailure): void {
    this.#health.error = text;
    if (kind === "refused") this.#noteRefusal(text);
    else if (kind === "stuck") {
      const timeoutMs = this.#options.writeTimeoutMs ?? peerTimeoutLeastMs;
      this.#log("warn", "closed connection to a peer that reads nothing", { "write-timeout": `${timeoutMs}ms` });
    } else if (kind === "lasting" && this.#noteProblem(text)) {
      this.#log("warn", "cannot connect to remote peer", { error: text });
    } else this.#log("debug", "connection to peer failed", { error: text });
  }

  #noteRefusal(reason: string): void {
    if (this.#noteProblem(reason)) {
      const cause = Object.entries(refusalCauses).find(([start]) => reason.startsWith(start))?.[1] ?? "";
      this.#log("warn", `request sent was ignored by remote peer${cause}`, { error: reason });
    }
    if (reason === removedText) this.#options.onRemoved?.(this.memberId);
  }

  /** Remembers the problem. Returns false if it was logged already. */
  #noteProblem(problem: string): boolean {
    if (this.#loggedProblems.has(problem)) return false;
    if (this.#loggedProblems.size >= loggedProblemsMax) this.#loggedProblems.clear();
    this.#loggedProblems.add(problem);
    return true;
  }

  #log(level: "debug" | "info" | "warn", text: string, fields: LogFields = {}): void {
    if (!this.#stopped) this.#options.log[level](text, { "remote-peer-id": hexOf(this.memberId), ...fields });
  }
}
