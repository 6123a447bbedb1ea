/*
 * TCP and UDP between simulated machines, the Unix sockets of each, and their names.
 */

import type { Random } from "../../../core/index.ts";
import { ConnectionBreaks } from "../../../reports/host/connections/breaks.ts";
import type { Hazard } from "../../../scenarios/plan/hazards.ts";
import { errno } from "../errno.ts";
import type { Timeline } from "../timeline.ts";
import { windowed } from "../windowed-random.ts";
import {
  type Address,
  anyIp,
  type Binding,
  ipText,
  isLoopback,
  isMulticast,
  loopback,
  loopback6,
  Ports,
} from "./addresses.ts";
import { Flow, loopbackNs, type Tap } from "./flow.ts";
import { type Destination, Forwarding } from "./forwarding.ts";
import type { HalfOpenConnections } from "./half-open.ts";
import { HeldPorts } from "./held-ports.ts";
import { Link, type LinkSettings } from "./link.ts";
import { LocalNames } from "./local-names.ts";
import { nameServer } from "./name-server.ts";
import { type End, type Listener, readable, Socket } from "./socket.ts";

export type { Blockage, Link, LinkSettings } from "./link.ts";
export { ipText, type Tap };

const firstFreePort = 32_768;
const freePorts = 65_536 - firstFreePort;

export interface Datagram {
  readonly from: Address;
  readonly to: Address;
  readonly bytes: Uint8Array;
}

/** A TCP connection between two machines with names. */
export interface PeerConnection {
  readonly client: number;
  readonly server: Address;
  readonly socket: Socket;
  readonly flows: readonly Flow[];
}

/** The machines of a TCP connection. The client has opened it. */
export interface ConnectionEnds {
  readonly client: number;
  readonly clientPort: number;
  readonly server: number;
}

/** A socket has joined a group of multicast. */
interface Membership {
  readonly machine: number;
  readonly group: number;
  readonly socket: object;
}

/** What a machine knows of the network, if that differs between the machines. */
export interface NetworkView {
  readonly hostname: string;
  readonly hostsFile: string;
  /** The machines with which it shares no network. None of their ports is open for it. */
  readonly unreachable: ReadonlySet<number>;
  /** Takes each datagram that it sends to `nameServer`. */
  answer(query: Uint8Array): Uint8Array | undefined;
}

export interface NetworkOptions {
  readonly timeline: Timeline;
  readonly random: Random;
  readonly settings: LinkSettings;
  /** They affect only what a machine with a name receives, because a test's own clients are not under test. */
  readonly hazards?: readonly Hazard[] | undefined;
  /**
   * True: if a machine has not bound a port of its loopback address or a Unix socket, the first other one that has gets the
   * packets. Free ports then differ between all machines.
   */
  readonly sharesLoopback?: boolean;
  /** Returns the observers of a new connection or of a datagram, if it has any. */
  readonly tapsOf?: (
    client: Address,
    server: Address,
    machine: number,
  ) => { readonly request: Tap; readonly response: Tap } | undefined;
}

export class Network {
  readonly listeners = new Ports<Listener>();
  readonly forwarding = new Forwarding(this.listeners);
  readonly datagramPorts = new Ports<(datagram: Datagram) => void>();
  readonly localNames = new LocalNames();
  readonly heldPorts = new HeldPorts();
  readonly breaks = new ConnectionBreaks<ConnectionEnds>();
  /** How often each machine has tried to connect. */
  readonly connects = new Map<number, number>();
  /** In the order of their opening, also those that have ended. */
  readonly peerConnections: PeerConnection[] = [];
  /** Only a folder has it. */
  halfOpen: HalfOpenConnections | undefined;
  memberships: readonly Membership[] = [];
  /** In the format of /etc/hosts. No other name exists. */
  hostsFile = "127.0.0.1 localhost\n";
  /** By the addresses of their machines. */
  readonly views = new Map<number, NetworkView>();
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

  /** The name and the file /etc/hosts of that machine. */
  namesOf({ name, ip }: { readonly name: string; readonly ip: number }): Pick<NetworkView, "hostname" | "hostsFile"> {
    return this.views.get(ip) ?? { hostname: name, hostsFile: this.hostsFile };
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

  /** With the hazard `silentPowerLoss`, a machine without power answers no other machine with a name. */
  setPower(machine: number, isOn: boolean): void {
    if (!isOn) this.heldPorts.forget(machine);
    if (!this.#has("silentPowerLoss")) return;
    for (const from of this.#hosts) this.#linkOf(from, machine)?.setReceiverPower(isOn);
  }

  link({ from, to }: { readonly from: number; readonly to: number }): Link {
    const name = `${from}>${to}`;
    const { timeline, settings } = this.#options;
    const link =
      this.#links.get(name) ??
      new Link({ timeline, settings, random: this.#streamOf(name), hasLateBytes: this.#has("lateBytes") });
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
    const binding = { ips: [anyIp], ...on, machine, port };
    this.forwarding.noteListener(binding);
    return listenOn(this.listeners, binding, wanted.ip);
  }

  /** Where a TCP connection of that machine would arrive now. */
  destinationOf(machine: number, to: Address): Destination & { readonly isForwarded?: true } {
    const address = { ip: to.ip || loopback, port: to.port };
    const forwarded = this.forwarding.destinationOf(machine, address);
    if (forwarded !== undefined) return { ...forwarded, isForwarded: true };
    return { machine: this.#machineOf(this.listeners, machine, address), address };
  }

  /** @param bound the address of the client, if it has chosen one */
  connect(machine: number, to: Address, bound?: Address): Socket {
    this.connects.set(machine, 1 + (this.connects.get(machine) ?? 0));
    const dialled = { ip: to.ip || loopback, port: to.port };
    const { machine: target, address: server, isForwarded } = this.destinationOf(machine, to);
    const client = this.sourceOf(machine, dialled, bound);
    const source = isForwarded ? { ...client, ip: machine } : client;
    const taps = this.#options.tapsOf?.(source, isForwarded ? { ...server, ip: target } : server, machine);
    const name = `${source.ip}:${source.port}`;
    const { timeline } = this.#options;
    const onLoss = (): void => near.abort();
    const breaker = this.breaks.follow({ client: machine, clientPort: source.port, server: target });
    const breaksAt = (bytes: Uint8Array, isReply: boolean): boolean => {
      const hit = target === machine ? undefined : breaker(bytes, isReply);
      if (hit === undefined) return false;
      // The stream of the other direction must not end in order within a write.
      const isOrderly = hit.isOrderly && !(isReply ? request : response).isWithinWrite;
      for (const flow of [request, response]) flow.breakOff();
      (isReply ? taps?.response : taps?.request)?.arrived(hit.keptBytes);
      near.breakOff({ ...hit, isOrderly });
      return true;
    };
    const request: Flow = new Flow({
      timeline,
      name: `${name}>`,
      route: { from: machine, to: target },
      link: this.#linkOf(machine, target),
      tap: taps?.request,
      onLoss,
      onHeld: (): void => near.onHeld?.(),
      breaksAt: (bytes) => breaksAt(bytes, false),
    });
    const response: Flow = new Flow({
      timeline,
      name: `${name}<`,
      route: { from: target, to: machine },
      link: this.#linkOf(target, machine),
      tap: taps?.response,
      onLoss,
      breaksAt: (bytes) => breaksAt(bytes, true),
    });
    const path = Flow.pathOf(request, response);
    const traffic =
      !this.#hosts.has(target) || target === machine
        ? undefined
        : this.halfOpen?.follow({ client: machine, server: target, port: server.port });
    const endOf = (address: Address, { carry, connection }: Flow, to: number): End => ({
      address,
      // A server on a shared loopback address may admit only local clients.
      forwarded: isForwarded && {
        peerMachine: to,
        peerAddress: address === client ? dialled : isLoopback(server.ip) ? client : source,
      },
      carry,
      path,
      traffic,
      later: timeline.later,
      splits: this.#has("shortReads") && this.#hosts.has(to) ? this.#streamOf(`splits/${connection.name}`) : undefined,
      awaitsProbes: this.#has("silentPowerLoss") && this.#hosts.has(to),
    });
    const isClient = !this.#hosts.has(machine);
    const isAdmitted = !isClient || this.#ofClients !== undefined;
    const listener = () => (isAdmitted ? this.listeners.find(target, server)?.owner : undefined);
    // Otherwise two writes in a row could never raise SIGPIPE.
    const isNear = isClient && this.#hosts.has(target) && !this.#options.sharesLoopback;
    const near = Socket.connect({ ...endOf(client, request, target), isNear }, endOf(server, response, machine), {
      isFull: () => isFull(listener()),
      accept: (socket) => offer(socket, listener()),
    });
    if (isClient) this.#ofClients?.push(near);
    else if (target !== machine && this.#hosts.has(target))
      this.peerConnections.push({
        client: machine,
        server: { ...server, ip: target },
        socket: near,
        flows: [request, response],
      });
    return near;
  }

  /** For the port of a Unix socket. Returns an error number if it is in use. */
  listenLocally(machine: number, port: number): Listener | number {
    return listenOn(this.#localListeners, { machine, ips: [anyIp], port }, anyIp);
  }

  /** Returns undefined if no Unix socket listens at that port. @param name the address that both ends report */
  connectLocally(machine: number, port: number, name: Address): Socket | undefined {
    const to = { ip: loopback, port };
    const target = this.#machineOf(this.#localListeners, machine, to);
    const [near, far] = Socket.pair(name, this.#options.timeline.later);
    return offer(far, this.#localListeners.find(target, to)?.owner) ? near : undefined;
  }

  /** The receiver of the datagrams for the port of a Unix socket. They arrive at once. */
  localReceiverOf(machine: number, port: number): ((datagram: Datagram) => void) | undefined {
    const to = { ip: loopback, port };
    return this.datagramPorts.find(this.#machineOf(this.datagramPorts, machine, to), to)?.owner;
  }

  /** @param onRefused runs when the sender learns that no process has bound the port */
  send(machine: number, datagram: Datagram, onRefused?: () => void): void {
    const { from, to, bytes } = datagram;
    const answer = to.ip === nameServer.ip && to.port === nameServer.port && this.views.get(machine)?.answer(bytes);
    if (answer) return void this.send(machine, { from: to, to: { ...from, ip: loopback }, bytes: answer });
    const target = this.#machineOf(this.datagramPorts, machine, to);
    this.#options.timeline.note(`${from.ip}:${from.port} to ${to.ip}:${to.port}`, bytes, { from: machine, to: target });
    const tap = this.#options.tapsOf?.(from, to, machine)?.request;
    tap?.sent(bytes);
    this.#carryDatagram(this.#linkOf(machine, target), bytes.length, () => {
      const receive = this.datagramPorts.find(target, to)?.owner;
      if (receive !== undefined) tap?.arrived(bytes.length);
      if (receive !== undefined) receive(datagram);
      else if (onRefused !== undefined) this.#carryDatagram(this.#linkOf(target, machine), 0, onRefused);
    });
  }

  /** Multicast and broadcast. Each machine gets its copy over its own link. @param reaches chooses the machines */
  sendToAll(machine: number, datagram: Datagram, reaches: (target: number) => boolean): void {
    const { from, to, bytes } = datagram;
    this.#options.timeline.note(`${from.ip}:${from.port} to ${to.ip}:${to.port}`, bytes);
    for (const target of [...this.#hosts].filter(reaches)) {
      if (this.views.get(machine)?.unreachable.has(target)) continue;
      this.#carryDatagram(this.#linkOf(machine, target), bytes.length, () => {
        const receivers = this.datagramPorts.findAll(target, to);
        // As with IP_MULTICAST_ALL, one member opens the group for the other sockets of its machine.
        if (isMulticast(to.ip) && !this.memberships.some((it) => it.machine === target && it.group === to.ip)) return;
        for (const receive of receivers) receive(datagram);
      });
    }
  }

  /** The address from which a machine sends to that one. */
  sourceOf(machine: number, { ip }: Address, bound: Address | undefined): Address {
    const routed = ip === loopback6 ? loopback6 : isLoopback(ip) ? loopback : machine;
    return { ip: bound?.ip || routed, port: bound?.port ?? this.freePort(machine) };
  }

  freePort(machine: number): number {
    const counter = this.#options.sharesLoopback || this.forwarding.sharesLocalhost ? loopback : machine;
    const portOf = (count: number): number => firstFreePort + (count % freePorts);
    const isBound = (port: number): boolean => this.listeners.has(port) || this.datagramPorts.has(port);
    let used = this.#usedPorts.get(counter) ?? 0;
    for (const last = used + freePorts; used < last && isBound(portOf(used));) used += 1;
    this.#usedPorts.set(counter, used + 1);
    return portOf(used);
  }

  /** The machine that gets what `machine` sends to that address. */
  #machineOf<Owner>(ports: Ports<Owner>, machine: number, to: Address): number {
    if (!isLoopback(to.ip)) return this.views.get(machine)?.unreachable.has(to.ip) ? anyIp : to.ip;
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

  #streamOf(name: string): Random {
    return windowed(this.#options.random.fork(name), this.#options);
  }

  #has(hazard: Hazard): boolean {
    return this.#options.hazards?.includes(hazard) === true;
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

const isFull = (listener: Listener | undefined): boolean =>
  listener?.backlogMax !== undefined && listener.backlog.length > listener.backlogMax;

/** Returns false if there is no listener. */
function offer(socket: Socket, listener: Listener | undefined): boolean {
  listener?.backlog.push(socket);
  listener?.onReady(readable);
  return listener !== undefined;
}
