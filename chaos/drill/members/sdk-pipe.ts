/*
 * Receives the assertions that the processes of one command make with an SDK of Antithesis. Their file is a FIFO: some
 * SDKs truncate it when they open it, and in a regular file their processes would overwrite each other's lines.
 */
import { execFileSync } from "node:child_process";
import { closeSync, constants, openSync, readSync } from "node:fs";
import { join } from "node:path";
import { StringDecoder } from "node:string_decoder";
import { unlessFailsWith } from "../../../reports/host/paths.ts";
import { LineStreams } from "../../../scenarios/run/logs/line-streams.ts";
import { sdkFileName } from "../../../scenarios/run/logs/sdk-output.ts";

/** The caller reads it often, because a writer waits while it is full, and closes it. */
export class SdkPipe {
  readonly #file: number;
  readonly #lines = new LineStreams<number>(StringDecoder);
  readonly #buffer = Buffer.alloc(65_536);

  /** @param isRegular makes a regular file. Older SDKs for Go stay silent if ftruncate(2) fails, as it does for a FIFO */
  constructor(directory: string, isRegular: boolean) {
    const path = join(directory, sdkFileName);
    if (!isRegular)
      execFileSync("mkfifo", ["-m", "666", path], { env: { PATH: `${process.env["PATH"]}:/usr/bin:/bin` } });
    this.#file = openSync(path, constants.O_RDONLY | constants.O_CREAT | constants.O_NONBLOCK);
  }

  /** Returns the lines since the last call. */
  read(): string[] {
    const lines: string[] = [];
    for (let count = this.#fill(); count > 0; count = count < this.#buffer.length ? 0 : this.#fill())
      lines.push(...this.#lines.add(this.#file, this.#buffer.subarray(0, count)));
    return lines;
  }

  /** Returns an unfinished last line. */
  close(): string[] {
    closeSync(this.#file);
    return this.#lines.flush();
  }

  #fill(): number {
    return readWaiting(this.#file, this.#buffer);
  }
}

/** Reads from a pipe that does not block. Returns 0 if it is empty. */
export function readWaiting(file: number, buffer: Uint8Array): number {
  return unlessFailsWith(["EAGAIN"], () => readSync(file, buffer)) ?? 0;
}
