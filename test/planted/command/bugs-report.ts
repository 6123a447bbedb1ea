/*
 * The results of `faultline bugs` as a Markdown table, headed by what a reader needs to repeat and compare them.
 */

import type { ScopeName } from "../../../scenarios/plan/step-plan.ts";
import { scopes } from "../../../sim/scopes/scopes.ts";

/** The object that `faultline bugs --json` prints for one bug. */
export interface BugReport {
  readonly bug: string;
  readonly found: boolean;
  readonly isHeldOut: boolean;
  /** Runs simulated, including the one that found the bug; 0 when no seeds were asked for. */
  readonly seeds: number;
  readonly wallMs: number;
  /** CPU time of the runs, after the program was loaded; null when no seeds were asked for. */
  readonly cpuMs: number | null;
  /** The simulation that found the bug; null when no seed found it. */
  readonly scope: ScopeName | null;
  /** The first violated check, its rule and its text; null when no seed found the bug. */
  readonly check: string | null;
  readonly rule: string | null;
  readonly detail: string | null;
  /** Steps of the shrunk plan; for a cluster its faults, clients, calls and watches. */
  readonly planSize: number | null;
  /** Absent when no seed found the bug. */
  readonly shrinkCpuMs?: number | undefined;
  /** Null when the bug names no small scenario, or no exhaustive search was asked for. */
  readonly exhaustive: ExhaustiveResult | null;
}

export interface ExhaustiveResult {
  readonly scenario: string;
  readonly found: boolean;
  readonly states: number;
  /** Steps of the shortest path to the bug. When it was not found: all paths of this length were tried. */
  readonly depth: number;
  readonly wallMs: number;
  readonly rule: string | null;
  readonly text: string | null;
}

/** How and where the results were measured. */
export interface Measurement {
  readonly commit: string;
  readonly command: string;
  readonly hardware: string;
}

export function markdownOf(reports: readonly BugReport[], { commit, command, hardware }: Measurement): string {
  const groups = [reports, reports.filter(({ isHeldOut }) => isHeldOut)];
  const figure = (title: string, of: (group: readonly BugReport[]) => string): string =>
    rowOf([title, ...groups.map(of)]);
  return `# Planted bugs found

| | all bugs | held-out bugs |
|---|--:|--:|
${figure("median CPU seconds", (group) => quantileOf(group, 0.5))}
${figure("not found", (group) => `${group.filter(({ found }) => !found).length} of ${group.length}`)}
${figure("CPU seconds for 95 %", (group) => quantileOf(group, 0.95))}

| | |
|---|---|
| commit | ${commit} |
| method | \`${command}\`: the same search for every bug, on one thread, until a check is violated. CPU time starts when the program is loaded. The plan must pass that check without the bug. |
| hardware | ${hardware} |

The search was built without knowing the held-out bugs (\\*), and was tuned on the others. A missed bug stops being held out once the search is changed for it.

| bug | scope | violated check | runs | CPU seconds | shrunk plan | exhaustive search |
|---|---|---|--:|--:|--:|---|
${reports.map(rowOfBug).join("\n")}
`;
}

const rowOf = (cells: readonly (string | number | null)[]): string =>
  `| ${cells.map((cell) => cell ?? "–").join(" | ")} |`;

const secondsOf = (ms: number | null = null): string => (ms === null ? "–" : (ms / 1_000).toFixed(2));

function rowOfBug(report: BugReport): string {
  const { bug, isHeldOut, scope, check, rule, seeds, cpuMs, planSize } = report;
  const failure = scope === null || scopes[scope].isSmall ? rule : `${check}: ${rule}`;
  return rowOf([
    `\`${bug}\`${isHeldOut ? " \\*" : ""}`,
    scope,
    failure,
    seeds,
    secondsOf(cpuMs),
    planSize,
    exhaustiveCell(report),
  ]);
}

/** The time within which this share of the bugs was found. A bug that no seed found counts as slower than all others. */
function quantileOf(reports: readonly BugReport[], share: number): string {
  const found = reports.flatMap(({ check, cpuMs }) => (check === null || cpuMs === null ? [] : [cpuMs]));
  return secondsOf(found.sort((a, b) => a - b)[Math.ceil(reports.length * share) - 1]);
}

function exhaustiveCell({ exhaustive }: BugReport): string {
  if (exhaustive === null) return "";
  const { scenario, found, states, depth, rule } = exhaustive;
  return found
    ? `${rule} in \`${scenario}\`, ${depth} steps, ${states} states`
    : `– in \`${scenario}\`, ${states} states`;
}
