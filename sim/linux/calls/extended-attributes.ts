/*
 * Extended attributes, as ext4 gives them to an ordinary user. Source: xattr(7) and acl(5).
 */

import { cText, roundUp } from "../bytes.ts";
import { DiskEntry, requireWritableMount } from "../files/disk-files.ts";
import { type Entry, rights } from "../files/entry.ts";
import { fileType } from "../files/open-file.ts";
import { type Caller, type Calls, here, type Waiting } from "../kernel/caller.ts";
import { IN } from "../kernel/watches.ts";
import { E, Refusal } from "../ptrace/errors.ts";
import { entryOfDescriptor, setMode } from "./attributes.ts";

type Attributes = ReadonlyMap<string, Uint8Array>;
type Handler = (caller: Caller, entry: Entry, a: number, b: number, c: number, d: number) => number | Waiting;

const [mustCreate, mustReplace] = [1, 2];
const [nameBytesMax, valueBytesMax] = [255, 65_536];
/** All attributes of a file share one block. */
const [roomBytes, entryBytes] = [4_060, 16];
const [accessList, defaultList] = ["system.posix_acl_access", "system.posix_acl_default"];
/** An access list with only the owner, the group and the others is a mode. Their rights lie at these offsets. */
const plainList = { sizeBytes: 28, rightsAt: [6, 14, 22] };

function attributesOf(entry: Entry): Attributes {
  if (!(entry instanceof DiskEntry)) return new Map();
  entry.volume.disk.looks.note({ at: "attributes", node: entry.node });
  return entry.node.extendedAttributes ?? new Map();
}

function nameOf({ thread }: Caller, at: number): string {
  const name = thread.tracee.text(at);
  if (name === "" || Buffer.byteLength(name) > nameBytesMax) throw new Refusal(E.RANGE);
  if (!/^(?:user|security|trusted|system)\./.test(name)) throw new Refusal(E.OPNOTSUPP);
  return name;
}

/** Without room, the call asks only for the size. */
function give(caller: Caller, bytes: Uint8Array, at: number, room: number): number {
  if (room === 0) return bytes.length;
  return bytes.length > room ? E.RANGE : caller.write(at, bytes) || bytes.length;
}

const get: Handler = (caller, entry, nameAt, at, room) => {
  const name = nameOf(caller, nameAt);
  if (name.startsWith("user.") && !entry.allows(rights.read, caller.credentials)) return E.ACCES;
  const value = attributesOf(entry).get(name);
  return value === undefined ? E.NODATA : give(caller, value, at, room);
};

const list: Handler = (caller, entry, at, room) =>
  give(caller, Buffer.concat([...attributesOf(entry).keys()].sort().map(cText)), at, room);

const set: Handler = (caller, entry, nameAt, at, sizeBytes, flags) => {
  if (flags & ~(mustCreate | mustReplace)) return E.INVAL;
  if (sizeBytes > valueBytesMax) return E.TOOBIG;
  const [name, value] = [nameOf(caller, nameAt), caller.read(at, sizeBytes)];
  if (name === accessList && sizeBytes === plainList.sizeBytes) {
    const mode = plainList.rightsAt.reduce((bits, offset) => (bits << 3) | (value.readUInt8(offset) & 7), 0);
    return setMode(caller, entry, (entry.status().mode & 0o7000) | mode);
  }
  // A list without entries removes the list.
  if (name === defaultList && sizeBytes <= 4) return 0;
  return change(caller, entry, { name, value: Uint8Array.from(value), flags });
};

const remove: Handler = (caller, entry, nameAt) => {
  const name = nameOf(caller, nameAt);
  return name === accessList || name === defaultList ? 0 : change(caller, entry, { name, flags: mustReplace });
};

/** It meets the faults of a write. Without a value, it removes the attribute. */
function change(
  caller: Caller,
  entry: Entry,
  { name, value, flags }: { readonly name: string; readonly value?: Uint8Array; readonly flags: number },
): number | Waiting {
  if (name.startsWith("system.")) return E.OPNOTSUPP;
  if (!name.startsWith("user.") || ![fileType.file, fileType.directory].includes(entry.type)) return E.PERM;
  if (!(entry instanceof DiskEntry)) return E.ROFS;
  requireWritableMount(entry);
  if (!entry.allows(rights.write, caller.credentials)) return E.ACCES;
  const exists = attributesOf(entry).has(name);
  if (flags & (exists ? mustCreate : mustReplace)) return exists ? E.EXIST : E.NODATA;
  const changed = (): Attributes => {
    const all = new Map(attributesOf(entry));
    if (value === undefined) all.delete(name);
    else all.set(name, value);
    return all;
  };
  if (spaceOf(changed()) > roomBytes) return E.NOSPC;
  const { disk } = entry.volume;
  return caller.change(disk, {
    call: "write",
    path: entry.path,
    newBlocks: () => 0,
    apply() {
      caller.machine.timeline.note(`attribute ${name}`, value);
      disk.tree.changeAttributes(entry.node, { extendedAttributes: changed() });
      caller.kernel.watches.used(entry, IN.attributes);
      return undefined;
    },
  });
}

const spaceOf = (attributes: Attributes): number =>
  [...attributes].reduce(
    (sum, [name, { length }]) => sum + entryBytes + roundUp(name.length - "user.".length, 4) + roundUp(length, 4),
    0,
  );

/** By the prefix of a call's name. */
const entries: { readonly [prefix: string]: (caller: Caller, first: number) => Entry } = {
  "": (caller, pathAt) => caller.entry(here, caller.path(pathAt)),
  l: (caller, pathAt) => caller.entry(here, caller.path(pathAt), false),
  f: entryOfDescriptor,
};

/** The handlers, by the names of their calls. */
export const extendedAttributeCalls: Calls = Object.fromEntries(
  Object.entries({ get, list, set, remove }).flatMap(([verb, handler]) =>
    Object.entries(entries).map(([prefix, entryOf]): [string, Calls[string]] => [
      `${prefix}${verb}xattr`,
      (caller, first, a, b, c, d) => handler(caller, entryOf(caller, first), a, b, c, d),
    ]),
  ),
);
