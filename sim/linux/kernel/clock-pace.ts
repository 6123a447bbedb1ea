/*
 * Decides how much virtual time a reading of a clock takes. A computation takes none, so a calibration loop, which
 * doubles its work until that takes a certain time, ends only if the readings in a row take longer and longer.
 */

import { nsPerMs } from "../../machine/timeline.ts";
import { pacedReadings } from "../ptrace/addresses.ts";

/** Position n has the time of the nth reading since the last call. Position 0 stands for all later ones. */
const tableOf = (nsOf: (reading: number) => number): Int32Array =>
  Int32Array.from({ length: pacedReadings }, (_, position) => nsOf(position || pacedReadings));

/** .NET calibrates twenty times in a row, each time for more than a microsecond. */
const [quickNs, slowNs] = [100, 1_100];
const [quickReadings, steepFrom] = [8, 16];
const usualNsOf = (reading: number): number => (reading <= quickReadings ? quickNs : slowNs);
const usual = tableOf(usualNsOf);
const steep = tableOf((reading) =>
  reading > steepFrom && reading < pacedReadings ? slowNs * 2 ** (reading - steepFrom) : usualNsOf(reading),
);
/** Ordinary work also reads a clock many times in a row, so the steep growth ends when it has cost this time. */
const steepNsMax = 64 * nsPerMs;

/** One for each program that a process runs. */
export class ClockPace {
  #spentNs = 0;

  /** The times of the next readings. @param mayStall a delay of many milliseconds would disturb no peer */
  table(mayStall: boolean): Int32Array {
    return mayStall && this.#spentNs < steepNsMax ? steep : usual;
  }

  /** Takes the time of these readings in a row. */
  spend(readings: number, durationNs: number): void {
    if (readings > steepFrom) this.#spentNs += durationNs;
  }

  /** Returns the further time of the nth reading in a row that has stopped its thread, as `rdtsc` does. */
  afterStop(reading: number, mayStall: boolean): number {
    const durationNs = reading > quickReadings ? (this.table(mayStall)[reading] ?? 0) : 0;
    this.spend(reading, durationNs);
    return durationNs;
  }
}
