/*
 * The faults of a node's clock.
 */
import { driftPpm, signedMs } from "./fault-fields.ts";
import { percentText, row, target } from "./row.ts";

const hourMs = 3_600_000;

const lengthText = (ms: number): string => (ms < hourMs ? `${ms} ms` : `${(ms / hourMs).toFixed(1)} hours`);

const jumpText = (members: string, byMs: number | undefined): string =>
  `the clock of ${members} jumps${byMs ? ` ${byMs < 0 ? "back" : "ahead"} by ${lengthText(Math.abs(byMs))}` : ""}`;

/** For example "runs 62 % slower". */
export const driftText = (ppm: number): string =>
  ppm === 0 ? "runs at its normal speed" : `runs ${percentText(Math.abs(ppm))} ${ppm < 0 ? "slower" : "faster"}`;

export const clockFaults = {
  clockJump: row({
    meaning: "A node's clock jumps ahead or back.",
    fields: { target, byMs: signedMs },
    phrase: ({ members, byMs }) => jumpText(members, byMs),
    isNeutral: ({ byMs }) => byMs === 0,
    needs: "clockJump",
    traits: { kind: "clockAhead", stores: true, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: true, mayStallLeader: true },
    variant: { kind: "clockBack", when: ({ byMs = 0 }) => byMs < 0 },
  }),
  /** The healing sets the clock right, which is a jump in the other direction. So it needs both kinds. */
  wrongClock: row({
    meaning: "A node's clock jumps ahead or back, and the healing sets it right.",
    fields: { target, byMs: signedMs },
    phrase: ({ members, byMs }) => `${jumpText(members, byMs)}, and will jump to the right time when all faults end`,
    isNeutral: ({ byMs }) => byMs === 0,
    needs: "clockJump",
    traits: { kind: "clockAhead", stores: true, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: true, mayStallLeader: true },
    variant: { kind: "clockBack", when: ({ byMs = 0 }) => byMs < 0 },
  }),
  /** From now on the member's clock runs at (1 + ppm/10^6) times its normal speed. */
  clockDrift: row({
    meaning: "A node's clock runs fast or slow.",
    fields: { target, ppm: driftPpm },
    phrase: ({ members, ppm }) => `the clock of ${members} ${ppm === undefined ? "changes its speed" : driftText(ppm)}`,
    isNeutral: ({ ppm }) => ppm === 0,
    needs: "clockDrift",
    traits: { kind: "clockDrift", stores: true, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: true, mayStallLeader: true },
  }),
};

/** @param name of a fault */
export const isClockJump = (name: string): boolean => name === "clockJump" || name === "wrongClock";
