/*
 * TCP and UDP between simulated machines, the Unix sockets of each, and their names.
 */
import type { Random } from "../../../core/index.ts";
import { type Address, anyIp, type Binding, ipText, isLoopback, loopback, loopback6, Ports } from "./addresses.ts";
import { errno } from "./errno.ts";
import { Link, type LinkSettings } from "./link.ts";
import { type Arrival, type Carrier, readable, Socket } from "./socket.ts";
import { nsPerUs, type Timeline } from "./timeline.ts";

export type { Blockage, Link, LinkSettings } from "./link.ts";
export { ipText };

const loopbackNs = 20 * nsPerUs;
const firstFreePort = 32_768;
const freePorts = 65_536 - firstFreePort;

export interface Datagram {
  readonly from: Address;
  readonly to: Address;
  readonly bytes: Uint8Array;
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
  /**
   * True: if a machine has not bound a port of its loopback address or a Unix socket, the first other one that has gets the
   * packets. Free ports then differ between all machines.
   */
  readonly sharesLoopback?: boolean;
  /** Returns the observers of a new connection, if it has any. */
  readonly tapsOf?: (client: Address, server: Address) => { readonly request: Tap; readonly response: Tap } | undefined;
}

/** Numbers the names of Unix sockets, so that they can serve as ports. The empty name has 0. */
class LocalNames {
  readonly #names = [""];

  numberOf(name: string): number {
    return this.#names.includes(name) ? this.#names.indexOf(name) : this.#names.push(name) - 1;
  }

  nameOf(number: number): string | undefined {
    return this.#names[number];
  }
}

export class Network {
  readonly listeners = new Ports<Listener>();
  readonly datagramPorts = new Ports<(datagram: Datagram) => void>();
  readonly localNames = new LocalNames();
  /** In the format of /etc/hosts. No other name exists. */
  hostsFile = "127.0.0.1 localhost\n";
  readonly #options: NetworkOptions;
  readonly #links = new Map<string, Link>();
  readonly #localListeners = new Ports<Listener>();
  readonly #usedPorts = new Map<number, number>();
  readonly #hosts = new Set<number>();
  /** The connections of clients, which are the machines without a name. Undefined while they are shut out. */
  #ofClients: Socket[] | undefined = [];

  constructor(options: NetworkOptions) {
    this.#options = options;
  }

  addHost(name: string, ip: number): void {
    this.hostsFile += `${ipText(ip)} ${name}\n`;
    this.#hosts.add(ip);
  }

  /** Resets the connections of all clients, and refuses their new ones. */
  shutOutClients(): void {
    const sockets = this.#ofClients ?? [];
    this.#ofClients = undefined;
    for (const socket of sockets) socket.abort();
  }

  admitClients(): void {
    this.#ofClients ??= [];
  }

  link({ from, to }: { readonly from: number; readonly to: number }): Link {
    const name = `${from}>${to}`;
    const link = this.#links.get(name) ?? new Link(this.#options.settings, this.#options.random.fork(name));
    this.#links.set(name, link);
    return link;
  }

  /**
   * Returns an error number if the port is in use.
   *
   * @param on absent: the listener accepts on all IPv4 addresses of its machine
   */
  listen(machine: number, wanted: Address, on?: Pick<Binding, "ips" | "isShared">): Listener | number {
    const port = wanted.port || this.freePort(machine);
    return listenOn(this.listeners, { ips: [anyIp], ...on, machine, port }, wanted.ip);
  }

  /** @param bound the address of the client, if it has chosen one */
  connect(machine: number, to: Address, bound?: Address): Socket {
    const server = { ip: to.ip || loopback, port: to.port };
    const target = this.#machineOf(this.listeners, machine, server);
    const client = this.sourceOf(machine, server, bound);
    const taps = this.#options.tapsOf?.(client, server);
    const name = `${client.ip}:${client.port}`;
    const { later } = this.#options.timeline;
    const onLoss = (): void => near.abort();
    const [out, back] = [this.#linkOf(machine, target), this.#linkOf(target, machine)];
    const isClient = !this.#hosts.has(machine);
    const isAdmitted = !isClient || this.#ofClients !== undefined;
    const near = Socket.connect(
      { address: client, later, carry: this.#carrierOf(`${name}>`, out, taps?.request, onLoss) },
      { address: server, later, carry: this.#carrierOf(`${name}<`, back, taps?.response, onLoss) },
      (socket) => isAdmitted && offer(socket, this.listeners.find(target, server)?.owner),
    );
    if (isClient) this.#ofClients?.push(near);
    return near;
  }

  /** For a Unix socket. Returns an error number if its name is in use. */
  listenLocally(machine: number, { port }: Address): Listener | number {
    return listenOn(this.#localListeners, { machine, ips: [anyIp], port }, anyIp);
  }

  /** Returns undefined if no Unix socket with that name listens. */
  connectLocally(machine: number, to: Address): Socket | undefined {
    const target = this.#machineOf(this.#localListeners, machine, { ...to, ip: loopback });
    const [near, far] = Socket.pair(to, this.#options.timeline.later);
    return offer(far, this.#localListeners.find(target, to)?.owner) ? near : undefined;
  }

  /** @param onRefused runs when the sender learns that no process has bound the port */
  send(machine: number, datagram: Datagram, onRefused?: () => void): void {
    const { from, to, bytes } = datagram;
    const target = this.#machineOf(this.datagramPorts, machine, to);
    this.#options.timeline.note(`${from.ip}:${from.port} to ${to.ip}:${to.port}`, bytes);
    this.#carryDatagram(this.#linkOf(machine, target), bytes.length, () => {
      const receive = this.datagramPorts.find(target, to)?.owner;
      if (receive !== undefined) receive(datagram);
      else if (onRefused !== undefined) this.#carryDatagram(this.#linkOf(target, machine), 0, onRefused);
    });
  }

  /** The address from which a machine sends to that one. */
  sourceOf(machine: number, { ip }: Address, bound: Address | undefined): Address {
    const routed = ip === loopback6 ? loopback6 : isLoopback(ip) ? loopback : machine;
    return { ip: bound?.ip || routed, port: bound?.port ?? this.freePort(machine) };
  }

  freePort(machine: number): number {
    const counter = this.#options.sharesLoopback ? loopback : machine;
    const portOf = (count: number): number => firstFreePort + (count % freePorts);
    const isBound = (port: number): boolean => this.listeners.has(port) || this.datagramPorts.has(port);
    let used = this.#usedPorts.get(counter) ?? 0;
    for (const last = used + freePorts; used < last && isBound(portOf(used)); ) used += 1;
    this.#usedPorts.set(counter, used + 1);
    return portOf(used);
  }

  /** The machine that gets what `machine` sends to that address. */
  #machineOf<Owner>(ports: Ports<Owner>, machine: number, to: Address): number {
    if (!isLoopback(to.ip)) return to.ip;
    if (!this.#options.sharesLoopback) return machine;
    return (ports.find(machine, to) ?? ports.find(undefined, to))?.binding.machine ?? machine;
  }

  /** Undefined within a machine. */
  #linkOf(from: number, to: number): Link | undefined {
    return from === to ? undefined : this.link({ from, to });
  }

  #carryDatagram(link: Link | undefined, sizeBytes: number, deliver: () => void): void {
    const { timeline } = this.#options;
    if (link === undefined) timeline.at(timeline.nowNs + loopbackNs, deliver);
    else
      for (const atNs of link.datagramArrivalsNs(timeline.nowNs, sizeBytes))
        timeline.at(atNs, () => link.pass(deliver));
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

function listenOn(ports: Ports<Listener>, binding: Binding, ip: number): Listener | number {
  if (!ports.isFree(binding)) return errno.EADDRINUSE;
  const close = (isSilent?: boolean): void => {
    free();
    for (const socket of listener.backlog) socket.close(isSilent);
  };
  const address = { ip, port: binding.port };
  const listener: Listener = { type: "listener", address, backlog: [], onReady: () => undefined, close };
  const free = ports.bind(binding, listener);
  return listener;
}

/** Returns false if there is no listener. */
function offer(socket: Socket, listener: Listener | undefined): boolean {
  listener?.backlog.push(socket);
  listener?.onReady(readable);
  return listener !== undefined;
}
