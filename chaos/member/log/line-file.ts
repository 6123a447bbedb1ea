/*
 * Writes whole lines to a file descriptor synchronously, so that the last line before an exit is not lost. Node's
 * streams are not used: a write error that no listener handles ends the process.
 */
import { closeSync, writeSync } from "node:fs";

/** Maximum time that a writer waits for the reader of a full pipe. It must stay far below an election timeout. */
const fullPipeMs = 100;
const pauseMs = 5;

export class LineFile {
  readonly handle: number;
  /** The last line was written only in part, for example because the disk became full. */
  #isTorn = false;
  /** The reader of the pipe did not read in time. Further writes do not wait until one succeeds. */
  #isStuck = false;

  constructor(handle: number) {
    this.handle = handle;
  }

  /** @throws an error of the system if the line is not written completely */
  write(line: string): void {
    const bytes = Buffer.from(this.#isTorn ? `\n${line}` : line);
    const deadlineMs = performance.now() + (this.#isStuck ? 0 : fullPipeMs);
    for (let written = 0; written < bytes.length;) {
      try {
        written += writeSync(this.handle, bytes, written);
      } catch (error) {
        const isFullPipe = (error as NodeJS.ErrnoException).code === "EAGAIN";
        if (isFullPipe && performance.now() < deadlineMs) {
          pause();
          continue;
        }
        this.#isStuck = isFullPipe;
        this.#isTorn ||= written > 0;
        throw error;
      }
    }
    this.#isTorn = false;
    this.#isStuck = false;
  }

  close(): void {
    closeSync(this.handle);
  }
}

const pause = (): void => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pauseMs);

const standardError = new LineFile(2);

/** Writes to standard error. If that fails, the text is lost: there is no other place to report it. */
export function writeToStandardError(text: string): void {
  try {
    standardError.write(text);
  } catch {
    // A closed pipe or a full disk must not end the member.
  }
}
