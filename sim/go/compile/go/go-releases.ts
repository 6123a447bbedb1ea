/*
 * The releases of Go with which the simulator compiles. The overlay depends on Go's internals, and a seed gives the same
 * run only with the same compiler. So a build takes the oldest release that its module allows, and a new release here
 * changes no earlier build of it. Source: "Go Toolchains", section "Go versions".
 */

/** Each module that allows it is compiled with this release. */
export const oldestGo = "1.26.8";
/** etcd is compiled with it. A new release must pass `test/sim/go/releases.long.test.ts` and `test/real-bugs/`. */
export const newestGo = "1.27.5";
/** The oldest comes first. */
export const goReleases: readonly string[] = [oldestGo, newestGo];

/** Whether the first version is later than the second. 1.27 precedes 1.27rc1, which precedes 1.27.0. */
export const isLaterGo = (version: string, other: string): boolean =>
  sortable(version).localeCompare(sortable(other), "en", { numeric: true }) > 0;

const sortable = (version: string): string => version.replace(/^(\d+\.\d+)\./, "$1z");

/** Returns the oldest of the simulator's releases that satisfies all these versions, if any does. */
export const releaseFor = (asked: readonly string[]): string | undefined =>
  goReleases.find((release) => !asked.some((version) => isLaterGo(version, release)));

/** Returns the first release of Go that satisfies all these versions. Drills can use any release. */
export const exactReleaseFor = (asked: readonly string[]): string =>
  asked.reduce((one, other) => (isLaterGo(other, one) ? other : one), oldestGo).replace(/^\d+\.\d+$/, "$&.0");
