/*
 * The calls that read or change the credentials of a thread. The C library repeats a change in all other threads.
 * Source: setuid(2), setreuid(2), setresuid(2), setfsuid(2), getgroups(2), capget(2) and prctl(2).
 */

import { ints } from "../bytes.ts";
import type { Caller, Calls } from "../kernel/caller.ts";
import {
  allCapabilities,
  type Credentials,
  can,
  type Ids,
  idsOf,
  lastCapability,
  mayBecome,
  secureBit,
  withUser,
} from "../ptrace/credentials.ts";
import { E, Refusal } from "../ptrace/errors.ts";

const groupsMax = 65_536;

/** Reads an argument in which -1 keeps the id. */
export const givenId = (value: number): number | undefined => ((value | 0) === -1 ? undefined : value >>> 0);

function change(caller: Caller, changed: Partial<Credentials>): 0 {
  caller.credentials = { ...caller.credentials, ...changed };
  return 0;
}

/** The calls for users and those for groups have the same rules. */
function idCalls(kind: "user" | "group", suffix: "uid" | "gid"): Calls {
  const isPrivileged = ({ credentials }: Caller): boolean => can(credentials, `set${suffix}`);
  const apply = (caller: Caller, ids: Ids): 0 =>
    change(caller, kind === "user" ? withUser(caller.credentials, ids) : { group: ids });
  const set = (caller: Caller, ...given: readonly number[]): number => {
    const old = caller.credentials[kind];
    const [real = old.real, effective = old.effective, saved = old.saved] = given.slice(0, 3).map(givenId);
    const isAllowed = [real, effective, saved].every((id) => mayBecome(caller.credentials, kind, id));
    return isAllowed ? apply(caller, { ...idsOf(effective), real, saved }) : E.PERM;
  };
  return {
    [`get${suffix}`]: ({ credentials }) => credentials[kind].real,
    [`gete${suffix}`]: ({ credentials }) => credentials[kind].effective,
    [`getres${suffix}`](caller, realAt, effectiveAt, savedAt) {
      const { real, effective, saved } = caller.credentials[kind];
      return (
        caller.write(realAt, ints(real)) ||
        caller.write(effectiveAt, ints(effective)) ||
        caller.write(savedAt, ints(saved))
      );
    },
    [`set${suffix}`]: (caller, id) => (isPrivileged(caller) ? set(caller, id, id, id) : set(caller, -1, id)),
    [`setre${suffix}`](caller, givenReal, givenEffective) {
      const [old, real, effective] = [caller.credentials[kind], givenId(givenReal), givenId(givenEffective)];
      if (![undefined, old.real, old.effective].includes(real) && !isPrivileged(caller)) return E.PERM;
      const keepsSaved = real === undefined && (effective ?? old.real) === old.real;
      return set(caller, givenReal, givenEffective, keepsSaved ? old.saved : (effective ?? old.effective));
    },
    [`setres${suffix}`]: set,
    [`setfs${suffix}`](caller, id) {
      const [old, file] = [caller.credentials[kind], givenId(id)];
      if (file !== undefined && mayBecome(caller.credentials, kind, file)) apply(caller, { ...old, file });
      return old.file;
    },
  };
}

/** By the version in the header of capget(2). */
const capabilityBytes = new Map([
  [0x1998_0330, 12],
  [0x2007_1026, 24],
  [0x2008_0522, 24],
]);

/** For an unknown version, the header gets the newest one, and the result is undefined. */
function capabilityBytesOf(caller: Caller, headerAt: number): number | undefined {
  const sizeBytes = capabilityBytes.get(caller.read(headerAt, 4).readInt32LE());
  if (sizeBytes === undefined) caller.write(headerAt, ints(Math.max(...capabilityBytes.keys())));
  return sizeBytes;
}

function getCapabilities(caller: Caller, headerAt: number, at: number): number {
  const sizeBytes = capabilityBytesOf(caller, headerAt);
  if (at === 0 || sizeBytes === undefined) return at === 0 ? 0 : E.INVAL;
  const id = caller.read(headerAt + 4, 4).readInt32LE();
  const { effective, permitted, inheritable } = (caller.kernel.threads.find((it) => it.id === id) ?? caller)
    .credentials;
  const halves = [0n, 32n].flatMap((shift) => [effective, permitted, inheritable].map((set) => Number(set >> shift)));
  return caller.write(at, ints(...halves).subarray(0, sizeBytes));
}

function setCapabilities(caller: Caller, headerAt: number, at: number): number {
  const sizeBytes = capabilityBytesOf(caller, headerAt);
  if (sizeBytes === undefined) return E.INVAL;
  const [old, given] = [caller.credentials, caller.read(at, sizeBytes)];
  const halfAt = (offset: number): bigint => (offset < sizeBytes ? BigInt(given.readUInt32LE(offset)) : 0n);
  const setAt = (offset: number): bigint => (halfAt(offset) | (halfAt(offset + 12) << 32n)) & allCapabilities;
  const [effective, permitted, inheritable] = [setAt(0), setAt(4), setAt(8)];
  const mayInherit = old.inheritable | (can(old, "setpcap") ? old.bounding : old.bounding & old.permitted);
  if (effective & ~permitted || permitted & ~old.permitted || inheritable & ~mayInherit) return E.PERM;
  return change(caller, { effective, permitted, inheritable, ambient: old.ambient & permitted & inheritable });
}

function bitOf(capability: number): bigint {
  if (capability >>> 0 > lastCapability) throw new Refusal(E.INVAL);
  return 1n << BigInt(capability >>> 0);
}

function setSecureBits(caller: Caller, secureBits: number): number {
  const old = caller.credentials.secureBits;
  const locks = old & 0xaa;
  return (old ^ secureBits) & (locks | (locks >> 1)) ? E.PERM : change(caller, { secureBits });
}

const ambientOperations = { read: 1, raise: 2, lower: 3, clear: 4 } as const;

function controlAmbient(caller: Caller, operation: number, capability: number): number {
  const { ambient, permitted, inheritable, secureBits } = caller.credentials;
  const bit = bitOf(capability);
  switch (operation) {
    case ambientOperations.read:
      return ambient & bit ? 1 : 0;
    case ambientOperations.raise:
      if (!(permitted & inheritable & bit) || secureBits & secureBit.noAmbientRaise) return E.PERM;
      return change(caller, { ambient: ambient | bit });
    case ambientOperations.lower:
      return change(caller, { ambient: ambient & ~bit });
    case ambientOperations.clear:
      return change(caller, { ambient: 0n });
    default:
      return E.INVAL;
  }
}

const options = {
  getKeepsCapabilities: 7,
  setKeepsCapabilities: 8,
  readBound: 23,
  dropBound: 24,
  getSecureBits: 27,
  setSecureBits: 28,
  setNoNewPrivileges: 38,
  getNoNewPrivileges: 39,
  ambient: 47,
} as const;

/** Carries out prctl(2). Returns undefined if the option does not concern the credentials. */
export function controlCredentials(caller: Caller, option: number, value: number, detail: number): number | undefined {
  const { credentials } = caller;
  const [{ secureBits, bounding }, keeps] = [credentials, secureBit.keepsCapabilities];
  switch (option) {
    case options.getKeepsCapabilities:
      return secureBits & keeps ? 1 : 0;
    case options.setKeepsCapabilities:
      return setSecureBits(caller, value ? secureBits | keeps : secureBits & ~keeps);
    case options.readBound:
      return bounding & bitOf(value) ? 1 : 0;
    case options.dropBound:
      return can(credentials, "setpcap") ? change(caller, { bounding: bounding & ~bitOf(value) }) : E.PERM;
    case options.getSecureBits:
      return secureBits;
    case options.setSecureBits:
      return can(credentials, "setpcap") ? setSecureBits(caller, value) : E.PERM;
    case options.setNoNewPrivileges:
      return value ? change(caller, { hasNoNewPrivileges: true }) : 0;
    case options.getNoNewPrivileges:
      return Number(credentials.hasNoNewPrivileges);
    case options.ambient:
      return controlAmbient(caller, value, detail);
    default:
      return undefined;
  }
}

/** The handlers, by the names of their calls. */
export const identityCalls: Calls = {
  ...idCalls("user", "uid"),
  ...idCalls("group", "gid"),
  getgroups(caller, room, at) {
    const { groups } = caller.credentials;
    if ((room | 0) === 0 || groups.length === 0) return groups.length;
    return (room | 0) < groups.length ? E.INVAL : caller.write(at, ints(...groups)) || groups.length;
  },
  setgroups(caller, count, at) {
    if (!can(caller.credentials, "setgid")) return E.PERM;
    if (count >>> 0 > groupsMax) return E.INVAL;
    const groups = Array.from({ length: count >>> 0 }, (_, each) => caller.read(at + 4 * each, 4).readUInt32LE());
    return change(caller, { groups: groups.sort((a, b) => a - b) });
  },
  capget: getCapabilities,
  capset: setCapabilities,
};
