/*
 * Records how far a member's log is durable, outside of its disk. The next start compares the disk with it
 * (../bootstrap/witness.ts). A drill simulates a power loss with it: after killing the process, it truncates everything
 * that was not synced (power-loss.ts).
 *
 * The log is durable up to one position: all earlier segments completely, the named segment up to an offset, later
 * segments not at all. The record is written after each sync, before the sync is reported. It may lag behind the disk,
 * but never behind an acknowledgement. It is one short line at the start of a file, so a kill leaves either the old or
 * the new line.
 */
import { closeSync, constants, openSync, readFileSync, writeSync } from "node:fs";
import { unlessFailsWith } from "../../../reports/host/paths.ts";
import { contentEnd } from "./content-end.ts";

/** The log is durable up to here. An empty segment name: nothing is durable. */
export interface DurablePlace {
  readonly segment: string;
  readonly offset: number;
}

/** The incarnation that writes a record. */
export interface Writer {
  readonly directoryId: string;
  readonly incarnation: number;
}

/** `isSynced` is false in the first note of an incarnation, which is no report of a sync. */
type StoredRecord = DurablePlace & Writer & { readonly isSynced: boolean };

export class DurableRecord {
  readonly #path: string;
  readonly #writer: Writer;
  #handle: number | undefined;

  constructor(path: string, writer: Writer) {
    this.#path = path;
    this.#writer = writer;
  }

  note({ segment, offset }: DurablePlace): void {
    const { directoryId, incarnation } = this.#writer;
    const isSynced = this.#handle !== undefined;
    // The record of the previous incarnation stays until this one writes its first.
    this.#handle ??= openSync(this.#path, constants.O_RDWR | constants.O_CREAT, 0o600);
    writeSync(this.#handle, `${JSON.stringify({ segment, offset, directoryId, incarnation, isSynced })}\n`, 0);
  }

  close(): void {
    if (this.#handle !== undefined) closeSync(this.#handle);
    this.#handle = undefined;
  }
}

/** Returns the end of the written bytes in the last segment. Segments are sorted by name. */
export function endOfLog(segments: readonly { readonly name: string; readonly bytes: Uint8Array }[]): DurablePlace {
  const last = segments.at(-1);
  if (last === undefined) return { segment: "", offset: 0 };
  return { segment: last.name, offset: contentEnd(last.bytes) };
}

/** @returns undefined if no member has written a record */
export function readDurableRecord(path: string): StoredRecord | undefined {
  const line = unlessFailsWith(["ENOENT"], () => readFileSync(path, "utf8"))?.split("\n")[0] ?? "";
  return line === "" ? undefined : (JSON.parse(line) as StoredRecord);
}
