/*
 * Replaces the spellings of faults that releases up to 0.6.0 took. Readers of plans, of folders' settings and of nodes
 * files call it, so that no other code knows them.
 */

const presentNames = new Map([
  ["partitions", ["partition"]],
  ["pauses", ["pause"]],
  ["stalls", ["stall"]],
  ["powerLosses", ["powerLoss"]],
  ["terminate", ["shutDown"]],
  ["oneWayCuts", ["cutOneWay"]],
  ["badLinks", ["slowLinks"]],
  ["cloggedLinks", ["clogLinks"]],
  ["lostReplies", ["lostReply"]],
  ["loseReply", ["lostReply"]],
  ["slowDisks", ["slowDisk"]],
  ["fullDisks", ["fullDisk"]],
  ["fillDisk", ["fullDisk"]],
  ["failedSyncs", ["failedSync"]],
  ["failSync", ["failedSync"]],
  ["failFile", ["failedWrite", "failedSync"]],
  ["failingDisk", ["failedWrite", "failedSync", "fullDisk"]],
  ["staleSnapshots", ["lostDisk"]],
  ["clockJumps", ["clockJump"]],
]);

/** Any other name stays as it is. */
export const upgradedFaultNames = (name: string): readonly string[] => presentNames.get(name) ?? [name];

/** Upgrades the value of a folder's setting `except`. A service keeps its name, even if that is such a spelling. */
export const upgradedExcept = (list: string, services: readonly string[]): string =>
  list
    .split("+")
    .flatMap((entry) => {
      const end = entry.lastIndexOf(".") + 1;
      if (services.includes(entry)) return entry;
      return upgradedFaultNames(entry.slice(end)).map((name) => entry.slice(0, end) + name);
    })
    .join("+");
