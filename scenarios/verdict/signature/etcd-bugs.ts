/*
 * The released bugs in the track record of etcd's robustness tests (tests/robustness/README.md in etcd-io/etcd), and the
 * cause under which a search reports each. The search does not read this list, but its scenarios were written with
 * these bugs known.
 */

export interface RealBug {
  /** Number of the issue in etcd-io/etcd. */
  readonly issue: number;
  readonly what: string;
  /** The first release of each series that is repaired. A series without one has the bug, if it is older than the last. */
  readonly fixedIn: readonly string[];
  /** The first release that has the bug. Absent: all have it. */
  readonly since?: string;
  readonly cause: RegExp;
}

/** Which rule a wrong store breaks first depends on the calls that meet it. */
const wrongStore = (circumstance: string): RegExp =>
  new RegExp(`^(?:linearizable|durable|replicas): .* ${circumstance}$`);

export const realBugs: readonly RealBug[] = [
  {
    issue: 13766,
    what: "a crash skips an entry",
    since: "3.5.0",
    fixedIn: ["3.5.3"],
    cause: wrongStore("after a crash of (?:one of several|all) members"),
  },
  {
    issue: 14370,
    what: "a sole member loses a write",
    fixedIn: ["3.4.21", "3.5.5"],
    cause: wrongStore("after a (?:crash|power loss) of the only member"),
  },
  {
    issue: 14571,
    what: "wrong rights after a snapshot",
    fixedIn: ["3.4.22", "3.5.6"],
    cause: / after a write that a member denied$|^rights:/,
  },
  {
    issue: 14685,
    what: "a crash after a defragmentation repeats entries",
    since: "3.5.0",
    fixedIn: ["3.5.6"],
    cause: wrongStore("after a crash that followed a defragmentation"),
  },
  {
    issue: 15220,
    what: "progress overtakes events",
    fixedIn: ["3.4.25", "3.5.8"],
    cause: /^watch: watch-(?:gap before a progress notification|after-progress|progress-back)$/,
  },
  {
    issue: 15271,
    what: "a watch goes back in time",
    fixedIn: ["3.4.25", "3.5.8"],
    cause: /^watch: watch-(?:repeat|order) after a snapshot$/,
  },
  {
    issue: 17529,
    what: "a starved watch loses events",
    fixedIn: ["3.4.31", "3.5.13"],
    cause: /^watch: \S+ of a slow watcher$/,
  },
  {
    issue: 17780,
    what: "the revision falls after a crash",
    fixedIn: ["3.4.32", "3.5.14"],
    cause: wrongStore("after a crash during a compaction"),
  },
  {
    issue: 18055,
    what: "panic after two snapshots",
    fixedIn: [],
    cause: /^members-stay-up: .*failed to open snapshot backend/,
  },
  {
    issue: 18089,
    what: "a delete at the compaction revision is lost",
    fixedIn: ["3.4.34", "3.5.16"],
    cause: /^watch: \S+ of a delete at the compaction revision$/,
  },
  {
    issue: 18667,
    what: "a transaction reads a compacted revision",
    fixedIn: ["3.7.0"],
    cause: wrongStore("after a writing transaction that read a compacted revision"),
  },
  {
    issue: 19179,
    what: "that delete is lost after a crash",
    // Earlier releases lose it without a crash too.
    since: "3.5.16",
    fixedIn: ["3.5.18"],
    cause: /^watch: \S+ of a delete at the compaction revision after a crash$/,
  },
  {
    issue: 20221,
    what: "a future watch gets old events",
    fixedIn: ["3.4.38", "3.5.22", "3.6.2"],
    cause: /^watch: watch-before-start/,
  },
  {
    issue: 20221,
    what: "a future watch gets notifications",
    fixedIn: ["3.4.38", "3.5.22", "3.6.2"],
    cause: /^watch: watch-progress-early$/,
  },
  {
    issue: 20271,
    what: "panic after a defragmentation met a snapshot",
    fixedIn: ["3.5.23", "3.6.5"],
    cause: /^members-stay-up: .*failed to recover N backend from snapshot/,
  },
  {
    issue: 20418,
    what: "stale read",
    fixedIn: ["3.4.42", "3.5.28", "3.6.9"],
    cause: /^linearizable: real-time$/,
  },
];

const numbersOf = (release: string): number[] => release.split(".", 3).map((part) => Number.parseInt(part, 10));
const seriesOf = (release: string): string => numbersOf(release).slice(0, 2).join(".");

/** Negative if `a` is older. It ignores a suffix such as "-rc.1", and is NaN for a text that is no release. */
export function compareReleases(a: string, b: string): number {
  const others = numbersOf(b);
  return (
    numbersOf(a)
      .map((number, at) => number - (others[at] ?? 0))
      .find((difference) => difference !== 0) ?? 0
  );
}

/** It is not in the track record. A case of it remains in 3.7.5. */
const pausedLeader: RealBug = {
  issue: 15247,
  what: "a paused leader revokes renewed leases",
  fixedIn: [],
  cause: /^leases: lease-early$/,
};

/** It is not in the track record either. */
const endlessLease: RealBug = {
  issue: 17642,
  what: "a deposed leader reports 9223372036 s for a lease",
  fixedIn: ["3.4.32", "3.5.14"],
  cause: /^leases: lease-time-left$/,
};

/** The bugs that one of the releases has, and that give one of the failure signatures. */
export function likelyBugsOf(
  releases: readonly string[],
  run: { readonly causes: readonly string[]; readonly hasPause: boolean },
): RealBug[] {
  return [...realBugs, endlessLease, ...(run.hasPause ? [pausedLeader] : [])].filter(
    (bug) => releases.some((it) => hasBug(it, bug)) && run.causes.some((it) => bug.cause.test(it)),
  );
}

export function hasBug(release: string, { since = "0", fixedIn }: RealBug): boolean {
  const fix = fixedIn.find((fixed) => seriesOf(fixed) === seriesOf(release)) ?? fixedIn.at(-1);
  return compareReleases(release, since) >= 0 && (fix === undefined || compareReleases(release, fix) < 0);
}
