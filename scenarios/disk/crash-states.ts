/*
 * Lists the states that a power loss can leave of a disk.
 */

import { type CrashClass, type CrashState, crashClasses } from "../plan/crash-state.ts";
import { Fates } from "./fates.ts";
import type { FileTree } from "./file-tree.ts";
import { mix, Outcomes } from "./outcomes.ts";
import { type Piece, type Pieces, piecesOf } from "./pieces.ts";
import { furtherTearsOf, type Losses, singleLossesOf } from "./single-losses.ts";

/** The states of one moment. No two leave the same files, and none leaves those of a kill. */
export interface CrashStates {
  /** The classes take turns, so each beginning of the list is a varied sample. */
  readonly states: readonly CrashState[];
  /**
   * "singles": the list has each state that singles out one write, page, file or entry, and three tears of each page.
   * "all": it also has each combination of whole pages and entries.
   */
  readonly extent: "all" | "singles" | "sample";
}

/** No list is longer, whatever the caller allows. */
export const crashStatesMax = 4_096;
/** Many choices leave the same files, such as those in a removed file. This bounds the work for each wanted state. */
const triesPerState = 16;
/** The number of combinations that stand for all, if those are too many. */
const mixtures = 16;

type Candidate = readonly [CrashClass, Fates];

/** Returns at most `max` states, the most telling first. The tree stays as it is. */
export function crashStatesOf(tree: FileTree, max: number): CrashStates {
  const pieces = piecesOf(tree.unsynced);
  if (pieces.entries.length === 0 && pieces.files.size === 0) return { states: [], extent: "all" };
  const statesMax = Math.min(max, crashStatesMax);
  const triesMax = triesPerState * Math.max(statesMax, crashClasses.length);
  const outcomes = new Outcomes(pieces);
  const seen = new Set([keyOfKill(pieces, outcomes)]);
  const states: CrashState[] = [];
  const addAll = (candidates: Iterable<Candidate>): boolean => {
    let tries = 0;
    for (const [name, fates] of candidates) {
      if (++tries > triesMax) return false;
      const key = outcomes.keyOf(fates);
      if (seen.has(key)) continue;
      if (states.length >= statesMax) return false;
      seen.add(key);
      states.push(fates.stateAs(name));
    }
    return true;
  };
  if (!addAll(inTurns(singleLossesOf(pieces)))) return { states, extent: "sample" };
  const combinations = combinationsOf(pieces, Math.min(triesMax, crashStatesMax));
  const isAll = addAll(inTurns({ mixed: combinations ?? mixturesOf(pieces) })) && combinations !== undefined;
  addAll(inTurns({ torn: furtherTearsOf(pieces) }));
  return { states, extent: isAll ? "all" : "singles" };
}

function keyOfKill(pieces: Pieces, outcomes: Outcomes): string {
  const fates = Fates.without(pieces, () => false);
  // The cache shares no chunks with the disk, so a comparison with it visits the whole file.
  return outcomes.keyOf(fates, (file) =>
    file.content.pending.dropped.size > 0 ? file.content.snapshot() : fates.contentOf(file),
  );
}

function* inTurns(classes: { readonly [Class in CrashClass]?: Losses }): Generator<Candidate> {
  const queue = crashClasses.flatMap((name) => {
    const losses = classes[name];
    return losses === undefined ? [] : [{ name, losses, positions: spread(losses.count) }];
  });
  for (const turn of queue) {
    const next = turn.positions.next();
    if (next.done) continue;
    yield [turn.name, turn.losses.at(next.value)];
    queue.push(turn);
  }
}

/** Yields each number below `count`: the last, the first, and then the middle of each gap. */
function* spread(count: number): Generator<number> {
  if (count > 0) yield count - 1;
  if (count > 1) yield 0;
  const gaps = [{ low: 0, high: count - 1 }];
  for (const { low, high } of gaps) {
    if (high - low < 2) continue;
    const middle = (low + high) >> 1;
    yield middle;
    gaps.push({ low: middle, high }, { low, high: middle });
  }
}

/** A set of pieces, the newest first. Sets share their older parts. */
interface Kept {
  readonly piece: Piece;
  readonly rest: Kept | undefined;
}

function has(set: Kept | undefined, piece: Piece): boolean {
  for (let link = set; link !== undefined && link.piece.time >= piece.time; link = link.rest)
    if (link.piece === piece) return true;
  return false;
}

/** Each set of pieces that contains all that it needs. Undefined if they are more than `max`. */
function combinationsOf(pieces: Pieces, max: number): Losses | undefined {
  const isFree = (piece: Piece): boolean => !pieces.fixed.has(piece);
  const sets: (Kept | undefined)[] = [undefined];
  for (const piece of pieces.all.filter(isFree)) {
    const needs = piece.needs.filter(isFree);
    for (const rest of sets.filter((set) => needs.every((need) => has(set, need)))) sets.push({ piece, rest });
    if (sets.length > max) return undefined;
  }
  const at = (position: number): Fates => {
    const kept = new Set<Piece>();
    for (let link = sets[position]; link !== undefined; link = link.rest) kept.add(link.piece);
    return Fates.without(pieces, (piece) => !kept.has(piece));
  };
  return { count: sets.length, at };
}

/** Each keeps or loses a scattered half or quarter of the pieces. */
function mixturesOf(pieces: Pieces): Losses {
  const at = (position: number): Fates => {
    const isChosen = ({ number }: Piece) => (mix(mix(position + 1) + number) & (position & 2 ? 3 : 1)) === 0;
    if (position & 1) return Fates.only(pieces, isChosen);
    return Fates.without(pieces, (piece) => piece.type === "page" && isChosen(piece));
  };
  return { count: mixtures, at };
}
