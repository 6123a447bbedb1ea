/*
 * Damages the files of a member that is down, without knowing their formats. It spares each file that is still as it was
 * before the first start, such as a configuration: an operator would restore that, and no server repairs it.
 */
import { type Random, unreachable } from "../../../core/index.ts";
import type { DamageKind } from "../../plan/faults/fault-fields.ts";

export interface DataFile {
  /** As the history names it. */
  readonly path: string;
  readonly size: number;
  /** Returns fewer bytes at the end of the file. */
  read(offset: number, length: number): Uint8Array;
  write(offset: number, bytes: Uint8Array): void;
  truncate(size: number): void;
}

export interface DataFiles {
  /** The regular files that the server has created or changed. */
  written(): readonly DataFile[];
  /** Leaves only the files that the member had before its first start, as they were then. */
  reset(): void;
}

const blockBytes = 512;

/** Returns what it has done, or undefined if no file has data. */
export function damage(files: DataFiles, how: DamageKind, random: Random): string | undefined {
  if (how !== "emptyDisk") return damageFile(files.written(), how, random);
  if (files.written().length === 0) return undefined;
  files.reset();
  return "its disk is emptied";
}

/** As `damage`, for one of these files. */
export function damageFile(
  files: readonly DataFile[],
  how: Exclude<DamageKind, "emptyDisk">,
  random: Random,
): string | undefined {
  const sorted = files.toSorted((a, b) => (a.path < b.path ? -1 : 1));
  const place = choosePlace(sorted, random);
  if (place === undefined) return undefined;
  const { file, offset } = place;
  switch (how) {
    case "flippedBit": {
      const bit = random.below(8);
      file.write(
        offset,
        file.read(offset, 1).map((byte) => byte ^ (1 << bit)),
      );
      return `bit ${bit} at offset ${offset} of ${file.path} flips`;
    }
    case "cutFile":
      file.truncate(offset);
      return `${file.path} is cut off at offset ${offset} of ${file.size}`;
    default:
      return unreachable(how);
  }
}

/** Takes the larger of two random files, because most data is in few of them. */
function choosePlace(files: readonly DataFile[], random: Random) {
  const places = files.flatMap((file) => {
    const offset = offsetOfData(file, random.fork(file.path));
    return offset === undefined ? [] : [{ file, offset }];
  });
  if (places.length === 0) return undefined;
  const two = [0, 1].flatMap(() => places[random.below(places.length)] ?? []);
  return two.toSorted((a, b) => b.file.size - a.file.size)[0];
}

/**
 * A random offset in a block with data. A preallocated file ends with zeros, where damage has no effect, so each empty
 * block moves the search before it.
 */
function offsetOfData(file: DataFile, random: Random): number | undefined {
  for (let blocks = Math.ceil(file.size / blockBytes); blocks > 0;) {
    blocks = random.below(blocks);
    const usedBytes = file.read(blocks * blockBytes, blockBytes).findLastIndex((byte) => byte !== 0) + 1;
    if (usedBytes > 0) return blocks * blockBytes + random.below(usedBytes);
  }
  return undefined;
}
