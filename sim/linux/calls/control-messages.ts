/*
 * The control messages of sendmsg(2) and recvmsg(2). Source: cmsg(3) and unix(7).
 */

import { get64, ints, longs, padded, roundUp } from "../bytes.ts";
import type { OpenFile } from "../files/open-file.ts";
import type { Caller } from "../kernel/caller.ts";
import { mayBecome } from "../ptrace/credentials.ts";
import { E, Refusal } from "../ptrace/errors.ts";
import {
  type Control,
  controlTypes,
  family,
  type Message,
  type SocketFile,
  socketLevel,
} from "../sockets/socket-file.ts";

/** A length, a level and a type. */
const headerBytes = 16;
/** The ids of a process, a user and a group. */
const credentialsBytes = 12;

const mayClaim = ({ process, credentials }: Caller, ids: Buffer): boolean =>
  ids.readInt32LE() === process.id &&
  mayBecome(credentials, "user", ids.readUInt32LE(4)) &&
  mayBecome(credentials, "group", ids.readUInt32LE(8));

/** Checks the control messages that a guest sends, and returns their content. Those of IP are only hints. */
export function sentControl(
  caller: Caller,
  socket: SocketFile,
  control: Buffer,
): Pick<Message, "files" | "credentials"> {
  let credentials: Buffer | undefined;
  const files: OpenFile[] = [];
  for (let at = 0; at + headerBytes <= control.length; at += roundUp(get64(control, at), 8)) {
    const end = at + get64(control, at);
    if (end < at + headerBytes || end > control.length) throw new Refusal(E.INVAL);
    if (control.readInt32LE(at + 8) !== socketLevel || socket.kind.family !== family.local) continue;
    const [type, data] = [control.readInt32LE(at + 12), control.subarray(at + headerBytes, end)];
    if (type === controlTypes.files) {
      for (let next = 0; next + 4 <= data.length; next += 4) files.push(caller.file(data.readInt32LE(next)));
    } else if (type !== controlTypes.credentials || data.length !== credentialsBytes) throw new Refusal(E.INVAL);
    else if (mayClaim(caller, data)) credentials = data;
    else throw new Refusal(E.PERM);
  }
  return { files: files.length > 0 ? files : undefined, credentials };
}

/**
 * Returns as much of the control messages as fits. The files that fit get descriptors, and the others are closed.
 *
 * @param add gives the receiver a descriptor for that file
 */
export function receivedControl(
  { controls = [], files = [] }: Pick<Message, "controls" | "files">,
  roomBytes: number,
  add: (file: OpenFile) => number,
): { readonly bytes: Buffer; readonly isCut: boolean } {
  const parts: Buffer[] = [];
  let [leftBytes, isCut] = [roomBytes, false];
  const append = ({ level, type, data }: Control): void => {
    const length = Math.min(leftBytes, headerBytes + data.length);
    isCut ||= length < headerBytes + data.length;
    if (length < headerBytes) return;
    const part = padded(Math.min(leftBytes, roundUp(length, 8)), longs(length), ints(level, type), data);
    parts.push(part);
    leftBytes -= part.length;
  };
  for (const control of controls) append(control);
  const numbers = files.slice(0, Math.max(0, (leftBytes - headerBytes) >> 2)).map(add);
  for (const file of files) file.release();
  if (numbers.length > 0) append({ level: socketLevel, type: controlTypes.files, data: ints(...numbers) });
  return { bytes: Buffer.concat(parts), isCut: isCut || numbers.length < files.length };
}
