/*
 * Validates what a node shows for the promise `raft`, and copies it, because the node goes on changing its own objects.
 */

import { compareText } from "../../../history/operations.ts";
import { describeValue } from "../../../shape.ts";
import { attempt, Mistake } from "../mistake.ts";

/** A term, the vote in it, and the end of the log. Ids are texts. */
export interface HardState {
  readonly term: number;
  readonly vote: string | undefined;
  readonly lastIndex: number;
}

/** A decision needs a majority of each half. Only a joint configuration has two. */
export interface Configuration {
  readonly halves: readonly (readonly string[])[];
  /** Equal for equal configurations. */
  readonly key: string;
}

/** A `RaftState` without its variants. Its functions are valid only until the node runs again. */
export interface Shown extends HardState {
  readonly id: string;
  readonly isLeader: boolean;
  readonly commit: number;
  readonly applied: number | undefined;
  readonly configuration: Configuration | undefined;
  readonly stored: HardState | undefined;
  /** Undefined for a compacted entry, and for the term 0, which many servers return for one. */
  termAt(index: number): number | undefined;
  /** Whether the entry has the term 0, so that it may be compacted or a real one. */
  hasTermZero(index: number): boolean;
  hashOf(): string | undefined;
}

type Fields = { readonly [name: string]: unknown };

/** @throws Mistake, and so do the functions of the result */
export function shownOf(state: unknown): Shown {
  return attempt("a field of the state", () => {
    const fields = fieldsOf(state, "the state");
    const { id, isLeader, commit, termAt, applied, voters, outgoingVoters, stored } = fields;
    if (typeof isLeader !== "boolean") throw wrong("isLeader", isLeader, "true or false");
    if (typeof termAt !== "function") throw wrong("termAt", termAt, "a function that returns the term of an entry");
    if (isAbsent(applied) && !isAbsent(fields["hash"]))
      throw wrong("applied", applied, "the index of the last entry that the hash includes");
    const { term, vote, lastIndex } = hardStateOf(fields, "");
    const givenTermAt = (index: number): number | undefined => {
      const found: unknown = attempt(`termAt(${index})`, () => termAt.call(state, index));
      return isAbsent(found) ? undefined : countOf(found, "the result of termAt");
    };
    return {
      id: idOf(id, "id"),
      term,
      vote,
      lastIndex,
      isLeader,
      commit: countOf(commit, "commit"),
      applied: isAbsent(applied) ? undefined : countOf(applied, "applied"),
      configuration: configurationOf(voters, outgoingVoters),
      stored: isAbsent(stored) ? undefined : hardStateOf(fieldsOf(stored, "stored"), "stored."),
      termAt: (index) => givenTermAt(index) || undefined,
      hasTermZero: (index) => givenTermAt(index) === 0,
      hashOf() {
        const hash = attempt("hash", () => fields["hash"]);
        return isAbsent(hash) ? undefined : idOf(hash, "hash");
      },
    };
  });
}

const isAbsent = (value: unknown): value is null | undefined => value === undefined || value === null;

const wrong = (field: string, value: unknown, wanted: string): Mistake =>
  new Mistake(
    `${field} is ${value === undefined ? "missing" : describeValue(value)}; the promise raft needs ${wanted}`,
  );

function fieldsOf(value: unknown, field: string): Fields {
  if (typeof value !== "object" || value === null) throw wrong(field, value, "an object");
  return Object(value);
}

function hardStateOf(fields: Fields, prefix: string): HardState {
  const { term, vote, lastIndex } = fields;
  const state = {
    term: countOf(term, `${prefix}term`),
    vote: isAbsent(vote) ? undefined : idOf(vote, `${prefix}vote`),
    lastIndex: countOf(lastIndex, `${prefix}lastIndex`),
  };
  if ("vote" in fields) return state;
  throw wrong(`${prefix}vote`, undefined, "that field, with the id for which the node has voted, or else null");
}

/** A log whose first index is 0 has -1 for "none". The rules then ignore its first entry. */
function countOf(value: unknown, field: string): number {
  const count = typeof value === "bigint" ? Number(value) : value;
  if (typeof count === "number" && Number.isSafeInteger(count) && count >= -1) return Math.max(0, count);
  throw wrong(field, value, "a whole number below 2^53");
}

function idOf(value: unknown, field: string): string {
  if (typeof value === "string" || typeof value === "number" || typeof value === "bigint") return String(value);
  throw wrong(field, value, "a string or a number");
}

function configurationOf(voters: unknown, outgoing: unknown): Configuration | undefined {
  if (isAbsent(voters) && isAbsent(outgoing)) return undefined;
  const halves = [idsOf(voters, "voters"), isAbsent(outgoing) ? [] : idsOf(outgoing, "outgoingVoters")].filter(
    ({ length }) => length > 0,
  );
  return { halves, key: halves.join(";") };
}

function idsOf(value: unknown, field: string): string[] {
  if (typeof value !== "object" || !(Symbol.iterator in Object(value))) throw wrong(field, value, "a list of ids");
  return Array.from(Object(value), (id) => idOf(id, `an item of ${field}`)).sort(compareText);
}
