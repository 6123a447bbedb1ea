/*
 * Keeps a node's state in one file of JSON lines, with asynchronous calls. The first line has the whole state, and each
 * further line has a change. A new snapshot replaces the file. Any error ends the process, as an unhandled rejection.
 */

import { existsSync, readFileSync } from "node:fs";
import { type FileHandle, open, rename } from "node:fs/promises";

/** The entries follow the snapshot. The disk compares the snapshot and the entries by identity, so never change one. */
export interface Saved<Snapshot, Entry> {
  readonly term: number;
  readonly vote: number | string | null;
  readonly snapshot: Snapshot;
  readonly entries: readonly Entry[];
}

export class Disk<Snapshot, Entry> {
  /** The result of the last write that has ended. */
  saved: Saved<Snapshot, Entry>;
  readonly #directory: string;
  #file: FileHandle | undefined;

  /** Call `write` before you use `saved`: after a kill, the file can have lines that are not durable yet. */
  constructor(directory: string, snapshot: Snapshot) {
    this.#directory = directory;
    this.saved = { term: 0, vote: null, snapshot, entries: [] };
    const text = existsSync(`${directory}/state`) ? readFileSync(`${directory}/state`, "utf8") : "";
    for (const line of text.split("\n").slice(0, -1)) {
      const record = parseUnlessTorn(line);
      if (record === undefined) break;
      const { kept, entries, ...rest } = record;
      this.saved = { ...this.saved, ...rest, entries: [...this.saved.entries.slice(0, kept), ...entries] };
    }
  }

  has({ term, vote, snapshot, entries }: Saved<Snapshot, Entry>): boolean {
    const { saved } = this;
    const hasLog = snapshot === saved.snapshot && entries.at(-1) === saved.entries.at(-1);
    return hasLog && term === saved.term && vote === saved.vote;
  }

  /** Allows one call at a time. */
  async write({ term, vote, snapshot, entries }: Saved<Snapshot, Entry>): Promise<void> {
    const state = { term, vote, snapshot, entries: [...entries] };
    if (this.#file === undefined || snapshot !== this.saved.snapshot) await this.#replace(state);
    else {
      const kept = entries.findLastIndex((entry, at) => entry === this.saved.entries[at]) + 1;
      await appendDurably(this.#file, { term, vote, kept, entries: entries.slice(kept) });
    }
    this.saved = state;
  }

  async #replace(state: Saved<Snapshot, Entry>): Promise<void> {
    await this.#file?.close();
    this.#file = await open(`${this.#directory}/snapshot.new`, "w");
    await appendDurably(this.#file, { ...state, kept: 0 });
    await rename(`${this.#directory}/snapshot.new`, `${this.#directory}/state`);
    const directory = await open(this.#directory, "r");
    await directory.sync();
    await directory.close();
  }
}

async function appendDurably(file: FileHandle, record: object): Promise<void> {
  await file.appendFile(`${JSON.stringify(record)}\n`);
  await file.sync();
}

/** A power loss can tear the last line, which no message has relied on. */
function parseUnlessTorn(line: string) {
  try {
    return JSON.parse(line);
  } catch {
    return undefined;
  }
}
