/*
 * Lets a drill break the disk or the clock of a running member. The member reads the active fault points, separated by
 * white space, from the file that the variable FAULTLINE_FAULT_POINTS names. Without the variable it never looks for
 * them.
 *
 * fail-sync           every sync of the log fails
 * fail-sync-once      the next sync fails; the member then removes the word from the file
 * slow-sync=250       every sync of the log takes 250 ms longer
 * hold-sync           syncs of the log do not return, as shortly before a power loss
 * no-room             files cannot grow, except into the reserve
 * clock-drift=-30000  the member's clock runs 30,000 ppm slower; all time in the core depends on it
 *
 * A second file with the suffix ".durable" records how far the log is durable (durable-record.ts). The member writes a
 * file with the suffix ".failed" or ".delayed" whenever a point acts, so that the drill learns its effect and its time.
 */
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { unlessFailsWith } from "../../../reports/host/paths.ts";

export const faultPointsVariable = "FAULTLINE_FAULT_POINTS";

export type FaultPoint = "fail-sync" | "fail-sync-once" | "slow-sync" | "hold-sync" | "no-room" | "clock-drift";

/** Active fault points. The value is undefined for points without a number. */
export type SetPoints = ReadonlyMap<FaultPoint, number | undefined>;

export class FaultPoints {
  readonly #path: string | undefined;

  /** @param path undefined: no fault point is ever active */
  constructor(path: string | undefined) {
    this.#path = path;
  }

  /** File for the record of the durable log; undefined if no drill needs it. */
  get durableRecordPath(): string | undefined {
    return this.#path === undefined ? undefined : durableRecordOf(this.#path);
  }

  get simulatesFullDisk(): boolean {
    return this.#noting("failed", this.#words().includes("no-room"));
  }

  get holdsSyncs(): boolean {
    return this.#words().includes("hold-sync");
  }

  get slowSyncMs(): number {
    const delayMs = this.#numberOf("slow-sync");
    this.#noting("delayed", delayMs > 0);
    return delayMs;
  }

  get clockDriftPpm(): number {
    return this.#numberOf("clock-drift");
  }

  /** Whether the next sync must fail. Removes `fail-sync-once`. */
  takeSyncFailure(): boolean {
    const words = this.#words();
    if (this.#path !== undefined && words.includes("fail-sync-once")) {
      writeWords(
        this.#path,
        words.filter((word) => word !== "fail-sync-once"),
      );
    }
    return this.#noting("failed", words.includes("fail-sync") || words.includes("fail-sync-once"));
  }

  /** Returns `acts`. */
  #noting(effect: PointEffect, acts: boolean): boolean {
    if (acts && this.#path !== undefined) writeFileSync(effectFileOf(this.#path, effect), effect);
    return acts;
  }

  #numberOf(point: FaultPoint): number {
    const word = this.#words().find((each) => each.startsWith(`${point}=`));
    return word === undefined ? 0 : Number(word.slice(point.length + 1));
  }

  #words(): readonly string[] {
    const path = this.#path;
    if (path === undefined) return [];
    return unlessFailsWith(["ENOENT"], () => readFileSync(path, "utf8"))?.split(/\s+/) ?? [];
  }
}

/** Replaces all fault points in the file atomically. */
export function setFaultPoints(path: string, points: SetPoints): void {
  const words = [...points].map(([point, value]) => (value === undefined ? point : `${point}=${value}`));
  writeWords(path, words);
}

/** Returns the path of the durable record that belongs to a file of fault points. */
export const durableRecordOf = (pointsPath: string): string => `${pointsPath}.durable`;

export type PointEffect = "failed" | "delayed";

/** The time at which this file was modified is that of the last such effect. */
export const effectFileOf = (pointsPath: string, effect: PointEffect): string => `${pointsPath}.${effect}`;

function writeWords(path: string, words: readonly string[]): void {
  writeFileSync(`${path}.new`, words.join("\n"));
  renameSync(`${path}.new`, path);
}
