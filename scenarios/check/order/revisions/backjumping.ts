/*
 * The choices made while operations are ordered by revision. When an order fails, `backTo` selects the choice to
 * change: the latest one that can have caused the failure. Operations on one group of keys do not affect another group
 * (key-groups.ts), so choices of other groups are skipped.
 *
 * Source: conflict-directed backjumping, as in Prosser, Hybrid Algorithms for the Constraint Satisfaction Problem
 * (1993).
 */

import type { CompactHistory, Op } from "../../../history/operations.ts";
import { KeyGroups } from "../key-groups.ts";
import type { StoreMark } from "../replay-store.ts";

/**
 * Results of placing an operation, apart from the number of a group of keys that caused a failure: no failure, a
 * failure that any earlier choice may have caused, and a failure that no choice can remove.
 */
export const noFailure = -1;
export const anyChoice = -2;
export const noChoice = KeyGroups.none;
/** Makes all stored values positive, so that 0 means "not computed yet". */
const groupOffset = 4;

/** A possible writer of a revision that no answered write claims. */
export type Candidate =
  | { readonly type: "op"; readonly op: Op; readonly priority: number; readonly due: number }
  | { readonly type: "expiry"; readonly lease: string; readonly priority: number; readonly due: number };

export interface Choice {
  readonly revision: number;
  /** The candidate before `next` is the current one. */
  candidates: Candidate[];
  next: number;
  /** Groups of keys whose failures led back to this choice. */
  readonly reasons: Set<number>;
  /** The current candidate or an earlier one may have caused a failure itself. */
  harmful: boolean;
  readonly mark: StoreMark;
  readonly length: number;
  readonly expiries: number;
  readonly latest: Op | undefined;
}

export class ChoiceStack {
  readonly #history: CompactHistory;
  readonly #choices: Choice[] = [];
  #knownGroups: KeyGroups | undefined;
  #groupOfOp: Int32Array | undefined;
  /** Number of choices so far that had several candidates. */
  made = 0;

  constructor(history: CompactHistory) {
    this.#history = history;
  }

  /** Adds a choice with its first candidate as the current one. */
  push(choice: Omit<Choice, "next" | "reasons" | "harmful">): void {
    if (choice.candidates.length > 1) this.made++;
    this.#choices.push({ next: 1, reasons: new Set(), harmful: false, ...choice });
  }

  /** Replaces the candidates of all choices. `narrow` must keep those that were tried. */
  narrow(narrow: (candidates: readonly Candidate[], tried: number) => Candidate[]): void {
    for (const choice of this.#choices) choice.candidates = narrow(choice.candidates, choice.next);
  }

  /**
   * Returns the latest choice that can matter to the failure, or undefined if none is left. The caller must restore the
   * state of that choice.
   *
   * If no candidate of a choice touches the failed group of keys, a change of that choice does not remove the failure,
   * so the choice is skipped. Otherwise only candidates that touch the group can help. The exception is a current
   * candidate that touches the group itself: then any other candidate may help, including one that is used elsewhere,
   * and no earlier choice can be skipped.
   *
   * @param onDeadEnd called for each choice whose candidates have all failed, unless earlier choices can be skipped
   */
  backTo(failure: number, onDeadEnd: (choice: Choice) => void): Choice | undefined {
    let everything = failure === anyChoice;
    let reasons = new Set([failure]);
    for (;;) {
      const choice = this.#choices.at(-1);
      if (choice === undefined) return undefined;
      if (everything) choice.harmful = true;
      else if (choice.candidates.some((candidate) => this.#touches(candidate, reasons))) {
        for (const reason of reasons) choice.reasons.add(reason);
        if (this.#touches(choice.candidates[choice.next - 1] as Candidate, reasons)) choice.harmful = true;
        else {
          const helpful = choice.candidates.splice(choice.next).filter((other) => this.#touches(other, reasons));
          choice.candidates.push(...helpful);
        }
      } else {
        this.#choices.pop();
        continue;
      }
      if (choice.next < choice.candidates.length) return choice;
      if (choice.harmful) onDeadEnd(choice);
      everything = choice.harmful;
      reasons = choice.reasons;
      this.#choices.pop();
    }
  }

  /** Returns the group of keys that the operation touches. */
  groupOf(op: Op): number {
    this.#groupOfOp ??= new Int32Array(this.#history.ops.length);
    const known = this.#groupOfOp[op.index] as number;
    if (known !== 0) return known - groupOffset;
    const group = this.#groups().ofStep(op.step);
    this.#groupOfOp[op.index] = group + groupOffset;
    return group;
  }

  #touches(candidate: Candidate, groups: ReadonlySet<number>): boolean {
    if (candidate.type === "expiry") return groups.has(this.#groups().ofLease(candidate.lease));
    return groups.has(this.groupOf(candidate.op));
  }

  #groups(): KeyGroups {
    this.#knownGroups ??= new KeyGroups(this.#history);
    return this.#knownGroups;
  }
}
