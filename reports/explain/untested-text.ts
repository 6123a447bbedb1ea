/*
 * The list of what was not tested, in words.
 */

import type { Untested } from "../../scenarios/findings/untested.ts";
import type { RunResult } from "../../scenarios/run.ts";

/** For example "fault kill: n1 is down already (2 times)". */
export function untestedText({ kind, name, reason, count = 1 }: Untested): string {
  const subject = kind === "interruption" || kind === "setting" || kind === "flag" ? kind : `${kind} ${name}`;
  return `${subject}: ${reason}${count > 1 ? ` (${count} times)` : ""}`;
}

const linesMax = 10;

/** For a terminal. The checks that the user has not asked for share one line, because most runs have some. */
export function linesOfUntested(untested: readonly Untested[]): string[] {
  const isIdle = ({ kind, isRequired }: Untested): boolean => kind === "check" && isRequired !== true;
  const idle = [...new Set(untested.filter(isIdle).map(({ name }) => name))];
  const others = untested.filter((entry) => !isIdle(entry));
  const sorted = [...others.filter(({ isRequired }) => isRequired), ...others.filter(({ isRequired }) => !isRequired)];
  return [
    ...sorted.slice(0, linesMax).map(untestedText),
    ...(sorted.length > linesMax ? [`${sorted.length - linesMax} more, which the page and --json list`] : []),
    ...(idle.length === 0 ? [] : [`${idle.length === 1 ? "check" : "checks"} ${idle.join(", ")}: nothing to judge`]),
  ].map((text) => `untested ${text}`);
}

/** The entries of a run that the lines about its unknown checks do not tell already. */
export function untoldOf({ checks, untested = [] }: Pick<RunResult, "checks" | "untested">): Untested[] {
  const unknown = checks.filter(({ verdict }) => verdict === "unknown");
  return untested.filter(
    ({ name, reason }) => !unknown.some((check) => check.name === name && check.detail === reason),
  );
}
