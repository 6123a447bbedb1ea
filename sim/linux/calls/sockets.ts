/*
 * The calls for sockets. No guest ever gets a real one. Source: socket(2), sendmsg(2), recvmsg(2) and cmsg(3).
 */

import { get64, ints, longs, noBytes } from "../bytes.ts";
import { DiskEntry } from "../files/disk-files.ts";
import { rights } from "../files/entry.ts";
import { fileType, O } from "../files/open-file.ts";
import { Caller, type Calls, here, type Waiting } from "../kernel/caller.ts";
import type { Kernel } from "../kernel/kernel.ts";
import { timeBytes } from "../kernel/time.ts";
import { E, Refusal } from "../ptrace/errors.ts";
import { RouteSocket } from "../sockets/interfaces.ts";
import { type LocalNames, LocalSocket } from "../sockets/local.ts";
import { refusalOfOption } from "../sockets/option-rules.ts";
import { family, type Message, option, SocketFile, type SocketKind, socketType } from "../sockets/socket-file.ts";
import { TcpSocket } from "../sockets/tcp.ts";
import { UdpSocket } from "../sockets/udp.ts";
import { receivedControl, sentControl } from "./control-messages.ts";
import { create } from "./names.ts";
import { gather, lengthOf, messageFlags, receive, scatter, send, settled, vectorsAt, waitFor } from "./transfers.ts";

const protocols = { tcp: 6, udp: 17 } as const;
const addressBytesMax = 128;
/** The offsets in `struct msghdr`, and in `struct mmsghdr`, which adds a count. */
const header = {
  name: 0,
  nameBytes: 8,
  vectors: 16,
  vectorCount: 24,
  control: 32,
  controlBytes: 40,
  flags: 48,
  size: 56,
} as const;
const countedHeaderBytes = 64;
/** net.core.somaxconn. */
const backlogMax = 4_096;
/** MSG_FASTOPEN, which net.ipv4.tcp_fastopen may forbid. */
const fastOpen = 0x2000_0000;

/** A socket outlives the call that has made it, so it asks the kernel for the current caller. */
function localNamesOf(kernel: Kernel, callerOf: () => Caller): LocalNames {
  return {
    bound: kernel.localSockets,
    boundElsewhere: (file) => kernel.socketElsewhere?.(file),
    callerIds(kind) {
      const { process, credentials } = callerOf();
      return ints(process.id, credentials.user[kind], credentials.group[kind]);
    },
    create(path) {
      const caller = callerOf();
      const found = kernel.files.lookUp(caller.process.directory, path, false, caller.credentials);
      if (found.entry !== undefined) throw new Refusal(E.ADDRINUSE);
      return create(caller, found, (tree) => tree.newFile(fileType.socket | (0o777 & ~caller.process.umask))).node;
    },
    find(path) {
      const entry = callerOf().entry(here, path);
      const { credentials } = callerOf();
      if (!credentials.isOnlyUser && !entry.allows(rights.write, credentials)) throw new Refusal(E.ACCES);
      return entry instanceof DiskEntry ? entry.node : entry;
    },
  };
}

function newSocket(caller: Caller, ownFamily: number, flags: number, protocol: number): SocketFile {
  const { machine, kernel, process } = caller;
  const kind: SocketKind = {
    family: ownFamily | 0,
    type: flags & 15,
    protocol: protocol | 0,
  };
  const isStream = kind.type === socketType.stream;
  if (kind.family === family.local) {
    const names = localNamesOf(kernel, () =>
      kernel.current ? new Caller(kernel.current.thread, kernel.current.process, kernel) : caller,
    );
    return new LocalSocket(kind, flags, names);
  }
  if (kind.family === family.netlink && kind.protocol === 0) return new RouteSocket(kind, flags, machine, process.id);
  if (kind.family !== family.ipv4 && kind.family !== family.ipv6) throw new Refusal(E.AFNOSUPPORT);
  // An ordinary user gets no raw socket.
  if (kind.type === socketType.raw) throw new Refusal(E.PERM);
  const own = { ...kind, protocol: isStream ? protocols.tcp : protocols.udp };
  if ((!isStream && kind.type !== socketType.datagram) || ![0, own.protocol].includes(kind.protocol))
    throw new Refusal(E.PROTONOSUPPORT);
  return (isStream ? TcpSocket : UdpSocket).create(machine, own, flags);
}

function addSocket({ kernel, process, credentials }: Caller, socket: SocketFile, flags: number): number {
  const { user, group } = credentials;
  if (kernel.isContainer) socket.identity = { inode: ++kernel.lastSocketInode, owner: user.file, group: group.file };
  return process.add(socket, flags);
}

function socketOf(caller: Caller, descriptor: number): SocketFile {
  const file = caller.file(descriptor);
  if (file instanceof SocketFile) return file;
  throw new Refusal(E.NOTSOCK);
}

function addressAt(caller: Caller, at: number, length: number): Buffer {
  if (length >>> 0 > addressBytesMax) throw new Refusal(E.INVAL);
  return caller.read(at, length | 0);
}

/** Writes as much of an address as the guest has room for, and then its whole length. */
function giveAddress(caller: Caller, at: number, lengthAt: number, address: Buffer = noBytes): number {
  if (at === 0) return 0;
  const room = caller.read(lengthAt, 4).readInt32LE();
  return room < 0
    ? E.INVAL
    : caller.write(at, address.subarray(0, room)) || caller.write(lengthAt, ints(address.length));
}

function* accept(caller: Caller, descriptor: number, at: number, lengthAt: number, flags: number): Waiting {
  const [listener, { descriptors, descriptorsMax }] = [socketOf(caller, descriptor), caller.process];
  // The connection stays in the queue.
  if (descriptors.lowestFree(0) >= descriptorsMax) return E.MFILE;
  const socket = yield* caller.until(
    () => listener.accept(flags & O.nonBlocking),
    waitFor(caller, listener, option.receiveTimeout),
  );
  if (typeof socket === "number") return socket;
  const accepted = addSocket(caller, socket, flags);
  return giveAddress(caller, at, lengthAt, socket.origin) || accepted;
}

function* connect(caller: Caller, descriptor: number, at: number, length: number): Waiting {
  const [socket, address] = [socketOf(caller, descriptor), addressAt(caller, at, length)];
  const first = yield* settled(caller, socket, socket.connect(address));
  if (![E.INPROGRESS, E.ALREADY, E.AGAIN].includes(first) || socket.flags & O.nonBlocking) return first;
  const attempt = (): number => {
    const result = socket.connect(address);
    return result === E.ALREADY ? E.AGAIN : result;
  };
  return yield* caller.until<number>(attempt, {
    ...waitFor(caller, socket, option.sendTimeout),
    onTimeout: first === E.AGAIN ? E.AGAIN : E.INPROGRESS,
  });
}

/** Returns the name of that option. @param value undefined for getsockopt(2) @throws Refusal */
function checkedOption({ kind }: SocketFile, level: number, number: number, value?: Buffer): string {
  const name = `${level | 0}/${number | 0}`;
  const refusal = refusalOfOption(kind, name, value);
  if (refusal !== 0) throw new Refusal(refusal);
  return name;
}

function sendWith(caller: Caller, socket: SocketFile, message: Message, flags: number): Waiting {
  if (flags & fastOpen && socket instanceof TcpSocket) throw new Refusal(E.OPNOTSUPP);
  if (!(flags & messageFlags.urgent)) return send(caller, socket, message, flags);
  if (!(socket instanceof TcpSocket)) throw new Refusal(E.OPNOTSUPP);
  return send(caller, socket, { ...message, isUrgent: true }, flags);
}

function sendMessage(caller: Caller, descriptor: number, at: number, flags: number): Waiting {
  const [socket, given] = [socketOf(caller, descriptor), caller.read(at, header.size)];
  const nameBytes = get64(given, header.name) === 0 ? 0 : given.readInt32LE(header.nameBytes);
  const message = {
    bytes: gather(caller, vectorsAt(caller, get64(given, header.vectors), get64(given, header.vectorCount))),
    address: nameBytes === 0 ? undefined : addressAt(caller, get64(given, header.name), nameBytes),
    ...sentControl(caller, socket, caller.read(get64(given, header.control), get64(given, header.controlBytes))),
  };
  return sendWith(caller, socket, message, flags);
}

function* receiveMessage(caller: Caller, descriptor: number, at: number, flags: number): Waiting {
  const given = caller.read(at, header.size);
  const vectors = vectorsAt(caller, get64(given, header.vectors), get64(given, header.vectorCount));
  const message = yield* receive(caller, socketOf(caller, descriptor), lengthOf(vectors), flags);
  if (typeof message === "number") return message;
  const { bytes, address } = message;
  const [count, room] = [scatter(caller, vectors, bytes), get64(given, header.controlBytes)];
  const { bytes: control, isCut } = receivedControl(message, room, (file) =>
    caller.process.add(file, flags & messageFlags.closeOnExec ? O.closeOnExec : 0),
  );
  const cuts = (count < bytes.length ? messageFlags.cut : 0) | (isCut ? messageFlags.controlCut : 0);
  caller.write(get64(given, header.control), control);
  caller.write(
    at + header.controlBytes,
    Buffer.concat([longs(control.length), ints(cuts | (flags & (messageFlags.closeOnExec | messageFlags.urgent)))]),
  );
  giveAddress(caller, get64(given, header.name), at + header.nameBytes, address);
  return flags & messageFlags.cut ? bytes.length : count;
}

/** sendmmsg(2) and recvmmsg(2). */
function* eachMessage(
  caller: Caller,
  at: number,
  count: number,
  transfer: (at: number, position: number) => Waiting,
): Waiting {
  for (let position = 0; position < count >>> 0; position++) {
    const next = at + position * countedHeaderBytes;
    const result = yield* transfer(next, position);
    if (result < 0) return position || result;
    caller.write(next + header.size, ints(result));
  }
  return count >>> 0;
}

/** The handlers, by the names of their calls. */
export const socketCalls: Calls = {
  socket: (caller, ownFamily, flags, protocol) =>
    addSocket(caller, newSocket(caller, ownFamily, flags, protocol), flags),
  socketpair(caller, ownFamily, flags, protocol, at) {
    const [one, other] = [0, 1].map(() => newSocket(caller, ownFamily, flags, protocol));
    if (!(one instanceof LocalSocket && other instanceof LocalSocket)) return E.OPNOTSUPP;
    one.pairWith(other);
    return caller.write(at, ints(addSocket(caller, one, flags), addSocket(caller, other, flags)));
  },
  bind: (caller, descriptor, at, length) => socketOf(caller, descriptor).bind(addressAt(caller, at, length)),
  listen: (caller, descriptor, backlog) => socketOf(caller, descriptor).listen(Math.min(backlog >>> 0, backlogMax)),
  accept: (caller, descriptor, at, lengthAt) => accept(caller, descriptor, at, lengthAt, 0),
  accept4: accept,
  connect,
  shutdown(caller, descriptor, how) {
    const socket = socketOf(caller, descriptor);
    return how >>> 0 > 2 ? E.INVAL : settled(caller, socket, socket.shutDown((how | 0) + 1));
  },
  getsockname: (caller, descriptor, at, lengthAt) =>
    giveAddress(caller, at, lengthAt, socketOf(caller, descriptor).name),
  getpeername(caller, descriptor, at, lengthAt) {
    const { peerName } = socketOf(caller, descriptor);
    return peerName === undefined ? E.NOTCONN : giveAddress(caller, at, lengthAt, peerName);
  },
  setsockopt(caller, descriptor, level, name, at, length) {
    const [socket, value] = [socketOf(caller, descriptor), caller.read(at, length | 0)];
    return socket.setOption(checkedOption(socket, level, name, value), value);
  },
  getsockopt(caller, descriptor, level, name, at, lengthAt) {
    const socket = socketOf(caller, descriptor);
    const value = socket.getOption(checkedOption(socket, level, name));
    return giveAddress(caller, at, lengthAt, value.subarray(0, caller.read(lengthAt, 4).readInt32LE()));
  },
  sendto(caller, descriptor, at, length, flags, toAt, toLength) {
    const address = toAt === 0 || (toLength | 0) === 0 ? undefined : addressAt(caller, toAt, toLength);
    return sendWith(caller, socketOf(caller, descriptor), { bytes: caller.read(at, length), address }, flags);
  },
  *recvfrom(caller, descriptor, at, length, flags, fromAt, fromLengthAt) {
    const message = yield* receive(caller, socketOf(caller, descriptor), length, flags);
    if (typeof message === "number") return message;
    for (const file of message.files ?? []) file.release();
    const count = scatter(caller, [[at, length]], message.bytes);
    return (
      giveAddress(caller, fromAt, fromLengthAt, message.address) ||
      (flags & messageFlags.cut ? message.bytes.length : count)
    );
  },
  sendmsg: sendMessage,
  recvmsg: receiveMessage,
  sendmmsg: (caller, descriptor, at, count, flags) =>
    eachMessage(caller, at, count, (next) => sendMessage(caller, descriptor, next, flags)),
  *recvmmsg(caller, descriptor, at, count, flags, timeAt) {
    const later = flags & messageFlags.waitForOne ? messageFlags.dontWait : 0;
    const deadline = caller.deadlineIn(timeAt);
    const result = yield* eachMessage(caller, at, count, function* (next, position) {
      // Linux looks at the time only between two messages.
      if (position > 0 && deadline() <= 0) return E.AGAIN;
      return yield* receiveMessage(caller, descriptor, next, flags | (position > 0 ? later : 0));
    });
    if (result > 0 && timeAt !== 0) caller.write(timeAt, timeBytes(Math.max(0, deadline())));
    return result;
  },
};
