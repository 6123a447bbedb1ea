/*
 * The operations on one key as numbers, in columns. Several searches can share them, also for parts of the history.
 */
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
  /** The state that it sets. */
  readonly target: Int32Array;
  /** The text that it appends. */
  readonly text: string[] = [];
  /** Operations with the same number have the same condition and the same change. */
  readonly kind: Int32Array;
  readonly kinds: number;

  /** @param operations sorted by call */
  constructor(operations: readonly KeyOperation[]) {
    this.states = new KeyStates(operations);
    const numbers = (): Int32Array => new Int32Array(operations.length);
    [this.call, this.ret, this.target, this.kind] = [numbers(), numbers(), numbers(), numbers()];
    [this.is, this.isNot] = [numbers().fill(-1), numbers().fill(-1)];
    this.change = new Uint8Array(operations.length);
    const kinds = new Map<string, number>();
    for (let index = 0; index < operations.length; index++) {
      const { call, ret, before, change } = operations[index] as KeyOperation;
      this.call[index] = call;
      this.ret[index] = ret;
      if (before.type === "is") this.is[index] = this.states.positionOf(before);
      if (before.type === "isNot") this.isNot[index] = this.states.positionOf(before);
      this.change[index] = changes[change.type];
      if (change.type === "set") this.target[index] = this.states.stateOf(change.value);
      this.text.push(change.type === "append" ? change.value : "");
      const name = `${this.is[index]} ${this.isNot[index]} ${change.type} ${this.target[index]} ${this.text[index]}`;
      const kind = kinds.get(name) ?? kinds.size;
      kinds.set(name, kind);
      this.kind[index] = kind;
    }
    this.kinds = kinds.size;
  }
}

/** A part of the operations. Positions are ascending. */
export interface KeyPart {
  readonly positions: ArrayLike<number>;
  /** For each of them, its return; `never` if its answer is ignored. */
  readonly returns: ArrayLike<number>;
}
