/*
 * The operations on one key as numbers, in columns. Several searches can share them, also for parts of the history.
 */
import { ColumnBuffer } from "../../../history/columns.ts";
import { IntegerLists } from "../../../history/integer-lists.ts";
import type { KeyOperation } from "./key-operation.ts";
import { KeyStates } from "./key-states.ts";

export const changes = { none: 0, set: 1, append: 2 } as const;

export class CompiledKey {
  readonly states: KeyStates;
  readonly call: Int32Array;
  readonly ret: Int32Array;
  /** Position of the value that the operation found, or did not find; −1: none. */
  readonly is: Int32Array;
  readonly isNot: Int32Array;
  readonly change: Uint8Array;
  /** The state that it sets, or the position in `texts` of the text that it appends. */
  readonly target: Int32Array;
  readonly texts: string[] = [];
  /** Operations with the same number have the same condition and the same change. */
  readonly kind: Int32Array;
  readonly kinds: number;

  /** @param operations sorted by call */
  constructor(operations: readonly KeyOperation[]) {
    this.states = new KeyStates(operations);
    const buffer = new ColumnBuffer({ rows: operations.length, rowBytes: 6 * 4 + 1 });
    const numbers = (): Int32Array => buffer.take(Int32Array);
    [this.call, this.ret, this.target, this.kind] = [numbers(), numbers(), numbers(), numbers()];
    [this.is, this.isNot] = [numbers().fill(-1), numbers().fill(-1)];
    this.change = buffer.take(Uint8Array);
    const kinds = new IntegerLists();
    const texts = new Map<string, number>();
    const kind = [0, 0, 0, 0];
    for (let index = 0; index < operations.length; index++) {
      const { call, ret, before, change } = operations[index] as KeyOperation;
      this.call[index] = call;
      this.ret[index] = ret;
      if (before.type === "is") this.is[index] = this.states.positionOf(before.value);
      if (before.type === "isNot") this.isNot[index] = this.states.positionOf(before.value);
      this.change[index] = changes[change.type];
      if (change.type === "set") this.target[index] = this.states.stateOf(change.value);
      if (change.type === "append") {
        if (!texts.has(change.value)) texts.set(change.value, this.texts.push(change.value) - 1);
        this.target[index] = texts.get(change.value) as number;
      }
      kind[0] = this.is[index] as number;
      kind[1] = this.isNot[index] as number;
      kind[2] = this.change[index] as number;
      kind[3] = this.target[index] as number;
      this.kind[index] = kinds.positionOf(kind, 0, kind.length) / (kind.length + 1);
    }
    this.kinds = kinds.used / (kind.length + 1);
  }
}

/** The columns of some or all operations of a key. */
export type KeyColumns = Pick<CompiledKey, keyof CompiledKey>;

/**
 * Returns the columns of a part of the operations.
 *
 * @param positions ascending
 * @param returns for each position; `never` if its answer is ignored
 */
export function partOf(key: KeyColumns, positions: readonly number[], returns: readonly number[]): KeyColumns {
  const buffer = new ColumnBuffer({ rows: positions.length, rowBytes: 6 * 4 + 1 });
  const select = <Column extends Int32Array | Uint8Array>(from: Column, into: Column): Column => {
    for (let index = 0; index < positions.length; index++) into[index] = from[positions[index] as number] as number;
    return into;
  };
  const numbers = (from: Int32Array): Int32Array => select(from, buffer.take(Int32Array));
  const ret = buffer.take(Int32Array);
  ret.set(returns);
  const { states, texts, kinds } = key;
  const [call, is, isNot] = [numbers(key.call), numbers(key.is), numbers(key.isNot)];
  const [target, kind] = [numbers(key.target), numbers(key.kind)];
  return {
    states,
    texts,
    kinds,
    call,
    ret,
    is,
    isNot,
    target,
    kind,
    change: select(key.change, buffer.take(Uint8Array)),
  };
}
