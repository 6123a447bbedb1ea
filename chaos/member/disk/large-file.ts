/*
 * Writes a large new file. The disk works in the background meanwhile, so that the last sync has little left to do.
 */
import { closeSync, fdatasync, fdatasyncSync, openSync, writeSync } from "node:fs";

const bytesPerSync = 8 * 1024 * 1024;
/** If the disk falls further behind, the writer waits for it. Otherwise the last sync could take any time. */
const unsyncedBytesMax = 128 * 1024 * 1024;

export class LargeFile {
  readonly #path: string;
  #handle: number | undefined;
  #writtenBytes = 0;
  #syncedBytes = 0;
  #isSyncing = false;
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
    const unsyncedBytes = this.#writtenBytes - this.#syncedBytes;
    if (unsyncedBytes >= unsyncedBytesMax) this.#sync();
    else if (unsyncedBytes >= bytesPerSync && !this.#isSyncing) this.#syncInBackground();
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
    this.#isSyncing = true;
    fdatasync(handle, (error) => {
      closeSync(handle);
      this.#isSyncing = false;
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
