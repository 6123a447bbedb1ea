/*
 * The peer network of a member: one link to each other member for sending, and one reader for each incoming connection.
 * Nothing is acknowledged or repeated, because Raft tolerates losses. peers/link.ts chooses the connection,
 * peers/channel.ts keeps it alive, peers/reader.ts validates messages, peers/stream.ts defines the protocol.
 *
 * The members change while the network runs. An unknown member that connects may have been added a moment ago, and may
 * need an answer before this member learns of the change. This member therefore connects back to the URLs in its
 * greeting. A removed member is notified.
 */
import type { Socket } from "node:net";
import type { MemberId, PeerMessage } from "../../core/index.ts";
import { RateLimitedWarnings } from "./log/rate-limited-warnings.ts";
import { PeerTraffic } from "./metrics/peer-traffic.ts";
import { type PeerAddress, PeerLink, type PeerLinkOptions } from "./peers/link.ts";
import { PeerReader, type PeerReaderOptions } from "./peers/reader.ts";
import { peerName } from "./peers/stream.ts";
import type { Protocol } from "./ports/port.ts";

export interface PeerNetworkOptions extends PeerLinkOptions, PeerReaderOptions {
  readonly peers: readonly PeerAddress[];
}

/** Maximum number of links to unknown members. Others are refused. */
const unknownMembersMax = 16;
/** Time for which the link to a removed member stays open. */
const removedLinkMs = 1_000;

export class PeerNetwork implements Protocol {
  readonly preface = peerName;
  readonly traffic = new PeerTraffic();
  readonly #options: PeerNetworkOptions;
  readonly #links = new Map<MemberId, PeerLink>();
  /** Members with a link that are not in the member list. */
  readonly #unknownMembers = new Set<MemberId>();
  /** Links to removed members that are still open. */
  readonly #removedLinks = new Set<PeerLink>();
  readonly #accepted = new Set<Socket>();
  readonly #warnings: RateLimitedWarnings;
  #started = false;

  constructor(options: PeerNetworkOptions) {
    this.#options = options;
    this.#warnings = new RateLimitedWarnings(options.log);
    this.setPeers(options.peers);
  }

  /** Starts to connect. */
  start(): void {
    this.#started = true;
    for (const link of this.#links.values()) link.start();
  }

  /** Updates the members: closes links to removed members, opens links to new ones, and connects to changed URLs. */
  setPeers(peers: readonly PeerAddress[]): void {
    for (const peer of peers) {
      if (peer.memberId === this.#options.memberId) continue;
      this.#unknownMembers.delete(peer.memberId);
      const link = this.#links.get(peer.memberId);
      if (link === undefined) this.#addLink(peer);
      else link.move(peer.addresses);
    }
    for (const [memberId, link] of this.#links) {
      if (this.#unknownMembers.has(memberId) || peers.some((peer) => peer.memberId === memberId)) continue;
      // The link still has to deliver the message that the member was removed.
      setTimeout(() => link.stop(), removedLinkMs).unref();
      this.#links.delete(memberId);
      this.traffic.noteMember(memberId, false);
      this.#removedLinks.add(link);
    }
  }

  /** Returns the member with the oldest connection, as the target of a leadership transfer. */
  longestConnected(memberIds: readonly MemberId[]): MemberId | undefined {
    let longest: PeerLink | undefined;
    for (const memberId of memberIds) {
      const link = this.#links.get(memberId);
      if (link?.connectedSinceMs === undefined) continue;
      if (longest?.connectedSinceMs === undefined || link.connectedSinceMs < longest.connectedSinceMs) longest = link;
    }
    return longest?.memberId;
  }

  #addLink(peer: PeerAddress): void {
    this.traffic.noteMember(peer.memberId, true);
    const link = new PeerLink(peer, this.#options, this.traffic);
    this.#links.set(peer.memberId, link);
    if (this.#started) link.start();
  }

  /** Opens a link to an unknown member. Returns false if there are too many. */
  #addUnknownMember(memberId: MemberId, peerUrls: readonly string[]): boolean {
    if (this.#links.has(memberId)) return true;
    if (this.#options.connect === undefined || peerUrls.length === 0 || this.#unknownMembers.size >= unknownMembersMax)
      return false;
    this.#unknownMembers.add(memberId);
    this.#addLink({ memberId, addresses: peerUrls });
    return true;
  }

  /** Sends a message as soon as possible. It is lost if the member is not connected. */
  send(message: PeerMessage): void {
    this.#links.get(message.to)?.send(message);
  }

  /** Number of connected members. */
  get connected(): number {
    let count = 0;
    for (const link of this.#links.values()) if (link.connected) count += 1;
    return count;
  }

  /** Returns the members to which a large amount of data is still on its way. */
  delivering(): readonly MemberId[] {
    return [...this.#links.values()].filter((link) => link.isDelivering).map((link) => link.memberId);
  }

  stop(): void {
    for (const link of this.#links.values()) link.stop();
    for (const link of this.#removedLinks) link.stop();
    for (const socket of this.#accepted) socket.destroy();
  }

  accept(socket: Socket): void {
    this.#accepted.add(socket);
    socket.once("close", () => this.#accepted.delete(socket));
    const greeted = (memberId: MemberId, peerUrls: readonly string[]) => {
      this.#links.get(memberId)?.noteOnline();
      return this.#addUnknownMember(memberId, peerUrls);
    };
    const { traffic } = this;
    new PeerReader(socket, this.#options, { traffic, greeted, warnings: this.#warnings }).start();
  }
}
