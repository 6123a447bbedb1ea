/*
 * The drill's file system has only files and directories. If a member ends because it cannot create anything else, the
 * drill is to blame, and not the member.
 */

/** A file that a member has tried to create. */
export interface UnsupportedFile {
  readonly member: string;
  /** For example `the socket "redis.sock"`. */
  readonly what: string;
  readonly atMs: number;
}

/** A process reports such an error and ends within this time. */
const endsWithinMs = 5_000;

/**
 * Returns a refused file that explains the end of a member.
 *
 * @param readyMs the members have done without the files that were refused before this time
 * @param ends of the processes that ended by themselves
 */
export function fileBehindEnd(
  files: readonly UnsupportedFile[],
  { readyMs, ends }: { readonly readyMs: number; readonly ends: readonly Omit<UnsupportedFile, "what">[] },
): UnsupportedFile | undefined {
  const dispensable = new Set(files.filter(({ atMs }) => atMs < readyMs).map(({ what }) => what));
  return files.find(
    ({ member, what, atMs }) =>
      !dispensable.has(what) && ends.some((end) => end.member === member && Math.abs(end.atMs - atMs) <= endsWithinMs),
  );
}

/** @param withoutDiskFaults tells how to leave out the faults that need this file system */
export const unsupportedFileText = (
  { member, what }: UnsupportedFile,
  withoutDiskFaults = "run only scenarios without power losses and disk faults",
): string =>
  `${member} could not create ${what}: the drill's file system, which makes power losses and disk faults, has no symbolic links, sockets or pipes; let the server create it outside its data directory, or ${withoutDiskFaults}`;
