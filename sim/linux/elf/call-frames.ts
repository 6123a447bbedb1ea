/*
 * Finds the description of a function in the section `.eh_frame`, which compilers write for exceptions and which `strip`
 * keeps. A static program has no index of it, so the records are read in order.
 * Source: "Exception Frames" in the Linux Standard Base.
 */
import { DwarfReader, UnreadableTable } from "./dwarf-reader.ts";
import type { ElfTables } from "./elf-tables.ts";

/** A CIE: what the descriptions of many functions share. */
interface CommonEntry {
  readonly codeUnit: number;
  readonly dataUnit: number;
  readonly addressEncoding: number;
  readonly hasAugmentation: boolean;
  readonly instructions: DwarfReader;
}

/** An FDE: its instructions say where a function keeps the registers of its caller. */
export interface FrameDescription {
  readonly common: CommonEntry;
  readonly at: number;
  readonly end: number;
  readonly instructions: DwarfReader;
}

/** Reads only as far as its callers need. */
export class CallFrames {
  readonly #unread: DwarfReader;
  readonly #commonEntries = new Map<number, CommonEntry>();
  readonly #descriptions: FrameDescription[] = [];

  constructor({ bytes, at }: ElfTables["callFrames"]) {
    this.#unread = new DwarfReader(bytes, at);
  }

  /** @throws UnreadableTable */
  at(address: number): FrameDescription | undefined {
    const fits = ({ at, end }: FrameDescription): boolean => address >= at && address < end;
    const known = this.#descriptions.find(fits);
    while (known === undefined && !this.#unread.isAtEnd) {
      const description = this.#readRecord();
      if (description === undefined) continue;
      this.#descriptions.push(description);
      if (fits(description)) return description;
    }
    return known;
  }

  #readRecord(): FrameDescription | undefined {
    const recordAt = this.#unread.at;
    const record = this.#unread.block(this.#unread.fixed(4));
    if (record.isAtEnd) return undefined;
    const distance = record.fixed(4);
    if (distance === 0) {
      this.#commonEntries.set(recordAt, commonEntryOf(record));
      return undefined;
    }
    const common = this.#commonEntries.get(recordAt + 4 - distance);
    if (common === undefined) throw new UnreadableTable("a description has no common entry");
    const at = record.address(common.addressEncoding);
    const end = at + record.size(common.addressEncoding);
    if (common.hasAugmentation) record.block();
    return { common, at, end, instructions: record };
  }
}

function commonEntryOf(record: DwarfReader): CommonEntry {
  const [_version, letters] = [record.fixed(1), record.text()];
  const [codeUnit, dataUnit, _returnRegister] = [record.unsigned(), record.signed(), record.unsigned()];
  const hasAugmentation = letters.startsWith("z");
  const augmentation = record.block(hasAugmentation ? record.unsigned() : 0);
  let addressEncoding = 0;
  for (const letter of letters) {
    if (letter === "R") addressEncoding = augmentation.fixed(1);
    // Only exceptions need the personality routine and its data.
    else if (letter === "P") augmentation.address(augmentation.fixed(1));
    else if (letter === "L") augmentation.fixed(1);
  }
  return { codeUnit, dataUnit, addressEncoding, hasAugmentation, instructions: record };
}
