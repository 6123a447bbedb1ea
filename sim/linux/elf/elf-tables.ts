/*
 * Reads the few tables of an ELF file that a stack needs. The rest, which can be gigabytes of debug information, stays on
 * the disk. Source: elf(5).
 */
import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { get64, noBytes, textIn } from "../bytes.ts";
import { type Segment, segmentOf } from "./headers.ts";

/** The symbol of a function. */
export interface ElfSymbol {
  readonly name: string;
  readonly at: number;
  readonly sizeBytes: number;
  readonly section: number;
}

/** All addresses are those in the file. A table that the file lacks is empty. */
export interface ElfTables {
  /** The name under which programs ask for this library. */
  readonly libraryName: string | undefined;
  readonly loadedSegments: readonly Segment[];
  readonly symbols: readonly ElfSymbol[];
  /** The section `.eh_frame`. */
  readonly callFrames: { readonly at: number; readonly bytes: Buffer };
}

interface Section {
  readonly nameOffset: number;
  readonly at: number;
  readonly offset: number;
  readonly sizeBytes: number;
  /** The number of the section that has its texts. */
  readonly link: number;
}

const sizes = { header: 64, segment: 56, section: 64, symbol: 24, dynamic: 16 } as const;
const [loadSegment, functionType, libraryNameTag] = [1, 2, 14];

/** Returns undefined if the file has another format. */
export function readElfTables(path: string, { withSymbols = true } = {}): ElfTables | undefined {
  const file = openSync(path, "r");
  try {
    const fileBytes = fstatSync(file).size;
    // A program also runs with damaged sections, because no loader reads them.
    return tablesOf(withSymbols, (offset, length) => {
      if (offset < 0 || length <= 0 || offset + length > fileBytes) return noBytes;
      const bytes = Buffer.allocUnsafe(length);
      return bytes.subarray(0, readSync(file, bytes, 0, length, offset));
    });
  } finally {
    closeSync(file);
  }
}

function tablesOf(withSymbols: boolean, read: (offset: number, length: number) => Buffer): ElfTables | undefined {
  const header = read(0, sizes.header);
  if (header.toString("latin1", 0, 5) !== "\x7fELF\x02") return undefined;
  const segments = rowsOf(read(get64(header, 32), header.readUInt16LE(56) * sizes.segment), sizes.segment);
  const sections = rowsOf(read(get64(header, 40), header.readUInt16LE(60) * sizes.section), sizes.section).map(
    sectionOf,
  );
  const bytesOf = (section: Section | undefined): Buffer =>
    section ? read(section.offset, section.sizeBytes) : noBytes;
  const textsOf = (section: Section | undefined): Buffer => bytesOf(section && sections[section.link]);
  const names = bytesOf(sections[header.readUInt16LE(62)]);
  const named = (name: string) => sections.find(({ nameOffset }) => textIn(names.subarray(nameOffset)) === name);
  const [symbols, dynamic, callFrames] = [named(".symtab") ?? named(".dynsym"), named(".dynamic"), named(".eh_frame")];
  const nameRow = rowsOf(bytesOf(dynamic), sizes.dynamic).find((row) => get64(row) === libraryNameTag);
  return {
    libraryName: nameRow && textIn(textsOf(dynamic).subarray(get64(nameRow, 8))),
    loadedSegments: segments.map((row) => segmentOf(row)).filter(({ type }) => type === loadSegment),
    symbols: withSymbols ? functionsOf(bytesOf(symbols), textsOf(symbols)) : [],
    callFrames: { at: callFrames?.at ?? 0, bytes: bytesOf(callFrames) },
  };
}

const rowsOf = (table: Buffer, rowBytes: number): readonly Buffer[] =>
  Array.from({ length: Math.floor(table.length / rowBytes) }, (_, row) =>
    table.subarray(row * rowBytes, (row + 1) * rowBytes),
  );

const sectionOf = (row: Buffer): Section => ({
  nameOffset: row.readUInt32LE(0),
  at: get64(row, 16),
  offset: get64(row, 24),
  sizeBytes: get64(row, 32),
  link: row.readUInt32LE(40),
});

const functionsOf = (table: Buffer, texts: Buffer): readonly ElfSymbol[] =>
  rowsOf(table, sizes.symbol)
    .filter((row) => (row.readUInt8(4) & 15) === functionType)
    .map((row) => ({
      name: textIn(texts.subarray(row.readUInt32LE(0))),
      section: row.readUInt16LE(6),
      at: get64(row, 8),
      sizeBytes: get64(row, 16),
    }))
    .filter(({ name, section }) => name !== "" && section !== 0);
