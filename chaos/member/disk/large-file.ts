/*
 * Writes a large new file. The disk works in the background meanwhile, so that the last sync has little left to do.
 */
import { close, closeSync, fdatasync, fdatasyncSync, openSync, writeSync } from "node:fs";

const bytesPerSync = 16 * 1024 * 1024;
/**
 * If the disk falls further behind, the writer waits for it. This bounds the last sync, and leaves one of Node's four
 * threads for other work.
 */
const unsyncedBytesMax = 4 * bytesPerSync;

export class LargeFile {
  readonly #path: string;
  #handle: number | undefined;
  #writtenBytes = 0;
  #syncedBytes = 0;
  /** Bytes written before the last sync began. */
  #requestedBytes = 0;
  /** Resolves when the newest sync in the background has ended. */
  #syncing = Promise.resolve();
  #failure: Error | undefined;

  constructor(path: string) {
    this.#path = path;
    this.#handle = openSync(path, "wx", 0o600);
  }

  write(bytes: Uint8Array, position: number): void {
    const handle = this.#openHandle();
    for (let done = 0; done < bytes.length;)
      done += writeSync(handle, bytes, done, bytes.length - done, position + done);
    this.#writtenBytes += bytes.length;
    if (this.#writtenBytes - this.#requestedBytes < bytesPerSync) return;
    if (this.#writtenBytes - this.#syncedBytes >= unsyncedBytesMax) this.#sync();
    else this.#syncInBackground();
  }

  /**
   * Waits without blocking until at most so many bytes are not durable, or the file is closed. A writer that can wait
   * thus avoids the blocking syncs of `write` and `finish`.
   */
  async awaitDisk(bytesMax: number): Promise<void> {
    while (this.#handle !== undefined && this.#writtenBytes - this.#syncedBytes > bytesMax) {
      if (this.#writtenBytes - this.#requestedBytes > bytesMax) this.#syncInBackground();
      await this.#syncing;
      if (this.#failure !== undefined) throw this.#failure;
    }
  }

  /** Makes the content durable, and closes the file. */
  finish(): void {
    this.#sync();
    this.close();
  }

  close(): void {
    if (this.#handle !== undefined) closeSync(this.#handle);
    this.#handle = undefined;
  }

  #sync(): void {
    fdatasyncSync(this.#openHandle());
    this.#requestedBytes = this.#writtenBytes;
    this.#syncedBytes = this.#writtenBytes;
  }

  /** Uses a handle of its own: Linux reports a failed write once to each handle, and `finish` must not miss it. */
  #syncInBackground(): void {
    const handle = openSync(this.#path, "r+");
    const writtenBytes = this.#writtenBytes;
    this.#requestedBytes = writtenBytes;
    this.#syncing = new Promise((resolve) => {
      fdatasync(handle, (syncError) => {
        // The file may have been removed meanwhile. Its last close then frees all its blocks.
        close(handle, (closeError) => {
          const error = syncError ?? closeError;
          if (error === null) this.#syncedBytes = Math.max(this.#syncedBytes, writtenBytes);
          else this.#failure = error;
          resolve();
        });
      });
    });
  }

  #openHandle(): number {
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#handle === undefined) throw new Error(`${this.#path} is closed`);
    return this.#handle;
  }
}
