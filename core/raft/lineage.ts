/*
 * Identifies the history of a log, also of its compacted part.
 *
 * Raft takes two entries with the same index and term for equal, because a term has one leader. Rolled-back disks can
 * erase an election, and the term then gets a second leader. So each leader writes a random *mark* into the first entry of
 * its term. One leadership writes one sequence of entries after one log. Two logs that have the same mark at an index are
 * therefore equal up to that index. The *lineage* of a log lists the first index and the mark of its terms.
 */
import { type ByteWriter, bytesOfCount, readCount } from "../bytes/byte-io.ts";
import type { UntrustedReader } from "../bytes/untrusted-reader.ts";
import { indexOf, type LogIndex, noIndex, noTerm, type Term, termOf } from "../ids.ts";
import type { Random } from "../ports.ts";
import type { Entry, Lineage, TermStart } from "./message.ts";

/** Older terms are dropped. A log that ends before the remaining ones is compared by terms alone. */
export const termsMax = 512;

/** The mark of a term that a forced new cluster, a restore or release 0.6.0 has begun. It proves nothing. */
const noMark = 0;
const markBytes = 8;

/** Returns the data of a leader's first entry: a random number from 1 to 2^52. */
export const newMark = (random: Random): Uint8Array =>
  bytesOfCount(1 + (random.nextUint32() >>> 12) * 2 ** 32 + random.nextUint32());

/**
 * Returns the lineage of a state whose last entry is `last`. Release 0.6.0 stores no lineage, and applies entries without
 * extending one that a snapshot has brought. Only the term of the last entry is known then.
 */
export function lineageEndingIn(stored: Lineage, last: Pick<Entry, "index" | "term">): Lineage {
  return stored.at(-1)?.term === last.term ? stored : [{ term: last.term, index: last.index, mark: noMark }];
}

/** @param entry the first of its term */
export function withTerm(lineage: Lineage, { term, index, kind, data }: Entry): Lineage {
  const mark = kind === "empty" && data.length === markBytes ? readCount(data, 0) : noMark;
  return [...lineage.slice(1 - termsMax), { term, index, mark }];
}

/** Returns the term that covers the index; undefined if the lineage begins later. The last term has no end. */
export const termStartAt = (lineage: Lineage, index: number): TermStart | undefined =>
  lineage.findLast((start) => start.index <= index);

/** Whether two logs certainly have different entries at that index, provided that both reach it. */
export function differAt(one: Lineage, other: Lineage, index: number): boolean {
  const start = termStartAt(one, index);
  const otherStart = termStartAt(other, index);
  if (start === undefined || otherStart === undefined) return false;
  return start.term !== otherStart.term || haveOtherMarks(start, otherStart);
}

/**
 * Whether an entry of another log contradicts the committed entries by its term. This finds less than a lineage does, and
 * serves where the other log has none. Terms never decrease, so an entry after the commit index has at least the last term.
 */
export function contradictsCommitted(
  own: { readonly commitIndex: LogIndex; termAt(index: LogIndex): Term | undefined },
  { index, term }: Pick<Entry, "index" | "term">,
): boolean {
  const ownTerm = own.termAt(index < own.commitIndex ? index : own.commitIndex);
  return ownTerm !== undefined && (index > own.commitIndex ? term < ownTerm : term !== ownTerm);
}

/** Returns a term of `own`, from the index on, that has had another leader in the other log. */
export function termWithTwoLeaders(own: Lineage, other: Lineage, from: LogIndex): Term | undefined {
  const firstTerm = termStartAt(own, from)?.term ?? noTerm;
  const hasOtherLeader = (start: TermStart): boolean =>
    other.some((each) => each.term === start.term && haveOtherMarks(start, each));
  return own.find((start) => start.term >= firstTerm && hasOtherLeader(start))?.term;
}

/** Returns the highest index up to which two logs are certainly equal, as far as both reach. */
export function lastSharedIndex(one: Lineage, other: Lineage): number {
  for (let position = one.length - 1; position >= 0; position--) {
    const start = one[position];
    const otherPosition = other.findLastIndex((each) => isSameLeadership(each, start));
    if (otherPosition < 0) continue;
    const ends = [one[position + 1], other[otherPosition + 1]].map((next) => next?.index ?? Number.POSITIVE_INFINITY);
    return Math.min(...ends) - 1;
  }
  return noIndex;
}

export const isSameLeadership = (one: TermStart | undefined, other: TermStart | undefined): boolean =>
  one !== undefined && one.mark !== noMark && one.mark === other?.mark && one.term === other.term;

const haveOtherMarks = (one: TermStart, other: TermStart): boolean =>
  one.mark !== other.mark && one.mark !== noMark && other.mark !== noMark;

/** Writes the form that both the backend and messages have. */
export function writeLineage(writer: ByteWriter, lineage: Lineage): void {
  writer.varint(lineage.length);
  for (const { term, index, mark } of lineage) {
    writer.varint(term);
    writer.varint(index);
    writer.varint(mark);
  }
}

/** Returns undefined for an empty list. Terms and indexes must rise. */
export function readLineage(reader: UntrustedReader): Lineage | undefined {
  const lineage: TermStart[] = [];
  for (let left = reader.count(); left > 0 && !reader.failed; left--) {
    const start = { term: termOf(reader.varint()), index: indexOf(reader.varint()), mark: reader.varint() };
    const before = lineage.at(-1);
    if (before !== undefined && (start.term <= before.term || start.index <= before.index)) reader.reject();
    lineage.push(start);
  }
  return lineage.length === 0 ? undefined : lineage;
}
