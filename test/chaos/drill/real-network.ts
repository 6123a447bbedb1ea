/*
 * The peer network of real members, without the members: ends that connect and record what they receive, with small TCP
 * proxies between them that can cut one direction.
 */

import { createServer as createHttpServer } from "node:http";
import { connect, createServer, type Server, type Socket } from "node:net";
import { setImmediate as turn } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { freePorts } from "../../../chaos/cluster/link/free-ports.ts";
import { silentLog } from "../../../chaos/member/log/log.ts";
import { PeerNetwork, type PeerNetworkOptions } from "../../../chaos/member/network.ts";
import { Port } from "../../../chaos/member/ports/port.ts";
import { resetSocket } from "../../../chaos/targets/client/proxy/reset-socket.ts";
import {
  clusterIdOf,
  decodePeerMessage,
  encodePeerMessage,
  indexOf,
  type MemberId,
  memberIdOf,
  type PeerMessage,
  termOf,
} from "../../../core/index.ts";
import { waitUntil } from "../../kit/wait-until.ts";
import type { NetworkSubject } from "../member/contract/network.suite.ts";

const cluster = clusterIdOf(77n);
/** No test uses this term. */
const markTerm = termOf(999);

/** One message for each channel of a link. Each arrives after all earlier messages of its channel. */
function marksOf(from: MemberId, to: MemberId, number: number): PeerMessage[] {
  const common = { from, to, term: markTerm, commitIndex: indexOf(number), toIncarnation: 0 };
  return [
    { ...common, type: "heartbeat", readRound: 0, knownMatch: undefined },
    { ...common, type: "append", prevIndex: indexOf(number), prevTerm: markTerm, entries: [] },
  ];
}

const isMark = (message: PeerMessage): boolean => "term" in message && message.term === markTerm;

/** One member's end: a listening port and its peer network. */
export class End {
  readonly memberId: MemberId;
  received: PeerMessage[] = [];
  #network: PeerNetwork | undefined;
  #port: Port | undefined;
  number = 0;

  constructor(memberId: MemberId) {
    this.memberId = memberId;
  }

  async start(
    addresses: ReadonlyMap<MemberId, string>,
    more: Partial<Pick<PeerNetworkOptions, "clusterId" | "log" | "queuedBytesMax" | "writeTimeoutMs">> = {},
  ): Promise<void> {
    this.received = [];
    const network = new PeerNetwork({
      memberId: this.memberId,
      clusterId: cluster,
      peers: [...addresses].map(([memberId, address]) => ({ memberId, addresses: [address] })),
      encode: encodePeerMessage,
      decode: decodePeerMessage,
      onMessage: (message) => this.received.push(message),
      log: silentLog,
      ...more,
    });
    this.#network = network;
    this.#port = new Port({ protocols: [network], http: createHttpServer() });
    // While this end is stopped, the system could give a port of its own range to another process.
    if (this.number === 0) [this.number = 0] = await freePorts(1);
    await this.#port.listen({ url: "", host: "127.0.0.1", port: this.number, secure: false });
  }
  dial(): void {
    this.#network?.start();
  }
  get connected(): number {
    return this.#network?.connected ?? 0;
  }
  /** Changes the address of that member. */
  moved(memberId: MemberId, address: string): void {
    this.#network?.setPeers([{ memberId, addresses: [address] }]);
  }
  send(message: PeerMessage): void {
    this.#network?.send(message);
  }
  async stop(): Promise<void> {
    this.#network?.stop();
    this.#port?.destroy();
    // The sockets close in the next turn.
    await turn();
  }
}

/** Forwards the bytes of one link. A cut link loses them, and healing resets its connections. */
class OneWayProxy {
  readonly dropped: Buffer[] = [];
  #cut = false;
  readonly #target: () => number;
  readonly #sockets = new Set<Socket>();
  #server: Server | undefined;

  constructor(target: () => number) {
    this.#target = target;
  }
  async listen(): Promise<number> {
    const server = createServer((from) => {
      const to = connect(this.#target(), "127.0.0.1");
      for (const [socket, other] of [
        [from, to],
        [to, from],
      ] as const) {
        this.#sockets.add(socket);
        socket.on("error", () => {});
        socket.on("close", () => {
          this.#sockets.delete(socket);
          other.destroy();
        });
      }
      from.on("data", (piece: Buffer) => {
        if (this.#cut) this.dropped.push(piece);
        else to.write(piece);
      });
      to.on("data", (piece) => from.write(piece));
    });
    this.#server = server;
    return new Promise((resolve) => {
      server.listen(0, "127.0.0.1", () => {
        const address = server.address();
        resolve(typeof address === "object" && address !== null ? address.port : 0);
      });
    });
  }
  cut(): void {
    this.#cut = true;
  }
  heal(): void {
    if (!this.#cut) return;
    this.#cut = false;
    this.reset();
  }
  reset(): void {
    for (const socket of this.#sockets) resetSocket(socket);
  }
  close(): void {
    this.#server?.close();
    this.reset();
  }
}

/** Three members, with a proxy for each direction between two of them. */
export class RealNetwork implements NetworkSubject {
  readonly members = [memberIdOf(1n), memberIdOf(2n), memberIdOf(3n)] as const;
  readonly #ends = new Map<MemberId, End>();
  readonly #proxies = new Map<string, OneWayProxy>();
  readonly #addresses = new Map<MemberId, Map<MemberId, string>>();
  #marks = 0;

  async open(): Promise<this> {
    for (const member of this.members) this.#ends.set(member, new End(member));
    for (const from of this.members) {
      const addresses = new Map<MemberId, string>();
      for (const to of this.members) {
        const proxy = new OneWayProxy(() => this.#end(to).number);
        this.#proxies.set(`${from}→${to}`, proxy);
        addresses.set(to, `127.0.0.1:${await proxy.listen()}`);
      }
      this.#addresses.set(from, addresses);
    }
    for (const member of this.members) await this.#start(member);
    for (const member of this.members) this.#end(member).dial();
    await this.#allConnected();
    return this;
  }
  #end(member: MemberId): End {
    const end = this.#ends.get(member);
    if (end === undefined) throw new Error(`no member ${member}`);
    return end;
  }
  async #start(member: MemberId): Promise<void> {
    await this.#end(member).start(this.#addresses.get(member) ?? new Map());
  }
  async #allConnected(): Promise<void> {
    await waitUntil(() => this.members.every((member) => this.#end(member).connected === 2), "connections");
    await this.settle();
  }
  send(message: PeerMessage): void {
    this.#end(message.from).send(message);
  }
  received(member: MemberId): readonly PeerMessage[] {
    return this.#end(member).received.filter((message) => !isMark(message));
  }
  async settle(): Promise<void> {
    const number = ++this.#marks;
    const links = this.members.flatMap((from) => this.members.filter((to) => to !== from).map((to) => ({ from, to })));
    await Promise.all(links.map(({ from, to }) => this.#settleLink(from, to, number)));
  }
  /** Waits until both marks have arrived, or until the proxy has dropped them. A link that connects again loses some. */
  #settleLink(from: MemberId, to: MemberId, number: number): Promise<void> {
    const marks = marksOf(from, to, number);
    const dropped = this.#proxies.get(`${from}→${to}`)?.dropped ?? [];
    const isThrough = (mark: PeerMessage): boolean =>
      this.#end(to).received.some((message) =>
        isDeepStrictEqual(encodePeerMessage(message), encodePeerMessage(mark)),
      ) || dropped.some((piece) => piece.includes(Buffer.from(encodePeerMessage(mark))));
    return waitUntil(() => {
      for (const mark of marks) this.send(mark);
      return marks.every(isThrough);
    }, `the marks from ${from} to ${to}`);
  }
  async cutOneWay(link: { readonly from: MemberId; readonly to: MemberId }): Promise<void> {
    this.#proxies.get(`${link.from}→${link.to}`)?.cut();
  }
  async healAll(): Promise<void> {
    for (const proxy of this.#proxies.values()) proxy.heal();
  }
  async restart(member: MemberId): Promise<void> {
    await this.#end(member).stop();
    await this.#start(member);
    this.#end(member).dial();
  }
  async close(): Promise<void> {
    for (const end of this.#ends.values()) await end.stop();
    for (const proxy of this.#proxies.values()) proxy.close();
  }
}
