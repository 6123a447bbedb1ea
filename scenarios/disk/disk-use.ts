/*
 * What the members have done with their disks. It shows whether a disk fault had an effect, and whether a failed call
 * explains the end of a process.
 */

/** The last time of each, on the clock of the world. Absent: never. */
export interface DiskUse {
  /** A call has changed the files. */
  readonly changedAtMs?: number | undefined;
  /** A fault has delayed a call. */
  readonly delayedAtMs?: number | undefined;
  /** A call has failed, because of a fault or for lack of space. */
  readonly failedAtMs?: number | undefined;
}

export class DiskUses {
  readonly #uses = new Map<string, DiskUse>();

  note(member: string, what: keyof DiskUse, atMs: number | undefined): void {
    this.#uses.set(member, { ...this.of(member), [what]: atMs });
  }

  of(member: string): DiskUse {
    return this.#uses.get(member) ?? {};
  }
}
