/*
 * The module node:dgram of one process. Source: how lib/dgram.js of Node uses its handles.
 */

import dgram, { type RemoteInfo } from "node:dgram";
import { EventEmitter } from "node:events";
import { isIP } from "node:net";
import { errno } from "../../../machine/errno.ts";
import { DatagramSocket } from "../../../machine/net/datagram-socket.ts";
import { families, options } from "../../../machine/net/guest-socket.ts";
import { NodeReleaseError } from "../../internals/probe.ts";
import { replaceUdpHandle } from "../../internals/sockets.ts";
import type { ScriptProcess } from "../loop/process.ts";
import { statusOf } from "../loop/system-errors.ts";
import { Handle } from "./handle.ts";
import { infoOf, ipOfText } from "./names.ts";

const bindFlags = { onlyIpv6: 1, reuseAddress: 4 } as const;
const nothing = new Uint8Array(0);

class UdpHandle extends Handle<DatagramSocket> {
  /** Node sets it. */
  onmessage: ((status: number, handle: UdpHandle, bytes?: Buffer, from?: RemoteInfo) => void) | undefined;
  readonly #family: number;
  #isReceiving = false;

  constructor(owner: ScriptProcess, family: number) {
    super(owner);
    this.#family = family;
  }

  protected get isActive(): boolean {
    return this.#isReceiving;
  }

  protected create(family: number): DatagramSocket {
    return new DatagramSocket(this.process.machine, family);
  }

  protected advance(socket: DatagramSocket): void {
    const next = this.#isReceiving ? socket.take(nothing) : errno.EAGAIN;
    if (next === errno.EAGAIN) return;
    if (socket.oldest !== undefined) this.wake();
    if (typeof next === "number") return void this.onmessage?.(statusOf(next), this);
    const { address, port } = infoOf(next.from, this.#family);
    const family = this.#family === families.ipv4 ? "IPv4" : "IPv6";
    const size = next.bytes.length;
    this.onmessage?.(size, this, Buffer.from(new Uint8Array(next.bytes).buffer), { address, family, port, size });
  }

  bind(ip: string, port: number, flags: number): number {
    return this.at(ip, Number(port) || 0, this.#family, (socket, address) => {
      socket.setOption(options.onlyIpv6, flags & bindFlags.onlyIpv6);
      socket.setOption(options.reuseAddress, flags & bindFlags.reuseAddress);
      return socket.bind(address);
    });
  }

  connect(ip: string, port: number): number {
    return this.at(ip, port, this.#family, (socket, address) => socket.connect(address));
  }

  disconnect(): number {
    if (this.socket !== undefined) this.socket.peer = undefined;
    return 0;
  }

  /** Returns one more than the size if the datagram has left. A connected socket gets no address. */
  send(_request: object, parts: readonly Uint8Array[], _count: number, port: unknown, ip?: string): number {
    const socket = this.process.admitsEffect("send") ? this.socket : undefined;
    if (socket === undefined) return 0;
    const bytes = (parts.length === 1 && parts[0]) || Buffer.concat(parts);
    const status =
      ip === undefined
        ? statusOf(Math.max(0, -socket.write(bytes)))
        : this.at(ip, Number(port), this.#family, (_, to) => Math.max(0, -socket.send(bytes, to)));
    return status || bytes.length + 1;
  }

  recvStart(): number {
    this.#isReceiving = true;
    this.update();
    return 0;
  }

  recvStop(): number {
    this.#isReceiving = false;
    this.update();
    return 0;
  }

  addMembership(group: string): number {
    if (isIP(String(group)) === 0) return statusOf("EINVAL");
    return this.at(group, 0, this.#family, (socket, { ip }) => {
      socket.join(ip);
      return 0;
    });
  }

  dropMembership(group: string): number {
    if (isIP(String(group)) === 0) return statusOf("EINVAL");
    return this.at(group, 0, this.#family, (socket, { ip }) => {
      socket.leave(ip);
      return 0;
    });
  }

  /** The size 0 only asks. */
  bufferSize(size: number, isForReceiving: boolean, failure: object): number | undefined {
    if (this.socket === undefined)
      return void Object.assign(failure, {
        errno: statusOf("EBADF"),
        code: "EBADF",
        message: "bad file descriptor",
        syscall: `uv_${isForReceiving ? "recv" : "send"}_buffer_size`,
      });
    const name = isForReceiving ? options.receiveBuffer : options.sendBuffer;
    if (size > 0) this.#set(name, 2 * size);
    return this.socket.getOption(name) ?? 0;
  }

  setBroadcast = (value: number): number => this.#set(options.broadcast, value);
  setMulticastLoopback = (value: number): number => this.#set(options.multicastLoop, value);
  setMulticastInterface = (ip: string): number => this.#set(options.multicastInterface, ipOfText(ip) ?? 0);
  /** All machines share one subnet, and no datagram waits in its sender. */
  setTTL = (hops: number): number => (hops >= 1 && hops <= 255 ? 0 : statusOf("EINVAL"));
  setMulticastTTL = (hops: number): number => (hops === 0 ? 0 : this.setTTL(hops));
  getSendQueueSize = (): number => 0;
  getSendQueueCount = (): number => 0;
  addSourceSpecificMembership = (): never => this.process.refuse("uses source-specific multicast");
  dropSourceSpecificMembership = this.addSourceSpecificMembership;
  open = (): never => this.process.refuse("binds a socket to a descriptor");

  #set(name: string, value: number): number {
    this.socket?.setOption(name, value);
    return this.socket === undefined ? statusOf("EBADF") : 0;
  }
}

let isCreating = false;

/** Whether the real handle that Node is creating will be replaced. */
export const isReplacedHandle = (): boolean => isCreating;

function whileCreating(create: () => dgram.Socket): dgram.Socket {
  isCreating = true;
  try {
    return create();
  } finally {
    isCreating = false;
  }
}

/** Node creates a real handle with each socket. It is replaced before it has a descriptor. */
export function dgramOf(owner: ScriptProcess): object {
  function createSocket(...given: Parameters<typeof dgram.createSocket>): dgram.Socket {
    const socket = whileCreating(() => Reflect.construct(dgram.Socket, given, new.target ?? dgram.Socket));
    const handle = new UdpHandle(owner, Reflect.get(socket, "type") === "udp6" ? families.ipv6 : families.ipv4);
    try {
      replaceUdpHandle(socket, handle);
    } catch (thrown) {
      if (thrown instanceof NodeReleaseError) owner.refuse(`uses UDP (${thrown.message})`);
      throw thrown;
    }
    return socket;
  }
  createSocket.prototype = dgram.Socket.prototype;
  Object.setPrototypeOf(createSocket, EventEmitter);
  return { createSocket, Socket: createSocket };
}
