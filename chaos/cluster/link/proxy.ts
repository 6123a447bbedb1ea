/*
 * A TCP proxy in front of each member's peer port. All bytes between members pass through this process, which
 * identifies the member that opened each connection. A link is one direction between two members: if a connected to b,
 * bytes from a use link a→b, and the replies use b→a.
 *
 * A cut link loses bytes without notifying either end. TCP cannot continue after lost bytes, so such a connection is
 * reset when its link heals. Both members then connect again, as after a real outage.
 */
import { type AddressInfo, createServer, connect as dial, type Server, type Socket } from "node:net";
import type { Random } from "../../../core/index.ts";
import type { DialledConnection } from "./connection-owner.ts";
import { DelayLine } from "./delay-line.ts";
import { type Link, linksBetween, type Slowness } from "./links.ts";

/** `cut` loses bytes, `held` holds them back, and `closed` closes each connection that the link's source opens. */
export type LinkState = "up" | "cut" | "held" | "closed";

/** How links transfer bytes. Lost packets appear as a reset connection, because TCP does not lose single bytes. */
export interface ProxyParameters {
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
  /** Probability that the connection is reset instead of forwarding one chunk. */
  readonly resetPpm: number;
}
const defaultParameters: ProxyParameters = { minDelayMs: 0, maxDelayMs: 0, resetPpm: 0 };

/** Most bytes that one direction of a connection holds back. At this limit the proxy stops reading from the source. */
const heldBytesMax = 8 * 1024 * 1024;

export interface Address {
  readonly host: string;
  readonly port: number;
}

export class LinkProxy {
  readonly #random: Pick<Random, "below">;
  readonly #senderOf: (dialled: DialledConnection) => string | undefined;
  readonly #servers: Server[] = [];
  readonly #members: { readonly name: string; readonly proxy: Address; readonly own: Address }[] = [];
  readonly #connections = new Set<Connection>();
  /** By `linkName`; absent: up. */
  readonly #states = new Map<string, LinkState>();
  /** Members whose links hold all data back. */
  readonly #clogged = new Set<string>();
  readonly #slow = new Map<string, Slowness>();
  /** By `linkName`: when the link will have sent all bytes that it has taken. */
  readonly #busyUntilMs = new Map<string, number>();
  #parameters = defaultParameters;
  #unknownSenders = 0;

  /** @param options.senderOf returns the member that opened a new connection */
  constructor(options: {
    readonly senderOf: (dialled: DialledConnection) => string | undefined;
    readonly random: Pick<Random, "below">;
  }) {
    this.#senderOf = options.senderOf;
    this.#random = options.random;
  }

  /** Number of connections from processes that are no members. Cuts do not affect them. */
  get unknownSenders(): number {
    return this.#unknownSenders;
  }

  /** Starts the proxy of one member on that host; it forwards to the member's own address. Returns the proxy's port. */
  async addMember(name: string, { at, to }: { readonly at: string; readonly to: Address }): Promise<number> {
    const port = await this.#listen(at, (near) => this.#accept(near, this.#senderOf(clientEndOf(near)), name, to));
    this.#members.push({ name, proxy: { host: at, port }, own: to });
    return port;
  }

  /**
   * Starts proxies that only this member uses, so that its connections are known without `senderOf`. Call it after all
   * members are added.
   *
   * @returns the flag that sends a Faultline member to these proxies
   */
  async addSender(sender: string): Promise<string> {
    const pairs: string[] = [];
    for (const { name, proxy, own } of this.#members) {
      const port = await this.#listen(proxy.host, (near) => this.#accept(near, sender, name, own));
      for (const scheme of ["http", "https"])
        pairs.push(`${scheme}://${proxy.host}:${proxy.port}=${proxy.host}:${port}`);
    }
    return `--peer-dial=${pairs.join(",")}`;
  }

  /** Loses all bytes from `from` to `to`. */
  cutOneWay(link: Link): void {
    this.setLinks([link], "cut");
  }

  setLinks(links: readonly Link[], state: LinkState): void {
    for (const { from, to } of links) this.#states.set(linkName(from, to), state);
    for (const connection of [...this.#connections]) connection.followLinks();
  }

  /** Holds back all data from and to that member, up to the limit. */
  clog(name: string): void {
    this.#clogged.add(name);
  }

  /** Slows down all links from and to that member. Connections on one link share its bandwidth. */
  slow(name: string, slowness: Slowness): void {
    this.#slow.set(name, slowness);
  }

  /** Repairs all links and resets connections that lost bytes. */
  heal(): void {
    this.#states.clear();
    this.#parameters = defaultParameters;
    this.#clogged.clear();
    this.#slow.clear();
    this.#busyUntilMs.clear();
    for (const connection of [...this.#connections]) connection.followLinks();
  }

  /** Repairs the links between these members and leaves the others as they are. */
  healAmong(members: readonly string[]): void {
    for (const name of members) {
      this.#clogged.delete(name);
      this.#slow.delete(name);
    }
    this.setLinks(linksBetween(members), "up");
  }

  /** Closes the connections whose sender was not identified. A member connects again, and is identified then. */
  closeUnknown(): void {
    for (const connection of [...this.#connections]) if (connection.from === undefined) connection.destroy();
  }

  setParameters(parameters: ProxyParameters): void {
    this.#parameters = parameters;
  }

  async close(): Promise<void> {
    for (const connection of [...this.#connections]) connection.destroy();
    await Promise.all(this.#servers.map((server) => new Promise((resolve) => server.close(resolve))));
  }

  async #listen(host: string, accept: (socket: Socket) => void): Promise<number> {
    const server = createServer({ noDelay: true, pauseOnConnect: true }, accept);
    this.#servers.push(server);
    await new Promise<void>((resolve, reject) => {
      server.once("error", reject);
      server.listen({ host, port: 0 }, resolve);
    });
    return (server.address() as AddressInfo).port;
  }

  #accept(near: Socket, from: string | undefined, to: string, { host, port }: Address): void {
    if (from === undefined) this.#unknownSenders += 1;
    const far = dial({ host, port, noDelay: true });
    const connection = new Connection({
      near,
      far,
      from,
      to,
      parametersOf: () => this.#parameters,
      stateOf: (source, sink) => this.#stateOf(source, sink),
      send: (source, sink, bytes) => this.#send(source, sink, bytes),
      random: this.#random,
      closed: () => this.#connections.delete(connection),
    });
    this.#connections.add(connection);
    connection.followLinks();
  }

  #send(from: string | undefined, to: string | undefined, bytes: number): Sending {
    if (this.#slow.size === 0 || from === undefined || to === undefined) return atOnce;
    const ends = [from, to].flatMap((name) => this.#slow.get(name) ?? []);
    const delayMs = Math.max(0, ...ends.map((end) => end.delayMs));
    const ownMs = Math.max(0, ...ends.map(({ bytesPerSecond }) => bytesPerSecond && (1_000 * bytes) / bytesPerSecond));
    if (ownMs === 0) return { delayMs, sendMs: 0 };
    const nowMs = performance.now();
    const untilMs = Math.max(nowMs, this.#busyUntilMs.get(linkName(from, to)) ?? 0) + ownMs;
    this.#busyUntilMs.set(linkName(from, to), untilMs);
    return { delayMs, sendMs: untilMs - nowMs };
  }

  #stateOf(from: string | undefined, to: string | undefined): LinkState {
    if (from === undefined || to === undefined) return "up";
    const state = this.#states.get(linkName(from, to)) ?? "up";
    return state === "up" && (this.#clogged.has(from) || this.#clogged.has(to)) ? "held" : state;
  }
}

export const linkName = (from: string, to: string): string => `${from}→${to}`;

const clientEndOf = (near: Socket): DialledConnection => ({
  localAddress: near.remoteAddress ?? "",
  localPort: near.remotePort ?? 0,
  remoteAddress: near.localAddress ?? "",
  remotePort: near.localPort ?? 0,
});

/** The time until a slow link has sent a chunk, and the further time until it arrives. */
interface Sending {
  readonly sendMs: number;
  readonly delayMs: number;
}
const atOnce: Sending = { sendMs: 0, delayMs: 0 };

interface ConnectionOptions {
  /** The socket of the member that connected, and the socket to the other member. */
  readonly near: Socket;
  readonly far: Socket;
  readonly from: string | undefined;
  readonly to: string;
  readonly parametersOf: () => ProxyParameters;
  readonly stateOf: (from: string | undefined, to: string | undefined) => LinkState;
  readonly send: (from: string | undefined, to: string | undefined, bytes: number) => Sending;
  readonly random: Pick<Random, "below">;
  readonly closed: () => void;
}

/** One proxied connection. Both directions end together. */
class Connection {
  readonly from: string | undefined;
  /** The state of each direction that has lost bytes. */
  readonly #lossy = new Set<() => LinkState>();
  readonly #options: ConnectionOptions;
  readonly #lines: readonly DelayLine[];
  #open = true;

  constructor(options: ConnectionOptions) {
    this.#options = options;
    const { from, to } = options;
    this.from = from;
    this.#lines = [this.#carry(options.near, options.far, from, to), this.#carry(options.far, options.near, to, from)];
    for (const socket of [options.near, options.far]) {
      socket.on("error", () => this.destroy());
      socket.on("close", () => this.destroy());
    }
    options.near.resume();
  }

  /** Reacts to changed links. A direction that has lost bytes must never forward later ones. */
  followLinks(): void {
    const { from, to, stateOf } = this.#options;
    if (stateOf(from, to) === "closed" || [...this.#lossy].some((state) => state() !== "cut")) this.destroy();
    else for (const line of this.#lines) line.release();
  }

  destroy(): void {
    if (!this.#open) return;
    this.#open = false;
    for (const line of this.#lines) line.close();
    this.#options.near.destroy();
    this.#options.far.destroy();
    this.#options.closed();
  }

  /**
   * Forwards bytes in one direction, each chunk after the current delay. The end of the stream follows the last byte.
   */
  #carry(source: Socket, sink: Socket, from: string | undefined, to: string | undefined): DelayLine {
    const { parametersOf: lawOf, stateOf, send, random } = this.#options;
    const state = (): LinkState => stateOf(from, to);
    const isCut = (): boolean => state() === "cut";
    const line = new DelayLine(() => state() === "held");
    let heldBytes = 0;
    /** While a link with a limited bandwidth sends a chunk, further bytes wait in the sender's own buffers. */
    let isSending = false;
    const resume = (): void => {
      if (!isSending && heldBytes <= heldBytesMax && !sink.writableNeedDrain) source.resume();
    };
    const delayMs = () => {
      const { minDelayMs, maxDelayMs } = lawOf();
      return maxDelayMs === 0 ? 0 : minDelayMs + random.below(maxDelayMs - minDelayMs + 1);
    };
    source.on("data", (bytes: Buffer) => {
      if (isCut()) {
        this.#lossy.add(state);
        return;
      }
      const { resetPpm } = lawOf();
      if (resetPpm > 0 && random.below(1_000_000) < resetPpm) {
        this.destroy();
        return;
      }
      heldBytes += bytes.length;
      const slow = send(from, to, bytes.length);
      if (slow.sendMs >= 1) {
        isSending = true;
        setTimeout(() => {
          isSending = false;
          resume();
        }, slow.sendMs).unref();
      }
      if (isSending || heldBytes > heldBytesMax) source.pause();
      line.after(delayMs() + slow.sendMs + slow.delayMs, () => {
        heldBytes -= bytes.length;
        // A cut that began during the delay also loses these bytes.
        if (isCut()) this.#lossy.add(state);
        else if (!sink.write(bytes)) source.pause();
        resume();
      });
    });
    sink.on("drain", resume);
    source.on("end", () => {
      if (isCut()) this.#lossy.add(state);
      else line.after(delayMs(), () => sink.end());
    });
    return line;
  }
}
