/*
 * The results of `faultline bugs` as a Markdown table, headed by what a reader needs to repeat and compare them.
 */

export interface BugReport {
  readonly bug: string;
  readonly found: boolean;
  /** Seeds simulated, including the one that found the bug; 0 when no seeds were asked for. */
  readonly seeds: number;
  readonly wallMs: number;
  /** CPU time of the simulations; null where it cannot be read. */
  readonly cpuMs: number | null;
  /** The simulation that found the bug; null when no seed found it. */
  readonly scope: "raft" | "cluster" | null;
  /** The first violated check and its text; null when no seed found the bug. */
  readonly check: string | null;
  readonly detail: string | null;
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
  const found = reports.filter((report) => report.found).length;
  const rows = reports.map((report) => {
    const cpuSeconds = report.cpuMs === null ? "–" : (report.cpuMs / 1_000).toFixed(1);
    const cells = [
      `\`${report.bug}\``,
      report.scope ?? "–",
      report.check ?? "–",
      report.seeds,
      cpuSeconds,
      exhaustiveCell(report),
    ];
    return `| ${cells.join(" | ")} |`;
  });
  return `# Planted bugs found

| | |
|---|---|
| found | ${found} of ${reports.length} |
| median CPU seconds | ${medianOf(reports)} |
| commit | ${commit} |
| method | \`${command}\`: random seeds until a check is violated, for bugs of Raft first in Raft alone; CPU time includes the start of the program |
| hardware | ${hardware} |

| bug | scope | violated check | seeds | CPU seconds | exhaustive search |
|---|---|---|--:|--:|---|
${rows.join("\n")}
`;
}

/** A bug that no seed found counts as slower than all others. */
function medianOf(reports: readonly BugReport[]): string {
  const found = reports.flatMap(({ check, cpuMs }) => (check === null || cpuMs === null ? [] : [cpuMs]));
  const medianMs = found.sort((a, b) => a - b)[Math.floor(reports.length / 2)];
  return medianMs === undefined ? "–" : (medianMs / 1_000).toFixed(1);
}

function exhaustiveCell({ exhaustive }: BugReport): string {
  if (exhaustive === null) return "";
  const { scenario, found, states, depth, rule } = exhaustive;
  return found
    ? `${rule} in \`${scenario}\`, ${depth} steps, ${states} states`
    : `– in \`${scenario}\`, ${states} states`;
}
