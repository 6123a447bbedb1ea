/*
 * A list of committed entries, in place of Raft. The model executes each command when it is appended, so the outcome is
 * known before any member applies the entry.
 */
import { assert, ByteSlab, type Entry, emptyBytes, indexOf, memberIdOf, termOf } from "../../../core/index.ts";
import { encodeCommand, type Identity, memberItself } from "../../../core/store-only.ts";
import { ObservedState } from "../../../scenarios/run/session/observed-state.ts";
import { applyCommand, type CommandEffect, isDataCommand, type ModelState } from "./model/state.ts";
import type { Command } from "./operations.ts";
import { commandRequestOf } from "./requests.ts";

export interface Committed {
  readonly entry: Entry;
  /** undefined in the first entry of a term. */
  readonly command: Command | undefined;
  readonly caller: Identity;
  readonly outcome: CommandEffect;
}

const origin = memberIdOf(1n);

export class CommittedLog {
  /** Fills in the placeholders of operations, like a client that has seen the answers to all writes. */
  readonly observed = new ObservedState();
  readonly #base: { readonly index: number; readonly state: ModelState };
  readonly #entries: Committed[] = [];
  readonly #slab = new ByteSlab();
  #term = termOf(1);

  /** @param base the state before the first entry */
  constructor(base: { readonly index: number; readonly state: ModelState }) {
    this.#base = base;
    this.observed.learn({ op: "look", at: "status" }, { op: "look" }, base.state.kv.revision);
  }

  get lastIndex(): number {
    return this.#base.index + this.#entries.length;
  }

  get lastState(): ModelState {
    return this.stateAt(this.lastIndex);
  }

  stateAt(index: number): ModelState {
    return index === this.#base.index ? this.#base.state : this.at(index).outcome.state;
  }

  /** A restored cluster begins after entries of term 1. */
  termAt(index: number): number {
    return index === this.#base.index ? Math.min(index, 1) : this.at(index).entry.term;
  }

  at(index: number): Committed {
    const committed = this.#entries[index - this.#base.index - 1];
    assert(committed !== undefined, "an applied index is in the log", index, this.lastIndex);
    return committed;
  }

  after(index: number): readonly Committed[] {
    return this.#entries.slice(index - this.#base.index);
  }

  last(count: number): readonly Committed[] {
    return this.#entries.slice(-count);
  }

  /** Returns the new term. */
  beginTerm(): number {
    this.#term = termOf(this.#term + 1);
    const entry: Entry = { index: indexOf(this.lastIndex + 1), term: this.#term, kind: "empty", data: emptyBytes };
    this.#entries.push({ entry, command: undefined, caller: memberItself, outcome: { state: this.lastState } });
    return this.#term;
  }

  append(command: Command, caller = memberItself, request = commandRequestOf(command)): void {
    const index = indexOf(this.lastIndex + 1);
    const data = encodeCommand(
      { id: { origin, incarnation: 1, sequence: index }, identity: caller, request },
      this.#slab,
    );
    const changesMembers = command.op === "changeMembers" || command.op === "moveMember" || command.op === "leaveJoint";
    const entry: Entry = { index, term: this.#term, kind: changesMembers ? "configuration" : "command", data };
    const outcome = applyCommand(this.lastState, caller, command);
    this.#entries.push({ entry, command, caller, outcome });
    if (outcome.answer !== undefined && isDataCommand(command))
      this.observed.learn(command, outcome.answer, outcome.state.kv.revision);
  }
}
