/*
 * A TCP proxy in front of each member's peer port. All bytes between members pass through this process, which
 * identifies the member that opened each connection. A link is one direction between two members: if a connected to b,
 * bytes from a use link a→b, and the replies use b→a.
 *
 * A cut link loses bytes without notifying either end. TCP cannot continue after lost bytes, so such a connection is
 * reset when its link heals. Both members then connect again, as after a real outage. Lost packets appear as a reset too:
 * `lossPpm` is the probability that the connection is reset instead of forwarding one chunk.
 */

import { once } from "node:events";
import { type AddressInfo, createServer, connect as dial, type Server, type Socket } from "node:net";
import type { Random } from "../../../core/index.ts";
import { type Break, type Breaker, ConnectionBreaks } from "../../../reports/host/connections/breaks.ts";
import type { DialledConnection } from "./connection-owner.ts";
import { DelayLine } from "./delay-line.ts";
import { type Link, type LinkFaults, type LinkState, linkName, noLinkFaults } from "./links.ts";

/** Most bytes that one direction of a connection holds back. At this limit the proxy stops reading from the source. */
const heldBytesMax = 8 * 1024 * 1024;

export interface Address {
  readonly host: string;
  readonly port: number;
}

export class LinkProxy {
  readonly random: Pick<Random, "below">;
  readonly breaks = new ConnectionBreaks<Link>();
  readonly #senderOf: (dialled: DialledConnection) => string | undefined;
  readonly #servers: Server[] = [];
  readonly #members: { readonly name: string; readonly proxy: Address; readonly own: Address }[] = [];
  readonly #connections = new Set<Connection>();
  /** By `linkName`: when the link will have sent all bytes that it has taken. */
  readonly #busyUntilMs = new Map<string, number>();
  #faults = noLinkFaults();
  /** The chunks that cuts have lost. */
  stoppedChunks = 0;

  /** @param options.senderOf returns the member that opened a new connection */
  constructor(options: {
    readonly senderOf: (dialled: DialledConnection) => string | undefined;
    readonly random: Pick<Random, "below">;
  }) {
    this.#senderOf = options.senderOf;
    this.random = options.random;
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

  get parameters(): LinkFaults["parameters"] {
    return this.#faults.parameters;
  }

  /** Replaces all faults. Resets the connections that lost bytes on a link that is no longer cut. */
  apply(faults: LinkFaults): void {
    this.#faults = faults;
    if (faults.slow.size === 0) this.#busyUntilMs.clear();
    for (const connection of [...this.#connections]) connection.followLinks();
  }

  /** That member's open connections no longer forward bytes, or a close. Returns the number of connections. */
  silence(name: string): number {
    const chosen = [...this.#connections].filter(({ from, to, isSilent }) => !isSilent && [from, to].includes(name));
    for (const connection of chosen) connection.isSilent = true;
    return chosen.length;
  }

  /** Closes the connections whose sender was not identified. A member connects again, and is identified then. */
  closeUnknown(): void {
    for (const connection of [...this.#connections]) if (connection.from === undefined) connection.destroy();
  }

  async close(): Promise<void> {
    for (const connection of [...this.#connections]) connection.destroy();
    await Promise.all(this.#servers.map((server) => new Promise((resolve) => server.close(resolve))));
  }

  async #listen(host: string, accept: (socket: Socket) => void): Promise<number> {
    const server = createServer({ noDelay: true, pauseOnConnect: true }, accept);
    this.#servers.push(server);
    await once(server.listen({ host, port: 0 }), "listening");
    return (server.address() as AddressInfo).port;
  }

  #accept(near: Socket, from: string | undefined, to: string, { host, port }: Address): void {
    const far = dial({ host, port, noDelay: true });
    const connection = new Connection(this, {
      near,
      far,
      from,
      to,
      closed: () => this.#connections.delete(connection),
    });
    this.#connections.add(connection);
    connection.followLinks();
  }

  send(from: string | undefined, to: string | undefined, bytes: number): Sending {
    if (this.#faults.slow.size === 0 || from === undefined || to === undefined) return atOnce;
    const ends = [from, to].flatMap((name) => this.#faults.slow.get(name) ?? []);
    const delayMs = Math.max(0, ...ends.map((end) => end.delayMs));
    const ownMs = Math.max(0, ...ends.map(({ bytesPerSecond }) => bytesPerSecond && (1_000 * bytes) / bytesPerSecond));
    if (ownMs === 0) return { delayMs, sendMs: 0 };
    const nowMs = performance.now();
    const untilMs = Math.max(nowMs, this.#busyUntilMs.get(linkName(from, to)) ?? 0) + ownMs;
    this.#busyUntilMs.set(linkName(from, to), untilMs);
    return { delayMs, sendMs: untilMs - nowMs };
  }

  /** Cuts do not affect the connections of processes that are no members. */
  stateOf(from: string | undefined, to: string | undefined): LinkState {
    if (from === undefined || to === undefined) return "up";
    const { states, clogged } = this.#faults;
    const state = states.get(linkName(from, to)) ?? "up";
    return state === "up" && (clogged.has(from) || clogged.has(to)) ? "held" : state;
  }
}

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
  readonly closed: () => void;
}

/** One proxied connection. Both directions end together, unless it is silent. */
class Connection {
  readonly from: string | undefined;
  readonly to: string;
  isSilent = false;
  /** The state of each direction that has lost bytes. */
  readonly #lossy = new Set<() => LinkState>();
  readonly #proxy: LinkProxy;
  readonly #options: ConnectionOptions;
  readonly #lines: readonly DelayLine[];
  /** Undefined for the connection of a process that is no member. */
  readonly #breaker: Breaker | undefined;
  #open = true;

  constructor(proxy: LinkProxy, options: ConnectionOptions) {
    this.#proxy = proxy;
    this.#options = options;
    const { from, to } = options;
    this.from = from;
    this.to = to;
    this.#breaker = from === undefined ? undefined : proxy.breaks.follow({ from, to });
    this.#lines = [this.#carry(options.near, options.far, from, to), this.#carry(options.far, options.near, to, from)];
    const sockets = [options.near, options.far];
    const ended = (): void => {
      if (!this.isSilent || sockets.every(({ destroyed }) => destroyed)) this.destroy();
    };
    for (const socket of sockets) socket.on("error", ended).on("close", ended);
    options.near.resume();
  }

  /** Reacts to changed links. A direction that has lost bytes must never forward later ones. */
  followLinks(): void {
    const isClosed = this.#proxy.stateOf(this.from, this.to) === "closed";
    if (isClosed || [...this.#lossy].some((state) => state() !== "cut")) this.destroy();
    else for (const line of this.#lines) line.release();
  }

  destroy(end = (socket: Socket): unknown => socket.destroy()): void {
    if (!this.#open) return;
    this.#open = false;
    for (const line of this.#lines) line.close();
    end(this.#options.near);
    end(this.#options.far);
    this.#options.closed();
  }

  #breakOff({ bytes, keptBytes, isOrderly }: Break, sink: Socket): void {
    this.destroy((socket) =>
      socket.write(bytes.subarray(0, socket === sink ? keptBytes : 0), (error) =>
        isOrderly || error ? socket.destroy() : socket.resetAndDestroy(),
      ),
    );
  }

  /**
   * Forwards bytes in one direction, each chunk after the current delay. The end of the stream follows the last byte.
   */
  #carry(source: Socket, sink: Socket, from: string | undefined, to: string | undefined): DelayLine {
    const proxy = this.#proxy;
    const state = (): LinkState => (this.isSilent ? "cut" : proxy.stateOf(from, to));
    const isCut = (): boolean => state() === "cut";
    const lose = (): void => {
      this.#lossy.add(state);
      if (!this.isSilent) proxy.stoppedChunks += 1;
    };
    const line = new DelayLine(() => state() === "held");
    let heldBytes = 0;
    /** While a link with a limited bandwidth sends a chunk, further bytes wait in the sender's own buffers. */
    let isSending = false;
    const resume = (): void => {
      if (!isSending && heldBytes <= heldBytesMax && !sink.writableNeedDrain) source.resume();
    };
    const delayMs = () => {
      const { minDelayMs, maxDelayMs } = proxy.parameters;
      return maxDelayMs === 0 ? 0 : minDelayMs + proxy.random.below(maxDelayMs - minDelayMs + 1);
    };
    source.on("data", (bytes: Buffer) => {
      if (isCut()) {
        lose();
        return;
      }
      const { lossPpm } = proxy.parameters;
      if (lossPpm > 0 && proxy.random.below(1_000_000) < lossPpm) {
        this.destroy();
        return;
      }
      heldBytes += bytes.length;
      const slow = proxy.send(from, to, bytes.length);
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
        const hit = isCut() ? undefined : this.#breaker?.(bytes, source === this.#options.far);
        if (hit !== undefined) this.#breakOff(hit, sink);
        else if (isCut()) lose();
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
