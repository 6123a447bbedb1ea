/*
 * Finds the instructions rdrand and rdseed in a program or library. Their three bytes also occur within other instructions,
 * and in tables between the functions. So a site is certain only if the code of a known function leads to it.
 */
import { closeSync, openSync, readSync, statSync } from "node:fs";
import { CallFrames } from "../../elf/call-frames.ts";
import { UnreadableTable } from "../../elf/dwarf-reader.ts";
import { readElfTables } from "../../elf/elf-tables.ts";
import type { Segment } from "../../elf/headers.ts";
import { decode, iced, instructionBytesMax } from "./decoder.ts";

/** Both offsets are in the file. */
export interface RandomSite {
  /** Of the instruction, with its prefixes. */
  readonly offset: number;
  /** Of the byte 0xc7. */
  readonly opcodeOffset: number;
  /** False: these bytes may be something else, so they must stay as they are. */
  readonly isCertain: boolean;
}

type Read = (offset: number, length: number) => Buffer;

const [executable, chunkBytes, lookBackBytes, functionAlignment] = [1, 1 << 20, 96, 16];
const known = new Map<string, { readonly stamp: string; readonly sites: readonly RandomSite[] }>();

/** Reads the file only if it has changed. */
export function randomSitesOf(path: string): readonly RandomSite[] {
  const { ino, size, ctimeMs } = statSync(path);
  const [stamp, last] = [`${ino} ${size} ${ctimeMs}`, known.get(path)];
  if (last?.stamp === stamp) return last.sites;
  const sites = search(path);
  known.set(path, { stamp, sites });
  return sites;
}

function search(path: string): readonly RandomSite[] {
  const tables = readElfTables(path, { withSymbols: false });
  if (tables === undefined) return [];
  const [file, frames] = [openSync(path, "r"), new CallFrames(tables.callFrames)];
  const read: Read = (offset, length) => {
    const bytes = Buffer.allocUnsafe(length);
    return bytes.subarray(0, readSync(file, bytes, 0, length, offset));
  };
  const sitesIn = (segment: Segment): RandomSite[] =>
    opcodesIn(segment, read).flatMap((opcodeOffset) => {
      const offset = likelyStartOf(opcodeOffset, read);
      if (offset === undefined) return [];
      const around = functionAround(offset, segment, frames);
      if (around === undefined) return { offset, opcodeOffset, isCertain: false };
      const code = read(around.offset, around.sizeBytes);
      const reached = instructionsOf(code, around.offset).find(covering(opcodeOffset));
      // Only a table leads to the cases of a switch, and to the handlers of exceptions.
      const found = reached ?? sweep(code, around.offset).find(covering(opcodeOffset));
      return found?.isRandom ? { offset: found.offset, opcodeOffset, isCertain: found === reached } : [];
    });
  try {
    return tables.loadedSegments.filter(({ flags }) => flags & executable).flatMap(sitesIn);
  } finally {
    closeSync(file);
  }
}

/** The instructions are 0x0f, 0xc7, and a byte from 0xf0 on. */
function opcodesIn({ offset, fileBytes }: Segment, read: Read): number[] {
  const found: number[] = [];
  const opcode = Buffer.of(0x0f, 0xc7);
  for (let done = 0; done < fileBytes; done += chunkBytes) {
    const chunk = read(offset + done, Math.min(chunkBytes + 2, fileBytes - done));
    for (let at = chunk.indexOf(opcode); at >= 0 && at + 2 < chunk.length; at = chunk.indexOf(opcode, at + 1)) {
      if (chunk.readUInt8(at + 2) >= 0xf0) found.push(offset + done + at + 1);
    }
  }
  return found;
}

/** Decodes from several earlier offsets, because x86 decoding soon finds the true boundaries. One offset is aligned, in case data precedes the function. */
function likelyStartOf(opcodeOffset: number, read: Read): number | undefined {
  const from = Math.max(0, opcodeOffset - lookBackBytes);
  const code = read(from, opcodeOffset + instructionBytesMax - from);
  const starts = [from, from + 1, from + 2, opcodeOffset - (opcodeOffset % functionAlignment)];
  return starts
    .map((start) => sweep(code.subarray(start - from), start).find(covering(opcodeOffset)))
    .find((instruction) => instruction?.isRandom)?.offset;
}

function functionAround(offset: number, segment: Segment, frames: CallFrames) {
  const shift = segment.at - segment.offset;
  try {
    const found = frames.at(offset + shift);
    if (found === undefined || found.at < segment.at || found.end > segment.at + segment.fileBytes) return undefined;
    return { offset: found.at - shift, sizeBytes: found.end - found.at };
  } catch (error) {
    if (!(error instanceof UnreadableTable)) throw error;
    return undefined;
  }
}

interface Decoded {
  readonly offset: number;
  readonly end: number;
  readonly isRandom: boolean;
  /** The instructions of the same function that are known to follow it. */
  readonly successors: readonly number[];
}

const covering =
  (at: number) =>
  ({ offset, end }: Decoded): boolean =>
    offset <= at && at < end;

const decodedAt = (code: Buffer, offset: number): Decoded =>
  decode(code, offset, ({ length, mnemonic, flowControl, nearBranchTarget }) => {
    const { FlowControl: flow, Mnemonic } = iced();
    const goesOn = [flow.Next, flow.ConditionalBranch, flow.Call, flow.IndirectCall].includes(flowControl);
    const jumps = [flow.ConditionalBranch, flow.UnconditionalBranch].includes(flowControl);
    const end = offset + Math.max(1, length);
    const successors = [...(goesOn ? [end] : []), ...(jumps ? [Number(nearBranchTarget)] : [])];
    return { offset, end, isRandom: mnemonic === Mnemonic.Rdrand || mnemonic === Mnemonic.Rdseed, successors };
  });

/** Takes all bytes for instructions. */
function sweep(code: Buffer, start: number): readonly Decoded[] {
  const all: Decoded[] = [];
  for (let offset = start; offset < start + code.length;) {
    const instruction = decodedAt(code.subarray(offset - start), offset);
    all.push(instruction);
    offset = instruction.end;
  }
  return all;
}

/** The instructions that the first one of a function leads to. */
function instructionsOf(code: Buffer, start: number): readonly Decoded[] {
  const [reached, all] = [new Set([start]), [] as Decoded[]];
  for (const offset of reached) {
    const instruction = decodedAt(code.subarray(offset - start), offset);
    all.push(instruction);
    for (const next of instruction.successors) if (next >= start && next < start + code.length) reached.add(next);
  }
  return all;
}
