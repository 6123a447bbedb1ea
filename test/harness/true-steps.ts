/*
 * The property that the steps of a failed run are true and complete, and equal in all reports.
 */
import { expect } from "vitest";
import { runEventsOf } from "../../reports/diagram/events.ts";
import { selectEvents } from "../../reports/diagram/select.ts";
import { explanationOf, firstViolationOf, linesOfExplanation } from "../../reports/explain/explanation.ts";
import { shownHistoryOf } from "../../reports/explain/history/shown-history.ts";
import { escapeHtml } from "../../reports/html.ts";
import { pageOf } from "../../reports/page/page.ts";
import { unreported } from "../../scenarios/history/operations.ts";
import { isRepairName } from "../../scenarios/plan/faults.ts";
import type { RunResult } from "../../scenarios/run.ts";

/** Takes the run for a shrunk one, of which each fault must be a step. A run without a violation has no steps. */
export function expectTrueSteps(whole: RunResult, name: string): void {
  const run = { ...whole, shrinking: { parts: 1, partsBefore: 1 } };
  const [explanation, violation] = [explanationOf(run), firstViolationOf(run)];
  if (explanation === undefined) return;
  const { history } = run;
  const { steps } = explanation;
  const timesOf = (kind: string) => steps.filter((step) => step.kind === kind).map(({ atMs }) => atMs);

  const faults = history.filter((event) => event.type === "fault");
  const made = faults.filter(({ fault, result, members, site }) => {
    return (
      (result === "done" || fault === "operation") && !isRepairName(fault) && members.length > 0 && site === undefined
    );
  });
  expect
    .soft(timesOf("fault"), `${name}: each fault is a step`)
    .toEqual(expect.arrayContaining(made.map(({ atMs }) => atMs)));
  expect
    .soft(
      faults.map(({ atMs }) => atMs),
      `${name}: each step has happened`,
    )
    .toEqual(expect.arrayContaining(timesOf("fault")));

  const evidence = steps.flatMap(({ call, isEvidence }) => (isEvidence && call) || []);
  const drawn = selectEvents(runEventsOf(shownHistoryOf(history), run.trace), { violation, steps, rowsMax: 30 });
  expect
    .soft(evidence, `${name}: the evidence is a step`)
    .toEqual(expect.arrayContaining(violation?.calls.slice(-1) ?? []));
  expect.soft(drawn.shown, `${name}: the evidence is drawn`).toEqual(expect.arrayContaining([...drawn.evidence]));

  const isPolled = history.some((event) => event.type === "meta" && event.startRevision === unreported);
  for (const { atMs = 0, beliefs = "" } of steps) {
    const lives = history.filter((event) => event.type === "life").filter((event) => event.atMs <= atMs);
    const down = [...new Map(lives.map(({ member, event }) => [member, event]))].filter(
      ([, event]) => event === "ended",
    );
    const told = /([\w ]+): down/.exec(beliefs)?.[1]?.trim().split(" ") ?? [];
    expect
      .soft(told, `${name}: the members that are down at ${atMs} ms`)
      .toEqual(down.map(([member]) => member).sort());
    if (isPolled) expect.soft(beliefs, `${name}: a polled role is no fact`).not.toMatch(/leader|follower/);
  }

  const [terminal, page] = [linesOfExplanation(explanation).join("\n"), pageOf(whole, { shrunk: run })];
  const missing = steps.filter(({ text }) => !terminal.includes(text) || !page.includes(escapeHtml(text)));
  expect.soft(missing, `${name}: the terminal and the page have each step`).toEqual([]);
}
