/*
 * Chooses the date of a folder's plans. `crash` and `test` run on the user's files, so their clock must be later than
 * those: make skips a rule whose target seems newer, and GnuPG refuses a key of the future.
 */

import { statSync } from "node:fs";
import { resolve } from "node:path";
import { lastWallMs } from "../../../scenarios/plan/folder-plan.ts";
import { commandsIn, type HashedFile, type Plan } from "../../../scenarios/plan/plan.ts";
import type { CopySettings } from "../../../scenarios/targets/folder/copy/copy.ts";
import type { TestFolder } from "../../../scenarios/targets/folder/folder.ts";
import { withCommands } from "../../../scenarios/targets/folder/search/plans.ts";
import { unlessRefused } from "../../linux/files/host-files.ts";
import { firstWallUs } from "../../machine/clock.ts";
import { nearestEntriesOf, timeWithin } from "../store/certificates.ts";
import { Scope } from "./copy/scope.ts";

/** When new plans begin. */
export interface Start {
  /** Undefined: on the simulator's first day. */
  readonly wallMs: number | undefined;
  /** Only for a date that the user would not expect. */
  readonly reason?: string;
}

const [minuteMs, hourMs] = [60_000, 3_600_000];
const nextAfter = (timeMs: number, unitMs: number): number => (Math.floor(timeMs / unitMs) + 1) * unitMs;

/** Whether two searches of this folder can have different dates. */
export const followsRealDate = ({ dateMs, copy, project }: TestFolder): boolean =>
  dateMs === undefined && (copy ?? project) !== undefined;

/**
 * `crash` begins at the next minute, because its command sees the ages of files. `test` begins at the next hour: it sees no
 * ages, and each new date changes the runs of its seeds and initializes its databases again.
 */
export function startOf({ dateMs, certificates = [], copy, project, target }: TestFolder, nowMs: number): Start {
  if (dateMs !== undefined) return { wallMs: dateMs };
  if (copy === undefined && project === undefined) {
    const [wallMs, [newest]] = [timeWithin(certificates, firstWallUs / 1_000), certificates];
    const reason = newest?.image
      ? `after the build of ${newest.image}`
      : `for a certificate in ${newest?.file ?? target}`;
    return { wallMs, ...(wallMs !== undefined && { reason }) };
  }
  const soonMs = Math.max(nextAfter(nowMs, copy ? minuteMs : hourMs), firstWallUs / 1_000);
  const newest = copy && newestOf(nearestFilesOf(copy));
  if (newest !== undefined && newest.modifiedMs >= soonMs)
    return { wallMs: nextAfter(newest.modifiedMs, minuteMs), reason: `after the time of ${newest.path}` };
  const expiring = certificates.find(({ toMs }) => toMs > nowMs && toMs < soonMs + hourMs);
  return expiring === undefined
    ? { wallMs: soonMs }
    : { wallMs: nextAfter(nowMs, minuteMs), reason: `before a certificate in ${expiring.file ?? target} expires` };
}

/** The date for a recorded plan whose folder has changed, and so may have new certificates. Undefined: it keeps its own. */
export function dateAfterChange(plan: Plan, { dateMs, certificates = [], copy, project }: TestFolder) {
  const ownMs = (copy ?? project) && commandsIn(plan).wallMs;
  return dateMs ?? timeWithin(certificates, ownMs ?? firstWallUs / 1_000);
}

/**
 * Moves a dated plan of `crash` behind the files that were edited or checked out later. Its replay could otherwise skip
 * the broken step, and seem to confirm a fix. Any other plan keeps its date, and so its digest.
 *
 * @param used the files that its run has read. Absent: they are not recorded
 */
export function afterNewerFiles<Kind extends Plan>(plan: Kind, folder: TestFolder, used?: readonly HashedFile[]): Kind {
  const [{ wallMs }, { copy, dateMs }] = [commandsIn(plan), folder];
  if (copy === undefined || dateMs !== undefined || wallMs === undefined) return plan;
  const scope = new Scope(copy);
  const older = used?.filter(({ modifiedMs = wallMs }) => modifiedMs < wallMs).map(({ name }) => scope.pathOf(name));
  const newestMs = newestOf(older ?? nearestFilesOf(copy))?.modifiedMs ?? 0;
  return newestMs < wallMs ? plan : withCommands(plan, { wallMs: nextAfter(Math.max(newestMs, Date.now()), minuteMs) });
}

const nearestFilesOf = ({ from, named }: CopySettings): string[] => [
  ...named.map((path) => resolve(from, path)),
  ...nearestEntriesOf([from]),
];

/** Guests see a fixed time for each directory. */
const newestOf = (paths: readonly string[]) =>
  paths
    .flatMap((path) => {
      const stats = unlessRefused(() => statSync(path));
      return stats?.isFile() && stats.mtimeMs < lastWallMs ? { path, modifiedMs: stats.mtimeMs } : [];
    })
    .sort((a, b) => b.modifiedMs - a.modifiedMs)[0];
