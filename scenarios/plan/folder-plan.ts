/*
 * The parts of a plan that only a folder of test commands has. ../folder/ generates them and carries them out.
 */

import { listOf, name, objectOf, oneOfTexts, text, trueOrFalse, type ValueOf, wholeNumber } from "../shape.ts";
import { budgetNames } from "./budget-limits.ts";
import { crashState } from "./crash-state.ts";
import { milliseconds, signedMs } from "./faults/fault-fields.ts";
import { allKinds, type CountedKind, type KindWith, kindTable } from "./faults/kinds.ts";
import { lossKinds } from "./hazards.ts";

/** The faults that can come at a point. A folder can exclude each by this name. One fault has both jumps of a clock. */
export type PointFaultKind = Exclude<KindWith<{ folders: "points" }>, "clockAhead" | "clockBack"> | "clockJump";
const isPointFault = (kind: CountedKind): kind is CountedKind & PointFaultKind =>
  kindTable[kind].folders === "points" && kind !== "clockAhead" && kind !== "clockBack";
export const pointFaultKinds: readonly PointFaultKind[] = [...allKinds.filter(isPointFault), "clockJump"];

const pointFault = objectOf(
  {
    by: oneOfTexts(pointFaultKinds),
    node: name,
    /** "recovery" is the first run of the checks. They run again after such a fault. */
    during: oneOfTexts(["drivers", "recovery"]),
    /**
     * The fault precedes the node's change or send with this number. If the phase has fewer, it follows the phase.
     * The points of reads have their own numbers.
     */
    point: wholeNumber({ min: 1, max: Number.MAX_SAFE_INTEGER }),
  },
  {
    /** What a power loss takes. After a failed sync, such a power loss ends the phase. */
    loss: oneOfTexts(lossKinds),
    /** What a power loss leaves. It replaces `loss`. */
    state: crashState,
    /** The time until its repair. Absent: one second for the end of a process, and otherwise ten. */
    forMs: milliseconds,
    /** It comes already at this time of the run, before the request that its point answers. */
    atUs: wholeNumber({ min: 0, max: Number.MAX_SAFE_INTEGER }),
    /** The size of a clock's jump. */
    jumpMs: signedMs,
    /** A kill comes inside the write of its point, after so many bytes. */
    writtenBytes: wholeNumber({ min: 1, max: 2 ** 31 }),
    /** After a failed sync, the checks first run on the page cache, and then again without it. */
    keepsCache: trueOrFalse,
    /** A full disk still has these, so it cuts a longer write short. */
    freeBlocks: wholeNumber({ min: 1, max: 1_000_000 }),
  },
);

/** A fault that waits for one step of a machine, and repairs itself. */
export type PointFault = ValueOf<typeof pointFault>;

/** The ways to destroy all data, which a check must notice. */
export const destructions = ["overwritten", "removed"] as const;
/** "undone" takes from the services what they have stored since the set-up. */
export type Destruction = (typeof destructions)[number] | "undone";

/** No plan begins after 1 January 2100. */
export const lastWallMs = 4_102_444_800_000;

/** The shape of `PlannedCommands`. */
export const plannedCommands = objectOf(
  {
    /** In this order. Their times, and those of the plan's faults, count from the end of the set-up. */
    starts: listOf(objectOf({ atMs: milliseconds, name })),
    pointFaults: listOf(pointFault),
  },
  {
    first: name,
    /** While the drivers run, a rename or a link from or to /tmp fails with EXDEV. */
    tmp: oneOfTexts(["separate"]),
    destruction: oneOfTexts([...destructions, "undone"]),
    /** "overwritten" hits only the files with these paths. */
    destroyedFiles: listOf(name),
    /** Replaces a longer time limit of the folder. */
    commandMs: milliseconds,
    /** The containers that have ended with exit code 0 in the run without faults. They get no faults. */
    jobs: listOf(name),
    /** No check has failed after the destruction "undone". */
    hasUnprovenChecks: trueOrFalse,
    /** The longest wait for the line `antithesis_setup` of a service. Absent: no service is known to write it. */
    setupMs: milliseconds,
    /** The simulated time at the start, since 1970. Absent: 1 January 2026. */
    wallMs: wholeNumber({ min: 1_767_225_600_000, max: lastWallMs }),
    /** The newest paths of a suite's project, in groups of equal times, the oldest first. All others are older. */
    fileOrder: listOf(listOf(text)),
    /** The login name of the commands on a copy. Absent: guest, or root. */
    user: name,
    /** The points of the drivers go on at least until this time of the run, and the checks wait for that. */
    pointsUntilMs: milliseconds,
    /** The time limit of each driver ends at this time of the run. */
    driversUntilMs: milliseconds,
    /** A suite stands still, at that time or after so many requests beside the faults. Without `forMs`, it ends there. */
    hold: objectOf(
      {},
      { atMs: milliseconds, afterRequests: wholeNumber({ min: 1, max: 2 ** 31 }), forMs: milliseconds },
    ),
    /** A suite runs again so much later than usual. */
    furtherRecoveryMs: milliseconds,
    /** The commands anytime_ start after each of these steps of the drivers. */
    anytimeAt: listOf(wholeNumber({ min: 1, max: Number.MAX_SAFE_INTEGER })),
    /** Each final check sees what the earlier ones have left. */
    sharesFiles: trueOrFalse,
    /** A suite in the container of a service outlasts a pause, a kill and a shutdown of that service. */
    sparesSuite: trueOrFalse,
    /** The checks have passed on shared files, so a failure on their own copies is only a doubt. */
    passesShared: trueOrFalse,
    /** This command precedes the other commands eventually_ and anytime_ at the end. */
    firstCheck: name,
    /** If their files cannot be copied, only one of the final checks runs. Another number gives another check. */
    soleCheck: wholeNumber({ min: 0, max: 1_000_000 }),
    /** As in `Baseline`. */
    largeBudgets: listOf(oneOfTexts(budgetNames)),
  },
);

/** The commands of one run. All checks of the folder follow them. */
export type PlannedCommands = ValueOf<typeof plannedCommands>;

/** The machine on which the commands of the folder itself run. */
export const testMachine = "test";
