// The map that merges. For each key the change with the highest stamp of a hybrid clock wins.
import { randomUUID } from "node:crypto";
import { EventEmitter } from "node:events";
import { Disk } from "./disk.ts";

/** A value of null is the tombstone of a deleted key. */
export type Change = { key: string; value: string | null; time: number; author: string };
/** The changes of replica `from`, up to the position `upTo` of its feed. */
export type Batch = { from: string; upTo: number; changes: Change[] };

type Row = { position: number; change: Change };
type Entry = Batch | { changes: Change[] };
type State = { id: string; position: number; rows: Row[]; cursors: [string, number][] };
type Waiting = { entry: Entry; resolve: () => void; reject: (error: unknown) => void };

function wins(change: Change, other: Change): boolean {
  return change.time === other.time ? change.author > other.author : change.time > other.time;
}

/** Emits "change" when its feed may have grown. */
export class Replica extends EventEmitter {
  readonly id: string;
  private readonly disk: Disk<State, Entry>;
  /** In the order of their positions, which makes them the feed that peers follow. */
  private readonly rows: Map<string, Row>;
  /** How far this replica has stored the feed of each peer. */
  private readonly cursors: Map<string, number>;
  private position: number;
  private clock = 0;
  private waiting: Waiting[] = [];
  private flushing = false;

  private constructor(disk: Disk<State, Entry>, state: State) {
    super();
    this.disk = disk;
    this.id = state.id;
    this.position = state.position;
    this.rows = new Map(state.rows.map((row) => [row.change.key, row]));
    this.cursors = new Map(state.cursors);
  }

  static async open(directory: string): Promise<Replica> {
    const disk = new Disk<State, Entry>(directory);
    const { state, entries } = await disk.load();
    const replica = new Replica(disk, state ?? { id: randomUUID(), position: 0, rows: [], cursors: [] });
    for (const entry of entries) replica.apply(entry);
    for (const { change } of replica.rows.values()) replica.observe(change);
    await disk.checkpoint(replica.state());
    return replica;
  }

  get(key: string): string | null {
    return this.rows.get(key)?.change.value ?? null;
  }

  all(): Record<string, string> {
    const pairs = [...this.rows.keys()].sort().map((key) => [key, this.get(key)]);
    return Object.fromEntries(pairs.filter(([, value]) => value !== null));
  }

  /** Resolves when the write is durable. After a rejection it may still take effect. */
  write(key: string, value: string | null): Promise<void> {
    this.clock = Math.max(Date.now(), this.clock + 1);
    return this.commit({ changes: [{ key, value, time: this.clock, author: this.id }] });
  }

  /** Stores a peer's changes together with the cursor that covers them. */
  receive(batch: Batch): Promise<void> {
    for (const change of batch.changes) this.observe(change);
    return this.commit(batch);
  }

  cursor(peer: string): number {
    return this.cursors.get(peer) ?? 0;
  }

  changesAfter(position: number, limit: number): Batch {
    const rows = [...this.rows.values()].filter((row) => row.position > position).slice(0, limit);
    return { from: this.id, upTo: rows.at(-1)?.position ?? position, changes: rows.map((row) => row.change) };
  }

  private observe(change: Change): void {
    this.clock = Math.max(this.clock, change.time);
  }

  private commit(entry: Entry): Promise<void> {
    return new Promise((resolve, reject) => {
      this.waiting.push({ entry, resolve, reject });
      if (!this.flushing) void this.flush();
    });
  }

  /** Entries that arrive during one sync of the log share the next. */
  private async flush(): Promise<void> {
    this.flushing = true;
    while (this.waiting.length > 0) {
      const group = this.waiting.splice(0);
      const entries = group.map(({ entry }) => entry);
      try {
        await this.disk.append(entries, () => this.state());
        for (const entry of entries) this.apply(entry);
        this.emit("change");
        for (const { resolve } of group) resolve();
        this.disk.compactIfDue(() => this.state());
      } catch (error) {
        for (const { reject } of group) reject(error);
      }
    }
    this.flushing = false;
  }

  private apply(entry: Entry): void {
    for (const change of entry.changes) {
      const row = this.rows.get(change.key);
      if (row && !wins(change, row.change)) continue;
      this.rows.delete(change.key);
      this.rows.set(change.key, { position: ++this.position, change });
    }
    if ("from" in entry) this.cursors.set(entry.from, Math.max(entry.upTo, this.cursor(entry.from)));
  }

  private state(): State {
    const rows = [...this.rows.values()];
    return { id: this.id, position: this.position, rows, cursors: [...this.cursors] };
  }
}
