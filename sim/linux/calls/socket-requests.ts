/*
 * The requests of ioctl(2) that only a socket answers. Source: socket(7), tcp(7) and netdevice(7).
 */

import { get64, ints } from "../bytes.ts";
import type { Caller } from "../kernel/caller.ts";
import { ownerOf, setOwner } from "../kernel/io-signals.ts";
import { E } from "../ptrace/errors.ts";
import { describeInterface, interfaceList, isAboutInterface, requestBytes } from "../sockets/interfaces.ts";
import type { SocketFile } from "../sockets/socket-file.ts";

const requests = {
  unacknowledgedBytes: 0x5411,
  setOwner: 0x8901,
  setGroup: 0x8902,
  getOwner: 0x8903,
  getGroup: 0x8904,
  atUrgentMark: 0x8905,
  lastArrival: 0x8906,
  lastArrivalNs: 0x8907,
  listInterfaces: 0x8912,
  unsentBytes: 0x894b,
  findNeighbour: 0x8954,
} as const;

/** They change routes, interfaces, neighbours, bonds or bridges, or they read the registers of a device. */
const privilegedRequests = new Set([
  0x890b, 0x890c, 0x8914, 0x8916, 0x8918, 0x891a, 0x891c, 0x891e, 0x8922, 0x8923, 0x8924, 0x8930, 0x8931, 0x8932,
  0x8937, 0x8943, 0x8947, 0x8948, 0x8949, 0x894c, 0x8953, 0x8955, 0x8971, 0x8990, 0x8991, 0x8992, 0x8995, 0x89a0,
  0x89a1, 0x89a2, 0x89a3, 0x89b0,
]);

/** Returns the result of the call. @param at its argument */
export function socketIoctl(caller: Caller, socket: SocketFile, request: number, at: number): number {
  const { ip } = caller.machine;
  switch (request) {
    case requests.unacknowledgedBytes:
    case requests.unsentBytes:
      return caller.write(at, ints(0));
    case requests.getOwner:
    case requests.getGroup:
      return caller.write(at, ints(ownerOf(socket)));
    case requests.setOwner:
    case requests.setGroup:
      return setOwner(caller.kernel, socket, caller.read(at, 4).readInt32LE());
    case requests.atUrgentMark:
      return caller.write(at, ints(Number(socket.isAtUrgentMark)));
    case requests.lastArrival:
    case requests.lastArrivalNs:
      return E.NOENT;
    case requests.findNeighbour:
      return E.NXIO;
    case requests.listInterfaces: {
      const header = caller.read(at, 16);
      const [room, listAt] = [header.readInt32LE(), get64(header, 8)];
      const list = interfaceList(ip).subarray(0, listAt === 0 ? undefined : room - (room % requestBytes));
      return caller.writeIfAsked(listAt, list) || caller.write(at, ints(list.length));
    }
    default: {
      if (!isAboutInterface(request)) return privilegedRequests.has(request) ? E.PERM : E.NOTTY;
      const answer = describeInterface(ip, request, caller.read(at, requestBytes));
      return typeof answer === "number" ? answer : caller.write(at, answer);
    }
  }
}
