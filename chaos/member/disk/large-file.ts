/*
 * Writes a large new file. The disk works in the background meanwhile, so that the last sync has little left to do.
 */
import { closeSync, fdatasync, fdatasyncSync, openSync, writeSync } from "node:fs";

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
  #failure: Error | undefined;

  constructor(path: string) {
    this.#path = path;
    this.#handle = openSync(path, "wx", 0o600);
  }

  write(bytes: Uint8Array, position: number): void {
    const handle = this.#openHandle();
    for (let done = 0; done < bytes.length; )
      done += writeSync(handle, bytes, done, bytes.length - done, position + done);
    this.#writtenBytes += bytes.length;
    if (this.#writtenBytes - this.#requestedBytes < bytesPerSync) return;
    this.#requestedBytes = this.#writtenBytes;
    if (this.#writtenBytes - this.#syncedBytes >= unsyncedBytesMax) this.#sync();
    else this.#syncInBackground();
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
    this.#syncedBytes = this.#writtenBytes;
  }

  /** Uses a handle of its own: Linux reports a failed write once to each handle, and `finish` must not miss it. */
  #syncInBackground(): void {
    const handle = openSync(this.#path, "r+");
    const writtenBytes = this.#writtenBytes;
    fdatasync(handle, (error) => {
      closeSync(handle);
      if (error === null) this.#syncedBytes = Math.max(this.#syncedBytes, writtenBytes);
      else this.#failure = error;
    });
  }

  #openHandle(): number {
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#handle === undefined) throw new Error(`${this.#path} is closed`);
    return this.#handle;
  }
}
