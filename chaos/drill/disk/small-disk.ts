/*
 * Gives each member a small disk of its own, which the drill can fill without affecting other programs. Each disk is a
 * tmpfs below the drill's directory, mounted in the drill's mount namespace.
 */
import { mkdirSync, rmSync } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { runTool } from "../machine/tools.ts";

/** A stock etcd preallocates two log segments of 64 MB each. */
const sizeMegabytes = 256;
const chunk = new Uint8Array(1024 * 1024);
const smallestChunkBytes = 4096;

export class SmallDisks {
  readonly #directory: string;
  readonly #mounted: string[] = [];
  /** On the wall clock, for each disk that was filled. Infinite while it is full. */
  readonly #freedAtMs = new Map<string, number>();

  /** @param directory parent directory of the disks */
  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Mounts the member's disk and returns a directory on it. */
  async mount(name: string): Promise<string> {
    const place = this.#placeOf(name);
    mkdirSync(place, { recursive: true });
    await runTool(["mount", "-t", "tmpfs", "-o", `size=${sizeMegabytes}m,mode=0700`, "tmpfs", place]);
    this.#mounted.push(place);
    return join(place, "data");
  }

  /** Fills the disk completely. Returns the number of bytes that were free. */
  async fill(name: string): Promise<number> {
    this.#freedAtMs.set(name, Number.POSITIVE_INFINITY);
    const filler = await open(this.#fillerOf(name), "a");
    let filledBytes = 0;
    try {
      for (let size = chunk.length; size >= smallestChunkBytes;) {
        const written = await filler.write(chunk, 0, size).then(
          ({ bytesWritten }) => bytesWritten,
          (error: NodeJS.ErrnoException) => {
            if (error.code !== "ENOSPC") throw error;
            return 0;
          },
        );
        filledBytes += written;
        if (written < size) size /= 2;
      }
    } finally {
      await filler.close();
    }
    return filledBytes;
  }

  free(name: string): void {
    rmSync(this.#fillerOf(name), { force: true });
    if (this.#freedAtMs.get(name) === Number.POSITIVE_INFINITY) this.#freedAtMs.set(name, Date.now());
  }

  /** The last time at which the disk was full, on the wall clock. */
  fullUntilMs(name: string): number | undefined {
    const freedAtMs = this.#freedAtMs.get(name);
    return freedAtMs === undefined ? undefined : Math.min(freedAtMs, Date.now());
  }

  async close(): Promise<void> {
    if (this.#mounted.length > 0) await runTool(["umount", "--lazy", ...this.#mounted]);
  }

  #placeOf(name: string): string {
    return join(this.#directory, `${name}.disk`);
  }

  #fillerOf(name: string): string {
    return join(this.#placeOf(name), "filler");
  }
}
