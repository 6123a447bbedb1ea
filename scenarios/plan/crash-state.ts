/*
 * How a plan names what one power loss leaves. ../disk/crash-states.ts lists these states.
 */

import { listOf, objectOf, oneOfTexts, type ValueOf, wholeNumber } from "../shape.ts";

/**
 * Coarse groups of states, the most telling first. Each says what happens to the unsynced changes:
 *
 * - "all": all are lost.
 * - "data": the directory entries, layouts and attributes survive, and all writes are lost.
 * - "onlyWrite", "onlyPage", "onlyFile": the same, but one write, one page or the writes of one file survive.
 * - "lostWrite", "lostPage", "lostFile": only one write, one page or the writes of one file are lost.
 * - "lostEntry", "onlyEntry": one change of an entry, a layout or an attribute is lost alone, or survives alone.
 * - "shortAppend": one file ends at an earlier write or page border.
 * - "zeros": the sizes survive, but not the pages of one file, or of all files.
 * - "torn": one page lacks some of its changed sectors.
 * - "tail": all are lost from one page on.
 * - "mixed": any other combination of whole pages and entries.
 */
export const crashClasses = [
  "all",
  "data",
  "onlyWrite",
  "lostWrite",
  "shortAppend",
  "zeros",
  "lostPage",
  "torn",
  "lostEntry",
  "lostFile",
  "onlyFile",
  "onlyPage",
  "onlyEntry",
  "tail",
  "mixed",
] as const;
export type CrashClass = (typeof crashClasses)[number];

const piece = wholeNumber({ min: 0, max: Number.MAX_SAFE_INTEGER });

/** The shape of `CrashState`. */
export const crashState = objectOf(
  {
    class: oneOfTexts(crashClasses),
    /** These pieces are lost, with all that depend on them. `end` is the first number after a range. */
    lost: listOf(objectOf({ start: piece, end: piece })),
  },
  {
    /** This page keeps only some sectors. The lowest bit stands for the first. */
    torn: objectOf({ piece, sectors: wholeNumber({ min: 1, max: 254 }) }),
  },
);

/** Names unsynced pieces by the numbers that ../disk/pieces.ts gives them. Any value leaves a state that the disk allows. */
export type CrashState = ValueOf<typeof crashState>;

/** Everything has reached the disk in time, except the pages of a failed sync. */
export const losesNothing: CrashState = { class: "tail", lost: [] };
