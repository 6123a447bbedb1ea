/*
 * The history of a path: which member led each term, what was committed, and what clients observed. Rules that concern
 * the past need it. Two paths that end in equal members but have different histories lead to two states.
 * Source: Raft paper figure 3. For reads: the log orders all operations, so a read is linearizable when it shows
 * everything that a client had observed before the read was requested.
 */
import type { BrokenRule } from "../../../../scenarios/check/verdict.ts";
import type { Renaming } from "./canonical-form.ts";
import type { SmallMemberState, SmallMemberStates, Transition } from "./member-states.ts";
import { Numbering } from "./numbering.ts";
import { type Choice, endsIncarnation } from "./small-member.ts";

interface CommittedEntry {
  readonly entry: string;
  /** Term of the member that first knew the entry to be committed. */
  readonly term: number;
}
interface OpenRead {
  readonly slot: number;
  readonly read: number;
  /** The read must show the log at least up to this index. */
  readonly floor: number;
}
interface PathHistory {
  /** By term: position of its leader, −1 for none. */
  readonly leaders: readonly number[];
  /** From index 1. */
  readonly committed: readonly CommittedEntry[];
  /** Highest index that a client has observed. */
  readonly floor: number;
  readonly reads: readonly OpenRead[];
}

/** The history after a step, or the rule that the step broke. */
interface After {
  readonly number: number;
  readonly broken: BrokenRule | undefined;
}

export class PathHistories {
  readonly #memberStates: SmallMemberStates;
  readonly #after = new Map<Transition, Map<number, After>>();
  readonly numbering: Numbering<PathHistory>;

  constructor(memberStates: SmallMemberStates, renamings: readonly Renaming[]) {
    this.#memberStates = memberStates;
    this.numbering = new Numbering("history", renamings);
  }

  /** The history of an empty path. */
  start(): number {
    return this.#intern({ leaders: [], committed: [], floor: 0, reads: [] });
  }

  /** Highest committed index. */
  committedIndex(number: number): number {
    return this.numbering.at(number).committed.length;
  }

  /** The entry that was committed at that index, as text; the index is in 1..committedIndex. */
  entryAt(number: number, index: number): string {
    return this.numbering.at(number).committed[index - 1]?.entry ?? "";
  }

  /** Returns the history after a step of one member. Each combination is computed once. */
  after(number: number, from: SmallMemberState, transition: Transition, choice: Choice): After {
    let steps = this.#after.get(transition);
    if (steps === undefined) {
      steps = new Map();
      this.#after.set(transition, steps);
    }
    let after = steps.get(number);
    if (after === undefined) {
      after = this.#compute(number, from, transition, choice);
      steps.set(number, after);
    }
    return after;
  }

  #compute(number: number, from: SmallMemberState, transition: Transition, choice: Choice): After {
    const history = this.numbering.at(number);
    const { to, heard } = transition;
    const leaders = history.leaders.slice();
    if (to.role === "leader") {
      const before = leaders[to.term] ?? -1;
      if (before >= 0 && before !== to.slot) {
        return broken(number, "two-leaders", `members ${before + 1} and ${to.slot + 1} both lead term ${to.term}`);
      }
      while (leaders.length < to.term) leaders.push(-1);
      leaders[to.term] = to.slot;
    }
    const committed = history.committed.slice();
    const log = this.#memberStates.logAt(to.log);
    if (to.commitIndex > log.length) {
      return broken(number, "commit-beyond-log", `it committed index ${to.commitIndex} of a log of ${log.length}`);
    }
    for (let index = 1; index <= to.commitIndex; index++) {
      const entry = log[index - 1] as string;
      const known = committed[index - 1];
      if (known === undefined) committed.push({ entry, term: to.term });
      else if (known.entry !== entry) {
        const text = `${known.entry} was committed before, and now ${entry}`;
        return broken(number, "committed-differs", text);
      }
    }
    let { floor } = history;
    let reads = history.reads.slice();
    if (endsIncarnation(choice)) reads = reads.filter(({ slot }) => slot !== from.slot);
    if (choice.type === "read") reads.push({ slot: from.slot, read: choice.read, floor });
    for (const { index } of heard?.acknowledged ?? []) floor = Math.max(floor, index);
    for (const { read, index } of heard?.served ?? []) {
      const open = reads.find((one) => one.slot === from.slot && one.read === read);
      if (open === undefined) return broken(number, "read-unasked", `read ${read + 1} was answered but not requested`);
      if (index < open.floor) {
        const text = `read ${read + 1} shows the log up to index ${index}; clients had seen index ${open.floor} when it was asked`;
        return broken(number, "stale-read", text);
      }
      reads = reads.filter((one) => one !== open);
      floor = Math.max(floor, index);
    }
    for (const read of heard?.abandoned ?? []) {
      reads = reads.filter((one) => one.slot !== from.slot || one.read !== read);
    }
    return { number: this.#intern({ leaders, committed, floor, reads }), broken: undefined };
  }

  /** Checks that a leader has all entries that were committed in earlier terms. */
  incomplete(number: number, local: SmallMemberState): BrokenRule | undefined {
    if (local.role !== "leader") return undefined;
    const log = this.#memberStates.logAt(local.log);
    const { committed } = this.numbering.at(number);
    for (let position = 0; position < committed.length; position++) {
      const { entry, term } = committed[position] as CommittedEntry;
      if (term >= local.term || log[position] === entry) continue;
      return {
        rule: "leader-incomplete",
        text: `member ${local.slot + 1} leads term ${local.term} without ${entry}, committed in term ${term}`,
      };
    }
    return undefined;
  }

  #intern(history: PathHistory): number {
    return this.numbering.numberOf(
      (renaming) => textOf(history, renaming),
      () => history,
    );
  }
}

const broken = (number: number, rule: string, text: string): After => ({ number, broken: { rule, text } });

function textOf({ leaders, committed, floor, reads }: PathHistory, renaming: Renaming): string {
  const slotOf = (slot: number): string => (slot < 0 ? "-" : `${renaming[slot + 1]}`);
  const open = reads.map(({ slot, read, floor: least }) => `${slotOf(slot)}/${read}/${least}`);
  const entries = committed.map(({ entry, term }) => `${entry}@${term}`);
  return `${leaders.map(slotOf).join(" ")}|${entries.join(",")}|${floor}|${open.sort((a, b) => (a < b ? -1 : 1)).join(" ")}`;
}
