/*
 * The calls with which Go's package net works as it does on Linux. See `package-overlay/std/syscall/net_wasip1.go`.
 * Each returns a negative error number if it fails. No call blocks.
 */

import { errno } from "../../machine/errno.ts";
import type { Address } from "../../machine/net/addresses.ts";
import { DatagramSocket } from "../../machine/net/datagram-socket.ts";
import { families, GuestSocket, options } from "../../machine/net/guest-socket.ts";
import { Socket } from "../../machine/net/socket.ts";
import { StreamSocket } from "../../machine/net/stream-socket.ts";
import type { Guest } from "./guest.ts";
import type { HostCalls } from "./wasm.ts";

const addressOf = (ip: number, port: number): Address => ({ ip: ip >>> 0, port });

export function bsdCalls({ descriptors, machine, memory, beforeEffect }: Guest): HostCalls {
  /** Gives `call` the socket of the first argument. */
  const on =
    <Kind>(kind: abstract new (...made: never[]) => Kind, call: (socket: Kind, ...rest: number[]) => number) =>
    (fd: number, ...rest: number[]): number => {
      const open = descriptors.get(fd);
      if (open instanceof kind) return call(open, ...rest);
      return -(open === undefined ? errno.EBADF : open instanceof GuestSocket ? errno.EINVAL : errno.ENOTSOCK);
    };
  const store = (at: number, { family }: GuestSocket, { ip, port }: Address): number =>
    memory.set32(at, family) || memory.set32(at + 4, ip) || memory.set32(at + 8, port);
  /** Keeps the evidence of a failed connect, and returns its error number. */
  const marked = (error: number): number => {
    descriptors.marks.usesSockets = true;
    if (error !== 0 && error !== errno.EINPROGRESS) descriptors.marks.atMs.failure = machine.timeline.nowMs;
    return error;
  };
  return {
    socket: (family: number, isDatagram: number) =>
      descriptors.add(isDatagram ? new DatagramSocket(machine, family) : new StreamSocket(machine, family)),
    socket_pair: (at: number) => {
      for (const [position, end] of Socket.pair({ ip: 0, port: 0 }, machine.timeline.later).entries()) {
        memory.set32(at + 4 * position, descriptors.add(new StreamSocket(machine, families.unix).attach(end)));
      }
    },
    bind: on(GuestSocket, (socket, ip, port) => -socket.bind(addressOf(ip, port))),
    connect: on(GuestSocket, (socket, ip, port) => -marked(socket.connect(addressOf(ip, port)))),
    listen: on(StreamSocket, (socket) => -socket.listen()),
    accept: on(StreamSocket, (socket) => {
      const accepted = socket.accept();
      return typeof accepted === "number" ? -accepted : descriptors.add(accepted);
    }),
    shutdown: on(StreamSocket, (socket, how) => -socket.shutDown(how)),
    socket_address: on(GuestSocket, (socket, isPeer, at) => {
      const address = isPeer ? socket.peer : (socket.address ?? { ip: 0, port: 0 });
      return address === undefined ? -errno.ENOTCONN : store(at, socket, address);
    }),
    send_to: on(DatagramSocket, (socket, at, length, ip, port) => {
      beforeEffect();
      return socket.send(memory.bytes(at, length), addressOf(ip, port));
    }),
    receive_from: on(DatagramSocket, (socket, at, length, addressAt) => {
      const taken = socket.take(memory.bytes(at, length));
      if (typeof taken === "number") return -taken;
      descriptors.readBytes += taken.bytes.length;
      return store(addressAt, socket, taken.from) || taken.bytes.length;
    }),
    set_option: on(GuestSocket, (socket, level, option, value) => {
      socket.setOption(`${level}/${option}`, value);
      return 0;
    }),
    get_option: on(GuestSocket, (socket, level, option) => {
      const name = `${level}/${option}`;
      return name === options.error ? marked(socket.takeError()) : Math.max(0, socket.getOption(name));
    }),
    unix_number: (at: number, length: number) => machine.network.localNames.numberOf(memory.text(at, length)),
    unix_name: (number: number, at: number, size: number) =>
      memory.copyText(machine.network.localNames.nameOf(number), at, size),
    hosts: (at: number, size: number) => memory.copyText(machine.network.hostsFile, at, size),
  };
}
