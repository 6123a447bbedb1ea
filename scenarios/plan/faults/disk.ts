/*
 * The faults that delay the calls to a disk or make them fail, and their repair.
 */
import { oneOfTexts, trueOrFalse, wholeNumber } from "../../shape.ts";
import { fileCalls, milliseconds } from "./fault-fields.ts";
import { row, target } from "./row.ts";

const diskError = oneOfTexts(["EIO", "ENOSPC"]);

function fileCallText(member: string, call = "any", file = "any"): string {
  // A server may have no snapshot at all.
  const files = file === "snapshot" ? "any snapshot file" : `the ${file === "any" ? "files" : file}`;
  return `${call === "any" ? "change" : call} of ${files} of ${member}`;
}

export const diskFaults = {
  /** Each sync takes that much longer. */
  slowDisk: row({
    meaning: "Each sync of a node's disk takes longer.",
    fields: { target, byMs: milliseconds },
    phrase: ({ members, byMs }) =>
      byMs === undefined
        ? `the disk of ${members} changes its speed`
        : `each sync of ${members} ${byMs === 0 ? "is fast again" : `takes ${byMs} ms longer`}`,
    needs: "slowSync",
    repair: "mendDisk",
    traits: { kind: "slowDisk", stores: true, effect: "slowCall", blame: "none", isDelay: true, starts: false },
    harm: { node: "none", disk: "slow", clock: false, mayStallLeader: true },
  }),
  /** A delayed call has no effect before its delay ends. The simulator delays syncs instead. */
  slowFile: row({
    meaning: "A node's writes, syncs or renames of some files take longer.",
    fields: { target, ...fileCalls, byMs: milliseconds },
    phrase: ({ members, call, file, byMs }) =>
      byMs === undefined
        ? `the disk of ${members} changes its speed`
        : `each ${fileCallText(members, call, file)} takes ${byMs} ms longer`,
    isNeutral: ({ byMs }) => byMs === 0,
    needs: "fileCalls",
    repair: "mendDisk",
    traits: { kind: "slowDisk", stores: true, effect: "slowCall", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "slow", clock: false, mayStallLeader: true },
  }),
  /** Each call is late with the probability `percent`, by a random time up to `byMs`. Synchronous calls never are. */
  lateFileCalls: row({
    meaning: "Some asynchronous file calls of a node with inProcess begin late, so later calls can overtake them.",
    fields: { target, byMs: wholeNumber({ min: 1, max: 60_000 }), percent: wholeNumber({ min: 1, max: 100 }) },
    phrase: ({ members, byMs }) =>
      `some asynchronous file calls of ${members} begin ${byMs ? `up to ${byMs} ms ` : ""}late, so later ones can overtake them`,
    needs: "threadPool",
    repair: "mendDisk",
    traits: { kind: "slowDisk", stores: true, effect: "slowCall", blame: "none", isDelay: true, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** Only the space reserved for the log is left, so the backend cannot commit. */
  fillDisk: row({
    meaning: "A node's disk is full.",
    fields: { target },
    phrase: ({ members }) => `the disk of ${members} is full`,
    needs: "fullDisk",
    repair: "mendDisk",
    mayStop: true,
    traits: { kind: "fullDisk", stores: true, effect: "write", blame: "period", isDelay: false, starts: false },
    harm: { node: "none", disk: "errors", clock: false, mayStallLeader: true },
  }),
  /** The next sync fails. With persistent, every sync does until the disk is repaired. */
  failSync: row({
    meaning: "A sync of a node's disk fails. The data that it should have synced may be lost.",
    fields: { target, persistent: trueOrFalse },
    phrase: ({ members, persistent }) =>
      persistent === undefined
        ? `the disk of ${members} begins to fail syncs`
        : `${persistent ? "every" : "the next"} sync of ${members} fails`,
    needs: "failingSync",
    repair: "mendDisk",
    mayStop: true,
    traits: { kind: "failedSync", stores: true, effect: "failedCall", blame: "period", isDelay: false, starts: false },
    harm: { node: "none", disk: "errors", clock: false, mayStallLeader: true },
  }),
  /** The next such call fails, or with persistent each one. The simulator makes a sync fail instead. */
  failFile: row({
    meaning: "A node's writes, syncs or renames of some files fail with EIO or ENOSPC.",
    fields: { target, ...fileCalls, error: diskError, persistent: trueOrFalse },
    phrase: ({ members, call, file, error, persistent }) =>
      error === undefined
        ? `the disk of ${members} begins to report errors`
        : `${persistent ? "each" : "the next"} ${fileCallText(members, call, file)} fails with ${error}`,
    needs: "fileCalls",
    repair: "mendDisk",
    mayStop: true,
    traits: { kind: "failedWrite", stores: true, effect: "failedCall", blame: "period", isDelay: false, starts: false },
    harm: { node: "none", disk: "errors", clock: false, mayStallLeader: true },
    variant: { kind: "failedSync", when: ({ call }) => call === "sync" },
  }),
  failRead: row({
    meaning: "A node's next read of a file fails with EIO.",
    fields: { target },
    phrase: ({ members }) => `the next read of ${members} fails with EIO`,
    needs: "reads",
    repair: "mendDisk",
    mayStop: true,
    traits: { kind: "failedRead", stores: false, effect: "failedCall", blame: "period", isDelay: false, starts: false },
    harm: { node: "none", disk: "errors", clock: false, mayStallLeader: true },
  }),
  /** There is free space again, and syncs succeed at full speed. The process is not restarted. */
  mendDisk: row({
    meaning: "A node's disk has free space again, and works at full speed without errors.",
    fields: { target },
    phrase: ({ members }) => `the disk of ${members} is repaired`,
    needs: "processes",
    isRepair: true,
    traits: { kind: "none", stores: true, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
};
