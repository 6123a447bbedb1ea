/*
 * The descriptors of one native process.
 */
import { assert } from "../../../core/index.ts";
import { diskEntryOf } from "../files/disk-files.ts";
import type { OpenFile } from "../files/open-file.ts";
import { E, Refusal } from "../ptrace/errors.ts";

interface Slot {
  readonly file: OpenFile;
  closesOnExec: boolean;
}

/** Each descriptor holds one reference of its file. */
export class DescriptorTable {
  /** The processes that share it. */
  users = 1;
  readonly #slots: (Slot | undefined)[] = [];

  /** In ascending order. */
  get numbers(): readonly number[] {
    return this.#slots.flatMap((slot, number) => (slot === undefined ? [] : number));
  }

  find(number: number): OpenFile | undefined {
    return this.#slots[number | 0]?.file;
  }

  /** @throws Refusal if it is closed */
  slot(number: number): Slot {
    const slot = this.#slots[number | 0];
    if (slot === undefined) throw new Refusal(E.BADF);
    return slot;
  }

  lowestFree(from: number): number {
    let number = from;
    while (this.#slots[number] !== undefined) number += 1;
    return number;
  }

  /** Closes what had that number before. */
  set(number: number, file: OpenFile, closesOnExec: boolean): number {
    assert(number >>> 0 === number, "a descriptor is a natural number", number);
    file.references += 1;
    this.close(number);
    this.#slots[number] = { file, closesOnExec };
    return number;
  }

  /** A process loses its classic locks of fcntl when it closes any descriptor of that file. */
  close(number: number, isSilent = false): void {
    const file = this.#slots[number]?.file;
    if (file === undefined) return;
    this.#slots[number] = undefined;
    const entry = diskEntryOf(file);
    entry?.volume.unlock(entry.node, this);
    file.release(isSilent);
  }

  copyFrom(other: DescriptorTable): void {
    for (const [number, slot] of other.#slots.entries()) if (slot) this.set(number, slot.file, slot.closesOnExec);
  }
}
