/*
 * Loads a program into a new real process, as execve(2) would, but at fixed addresses and with a seeded stack.
 * Source: elf(5), and "Process Initialization" in the System V ABI.
 */

import { cText, get64, longs, pageBytes, roundUp, textIn } from "../bytes.ts";
import { type Segment, segmentOf } from "../elf/headers.ts";
import { type Entry, NamedFile, rights } from "../files/entry.ts";
import { fileType, O } from "../files/open-file.ts";
import { processor } from "../processor/current.ts";
import { addresses, layout } from "../ptrace/addresses.ts";
import { type Credentials, isSecure } from "../ptrace/credentials.ts";
import { E, Refusal } from "../ptrace/errors.ts";
import { must } from "../ptrace/supervisor.ts";
import type { Tracee } from "../ptrace/tracee.ts";
import { type AddressSpace, mapFlags, privateMemory, protection } from "./address-space.ts";

interface Elf {
  readonly entry: Entry;
  readonly isMovable: boolean;
  readonly entryAt: number;
  readonly headersOffset: number;
  readonly segments: readonly Segment[];
}

/** A program that can be loaded, with its arguments. */
export interface Image {
  readonly program: Elf;
  readonly interpreter: Elf | undefined;
  /** As the caller has written it. */
  readonly path: string;
  readonly words: readonly string[];
  readonly variables: readonly string[];
}

const segmentTypes = { load: 1, interpreter: 3 } as const;
const [headerBytes, scriptsMax] = [56, 4];
const interpreterOffset = 2 ** 36;
/** Zeros would make a weak stack canary, if a loader should read them. */
const earlyRandom = Buffer.from("9e3779b97f4a7c15f39cc0605cedc834", "hex");
const pageOf = (at: number): number => at - (at % pageBytes);

function withOpen<Result>(entry: Entry, use: (file: NamedFile) => Result): Result {
  const file = entry.open(O.readOnly);
  if (!(file instanceof NamedFile)) throw new Refusal(E.ACCES);
  file.references += 1;
  try {
    return use(file);
  } finally {
    file.release();
  }
}

const bytesOf = (entry: Entry, offset: number, length: number): Buffer =>
  withOpen(entry, (file) => {
    const bytes = file.readAt(offset, length);
    return Buffer.from(typeof bytes === "number" ? [] : bytes);
  });

/**
 * Finds the program that a path names, also behind a line with `#!`.
 *
 * @throws Refusal with the error of execve(2)
 */
export function imageOf(
  entryAt: (path: string) => Entry,
  call: Pick<Image, "path" | "words" | "variables">,
  who: Credentials,
): Image {
  const find = (path: string): Entry => {
    const entry = entryAt(path);
    if (entry.type !== fileType.file || !entry.allows(rights.execute, who)) throw new Refusal(E.ACCES);
    return entry;
  };
  let { path, words } = call;
  for (let scripts = 0; scripts <= scriptsMax; scripts++) {
    const entry = find(path);
    const [, runner, argument] = /^#![ \t]*(\S+)[ \t]*(.*)/.exec(bytesOf(entry, 0, 256).toString()) ?? [];
    if (runner === undefined) {
      const program = elfOf(entry);
      const named = program.segments.find(({ type }) => type === segmentTypes.interpreter);
      const interpreter = named && elfOf(find(textIn(bytesOf(entry, named.offset, named.fileBytes))));
      return { ...call, words, program, interpreter };
    }
    words = [runner, ...(argument?.trim() ? [argument.trim()] : []), path, ...words.slice(1)];
    path = runner;
  }
  throw new Refusal(E.LOOP);
}

function elfOf(entry: Entry): Elf {
  const header = bytesOf(entry, 0, 64);
  const isElf = header.length === 64 && header.toString("latin1", 0, 5) === "\x7fELF\x02";
  const [fixed, movable] = [2, 3];
  if (
    !isElf ||
    header.readUInt16LE(18) !== processor.names.elf ||
    ![fixed, movable].includes(header.readUInt16LE(16))
  ) {
    throw new Refusal(E.NOEXEC);
  }
  const [headersOffset, count] = [get64(header, 32), header.readUInt16LE(56)];
  const headers = bytesOf(entry, Math.max(0, headersOffset), count * headerBytes);
  if (headers.length < count * headerBytes) throw new Refusal(E.NOEXEC);
  const segments = Array.from({ length: count }, (_, position) => segmentOf(headers.subarray(position * headerBytes)));
  if (segments.some(({ offset, fileBytes }) => offset + fileBytes > entry.status().size)) throw new Refusal(E.NOEXEC);
  return { entry, isMovable: header.readUInt16LE(16) === movable, entryAt: get64(header, 24), headersOffset, segments };
}

/**
 * Leaves the thread before the first instruction. Returns the auxiliary vector.
 *
 * @param randomBytes the 16 bytes of AT_RANDOM
 */
export function load(image: Image, tracee: Tracee, space: AddressSpace, randomBytes: Buffer, who: Credentials): Buffer {
  const { program, interpreter } = image;
  const shift = mapSegments(program, addresses.programAt, tracee, space);
  const interpreterShift =
    interpreter === undefined ? 0 : mapSegments(interpreter, addresses.programAt + interpreterOffset, tracee, space);
  const stack = { at: addresses.stackAt, sizeBytes: layout.stackBytes, protection: protection.read | protection.write };
  must(space.map(tracee, { ...stack, flags: privateMemory | mapFlags.fixed }), "mapping the stack");

  const isRandomLate = interpreter !== undefined;
  // The texts are in ascending order and without gaps, because programs that set their title rely on that.
  const parts = [
    isRandomLate ? earlyRandom : randomBytes,
    ...[processor.names.linux, ...image.words, ...image.variables, image.path].map(cText),
  ];
  const texts = Buffer.concat([...parts, longs(0)]);
  const textsAt = addresses.stackAt + layout.stackBytes - texts.length;
  let next = textsAt;
  const [randomAt = 0, platformAt = 0, ...pointers] = parts.map(({ length }) => {
    next += length;
    return next - length;
  });
  const first = program.segments.find(({ type }) => type === segmentTypes.load);
  const headersAt = shift + (first === undefined ? 0 : first.at - first.offset) + program.headersOffset;
  const facts = [
    ...[3, headersAt, 4, headerBytes, 5, program.segments.length, 6, pageBytes, 7, interpreterShift, 8, 0],
    ...[9, shift + program.entryAt, 11, who.user.real, 12, who.user.effective, 13, who.group.real],
    ...[14, who.group.effective, 15, platformAt, 17, 100, 23, Number(isSecure(who))],
    ...[25, randomAt, 31, pointers.pop() ?? 0, 33, addresses.codeAt, ...processor.identity.facts, 0, 0],
  ];
  const count = image.words.length;
  const table = Buffer.concat(
    [count, ...pointers.slice(0, count), 0, ...pointers.slice(count), 0, ...facts].map((value) => longs(value)),
  );
  // The sites of stalls must not depend on the lengths of the arguments.
  const stackAt = roundUp(textsAt - table.length + 1, layout.stackAlignment) - layout.stackAlignment;
  tracee.write(textsAt, texts);
  tracee.write(stackAt, table);
  if (isRandomLate) space.lateRandom = { at: randomAt, bytes: randomBytes };
  const entryAt = interpreter === undefined ? shift + program.entryAt : interpreterShift + interpreter.entryAt;
  tracee.registers.enterProgram({ entryAt, stackAt });
  return longs(...facts);
}

/** Whether the thread stands in the code of the dynamic loader. */
export const isInLoader = ({ registers }: Tracee): boolean =>
  Math.floor((registers.instructionAt - addresses.programAt) / interpreterOffset) === 1;

/**
 * The loaders of glibc and musl read AT_RANDOM only after they have set up their thread. They get it then, so that all
 * starts of a command are equal while it maps its libraries. Call this before each run of a thread.
 */
export function giveLateRandom(tracee: Tracee, space: AddressSpace): void {
  if (space.lateRandom === undefined || (tracee.registers.threadPointer === 0 && isInLoader(tracee))) return;
  tracee.write(space.lateRandom.at, space.lateRandom.bytes);
  space.lateRandom = undefined;
}

/** Returns where `load` has put the texts of the arguments and of the variables. */
export function textPlacesOf({ words, variables, path }: Image) {
  const sizeOf = (texts: readonly string[]): number => Buffer.concat(texts.map(cText)).length;
  const end = addresses.stackAt + layout.stackBytes - longs(0).length - sizeOf([path]);
  const variablesAt = end - sizeOf(variables);
  return { wordsAt: variablesAt - sizeOf(words), variablesAt, end };
}

/** Returns by how much the addresses in the file are shifted. */
function mapSegments(
  { entry, isMovable, segments }: Elf,
  movedTo: number,
  tracee: Tracee,
  space: AddressSpace,
): number {
  const shift = isMovable ? movedTo : 0;
  const source = withOpen(entry, (file) => file.mapped(false));
  for (const { type, flags, offset, at, fileBytes, sizeBytes } of segments) {
    if (type !== segmentTypes.load) continue;
    // ELF has the bits of reading and executing the other way round.
    const rightsOf = (flags & 2) | (flags & 4 ? protection.read : 0) | (flags & 1 ? protection.execute : 0);
    const [start, fileEnd, end] = [pageOf(shift + at), shift + at + fileBytes, roundUp(shift + at + sizeBytes)];
    const map = (from: number, to: number, kind: number, ofFile = {}): void => {
      const request = { at: from, sizeBytes: to - from, protection: rightsOf, flags: kind | mapFlags.fixed, ...ofFile };
      if (to > from) must(space.map(tracee, request), `mapping ${entry.path}`);
    };
    const zerosFrom = fileBytes === 0 ? start : roundUp(fileEnd);
    map(start, zerosFrom, mapFlags.private, { source, offset: pageOf(offset) });
    map(zerosFrom, end, privateMemory);
    if (sizeBytes > fileBytes && rightsOf & protection.write)
      tracee.write(fileEnd, Buffer.alloc(Math.max(0, zerosFrom - fileEnd)));
  }
  return shift;
}
