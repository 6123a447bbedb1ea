/*
 * The list of what was not tested, in words.
 */

import type { Judgement } from "../../scenarios/findings/judgement.ts";
import type { Untested } from "../../scenarios/findings/untested.ts";
import type { RunResult } from "../../scenarios/run.ts";
import { amountText } from "../html.ts";
import { shortened } from "./explanation.ts";
import { groupBy } from "./groups.ts";

/** For example "fault kill: n1 is down already (2 times)". */
export function untestedText({ kind, name, reason, count = 1, replay }: Untested): string {
  if (kind === "point") return `${amountText(count, kind)} with ${name}: ${reason}`;
  const subject = kind === "interruption" || kind === "setting" || kind === "flag" ? kind : `${kind} ${name}`;
  return `${subject}: ${reason}${count > 1 ? ` (${count} times)` : ""}${replay ? `; replay: ${replay}` : ""}`;
}

const linesMax = 10;

/** For a terminal. The checks that the user has not asked for share one line, because most runs have some. */
export function linesOfUntested(untested: readonly Untested[]): string[] {
  const isIdle = ({ kind, isRequired, isLasting }: Untested): boolean => kind === "check" && !isRequired && !isLasting;
  const idle = [...new Set(untested.filter(isIdle).map(({ name }) => name))];
  const others = untested.filter((entry) => !isIdle(entry));
  // The user knows the faults that a setting leaves out, so they give way if the lines do not suffice.
  const rankOf = ({ kind, isRequired }: Untested): number =>
    isRequired ? 0 : kind === "fault" && others.length > linesMax ? 2 : 1;
  const sorted = others.toSorted((a, b) => rankOf(a) - rankOf(b));
  return [
    ...sorted.slice(0, linesMax).map(untestedText),
    ...(sorted.length > linesMax ? [`${sorted.length - linesMax} more, which the page and --json list`] : []),
    ...(idle.length === 0 ? [] : [`${idle.length === 1 ? "check" : "checks"} ${idle.join(", ")}: nothing to judge`]),
  ].map((text) => `untested ${text}`);
}

/**
 * The entries that a user may have to act on, each with its reason. After a violation there are none, because the failure
 * matters more.
 *
 * @param isSearch the faults and settings were generated, so those that were skipped are only counted
 */
export function linesOfUntestedReasons(
  { verdict, untested, problems }: Pick<Judgement, "verdict" | "untested" | "problems">,
  isSearch = false,
): string[] {
  const isOnlyCounted = ({ kind, isRequired, isLasting }: Untested): boolean =>
    !isRequired &&
    !isLasting &&
    (kind === "check" || kind === "point" || (isSearch && (kind === "fault" || kind === "setting")));
  const isProblem = ({ kind, reason }: Untested): boolean =>
    kind === "doubt" || problems.some((problem) => (problem.reason ?? problem.check?.detail) === reason);
  return verdict === "violated" ? [] : linesOfUntested(untested.filter((it) => !isOnlyCounted(it) && !isProblem(it)));
}

const namesLengthMax = 100;

/** The last line of a command, such as "untested 2 checks (leases, locks), 1 file (a.go)". None if all was tested. */
export function linesOfUntestedCount(untested: readonly Untested[]): string[] {
  // The verdict of an interrupted command says so.
  const kinds = groupBy(
    untested.filter(({ kind }) => kind !== "interruption" && kind !== "doubt"),
    ({ kind }) => kind,
  );
  const parts = kinds.map(([kind, entries]) => {
    const names = [...new Set(entries.flatMap(({ name }) => (kind === "key" ? name.split(", ") : name)))];
    const isEach = kind === "point" || kind === "setting";
    const count = isEach ? entries.reduce((sum, entry) => sum + (entry.count ?? 1), 0) : names.length;
    const list = shortened(names.join(", "));
    return `${amountText(count, kind)}${list === kind || list.length > namesLengthMax ? "" : ` (${list})`}`;
  });
  return parts.length === 0 ? [] : [`untested ${parts.join(", ")}; the page and --json give the reasons`];
}

/** The entries of a run that the lines about its unknown checks do not tell already. */
export function untoldOf({ checks, untested = [] }: Pick<RunResult, "checks" | "untested">): Untested[] {
  const unknown = checks.filter(({ verdict }) => verdict === "unknown");
  return untested.filter(
    ({ name, reason }) => !unknown.some((check) => check.name === name && check.detail === reason),
  );
}
