/*
 * How the process of a member ends: exit codes, and the log texts for each reason.
 */
import type { StopReason } from "./loop.ts";

/**
 * `asked`: a signal, or the member was removed. `failed`: an operator's mistake, or a port that cannot be opened.
 * `broken`: a violated invariant; etcd's panics use 2 as well. `refused`: a start on a directory that records a
 * divergence. `disk`: a failed disk. 65 is EX_DATAERR and 74 is EX_IOERR: both tell a supervisor that a restart alone
 * does not help.
 */
export const exitCodes = { asked: 0, failed: 1, broken: 2, refused: 65, disk: 74 } as const;

export const exitCodeOf: { readonly [Kind in StopReason["kind"]]: number } = {
  disk: exitCodes.disk,
  listener: exitCodes.failed,
  invariant: exitCodes.broken,
  inconsistent: exitCodes.broken,
  diverged: exitCodes.broken,
  // The supervisor must not start it again.
  divergedUnrecorded: exitCodes.disk,
  rolledBack: exitCodes.broken,
  removed: exitCodes.asked,
};

export const stopTexts: { readonly [Kind in StopReason["kind"]]: string } = {
  disk: "the disk failed",
  listener: "a listener failed",
  invariant: "panic",
  inconsistent: "panic",
  diverged: "the history of this member differs from its cluster's",
  divergedUnrecorded: "the history of this member differs from its cluster's, and that could not be recorded",
  rolledBack: "a running member was rolled back",
  removed: "the member was removed",
};
