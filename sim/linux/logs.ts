/*
 * Finds the log and the assertions of a node among the writes of its processes, and remembers which process wrote a line.
 * It sees the calls themselves, so a line counts also if the disk refuses it or loses it later.
 */
import { posix } from "node:path";
import { StringDecoder } from "node:string_decoder";
import { keepLine, LineStreams } from "../../scenarios/run/logs/line-streams.ts";
import { sanitizerPathsIn } from "../../scenarios/run/logs/log-files.ts";
import { sdkAssertionsIn, sdkFileName } from "../../scenarios/run/logs/sdk-output.ts";
import type { Launch } from "../machine/process.ts";
import { DiskFile } from "./files/disk-files.ts";
import { NamedFile } from "./files/entry.ts";
import { sdkDirectory } from "./files/file-system.ts";
import { Output } from "./files/pipes.ts";
import type { Written } from "./kernel/kernel.ts";
import type { Process } from "./kernel/process.ts";

/** What one process has written. */
interface Writer {
  readonly log: LineStreams<number>;
  readonly sdk: LineStreams<number>;
  readonly lines: string[];
  /** Only a command has them: its own lines, and those of its descendants. */
  readonly familyLines: string[];
  /** A JVM prints the head of its crash report before it writes the file, but its output may lead nowhere. */
  hasPrintedHead?: boolean;
}

type Reader = Pick<Launch, "machine" | "onAssertion" | "onSdkLine" | "isLogFile"> & {
  onLine(line: string, process: Process): void;
};

const standardError = 2;
const sdkPath = `${sdkDirectory}/${sdkFileName}`;
/** An old Go program, such as gosu, prints this about a variable of the simulator. */
const ownWarning = 'GODEBUG: unknown cpu feature "avx512';
const pipedLinesMax = 1_000;

/** The logs of the processes of one start. */
export class ProcessLogs {
  readonly #reader: Reader;
  readonly #writers = new WeakMap<Process, Writer>();
  /** The last lines that went into a pipe. A program such as `tee` writes each of them again. */
  readonly #piped: string[] = [];

  constructor(reader: Reader) {
    this.#reader = reader;
  }

  /** Takes each write of each process. */
  note(process: Process, { descriptor, file, bytes }: Written): void {
    const path = file instanceof DiskFile ? file.entry.path : undefined;
    const writer = this.#writerOf(process);
    const { log, sdk, lines } = writer;
    if (path === sdkPath) this.#report(sdk.add(descriptor, bytes));
    else if (path?.endsWith(`/hs_err_pid${process.id}.log`)) {
      // Only the head of this file counts, because the rest lists exceptions that the JVM has handled.
      writer.hasPrintedHead ??= lines.at(-1)?.startsWith("#") === true;
      for (const line of log.add(descriptor, bytes))
        if (line.startsWith("#") && !writer.hasPrintedHead) this.#log(process, line);
    } else if (file instanceof Output || descriptor === standardError || this.#isLogFile(process, file)) {
      const isPiped = !(file instanceof Output || file instanceof NamedFile);
      const added = log.add(descriptor, bytes);
      for (const line of this.#reader.machine.meter?.noteOutput(bytes.length, added) ?? added)
        this.#log(process, line, isPiped);
    }
  }

  /** Passes on the unfinished lines of a process that has ended. */
  flush(process: Process): void {
    const { log, sdk } = this.#writerOf(process);
    for (const line of log.flush()) this.#log(process, line);
    this.#report(sdk.flush());
  }

  /** The last lines that the process itself has written. */
  linesOf(process: Process): readonly string[] {
    return this.#writerOf(process).lines;
  }

  /** The last lines of its command, and of all descendants of that command. */
  familyLinesOf({ command }: Process): readonly string[] {
    return this.#writerOf(command).familyLines;
  }

  #isLogFile({ descriptors, id, image }: Process, file: Written["file"]): boolean {
    if (!(file instanceof DiskFile)) return false;
    const { path } = file.entry;
    if (file === descriptors.find(standardError) || this.#reader.isLogFile?.(path)) return true;
    const isReport = (start: string): boolean => posix.basename(path).startsWith(`${posix.basename(start)}.`);
    return path.includes(`.${id}`) && sanitizerPathsIn(image.variables).some(isReport);
  }

  #log(process: Process, line: string, isPiped = false): void {
    if (line.startsWith(ownWarning)) return;
    // A terminal adds a carriage return.
    const plain = line.replace(/\r+$/, "");
    const original = isPiped ? -1 : this.#piped.indexOf(plain);
    if (original >= 0) return void this.#piped.splice(original, 1);
    if (isPiped && this.#piped.push(plain) > pipedLinesMax) this.#piped.shift();
    keepLine(this.#writerOf(process).lines, line);
    keepLine(this.#writerOf(process.command).familyLines, line);
    this.#reader.onLine(line, process);
  }

  #report(lines: readonly string[]): void {
    for (const line of lines) this.#reader.onSdkLine?.(line);
    for (const assertion of lines.flatMap(sdkAssertionsIn)) this.#reader.onAssertion?.(assertion);
  }

  #writerOf(process: Process): Writer {
    const known = this.#writers.get(process);
    if (known !== undefined) return known;
    const writer: Writer = {
      log: new LineStreams(StringDecoder),
      sdk: new LineStreams(StringDecoder),
      lines: [],
      familyLines: [],
    };
    this.#writers.set(process, writer);
    return writer;
  }
}
