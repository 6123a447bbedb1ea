/*
 * The log of a node, behind its snapshot. A configuration takes effect as soon as it is in the log (Raft thesis, §4.1).
 */

import type { Configuration } from "./configuration.ts";
import type { Command, Pairs } from "./machine.ts";

export interface Entry {
  readonly term: number;
  readonly command?: Command;
  readonly configuration?: Configuration;
}

export interface Snapshot {
  readonly index: number;
  readonly term: number;
  readonly configuration: Configuration;
  readonly pairs: Pairs;
}

export class Log {
  snapshot: Snapshot;
  entries: Entry[];

  constructor(snapshot: Snapshot, entries: readonly Entry[]) {
    this.snapshot = snapshot;
    this.entries = [...entries];
  }

  get lastIndex(): number {
    return this.snapshot.index + this.entries.length;
  }

  get lastTerm(): number {
    return (this.entries.at(-1) ?? this.snapshot).term;
  }

  get configuration(): Configuration {
    return this.configurationAt(this.lastIndex);
  }

  termAt(index: number): number | undefined {
    return index === this.snapshot.index ? this.snapshot.term : this.entries[index - this.snapshot.index - 1]?.term;
  }

  configurationAt(index: number): Configuration {
    const last = this.entries.findLast((entry, at) => entry.configuration && this.snapshot.index + at < index);
    return last?.configuration ?? this.snapshot.configuration;
  }

  /** The entries after `index`, which must not be compacted. */
  after(index: number, count: number): Entry[] {
    return this.entries.slice(index - this.snapshot.index, index - this.snapshot.index + count);
  }

  /** Adds the entries after `prevIndex`, and removes those that conflict with them. */
  merge(prevIndex: number, entries: readonly Entry[]): void {
    const known = entries.findIndex(({ term }, at) => this.termAt(prevIndex + at + 1) !== term);
    if (known < 0) return;
    this.entries.length = prevIndex + known - this.snapshot.index;
    this.entries.push(...entries.slice(known));
  }

  /** Keeps the later entries if they continue the snapshot. */
  install(snapshot: Snapshot): void {
    const continues = this.termAt(snapshot.index) === snapshot.term;
    this.entries = continues ? this.after(snapshot.index, this.entries.length) : [];
    this.snapshot = snapshot;
  }
}
