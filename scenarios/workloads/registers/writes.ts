/*
 * The writes of a history without revisions, by key. Each write has a value of its own, so a value names its write. The
 * final reads and the checks of such a history use this to recognise a value that an acknowledged write has replaced.
 * Only the absence of a key has several sources: the beginning, and each delete.
 */
import { counted } from "../../../core/text.ts";
import { foundText, quoteValue } from "../texts.ts";
import type { Anomaly, Call, Calls, FinalWrites } from "../workload.ts";
import type { RegisterAnswer, RegisterRequest } from "./calls.ts";
import { refusedWriterOf } from "./refusals.ts";

export type RegisterCall = Call<RegisterRequest, RegisterAnswer>;
export type RegisterHistory = Calls<RegisterRequest, RegisterAnswer>;

export interface Write {
  readonly op: RegisterCall;
  /** Undefined: it deletes the key. */
  readonly value: string | undefined;
  /** The value that a compare-and-set replaces. */
  readonly expected: string | number | undefined;
}

export class RegisterWrites {
  /** The writes that may have taken effect. */
  readonly #byKey = new Map<string, Write[]>();
  readonly finalAt: number;

  constructor(history: RegisterHistory) {
    this.finalAt = history.finalAt;
    for (const op of history.calls) {
      const { request } = op;
      const put = request.op === "txn" ? request.success[0] : request;
      if (put?.op !== "put" && (put?.op !== "deleteRange" || put.rangeEnd !== undefined)) continue;
      const writes = this.#byKey.get(put.key) ?? [];
      this.#byKey.set(put.key, writes);
      const value = put.op === "put" ? put.value : undefined;
      if (op.outcome === "failed" || (op.answer?.op === "txn" && !op.answer.succeeded)) continue;
      writes.push({ op, value, expected: request.op === "txn" ? request.compares[0]?.operand : undefined });
    }
  }

  /** All keys that a client has tried to write. */
  get keys(): string[] {
    return [...this.#byKey.keys()];
  }

  /** The writes of the key that may have taken effect, in the order of their calls. */
  of(key: string): readonly Write[] {
    return this.#byKey.get(key) ?? [];
  }

  /** The call that may have stored this value, or the last delete for the absent key. Undefined if there is none. */
  writerOf(key: string, value: string | undefined): RegisterCall | undefined {
    return this.#byKey.get(key)?.findLast((write) => write.value === value)?.op;
  }

  /**
   * Whether the key certainly had the first value only before the second. Undefined stands for the absent key.
   *
   * @param before the position by which both were read
   */
  precedes(key: string, first: string | undefined, second: string | undefined, before: number): boolean {
    const write = this.#byKey.get(key)?.findLast(({ value }) => value === second);
    if (write === undefined || second === undefined) return false;
    if (first === undefined) return write.op.call > this.#deletedUntil(key, before);
    return write.expected === first || write.op.call > (this.writerOf(key, first)?.ret ?? Infinity);
  }

  /** The last position at which a delete that was called before that one can take effect; -1 if there is none. */
  #deletedUntil(key: string, before = Infinity): number {
    const deletes = (this.#byKey.get(key) ?? []).filter(({ op, value }) => value === undefined && op.call < before);
    return deletes.reduce((last, { op }) => Math.max(last, op.ret), -1);
  }

  /** The first call that wrote this value to any key. */
  anyWriterOf(value: string): RegisterCall | undefined {
    return [...this.#byKey.values()].flat().find((write) => write.value === value)?.op;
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
  replacing(key: string, value: string | undefined): RegisterCall | undefined {
    const writtenAt = value === undefined ? this.#deletedUntil(key) : (this.writerOf(key, value)?.ret ?? -1);
    const isLater = (write: Write): boolean =>
      write.value !== value && (write.op.call > writtenAt || (value !== undefined && write.expected === value));
    return this.acknowledged(key).findLast(isLater)?.op;
  }
}

function valueText(writes: RegisterWrites, key: string, value: string | undefined): string {
  if (value === undefined) return "no such key";
  const text = `value ${quoteValue(value)}`;
  if (writes.writerOf(key, value)) return `the earlier ${text}`;
  const other = writes.anyWriterOf(value);
  return other === undefined
    ? `the ${text}, which no accepted call wrote`
    : `the ${text}, which call ${other.id} wrote to another key`;
}

export interface LastRead {
  readonly op: Call;
  /** Undefined: the key is absent. */
  readonly value: string | undefined;
}

/** By key: the last of the final reads through each member. */
export function lastReadsOf({ calls, finalAt }: RegisterHistory): Map<string, LastRead[]> {
  const byKey = new Map<string, Map<string, LastRead>>();
  for (const op of calls) {
    const { request, answer } = op;
    if (op.call <= finalAt || answer?.op !== "range" || request.op !== "range" || request.rangeEnd !== undefined)
      continue;
    byKey.set(request.key, (byKey.get(request.key) ?? new Map()).set(op.member, { op, value: answer.kvs[0]?.value }));
  }
  return new Map(Array.from(byKey, ([key, byMember]) => [key, [...byMember.values()]]));
}

/** A write is lost if the last read of its key through each member shows an earlier value. One such member may only lag. */
export function finalValuesOf(history: RegisterHistory): FinalWrites {
  const writes = new RegisterWrites(history);
  const judged = [...lastReadsOf(history)].filter(([key]) => writes.acknowledged(key).length > 0);
  const kept: Call[] = [];
  const wrong: Anomaly[] = [];
  const found = judged.flatMap(([key, reads]) => {
    const [read] = reads;
    const lost = read && writes.replacing(key, read.value);
    const newest = reads.find(({ value }) => writes.replacing(key, value) === undefined);
    if (read === undefined || lost === undefined || newest !== undefined) {
      const writer = newest?.value === undefined ? undefined : writes.writerOf(key, newest.value);
      if (writer?.outcome === "ok") kept.push(writer);
      return [];
    }
    // The store may have kept the acknowledged write until a refused one replaced it.
    const refused = reads.find(
      ({ value }) => value !== undefined && refusedWriterOf(history.calls, { key, value }) !== undefined,
    );
    if (refused !== undefined) {
      const text = `the final ${refused.op.text()} shows ${valueText(writes, key, refused.value)}`;
      wrong.push({ rule: "unwritten-value", text, calls: [refused.op.id] });
      return [];
    }
    const shown = valueText(writes, key, read.value);
    const harm = lost.request.op === "deleteRange" ? ", but the deleted key has returned" : " and is lost";
    const text = `${lost.text()} to ${lost.member} was acknowledged${harm}: the final ${read.op.text()} shows ${shown}`;
    const right = foundText(writes.of(key).find(({ op }) => op === lost)?.value);
    const hasRival = writes.of(key).some(({ op }) => op !== lost && op.ret > lost.call && op.call < read.op.ret);
    const expected = hasRival ? `${right}, or a newer value` : right;
    const wrongAnswer = { call: read.op.id, expected, received: foundText(read.value) };
    return [{ write: lost, violation: { rule: "lost-write", text, calls: [lost.id, read.op.id], wrongAnswer } }];
  });
  return {
    found,
    kept,
    wrong,
    judged: judged.length,
    text: `the last acknowledged writes of ${counted(judged.length, "key")}`,
  };
}
