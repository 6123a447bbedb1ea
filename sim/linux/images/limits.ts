/*
 * Bounds the disk space and the memory that images take. A compressed layer does not state its size, so each limit is
 * checked while the files are written.
 */
import { statfsSync } from "node:fs";
import { cacheFolder } from "../../go/compile/cache.ts";
import { BuildError } from "../../go/compile/go/build-error.ts";

const namesPerGigabyte = 50_000;
const spareBytes = 256e6;
const bytesBetweenLooks = 32e6;
/** A small file takes this much of a disk. */
export const blockBytes = 4096;

function gigabytesOf(variable: string, byDefault: number): number {
  const value = process.env[variable] || String(byDefault);
  if (/^\d*\.?\d+$/.test(value) && Number(value) > 0) return Number(value);
  throw new BuildError(`${variable} is "${value}": give a number of gigabytes above 0, such as ${byDefault}`);
}

/** The size of all unpacked images, above which the cache removes some. */
export const cacheBytesMax = (): number => gigabytesOf("FAULTLINE_IMAGE_CACHE_GB", 20) * 1e9;

/** Counts the bytes and the names of one image or archive. Each method throws a BuildError at a limit. */
export class Allowance {
  readonly #gigabytes = gigabytesOf("FAULTLINE_IMAGE_GB", 10);
  readonly #subject: string;
  #bytes = 0;
  #names = 0;
  /** The disk had space for this many further bytes at the last look. */
  #assuredBytes = 0;

  constructor(subject: string) {
    this.#subject = subject;
  }

  addBytes(count: number): void {
    this.expectBytes(count);
    this.#bytes += count;
  }

  /** Refuses a file by its stated size, without counting it. */
  expectBytes(count: number): void {
    if (this.#bytes + count > this.#gigabytes * 1e9) this.#refuse(`${this.#gigabytes} GB`);
  }

  /** A long name counts several times, because names stay in memory. */
  addName(length: number): void {
    this.#names += Math.ceil(length / 256);
    const namesMax = Math.ceil(this.#gigabytes * namesPerGigabyte);
    if (this.#names > namesMax) this.#refuse(`${namesMax} names`);
  }

  /** Checks that the cache's disk can take these bytes. */
  reserve(count: number): void {
    this.#assuredBytes -= count;
    if (this.#assuredBytes >= 0) return;
    this.#assuredBytes = bytesBetweenLooks;
    const { bavail, bsize, blocks } = statfsSync(cacheFolder());
    // Some file systems report no size.
    if (blocks === 0 || bavail * bsize - count >= spareBytes) return;
    throw new BuildError(
      `${this.#subject} would leave less than ${spareBytes / 1e6} MB free in ${cacheFolder()}: free some space, or set FAULTLINE_CACHE to a folder on another disk`,
    );
  }

  #refuse(limit: string): never {
    throw new BuildError(
      `${this.#subject} unpacks to more than ${limit}: use a smaller image, or raise the limit with FAULTLINE_IMAGE_GB=${this.#gigabytes * 2}`,
    );
  }
}
