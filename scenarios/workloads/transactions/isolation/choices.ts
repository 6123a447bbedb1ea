/*
 * Takes one option of each choice, so that the arrows of the options form no cycle.
 *
 * If no option of a choice fits, the guesses that are to blame are remembered as a refutation, and the newest of them
 * is taken back. All other guesses stay, so distant parts of a history do not disturb each other. No refuted set of
 * guesses is ever made again, so the search ends. A refutation without guesses proves that no order exists.
 *
 * Source: Ginsberg, "Dynamic Backtracking" (1993).
 */
import type { Dependency } from "./graph.ts";
import type { Arrow, PointOrder, Work } from "./point-order.ts";

/**
 * What a history leaves open. The numbers are steps.
 *
 * - source: which of several writes of its value a read has seen. Real time excludes those that had returned before the
 *   call of `newer`, unless that is `noStep`.
 * - rival: whether another write of the key precedes the source of a read, or follows the read.
 * - overlap: which of two writers of a key commits before the other one takes its snapshot.
 */
export type Question =
  | { readonly type: "source"; readonly read: number; readonly newer: number }
  | { readonly type: "rival"; readonly read: number; readonly source: number; readonly rival: number }
  | { readonly type: "overlap"; readonly write: number; readonly rival: number };

/** Each order that explains the history and has the premise also has one of the options. */
export interface Choice {
  readonly question: Question;
  readonly premise: Option | undefined;
  readonly options: Option[];
  taken: Option | undefined;
}

/** One answer to a question. */
export interface Option extends Arrow {
  readonly choice: Choice;
  readonly dependency: Dependency;
  /** Those that have it as a guess. */
  readonly refutations: Refutation[];
  /** Counts the options that were taken before it. */
  takenAt: number;
  /** Present if it is no guess: each other option is impossible. */
  proof: readonly Case[] | undefined;
}

/** An option, and why it is impossible. */
export interface Case {
  readonly option: Option;
  readonly refutation: Refutation;
}

/** No order has all of these guesses: they close a cycle, or leave no option of a choice. */
export type Refutation = { readonly guesses: readonly Option[]; readonly size: number } & (
  | { readonly cycle: readonly (Option | number)[] }
  | { readonly choice: Choice; readonly cases: readonly Case[] }
);

/** An option that closes no cycle, with the points that it moves. */
export interface Move {
  readonly option: Option;
  readonly moved: readonly number[];
}

/** Of a choice with many options, only the first few that fit are compared. */
const comparedMax = 4;

const isGuess = (option: Option): boolean => option.proof === undefined;
const isTaken = (option: Option): boolean => option.choice.taken === option;

/** Decides the choices of one search. */
export class Chooser {
  readonly #order: PointOrder<Option>;
  readonly #work: Work;
  readonly #costOf: (move: Move) => number;
  #taken = 0;

  /** @param costOf the cheapest move is guessed first */
  constructor(order: PointOrder<Option>, work: Work, costOf: (move: Move) => number) {
    this.#order = order;
    this.#work = work;
    this.#costOf = costOf;
  }

  /** Takes an option of the choice, or changes a guess that prevents that. Returns a refutation if no order exists. */
  decide(first: Choice): Refutation | undefined {
    for (let choice = first; choice.premise === undefined || isTaken(choice.premise);) {
      const refutation = this.#tryOptions(choice);
      if (refutation === undefined || refutation.guesses.length === 0) return refutation;
      for (const guess of refutation.guesses) guess.refutations.push(refutation);
      const newest = refutation.guesses.reduce((a, b) => (a.takenAt > b.takenAt ? a : b));
      this.#order.remove(newest);
      choice = newest.choice;
      choice.taken = undefined;
    }
    return undefined;
  }

  /** Returns undefined if it has taken one. */
  #tryOptions(choice: Choice): Refutation | undefined {
    const cases: Case[] = [];
    const moves: Move[] = [];
    for (const option of choice.options) {
      const result = this.#try(option);
      if ("guesses" in result) cases.push({ option, refutation: result });
      else if (moves.push(result) === comparedMax) break;
    }
    const blamed = new Set(cases.flatMap(({ refutation }) => refutation.guesses));
    if (choice.premise !== undefined) blamed.add(choice.premise);
    const guesses = [...blamed].filter((guess) => guess.choice !== choice && isGuess(guess));
    // A refutation is never freed, so it counts for its memory too.
    this.#work.done += 300 * cases.length + 30 * blamed.size;
    if (moves.length === 0) {
      return { guesses, choice, cases, size: cases.reduce((sum, { refutation }) => sum + refutation.size, 1) };
    }
    const { option, moved } = moves.reduce((a, b) => (this.#costOf(a) <= this.#costOf(b) ? a : b));
    if (moves.length === 1 && guesses.length === 0) option.proof = cases;
    option.takenAt = this.#taken++;
    choice.taken = option;
    this.#order.add(option, moved);
    return undefined;
  }

  #try(option: Option): Move | Refutation {
    this.#work.done += 4 * option.refutations.length;
    const known = option.refutations.findLast(({ guesses }) => guesses.every((it) => it === option || isTaken(it)));
    if (known !== undefined) return known;
    const probe = this.#order.probe(option, isGuess);
    if ("moved" in probe) return { option, moved: probe.moved };
    const cycle = [option, ...probe.way];
    return { guesses: cycle.filter((it) => typeof it !== "number").filter(isGuess), cycle, size: 1 };
  }
}
