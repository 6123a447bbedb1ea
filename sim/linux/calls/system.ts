/*
 * What a guest learns about its machine, which has one processor.
 */

import { cText, ints, longs, padded } from "../bytes.ts";
import type { Caller, Calls } from "../kernel/caller.ts";
import { kernelRelease, memoryBytes } from "../kernel/system-files.ts";
import { nsPerSecond } from "../kernel/time.ts";
import { processor } from "../processor/current.ts";
import { E } from "../ptrace/errors.ts";
import { prctl } from "./process-options.ts";

const [lastResource, randomBytesMax] = [15, 2 ** 25];
/** The codes of arch_prctl(2). */
const threadPointerCodes = { set: 0x1002, get: 0x1003 } as const;

function limit(caller: Caller, id: number, resource: number, at: number, oldAt: number): number {
  const limits = ((id | 0) === 0 ? caller.process : caller.kernel.processes.get(id | 0))?.limits;
  if (limits === undefined) return E.SRCH;
  if (resource >>> 0 > lastResource) return E.INVAL;
  const old = limits.get(resource | 0) ?? longs(-1, -1);
  const given = at === 0 ? old : caller.read(at, 16);
  if (given.readBigUInt64LE() > given.readBigUInt64LE(8)) return E.INVAL;
  if (given.readBigUInt64LE(8) > old.readBigUInt64LE(8)) return E.PERM;
  limits.set(resource | 0, given);
  return caller.writeIfAsked(oldAt, old);
}

/** The handlers, by the names of their calls. */
export const systemCalls: Calls = {
  getrandom(caller, at, length) {
    const bytes = caller.kernel.randomBytes(Math.min(length >>> 0, randomBytesMax));
    return caller.write(at, bytes) || bytes.length;
  },
  uname(caller, at) {
    const { hostname } = caller.machine.network.namesOf(caller.machine);
    const fields = ["Linux", hostname, kernelRelease, "#1", processor.names.linux, "(none)"];
    return caller.write(at, Buffer.concat(fields.map((field) => padded(65, cText(field)))));
  },
  sysinfo(caller, at) {
    const seconds = Math.floor(caller.machine.clock.monotonicNs / nsPerSecond);
    return caller.write(at, longs(seconds, 0, 0, 0, memoryBytes, memoryBytes / 2, 0, 0, 0, 0, 1, 0, 0, 1));
  },
  prctl,
  arch_prctl(caller, code, value) {
    const { registers } = caller.thread.tracee;
    if (code === threadPointerCodes.get) return caller.write(value, longs(registers.threadPointer));
    if (code !== threadPointerCodes.set) return E.INVAL;
    registers.threadPointer = value;
    return 0;
  },
  prlimit64: limit,
  getrlimit: (caller, resource, at) => limit(caller, 0, resource, 0, at),
  setrlimit: (caller, resource, at) => limit(caller, 0, resource, at, 0),

  sched_getaffinity: (caller, _id, room, at) => (room >>> 0 < 8 ? E.INVAL : caller.write(at, longs(1)) || 8),
  getcpu: (caller, coreAt, nodeAt) => caller.writeIfAsked(coreAt, ints(0)) || caller.writeIfAsked(nodeAt, ints(0)),
};
