/*
 * The rules that concern several members: logs match, leaders have all committed entries, and committed entries are on
 * the disks of a majority. They are checked when a step may have broken them.
 */

import type { BrokenRule } from "../../../../scenarios/check/verdict.ts";
import type { Row } from "./in-flight-messages.ts";
import type { SmallMemberState, SmallMemberStates } from "./member-states.ts";
import type { PathHistories } from "./path-history.ts";

export class Rules {
  readonly #memberStates: SmallMemberStates;
  readonly #histories: PathHistories;
  readonly #members: number;
  /** By the numbers of two logs: whether they match. */
  readonly #matching = new Map<number, boolean>();

  constructor(options: {
    readonly memberStates: SmallMemberStates;
    readonly histories: PathHistories;
    readonly members: number;
  }) {
    this.#memberStates = options.memberStates;
    this.#histories = options.histories;
    this.#members = options.members;
  }

  /** Checks log matching after the log of the member at `slot` changed. */
  unmatched(state: Row, slot: number): BrokenRule | undefined {
    const one = this.#localAt(state, slot);
    for (let other = 0; other < this.#members; other++) {
      const peer = this.#localAt(state, other);
      if (this.#match(one.log, peer.log)) continue;
      const logs = [one, peer].map(
        (local) => `member ${local.slot + 1}: ${this.#memberStates.logAt(local.log).join(", ")}`,
      );
      return {
        rule: "logs-differ",
        text: `two logs have the same term at an index but differ before it: ${logs.join("; ")}`,
      };
    }
    return undefined;
  }

  /** Checks leader completeness after an entry was committed or a leader was elected. */
  incomplete(state: Row, history: number): BrokenRule | undefined {
    for (let slot = 0; slot < this.#members; slot++) {
      const broken = this.#histories.incomplete(history, this.#localAt(state, slot));
      if (broken !== undefined) return broken;
    }
    return undefined;
  }

  /** Checks that the entries committed by the last step are on the disks of a majority. */
  undurable(state: Row, history: { readonly before: number; readonly after: number }): BrokenRule | undefined {
    const committed = this.#histories.committedIndex(history.after);
    for (let index = this.#histories.committedIndex(history.before) + 1; index <= committed; index++) {
      const entry = this.#histories.entryAt(history.after, index);
      let holders = 0;
      for (let slot = 0; slot < this.#members; slot++) {
        if (this.#memberStates.logAt(this.#localAt(state, slot).diskLog)[index - 1] === entry) holders += 1;
      }
      if (holders * 2 > this.#members) continue;
      const text = `${entry} is committed and on the disks of ${holders} of ${this.#members} members`;
      return { rule: "commit-not-durable", text };
    }
    return undefined;
  }

  #localAt(state: Row, slot: number): SmallMemberState {
    return this.#memberStates.at(state.cells[slot] as number);
  }

  /** Two logs that have the same term at an index must be equal up to that index. */
  #match(a: number, b: number): boolean {
    if (a === b) return true;
    const key = Math.min(a, b) * 0x4000000 + Math.max(a, b);
    let matching = this.#matching.get(key);
    if (matching !== undefined) return matching;
    const [left, right] = [this.#memberStates.logAt(a), this.#memberStates.logAt(b)];
    let length = Math.min(left.length, right.length);
    while (length > 0 && termOf(left[length - 1]) !== termOf(right[length - 1])) length -= 1;
    matching = true;
    for (let index = 0; index < length; index++) if (left[index] !== right[index]) matching = false;
    this.#matching.set(key, matching);
    return matching;
  }
}

const termOf = (entry: string | undefined): string => (entry ?? "").split("/", 1)[0] ?? "";
