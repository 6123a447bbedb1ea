/*
 * Finds the program or library whose code lies at an address of a real process.
 */
import { readdirSync, statSync } from "node:fs";
import { basename } from "node:path";
import { CallFrames } from "../elf/call-frames.ts";
import { readElfTables } from "../elf/elf-tables.ts";
import { namesOfCode } from "../kernel/address-space.ts";
import type { Process } from "../kernel/process.ts";
import { type RealMapping, realMappingsOf } from "../kernel/system-files.ts";
import type { Thread } from "../kernel/thread.ts";
import { addresses } from "../ptrace/addresses.ts";
import { Symbols } from "./symbols.ts";

/** A mapped program or library. */
export interface Module {
  readonly name: string;
  /** An address in the process, minus that in the file. */
  readonly shift: number;
  readonly symbols: Symbols;
  readonly callFrames: CallFrames;
}

/** The code of a process at one moment. It reads each file at its first use. */
export class Modules {
  readonly #process: Process;
  readonly #code: readonly RealMapping[];
  readonly #modules = new Map<RealMapping, Module | undefined>();

  constructor(thread: Thread, process: Process) {
    this.#process = process;
    this.#code = realMappingsOf(thread).filter(({ rights }) => rights.includes("x"));
  }

  /** Also true for code that the process has generated. */
  isCode(address: number): boolean {
    return this.#code.some((mapping) => covers(mapping, address));
  }

  at(address: number): Module | undefined {
    const mapping = this.#code.find((each) => covers(each, address));
    if (mapping === undefined || covers(mapping, addresses.codeAt)) return undefined;
    if (!this.#modules.has(mapping)) this.#modules.set(mapping, this.#read(mapping, address));
    return this.#modules.get(mapping);
  }

  #read(mapping: RealMapping, address: number): Module | undefined {
    const path = readablePathOf(mapping);
    const tables = path === undefined ? undefined : readElfTables(path);
    const inFile = mapping.offset + address - mapping.at;
    const segment = tables?.loadedSegments.find(
      ({ offset, fileBytes }) => inFile >= offset && inFile < offset + fileBytes,
    );
    if (tables === undefined || segment === undefined) return undefined;
    const shift = address - (segment.at + inFile - segment.offset);
    const { entry, isMovable } = this.#process.image.program;
    const isProgram = shift === (isMovable ? addresses.programAt : 0);
    const fileName = path === mapping.path ? (namesOfCode.get(path) ?? basename(path)) : "library";
    return {
      // The file of a library has its exact version in its name, which differs between computers.
      name: isProgram ? basename(entry.path) : (tables.libraryName ?? fileName),
      shift,
      symbols: new Symbols(tables.symbols),
      callFrames: new CallFrames(tables.callFrames),
    };
  }
}

const covers = ({ at, end }: RealMapping, address: number): boolean => address >= at && address < end;

/** A file of a simulated disk is mapped from a copy without a name, which this process keeps open. */
function readablePathOf({ path, inode }: RealMapping): string | undefined {
  const statusOf = (file: string) => statSync(file, { throwIfNoEntry: false });
  if (!path.startsWith("/memfd:")) return statusOf(path)?.isFile() ? path : undefined;
  return readdirSync("/proc/self/fd")
    .map((descriptor) => `/proc/self/fd/${descriptor}`)
    .find((file) => {
      const status = statusOf(file);
      return status?.ino === inode && status.nlink === 0;
    });
}
