/*
 * How a row of the overview opens its run. A run that was kept has a link to its own page. Any other simulated run is
 * replayed in the browser from its seed.
 */
import { scenarioNamed } from "../../scenarios/catalog/index.ts";
import { simulatesOwnCore } from "../../scenarios/history/tested.ts";
import type { RunSummary } from "../../scenarios/verdict/run-result.ts";
import { escapeHtml } from "../host/html.ts";
import { modeOfChecks, replayButton } from "./replay-section.ts";

export interface OverviewRow {
  readonly summary: RunSummary;
  /** Relative address of the run's page. Undefined if the run was not kept. */
  readonly link: string | undefined;
}

/** Whether the seed alone gives the plan. The browser knows only the built-in scenarios. */
export const isReplayable = ({ world, target, scope, scenario, varied, known, repeat = "" }: RunSummary): boolean =>
  simulatesOwnCore({ world, target }) &&
  varied === undefined &&
  known === undefined &&
  (scope !== undefined || (scenarioNamed(scenario) !== undefined && !repeat.includes("--from")));

export function buttonOf({ scope, scenario, seed, digest, checks }: RunSummary, label: string): string {
  return replayButton({
    label,
    source: { scope: scope ?? "cluster", scenario, seed },
    digest,
    ...modeOfChecks(checks),
  });
}

/**
 * The name of the run's scenario, which opens the run if that is possible.
 *
 * @param replays whether the page has the simulator
 */
export function openerOf({ summary, link }: OverviewRow, replays: boolean): string {
  const name = escapeHtml(summary.scenario);
  if (link !== undefined) return `<a href="${escapeHtml(link)}">${name}</a>`;
  return replays && isReplayable(summary) ? buttonOf(summary, summary.scenario) : name;
}
