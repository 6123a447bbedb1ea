/*
 * The files of one node. They outlive its processes. A power loss keeps what a file has synced, and the first of its later
 * changes, whatever happens to the other files.
 */
import type { Random } from "../../../core/index.ts";
import { amountText } from "../../../reports/host/html.ts";

type Change = { readonly appended: unknown } | { readonly replacement: readonly unknown[] };

const apply = (records: unknown[], change: Change): unknown[] => {
  if ("replacement" in change) return [...change.replacement];
  records.push(change.appended);
  return records;
};

/** A list of records. It makes no copies, so its callers must. */
export class StoredFile {
  /** Counts all changes. */
  changes = 0;
  #durable: unknown[] = [];
  #unsynced: Change[] = [];

  get records(): readonly unknown[] {
    return this.#unsynced.reduce(apply, [...this.#durable]);
  }

  change(change: Change): void {
    this.changes += 1;
    this.#unsynced.push(change);
  }

  /** Makes the changes up to that count durable. */
  syncUpTo(changes: number): void {
    const count = Math.max(0, this.#unsynced.length - (this.changes - changes));
    this.#durable = this.#unsynced.splice(0, count).reduce(apply, this.#durable);
  }

  /** Returns the number of lost changes. Half of all power losses take each unsynced one. */
  losePower(random: Random): number {
    const { length } = this.#unsynced;
    const lost = length === 0 || random.below(2) === 0 ? length : random.below(length + 1);
    this.syncUpTo(this.changes - lost);
    this.#unsynced = [];
    return lost;
  }
}

export class CoreDisk {
  readonly #files = new Map<string, StoredFile>();

  file(name: string): StoredFile {
    return this.#files.getOrInsertComputed(name, () => new StoredFile());
  }

  /** Returns the loss, as a phrase. */
  losePower(random: Random): string {
    const losses = [...this.#files].flatMap(([name, file]) => {
      const lost = file.losePower(random.fork(name));
      return lost === 0 ? [] : `${amountText(lost, "unsynced change")} of ${name} lost`;
    });
    return losses.join(", ") || "nothing lost";
  }
}
