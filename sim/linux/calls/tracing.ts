/*
 * The part of ptrace(2) that LeakSanitizer needs: a helper in the same memory stops each thread, and reads its registers.
 * No other process may be traced, as under Yama.
 */

import { get64, longs } from "../bytes.ts";
import type { Caller, Calls } from "../kernel/caller.ts";
import type { Thread } from "../kernel/thread.ts";
import { processor } from "../processor/current.ts";
import { E, lack } from "../ptrace/errors.ts";

const requests = { getRegisters: 12, attach: 16, detach: 17, getRegisterSet: 0x4204 } as const;
const registerSets = { general: 1, floating: 2 } as const;

function attach({ kernel, process }: Caller, id: number): number {
  const thread = [...kernel.processes.values()]
    .flatMap((other) => (other !== process && other.space === process.space ? other.liveThreads : []))
    .find((each) => each.id === id);
  if (thread === undefined || thread.isHeld) return E.PERM;
  thread.isHeld = true;
  process.traced.set(id, thread);
  return 0;
}

/** The size of the further sets would show the real processor. */
function readRegisterSet(caller: Caller, { tracee }: Thread, set: number, vectorAt: number): number {
  if (set !== registerSets.general && set !== registerSets.floating) return E.NODEV;
  const vector = caller.read(vectorAt, 16);
  const all =
    set === registerSets.general
      ? tracee.registers.bytes
      : tracee.extended.subarray(0, processor.registers.floatingBytes);
  const bytes = all.subarray(0, get64(vector, 8));
  return caller.write(get64(vector), bytes) || caller.write(vectorAt + 8, longs(bytes.length));
}

/** The handlers, by the names of their calls. */
export const tracingCalls: Calls = {
  ptrace(caller, request, id, address, data) {
    const { traced } = caller.process;
    if (request === requests.attach) return attach(caller, id | 0);
    const thread = traced.get(id | 0);
    if (thread === undefined) return E.PERM;
    if (thread.state === "ended") return E.SRCH;
    switch (request) {
      case requests.getRegisters:
        return caller.write(data, thread.tracee.registers.bytes);
      case requests.getRegisterSet:
        return readRegisterSet(caller, thread, address, data);
      case requests.detach:
        traced.delete(thread.id);
        thread.release();
        return 0;
      default:
        return lack(`the request ${request} of ptrace`);
    }
  },
};
