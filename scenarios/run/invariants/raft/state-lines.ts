/*
 * The promise `raft` for a node in any language. Such a node prints its state as a line of JSON, before it sends anything
 * that depends on that state.
 */

import { cutText } from "../../../../core/text.ts";
import { printable } from "../../../history/logs/identity.ts";
import { type Conclusion, notTested } from "../../checks/conclusion.ts";
import { Mistake } from "../mistake.ts";
import { RaftWatch, type WatchedRun } from "./raft-watch.ts";

/** A logger, a byte order mark or other output without a line end can precede it. */
const marker = /^faultline-raft |faultline-raft:?\s*(?=\{)/;
// biome-ignore lint/suspicious/noControlCharactersInRegex: colours begin with ESC
const colours = /\x1b\[[\d;]*m/g;
const quotedMax = 300;
const orderRemedy = "print and flush each line before the node sends anything that depends on it";

/** Such a line is no part of the node's log. */
export const isStateLine = (line: string): boolean => marker.test(line);

/** One for each run. */
export class StateLines {
  readonly #watch: RaftWatch;
  /** By node: the error for its last line, which was no JSON. The end of a process can cut a line, so it is a mistake only if the node goes on. */
  readonly #unreadable = new Map<string, string>();
  #hasStates = false;

  constructor(run: WatchedRun) {
    this.#watch = new RaftWatch(run);
  }

  started(name: string, { isDamaged }: { readonly isDamaged: boolean }): void {
    this.#unreadable.delete(name);
    this.#watch.started(name, isDamaged);
  }

  /** A process of that node has ended, and its output has been read. */
  ended(name: string): void {
    this.#unreadable.delete(name);
  }

  /** @param line one for which `isStateLine` holds @throws Mistake */
  read(name: string, line: string): void {
    const earlier = this.#unreadable.get(name);
    if (earlier !== undefined) throw new Mistake(earlier);
    const errorText = (problem: string): string =>
      `a state line of ${name} is wrong: ${problem}\n  ${printable(cutText(line, quotedMax))}`;
    const { index = 0, 0: found = "" } = marker.exec(line) ?? {};
    const json = line.slice(index + found.length).replace(colours, "");
    try {
      this.#watch.note(name, stateOf(parseExactly(json)));
      this.#hasStates = true;
    } catch (thrown) {
      if (thrown instanceof Mistake) throw new Mistake(errorText(thrown.message));
      if (!(thrown instanceof SyntaxError)) throw thrown;
      const error = errorText("it is no JSON; print one whole object on each line");
      if (!mayBeCut(json)) throw new Mistake(error);
      this.#unreadable.set(name, error);
      this.#watch.note(name, undefined);
    }
  }

  /** @throws Mistake */
  conclude(): Conclusion {
    const [unclosed] = this.#unreadable.values();
    if (unclosed !== undefined) throw new Mistake(unclosed);
    if (!this.#hasStates)
      return notTested('no node has printed its state, as a line with "faultline-raft " and then JSON');
    const conclusion = this.#watch.conclude();
    if (conclusion.type !== "violated") return conclusion;
    const [violation] = conclusion.violations;
    const remedy = violation.remedy
      ? `${violation.remedy}; ${orderRemedy}`
      : `if the server is correct, ${orderRemedy}`;
    return { ...conclusion, violations: [{ ...violation, remedy }] };
  }
}

/** An integer that a number would round, such as a 64-bit id or hash, becomes a string. @throws SyntaxError */
function parseExactly(json: string): unknown {
  const isRounded = (token: string): boolean => /^-?[1-9]\d*$/.test(token) && !Number.isSafeInteger(Number(token));
  return JSON.parse(json.replace(/"(?:[^"\\]|\\.)*"?|-?\d[\d.eE+-]*/g, (it) => (isRounded(it) ? `"${it}"` : it)));
}

/** Whether the text lacks the brace that closes it. */
function mayBeCut(json: string): boolean {
  const bare = json.replace(/"(?:[^"\\]|\\.)*"?/g, "");
  return bare.trim() === "" || bare.split("{").length > bare.split("}").length;
}

/** Adds `termAt`. The watch validates the other fields. @throws Mistake */
function stateOf(json: unknown): object {
  if (typeof json !== "object" || json === null || Array.isArray(json))
    throw new Mistake("it is no object; print one with id, term, vote, isLeader, commit, lastIndex and terms");
  const terms = "terms" in json ? json.terms : undefined;
  if (
    !Array.isArray(terms) ||
    !terms.every(isPair) ||
    !terms.every(([index], at) => index > (terms[at - 1]?.[0] ?? -1))
  )
    throw new Mistake(
      "terms must list the first index and the term of each term in the log, in ascending order, as in [[1, 1], [40, 3]]",
    );
  return { ...json, termAt: (index: number) => terms.findLast(([first]) => first <= index)?.[1] };
}

const isPair = (value: unknown): value is readonly [index: number, term: number] =>
  Array.isArray(value) && value.length === 2 && value.every((item) => Number.isSafeInteger(item) && item >= 0);
