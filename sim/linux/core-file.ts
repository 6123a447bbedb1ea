/*
 * Writes the state of a native process as a core file, which gdb and Delve read. Source: core(5) and elf(5).
 */
import { closeSync, ftruncateSync, openSync, writeSync } from "node:fs";
import { cText, ints, longs, padded, pageBytes, roundUp } from "./bytes.ts";
import { elfHeader, type Segment } from "./elf/headers.ts";
import type { Process } from "./kernel/process.ts";
import type { RealMapping } from "./kernel/system-files.ts";
import type { Thread } from "./kernel/thread.ts";
import type { Registers } from "./processor/contract/registers.ts";
import { processor } from "./processor/current.ts";
import { Refusal } from "./ptrace/errors.ts";

const noteTypes = { thread: 1, floating: 2, process: 3, auxiliary: 6, files: 0x4649_4c45 } as const;
const [coreType, noteSegment, loadSegment] = [4, 4, 1];
const zeros = Buffer.alloc(64 * pageBytes);

const isOfFile = ({ path }: RealMapping): boolean => path.startsWith("/") && !path.endsWith(" (deleted)");

/** `struct elf_prstatus` of a core file. */
const threadNote = (id: number, { bytes }: Registers): Buffer =>
  padded(120 + bytes.length, padded(112, Buffer.alloc(32), ints(id)), bytes);

/** `struct elf_prpsinfo`. */
const processNote = (id: number, name: string, command: string): Buffer =>
  padded(136, padded(40, Buffer.alloc(24), ints(id)), padded(16, cText(name)), cText(command.slice(0, 79)));

function notesOf({ id, name, image, liveThreads, auxiliaryVector }: Process, mappings: readonly RealMapping[]): Buffer {
  const note = (type: number, body: Buffer, owner = "CORE"): Buffer =>
    Buffer.concat([
      ints(owner.length + 1, body.length, type),
      padded(8, cText(owner)),
      padded(roundUp(body.length, 4), body),
    ]);
  const files = mappings.filter(isOfFile);
  const ranges = files.map(({ at, end, offset }) => longs(at, end, offset / pageBytes));
  return Buffer.concat([
    note(noteTypes.process, processNote(id, name, image.words.join(" "))),
    note(noteTypes.auxiliary, auxiliaryVector),
    note(
      noteTypes.files,
      Buffer.concat([longs(files.length, pageBytes), ...ranges, ...files.map(({ path }) => cText(path))]),
    ),
    ...liveThreads.flatMap(({ id: threadId, tracee }) => [
      note(noteTypes.thread, threadNote(threadId, tracee.registers)),
      note(noteTypes.floating, tracee.extended.subarray(0, processor.registers.floatingBytes)),
      // A debugger finds the variables of a thread through its pointer, which may be a set of its own.
      ...processor.registers.loads.flatMap(({ set = noteTypes.thread, offset, sizeBytes }) =>
        set === noteTypes.thread
          ? []
          : note(set, Buffer.from(tracee.registers.words.buffer, offset, sizeBytes), "LINUX"),
      ),
    ]),
  ]);
}

/** The debugger reads code from its files. Zeros become holes, so large empty heaps take no space. */
export function writeCore(path: string, process: Process, thread: Thread, mappings: readonly RealMapping[]): void {
  const notes = notesOf(process, mappings);
  const saved = mappings.filter(
    (each) => each.rights.startsWith("r") && !(isOfFile(each) && each.rights.includes("x")),
  );
  const notesAt = roundUp(64 * (saved.length + 2));
  const segments: Segment[] = [
    { type: noteSegment, flags: 0, offset: notesAt, at: 0, fileBytes: notes.length, sizeBytes: 0 },
  ];
  const file = openSync(path, "w");
  try {
    let offset = roundUp(notesAt + notes.length);
    for (const { at, end, rights } of saved) {
      const fileBytes = copyMemory(thread, { at, end }, (bytes, from) =>
        writeSync(file, bytes, 0, bytes.length, offset + from),
      );
      segments.push({
        type: loadSegment,
        flags: rights.includes("w") ? 6 : 4,
        offset,
        at,
        fileBytes,
        sizeBytes: fileBytes,
      });
      offset += fileBytes;
    }
    ftruncateSync(file, offset);
    writeSync(
      file,
      Buffer.concat([
        padded(notesAt, elfHeader({ type: coreType, machine: processor.names.elf, entryAt: 0 }, segments)),
        notes,
      ]),
      0,
      notesAt + notes.length,
      0,
    );
  } finally {
    closeSync(file);
  }
}

/** Returns the number of readable bytes. A mapping may reach beyond the end of its file. */
function copyMemory(
  { tracee }: Thread,
  { at, end }: Pick<RealMapping, "at" | "end">,
  write: (bytes: Buffer, from: number) => void,
): number {
  let done = 0;
  for (let stepBytes = zeros.length; at + done < end;) {
    try {
      const bytes = tracee.read(at + done, Math.min(stepBytes, end - at - done));
      if (!bytes.equals(zeros.subarray(0, bytes.length))) write(bytes, done);
      done += bytes.length;
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      if (stepBytes === pageBytes) break;
      stepBytes = pageBytes;
    }
  }
  return done;
}
