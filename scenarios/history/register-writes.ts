/*
 * The writes of a history without revisions, by key. Each write has a value of its own, so a value names its write. The
 * final reads and the checks of such a history use this to recognise a value that an acknowledged write has replaced.
 */
import { type CompactHistory, finalPositionOf, type Op } from "./operations.ts";

interface Write {
  readonly op: Op;
  readonly value: string;
  /** The value that a compare-and-set replaces. */
  readonly expected: string | number | undefined;
}

export class RegisterWrites {
  /** The writes that may have taken effect. */
  readonly #byKey = new Map<string, Write[]>();
  readonly finalAt: number;

  constructor(history: CompactHistory) {
    this.finalAt = finalPositionOf(history);
    for (const op of history.ops) {
      const { source } = op.step;
      const put = source.op === "txn" ? source.success[0] : source;
      if (put?.op !== "put") continue;
      const writes = this.#byKey.get(put.key) ?? [];
      this.#byKey.set(put.key, writes);
      if (op.outcome === "failed" || (op.answer?.op === "txn" && !op.answer.succeeded)) continue;
      writes.push({ op, value: put.value, expected: source.op === "txn" ? source.compares[0]?.operand : undefined });
    }
  }

  /** All keys that a client has tried to write. */
  get keys(): string[] {
    return [...this.#byKey.keys()];
  }

  /** The call that may have stored this value; undefined if there is none. */
  writerOf(key: string, value: string): Op | undefined {
    return this.#byKey.get(key)?.findLast((write) => write.value === value)?.op;
  }

  /** The writes of the key that were acknowledged before the final phase. */
  acknowledged(key: string): readonly Write[] {
    return (this.#byKey.get(key) ?? []).filter(({ op }) => op.outcome === "ok" && op.ret < this.finalAt);
  }

  /**
   * Returns the last acknowledged write that certainly came after this value. Undefined if the value can be the newest.
   *
   * @param value undefined: the key is absent
   */
  replacing(key: string, value: string | undefined): Op | undefined {
    const writtenAt = (value === undefined ? undefined : this.writerOf(key, value)?.ret) ?? -1;
    const isLater = (write: Write): boolean =>
      write.value !== value && (write.op.call > writtenAt || (value !== undefined && write.expected === value));
    return this.acknowledged(key).findLast(isLater)?.op;
  }
}
