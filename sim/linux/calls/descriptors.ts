/*
 * The calls that create, copy, control and close descriptors. Source: dup(2), fcntl(2), ioctl(2) and pipe(2).
 */

import { ints, pageBytes } from "../bytes.ts";
import { DiskFile, diskEntryOf } from "../files/disk-files.ts";
import { O, type OpenFile } from "../files/open-file.ts";
import { Counter, Pipe, PipeEnd } from "../files/pipes.ts";
import { TerminalEnd } from "../files/terminal.ts";
import type { Call, Caller, Calls } from "../kernel/caller.ts";
import { ownerOf, setOwner, signalsIo } from "../kernel/io-signals.ts";
import { E, lack } from "../ptrace/errors.ts";
import { SocketFile } from "../sockets/socket-file.ts";
import { lockCommands, lockRange } from "./locks.ts";
import { socketIoctl } from "./socket-requests.ts";
import { terminalIoctl } from "./terminal-requests.ts";
import { settled } from "./transfers.ts";

const commands = {
  copy: 0,
  getDescriptorFlags: 1,
  setDescriptorFlags: 2,
  getFlags: 3,
  setFlags: 4,
  setOwner: 8,
  getOwner: 9,
  setSignal: 10,
  getSignal: 11,
  setTypedOwner: 15,
  getTypedOwner: 16,
  getLease: 1_025,
  copyClosing: 1_030,
  setPipeSize: 1_031,
  getPipeSize: 1_032,
  getWriteHint: 1_035,
  setWriteHint: 1_036,
} as const;
const ownerTypes = { thread: 0, process: 1, group: 2 } as const;
const noLease = 2;
const requests = {
  ...{ unreadBytes: 0x541b, setNonBlocking: 0x5421, keepOnExec: 0x5450, closeOnExec: 0x5451 },
  ...{ signalsIo: 0x5452 },
};
const changeableFlags = O.append | O.nonBlocking | signalsIo;

function copyTo(caller: Caller, from: number, to: number, flags: number): number {
  const { process } = caller;
  const file = caller.file(from);
  if ((to | 0) < 0 || (to | 0) >= process.descriptorsMax) return E.BADF;
  return (from | 0) === (to | 0) ? to | 0 : process.descriptors.set(to | 0, file, (flags & O.closeOnExec) !== 0);
}

function addPipe(caller: Caller, at: number, flags: number): number {
  if (flags & O.direct) lack("a pipe of packets (O_DIRECT)");
  if (flags & ~(O.closeOnExec | O.nonBlocking)) return E.INVAL;
  const pipe = new Pipe();
  const ends = [O.readOnly, O.writeOnly].map((access) => caller.process.add(new PipeEnd(pipe, access | flags), flags));
  return caller.write(at, ints(...ends));
}

function addCounter(caller: Caller, count: number, flags: number): number {
  const counter = new Counter(O.readWrite | (flags & O.nonBlocking));
  counter.count = BigInt(count >>> 0);
  counter.isSemaphore = (flags & 1) !== 0;
  return caller.process.add(counter, flags);
}

/** The second byte of the requests of ioctl(2) that go to a file system, and the names of the usual ones. */
const fileRequestTypes = [0x58, 0x66, 0x76, 0x94, 0xf5];
const fileRequests = new Map([
  [0x4004_9409, "FICLONE"],
  [0x4020_940d, "FICLONERANGE"],
  [0x8008_6601, "FS_IOC_GETFLAGS"],
  [0x4008_6602, "FS_IOC_SETFLAGS"],
  [0xc020_660b, "FS_IOC_FIEMAP"],
]);

const isOnDisk = ({ machine }: Caller, file: OpenFile): boolean => diskEntryOf(file)?.volume.disk === machine.disk;

function fcntl(caller: Caller, descriptor: number, given: number, value: number): ReturnType<Call> {
  const { process } = caller;
  const [slot, command] = [process.descriptors.slot(descriptor), given | 0];
  const { file } = slot;
  if (lockCommands.includes(command)) return lockRange(caller, file, command, value);
  switch (command) {
    case commands.copy:
    case commands.copyClosing:
      if ((value | 0) < 0 || (value | 0) >= process.descriptorsMax) return E.INVAL;
      return process.add(file, command === commands.copy ? 0 : O.closeOnExec, value | 0);
    case commands.getDescriptorFlags:
      return Number(slot.closesOnExec);
    case commands.setDescriptorFlags:
      slot.closesOnExec = (value & 1) !== 0;
      return 0;
    case commands.getFlags:
      return file.flags;
    case commands.setFlags:
      file.flags = (file.flags & ~changeableFlags) | (value & changeableFlags);
      if (file instanceof DiskFile) file.setDirect((value & O.direct) !== 0);
      return 0;
    case commands.setPipeSize:
    case commands.getPipeSize:
      if (!(file instanceof PipeEnd)) return E.BADF;
      if (command === commands.setPipeSize)
        file.pipe.capacityBytes = Math.max(pageBytes, 2 ** Math.ceil(Math.log2(value | 0)));
      return file.pipe.capacityBytes;
    case commands.setOwner:
      return setOwner(caller.kernel, file, value | 0);
    case commands.getOwner:
      return ownerOf(file);
    case commands.setTypedOwner: {
      const owner = caller.read(value, 8);
      if (owner.readInt32LE() === ownerTypes.thread) lack("SIGIO for one thread (F_OWNER_TID)");
      return setOwner(caller.kernel, file, owner.readInt32LE(4) * (owner.readInt32LE() === ownerTypes.group ? -1 : 1));
    }
    case commands.getTypedOwner:
      return caller.write(
        value,
        ints(ownerOf(file) < 0 ? ownerTypes.group : ownerTypes.process, Math.abs(ownerOf(file))),
      );
    case commands.setSignal:
      return (value | 0) === 0 ? 0 : lack("another signal in place of SIGIO (F_SETSIG)");
    case commands.getSignal:
    case commands.setWriteHint:
      return 0;
    case commands.getWriteHint:
      return caller.write(value, ints(0, 0));
    case commands.getLease:
      return noLease;
    default:
      // Linux answers like this where leases, seals or dnotify are switched off.
      return caller.kernel.refusals[isOnDisk(caller, file) ? "refuseForFile" : "refuse"](
        `the command ${command} of fcntl`,
        E.INVAL,
      );
  }
}

function ioctl(caller: Caller, descriptor: number, given: number, at: number): number {
  const [slot, request] = [caller.process.descriptors.slot(descriptor), given >>> 0];
  const { file } = slot;
  switch (request) {
    case requests.setNonBlocking:
      file.flags = caller.read(at, 4).readInt32LE() ? file.flags | O.nonBlocking : file.flags & ~O.nonBlocking;
      return 0;
    case requests.closeOnExec:
    case requests.keepOnExec:
      slot.closesOnExec = request === requests.closeOnExec;
      return 0;
    case requests.unreadBytes:
      return file.unreadBytes === undefined ? E.NOTTY : caller.write(at, ints(file.unreadBytes));
    case requests.signalsIo:
      file.flags = caller.read(at, 4).readInt32LE() ? file.flags | signalsIo : file.flags & ~signalsIo;
      return 0;
    default:
      if (file instanceof TerminalEnd) return terminalIoctl(caller, file, request, at);
      // The disk has no special requests.
      if (isOnDisk(caller, file) && fileRequestTypes.includes((request >> 8) & 0xff))
        return caller.kernel.refusals.refuseForFile(
          `ioctl ${fileRequests.get(request) ?? `0x${request.toString(16)}`}`,
          E.NOTTY,
        );
      return file instanceof SocketFile ? socketIoctl(caller, file, request, at) : E.NOTTY;
  }
}

/** The handlers, by the names of their calls. */
export const descriptorCalls: Calls = {
  close(caller, descriptor) {
    const file = caller.file(descriptor);
    caller.process.descriptors.close(descriptor | 0);
    return file instanceof SocketFile ? settled(caller, file, 0) : 0;
  },
  close_range({ process: { descriptors } }, first, last, flags) {
    const onlyAtExec = 4;
    for (const number of descriptors.numbers.filter((each) => each >= first >>> 0 && each <= last >>> 0)) {
      if (flags & onlyAtExec) descriptors.slot(number).closesOnExec = true;
      else descriptors.close(number);
    }
    return 0;
  },
  dup: (caller, descriptor) => caller.process.add(caller.file(descriptor), 0),
  dup2: (caller, from, to) => copyTo(caller, from, to, 0),
  dup3: (caller, from, to, flags) => ((from | 0) === (to | 0) ? E.INVAL : copyTo(caller, from, to, flags)),
  pipe: (caller, at) => addPipe(caller, at, 0),
  pipe2: addPipe,
  eventfd: (caller, count) => addCounter(caller, count, 0),
  eventfd2: addCounter,
  fcntl,
  ioctl,
};
