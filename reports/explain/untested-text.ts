/*
 * The list of what was not tested, in words.
 */

import { kindsTextOf, shownNameOf } from "../../scenarios/plan/faults/fault-names.ts";
import type { CountedKind } from "../../scenarios/plan/faults/kinds.ts";
import type { Judgement } from "../../scenarios/verdict/command-verdict.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import { isCutOff, type Untested } from "../../scenarios/verdict/untested.ts";
import { amountText } from "../host/html.ts";
import { shortened } from "./explanation.ts";
import { details, firstNames, firstRows, type Line, row } from "./screen.ts";

/** For example "fault kill: n1 is down already (2 times)". */
export function untestedText({ kind, name, reason, count = 1, replay }: Untested): string {
  if (kind === "point") return `${amountText(count, kind)} with ${name}: ${reason}`;
  const subject = kind === "interruption" || kind === "setting" || kind === "flag" ? kind : `${kind} ${name}`;
  return `${subject}: ${reason}${count > 1 ? ` (${count} times)` : ""}${replay ? `; replay: ${replay}` : ""}`;
}

const linesMax = 10;

/** For the error of a test. The checks that the user has not asked for share one line, because most runs have some. */
export function linesOfUntested(untested: readonly Untested[]): string[] {
  const isIdle = ({ kind, isRequired, isLasting }: Untested): boolean => kind === "check" && !isRequired && !isLasting;
  const idle = [...new Set(untested.filter(isIdle).map(({ name }) => name))];
  const others = untested.filter((entry) => !isIdle(entry));
  // The user knows the faults that a setting leaves out, so they give way if the lines do not suffice.
  const rankOf = ({ kind, isRequired }: Untested): number =>
    isRequired ? 0 : (kind === "fault" || kind === "missing") && others.length > linesMax ? 2 : 1;
  const sorted = others.toSorted((a, b) => rankOf(a) - rankOf(b));
  return [
    ...sorted.slice(0, linesMax).map(untestedText),
    ...(sorted.length > linesMax ? [`${sorted.length - linesMax} more, which the page and --json list`] : []),
    ...(idle.length === 0 ? [] : [`${idle.length === 1 ? "check" : "checks"} ${idle.join(", ")}: nothing to judge`]),
  ].flatMap((text) => row("untested", text));
}

const reasonsShownMax = 3;
const namesShownMax = 4;

/** They apply to a folder only if it makes such a call. For example, no sync can fail in a command that makes none. */
const faultsOfCalls: readonly string[] = [
  "failedWrite",
  "failedSync",
  "failedRead",
  "fullDisk",
  "lostReply",
  "lateRequest",
] satisfies CountedKind[];

type Gaps = Pick<Judgement, "verdict" | "account" | "untested"> & Partial<Pick<Judgement, "problems">>;

/**
 * One line names the gaps that matter. An entry on which the user may have to act has its own line, with its reason. After a
 * violation these are details, because the failure matters more.
 *
 * @param how.isSearch the faults and settings were generated. Otherwise the user has chosen them, and misses no others
 * @param how.wantsEachFault each kind that the target can get should have occurred
 */
export function linesOfGaps(
  { verdict, account, untested, problems = [] }: Gaps,
  {
    isSearch = false,
    wantsEachFault = isSearch,
  }: { readonly isSearch?: boolean; readonly wantsEachFault?: boolean } = {},
): Line[] {
  const isProblem = ({ reason }: Untested): boolean =>
    problems.some((problem) => (problem.reason ?? problem.check?.detail) === reason);
  // A generated fault gets the name with which the user can exclude it.
  const byKind = (it: Untested): Untested =>
    isSearch && it.kind === "fault" && !it.isLasting ? { ...it, name: kindsTextOf(it.name) } : it;
  const entries = untested.filter((it) => it.kind !== "doubt" && !it.isWarning && !isProblem(it)).map(byKind);
  const entriesOf = (...weights: Weight[]): Untested[] =>
    entries.filter((it) => !isCutOff(it) && weights.includes(weightOf(it, isSearch)));
  const unmade = wantsEachFault ? (account.never ?? []) : [];
  const lacksPoint = (kind: string): boolean =>
    faultsOfCalls.includes(kind) && account.points?.every(({ name }) => name.split(" ")[0] !== kind) === true;
  const never = unmade.filter((kind) => !lacksPoint(kind)).map(shownNameOf);
  const pointless = unmade.filter(lacksPoint);
  const isAmongNever = (name: string): boolean =>
    kindsTextOf(name)
      .split(" or ")
      .some((kind) => never.includes(kind));
  const named = entriesOf("name").filter(({ kind, name }) => !(kind === "fault" && isAmongNever(name)));
  const rankOf = ({ kind, isRequired }: Untested): number => (isRequired ? 0 : kind === "missing" ? 2 : 1);
  const urgent = entriesOf("reason").sort((a, b) => rankOf(a) - rankOf(b));
  const cutOffs = entries.filter(isCutOff).map(({ reason }) => reason);
  const lines = [
    ...firstRows("untested", urgent.map(untestedText), reasonsShownMax),
    ...row("untested", namesText([...never.map((name) => ({ kind: "fault", name }) as const), ...named])),
    ...details([
      ...row("untested", never.length > 0 && `no run had ${never.join(", ")}`),
      ...row("note", pointless.length > 0 && `the test has no point for ${pointless.join(", ")}`),
      ...entriesOf("name", "detail").flatMap((it) => row("untested", untestedText(it))),
    ]),
  ];
  return [
    ...details(lines, verdict === "violated"),
    ...untested.filter(({ isWarning }) => isWarning).flatMap((it) => row("untested", untestedText(it))),
    ...firstRows("untested", cutOffs, verdict === "violated" ? 1 : reasonsShownMax),
  ];
}

/** How much a terminal shows of an entry without `--verbose`. */
type Weight = "reason" | "name" | "detail";

function weightOf({ kind, name, isRequired, isLasting, isRoutine }: Untested, isSearch: boolean): Weight {
  if (isRequired) return "reason";
  if (isRoutine) return isLasting ? "name" : "detail";
  // The account has the points.
  if (kind === "point") return "detail";
  if (kind === "check") return isLasting ? "reason" : isSearch ? "name" : "detail";
  if (kind === "fault") return isLasting || isSearch ? "name" : "reason";
  if (kind === "setting") return isSearch && !isLasting ? "detail" : "reason";
  return kind === "test" || kind === "file" || (kind === "situation" && name !== "all") ? "name" : "reason";
}

/** For example "faults pause, stall; check leases". */
function namesText(entries: readonly Pick<Untested, "kind" | "name">[]): string {
  const parts = [...Map.groupBy(entries, ({ kind }) => kind)].map(([kind, group]) => {
    const names = [...new Set(group.map(({ name }) => shortened(name)))];
    return `${kind}${names.length > 1 ? "s" : ""} ${firstNames(names, namesShownMax)}`;
  });
  return parts.length === 0 ? "" : `${parts.join("; ")} (see --verbose)`;
}

/** The entries of a run that the lines about its unknown checks do not tell already. */
export function untoldOf({ checks, untested = [] }: Pick<RunResult, "checks" | "untested">): Untested[] {
  const unknown = checks.filter(({ verdict }) => verdict === "unknown");
  return untested.filter(
    ({ name, reason }) => !unknown.some((check) => check.name === name && check.detail === reason),
  );
}
