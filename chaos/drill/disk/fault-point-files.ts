/*
 * The fault points of each member (member/disk/fault-points.ts). They stay set when its process restarts. Only
 * Faultline's own members read them.
 */
import { join } from "node:path";
import { type FaultPoint, faultPointsVariable, setFaultPoints } from "../../member/disk/fault-points.ts";

export class FaultPointFiles {
  readonly #directory: string;
  readonly #points = new Map<string, Map<FaultPoint, number | undefined>>();

  constructor(directory: string) {
    this.#directory = directory;
  }

  fileOf(name: string): string {
    return join(this.#directory, `${name}.faults`);
  }

  environmentOf(name: string): { readonly [variable: string]: string } {
    return { [faultPointsVariable]: this.fileOf(name) };
  }

  /** Sets a fault point in addition to the others. */
  set(name: string, point: FaultPoint, value?: number): void {
    const points = this.#of(name);
    points.set(point, value);
    setFaultPoints(this.fileOf(name), points);
    // This one acts once. Without this, the next change of the file would set it again.
    points.delete("fail-sync-once");
  }

  clear(name: string, points: readonly FaultPoint[]): void {
    for (const point of points) this.#of(name).delete(point);
    setFaultPoints(this.fileOf(name), this.#of(name));
  }

  #of(name: string): Map<FaultPoint, number | undefined> {
    const points = this.#points.get(name) ?? new Map<FaultPoint, number | undefined>();
    this.#points.set(name, points);
    return points;
  }
}
