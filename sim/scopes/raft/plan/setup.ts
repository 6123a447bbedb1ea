/*
 * The setup of a run: its members, their settings, and the parts of the world that are simulated.
 */

import type { MemberConfig } from "../../../../core/raft-only.ts";
import {
  objectOf,
  oneOfTexts,
  type Shape,
  trueOrFalse,
  type ValueOf,
  wholeNumber,
} from "../../../../scenarios/shape.ts";

export const memberNames = ["n1", "n2", "n3", "n4", "n5", "n6"];
export const finalChecks = [
  "none",
  "minority-down",
  "requests",
  "transfer",
  "disturbance",
  "lost-leader",
  "stalled-disk",
  "removal",
] as const;
export type FinalCheck = (typeof finalChecks)[number];

const atLeast = (min: number): Shape<number> => wholeNumber({ min, max: 1_000_000 });

/** Some sizes may be smaller than a real member allows, so that a short run reaches them. */
const configFields = {
  tickMs: wholeNumber({ min: 100, max: 10_000 }),
  electionTicks: wholeNumber({ min: 2, max: 10 }),
  preVote: trueOrFalse,
  checkQuorum: trueOrFalse,
  leaseReads: trueOrFalse,
  soleVoterAtOnce: trueOrFalse,
  appendBytesMax: atLeast(0),
  appendsInFlightMax: atLeast(1),
  appendsInFlightBytesMax: atLeast(1),
  uncommittedBytesMax: atLeast(100),
  proposalsMax: atLeast(1),
  snapshotCatchUpEntries: atLeast(0),
  snapshotChunkBytes: atLeast(8),
  segmentBytesMax: atLeast(200),
} satisfies { readonly [Field in keyof MemberConfig]?: Shape<MemberConfig[Field]> };

const fieldsShape = objectOf({
  /** Members are numbered from n1: first voters, then learners, then spares, which start when a change adds them. */
  voters: wholeNumber({ min: 1, max: 5 }),
  learners: wholeNumber({ min: 0, max: 5 }),
  spares: wholeNumber({ min: 0, max: 5 }),
  /** Writes finish in `sync` steps; false: at once. */
  slowDisks: trueOrFalse,
  /** Members tick in turn, at nearly the same speed; false: any member may tick at any time. */
  clocks: trueOrFalse,
  /** A starting member asks the others whether it lost state; false: it trusts its disk, and loses nothing. */
  recovery: trueOrFalse,
  /** Core's log store writes and reads bytes; false: only a model of the log exists, which is faster. */
  logFormat: trueOrFalse,
  finalCheck: oneOfTexts(finalChecks),
  config: objectOf(configFields, {
    distrustDisk: trueOrFalse,
    leaseAllowanceTicks: atLeast(2),
    thresholdMax: atLeast(2),
    catchUpBytesMax: atLeast(0),
  }),
});
export type RaftSetup = ValueOf<typeof fieldsShape>;
const hasValidFields = (value: unknown): value is RaftSetup => fieldsShape(value, "") === undefined;

export const setupShape: Shape = (setup, place) => {
  if (!hasValidFields(setup)) return fieldsShape(setup, place);
  const { clocks, config } = setup;
  if (memberCount(setup) > memberNames.length) {
    return {
      place,
      problem: `has ${memberCount(setup)} members`,
      remedy: `use at most ${memberNames.length} voters, learners and spares together`,
    };
  }
  if (config.leaseReads && !(clocks && config.checkQuorum)) {
    return { place: `${place}.config.leaseReads`, problem: "needs clocks and checkQuorum", remedy: "set both to true" };
  }
  if (config.leaseAllowanceTicks !== undefined && config.leaseAllowanceTicks >= config.electionTicks) {
    const remedy = "write less than electionTicks";
    return { place: `${place}.config.leaseAllowanceTicks`, problem: "leaves no time for a lease", remedy };
  }
  // A member whose clock is fast may tick twice between two heartbeats.
  if (clocks && config.electionTicks < 3) {
    return {
      place: `${place}.config.electionTicks`,
      problem: "is too small for drifting clocks",
      remedy: "write at least 3",
    };
  }
  return undefined;
};

export const memberCount = ({ voters, learners, spares }: RaftSetup): number => voters + learners + spares;
