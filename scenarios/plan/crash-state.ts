/*
 * How a plan names what one power loss leaves. ../disk/crash-states.ts lists these states.
 */

import { listOf, objectOf, oneOfTexts, type ValueOf, wholeNumber } from "../shape.ts";

/** Coarse groups of states, the most telling first. entry/manual/disks.md explains each. */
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
