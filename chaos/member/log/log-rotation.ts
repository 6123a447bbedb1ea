/*
 * Rotates a log file when it is full: renames it to NAME-TIME.EXT, and removes old files.
 *
 * No package is used because the log must be written synchronously, so that the last line before an exit is not lost.
 * rotating-file-stream loses all lines that were written before process.exit. pino-roll checks the size asynchronously
 * and exceeds it. Neither uses the file names of etcd.
 */

import {
  createReadStream,
  createWriteStream,
  existsSync,
  fstatSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
} from "node:fs";
import { basename, dirname, extname, join } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import { messageOf } from "../../../core/text.ts";
import { syncDirectory } from "../disk/sync.ts";
import { LineFile, writeToStandardError } from "./line-file.ts";

/** 0: unlimited, except for the size, where it means 100 MiB. */
export interface LogRotation {
  readonly sizeBytesMax: number;
  readonly agedDaysMax: number;
  readonly backupsMax: number;
  /** File names contain local time instead of UTC. */
  readonly localTime: boolean;
  readonly compress: boolean;
}

const dayMs = 86_400_000;

export class RotatingFile {
  readonly #path: string;
  readonly #rotation: LogRotation;
  readonly #now: () => Date;
  #file: LineFile;
  #bytes: number;
  #hasWarned = false;

  /**
   * @param now for tests
   * @throws an error of the system if the file cannot be opened
   */
  constructor(path: string, rotation: LogRotation, now: () => Date = () => new Date()) {
    this.#path = path;
    this.#rotation = rotation;
    this.#now = now;
    this.#file = new LineFile(openSync(path, "a", 0o600));
    this.#bytes = fstatSync(this.#file.handle).size;
    this.#removeParts();
  }

  /**
   * Writes a whole line. Rotates first if the line does not fit.
   *
   * @throws an error of the system if the line cannot be written
   */
  write(line: string): void {
    const bytes = Buffer.byteLength(line);
    if (this.#bytes > 0 && this.#bytes + bytes > this.#rotation.sizeBytesMax) this.#rotate();
    this.#file.write(line);
    this.#bytes += bytes;
  }

  close(): void {
    this.#file.close();
  }

  /** If the file cannot be replaced, the log continues in the old one, and the next line tries again. */
  #rotate(): void {
    const aside = this.#asideName();
    try {
      // Another program may have moved or removed the file.
      if (existsSync(this.#path)) renameSync(this.#path, aside);
      const next = new LineFile(openSync(this.#path, "a", 0o600));
      this.#file.close();
      this.#file = next;
      this.#bytes = 0;
    } catch (error) {
      this.#warn("cannot rotate the log file; it continues to grow", error);
      return;
    }
    this.#hasWarned = false;
    try {
      this.#removeOld();
    } catch (error) {
      this.#warn("cannot remove old log files", error);
    }
    if (!this.#rotation.compress || !existsSync(aside)) return;
    compress(aside).catch((error: unknown) => this.#warn("cannot compress an old log file", error));
  }

  /** Reports the first of several failures in a row. */
  #warn(text: string, error: unknown): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    writeToStandardError(`${this.#path}: ${text}: ${messageOf(error)}\n`);
  }

  #asideName(): string {
    const extension = extname(this.#path);
    const stem = basename(this.#path, extension);
    for (let later = 0; ; later++) {
      const name = `${stem}-${this.#timeText(later)}${extension}`;
      const path = join(dirname(this.#path), name);
      if (!existsSync(path) && !existsSync(`${path}.gz`)) return path;
    }
  }

  #timeText(laterMs: number): string {
    const now = this.#now();
    const offsetMs = this.#rotation.localTime ? -now.getTimezoneOffset() * 60_000 : 0;
    return new Date(now.getTime() + offsetMs + laterMs).toISOString().slice(0, -1).replaceAll(":", "-");
  }

  /** Removes compressed files that a previous process did not finish. */
  #removeParts(): void {
    const directory = dirname(this.#path);
    const stem = `${basename(this.#path, extname(this.#path))}-`;
    for (const name of readdirSync(directory)) {
      if (name.startsWith(stem) && name.endsWith(partSuffix)) rmSync(join(directory, name), { force: true });
    }
  }

  #removeOld(): void {
    const extension = extname(this.#path);
    const stem = `${basename(this.#path, extension)}-`;
    const directory = dirname(this.#path);
    // Names contain the time, so sorting puts the oldest first.
    const aside = readdirSync(directory)
      .filter((name) => name.startsWith(stem) && isTime(name.slice(stem.length).replace(/\.gz$/, ""), extension))
      .sort((a, b) => (a < b ? -1 : 1));
    const { backupsMax, agedDaysMax } = this.#rotation;
    const surplus = backupsMax === 0 ? 0 : Math.max(0, aside.length - backupsMax);
    const oldest = `${stem}${this.#timeText(-agedDaysMax * dayMs)}`;
    const isOld = (name: string): boolean => agedDaysMax > 0 && name < oldest;
    for (const [position, name] of aside.entries()) {
      if (position < surplus || isOld(name)) rmSync(join(directory, name), { force: true });
    }
  }
}

const isTime = (rest: string, extension: string): boolean =>
  rest.endsWith(extension) &&
  /^\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}$/.test(rest.slice(0, rest.length - extension.length));

const partSuffix = ".gz.part";

/** Runs on a thread, because compressing 100 MiB takes seconds. The old file stays if this fails. */
async function compress(path: string): Promise<void> {
  const part = `${path}${partSuffix}`;
  try {
    await pipeline(createReadStream(path), createGzip(), createWriteStream(part, { mode: 0o600, flush: true }));
    renameSync(part, `${path}.gz`);
    syncDirectory(dirname(path));
  } catch (error) {
    rmSync(part, { force: true });
    throw error;
  }
  rmSync(path, { force: true });
}
