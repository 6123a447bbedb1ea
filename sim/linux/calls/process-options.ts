/*
 * The options of a process. Source: prctl(2).
 */

import { cText, ints, longs, padded } from "../bytes.ts";
import type { Caller } from "../kernel/caller.ts";
import { nameBytesMax } from "../kernel/kernel.ts";
import { signals } from "../kernel/signals.ts";
import { E } from "../ptrace/errors.ts";
import { controlCredentials } from "./identity.ts";

const options = {
  setDeathSignal: 1,
  getDeathSignal: 2,
  setName: 15,
  getName: 16,
  getSeccomp: 21,
  setSubreaper: 36,
  getSubreaper: 37,
  getIdAddress: 40,
  nameMapping: 0x5356_4d41,
  allowTracer: 0x5961_6d61,
} as const;
/** A process gets back what it has set, without any other effect. */
const settings = Object.values({
  dumpable: { get: 3, set: 4, first: 1 },
  timerSlackNs: { get: 30, set: 29, first: 50_000 },
  noHugePages: { get: 42, set: 41, first: 0 },
});

/** Carries out the call. */
export function prctl(caller: Caller, given: number, value: number, detail = 0): number {
  const [{ thread, process, kernel }, option] = [caller, given | 0];
  switch (option) {
    case options.setDeathSignal:
      if (value >>> 0 > signals.last) return E.INVAL;
      process.parentDeathSignal = value | 0;
      return 0;
    case options.getDeathSignal:
      return caller.write(value, ints(process.parentDeathSignal));
    case options.setName:
      thread.name = thread.tracee.text(value).slice(0, nameBytesMax);
      return 0;
    case options.getName:
      return caller.write(value, padded(nameBytesMax + 1, cText(thread.name)));
    case options.setSubreaper:
      process.isSubreaper = value !== 0;
      return 0;
    case options.getSubreaper:
      return caller.write(value, ints(Number(process.isSubreaper)));
    case options.getIdAddress:
      return caller.write(value, longs(thread.idAt));
    case options.getSeccomp:
    case options.allowTracer:
      return 0;
    // Each Go program tries this once, and many kernels lack it.
    case options.nameMapping:
      return E.INVAL;
    default: {
      const setting = settings.find(({ get, set }) => option === get || option === set);
      // An older kernel gives this error for an option that it does not know.
      if (setting === undefined)
        return (
          controlCredentials(caller, option, value, detail) ??
          kernel.refusals.refuse(`the option ${option} of prctl`, E.INVAL)
        );
      if (option === setting.get) return process.settings.get(option) ?? setting.first;
      process.settings.set(setting.get, value);
      return 0;
    }
  }
}
