/*
 * The poller of a guest, and the few calls with which etcd opens connections. Users' programs have `bsd-calls.ts`.
 * See `overlay/std/net` and `overlay/std/runtime/netpoll_wasip1.go`.
 */
import { errno } from "../../machine/errno.ts";
import { GuestSocket } from "../../machine/net/guest-socket.ts";
import { Socket, writable } from "../../machine/net/socket.ts";
import type { Guest } from "./guest.ts";
import type { HostCalls } from "./wasm.ts";

const shutDownWriting = 2;

export class SocketCalls {
  readonly #guest: Guest;
  /** The modes in which each descriptor has become ready, in the order of the events. */
  readonly #ready = new Map<number, number>();
  /** The address of Go's record for each descriptor. */
  readonly #polled = new Map<number, number>();
  #isIdle = false;

  constructor(guest: Guest) {
    this.#guest = guest;
  }

  get wasi(): HostCalls {
    const { descriptors, memory } = this.#guest;
    return {
      sock_accept: (fd: number, _flags: number, fdAt: number) => {
        const socket = descriptors.of("listener", fd)?.backlog.shift();
        return socket === undefined ? errno.EAGAIN : memory.set32(fdAt, descriptors.add(socket));
      },
      sock_shutdown: (fd: number, how: number) => void (how & shutDownWriting && this.#connection(fd)?.end()),
    };
  }

  get sim(): HostCalls {
    const { descriptors, machine, wakeAt } = this.#guest;
    const { network, timeline, clock } = machine;
    return {
      sock_open: (isListener: number, ip: number, port: number) => {
        const address = { ip: ip >>> 0, port };
        const opened = isListener ? network.listen(machine.ip, address) : network.connect(machine.ip, address);
        return typeof opened === "number" ? -opened : descriptors.add(opened);
      },
      sock_status: (fd: number) => this.#connection(fd)?.status ?? errno.EBADF,
      sock_address: (fd: number, isRemote: number) => {
        const socket = this.#connection(fd);
        const address = isRemote ? socket?.peerAddress : (socket ?? descriptors.of("listener", fd))?.address;
        return BigInt((address?.ip ?? 0) * 65_536 + (address?.port ?? 0));
      },
      poll_open: (fd: number, recordAt: number) => {
        const polled = descriptors.of("socket", fd) ?? descriptors.of("listener", fd);
        if (polled === undefined) return;
        this.#polled.set(fd, recordAt);
        polled.onReady = (mode) => {
          this.#ready.set(fd, (this.#ready.get(fd) ?? 0) | mode);
          if (this.#isIdle) wakeAt(timeline.nowNs);
        };
        // Go waits before it asks whether a connection is established, which may have happened by now.
        if (polled instanceof GuestSocket) polled.onReady(writable);
      },
      poll_next: () => this.#nextReady(),
      idle: (durationNs: number) => {
        this.#isIdle = true;
        if (durationNs > 0) wakeAt(timeline.nowNs + clock.trueNsOf(durationNs));
      },
    };
  }

  #connection(fd: number): Socket | undefined {
    const open = this.#guest.descriptors.get(fd);
    return open instanceof Socket ? open : undefined;
  }

  /** Go uses the record of a closed descriptor again, so its events are dropped. */
  #nextReady(): number {
    this.#isIdle = false;
    if (this.#ready.size === 0) return 0;
    for (const [fd, mode] of this.#ready) {
      this.#ready.delete(fd);
      if (this.#guest.descriptors.get(fd) !== undefined) return (this.#polled.get(fd) ?? 0) | mode;
    }
    return 0;
  }
}
