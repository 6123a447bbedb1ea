/*
 * The picture of a run: its verdict in one sentence, and a space-time diagram with the steps of the explanation beside it.
 * It needs no script, and fits the first screen of a page.
 */
import type { LongestOrder, Violation } from "../../scenarios/check/verdict.ts";
import type { RunResult, StoryStep } from "../../scenarios/run.ts";
import { type ExplainableRun, type Explanation, explanationOf } from "../explain/explanation.ts";
import { type ShownEvent, shownHistoryOf } from "../explain/shown-history.ts";
import { countText } from "../html.ts";
import { type Child, element, type Markup } from "../markup.ts";
import { type Diagram, diagramOf, whenOf } from "./diagram.ts";
import { type RunEvent, runEventsOf } from "./events.ts";
import { selectEvents } from "./select.ts";
import { diagramSvg, heightOf } from "./svg.ts";

export interface PicturedRun extends ExplainableRun {
  readonly history: RunResult["history"];
  /** Default: derived from `history`. */
  readonly shownHistory?: readonly ShownEvent[];
}

/** The style sheet shows the diagram whose width fits the screen. */
const widths = { wide: 820, narrow: 368 } as const;
/** Leaves room for a headline on a screen of 900 pixels. */
const heightMaxPx = 690;
const rowsMin = 10;
/** The last steps must fit the first screen, so earlier ones are folded. */
const stepsShownMax = 13;

export const verdictMarks = { holds: "✓", violated: "✗", unknown: "?" } as const;

/** The verdict, the name of the broken promise and one sentence. */
export function headlineOf(run: PicturedRun, heading: "h1" | "h3"): Child {
  const { name, sentence } = explanationOf(run) ?? outcomeOf(run);
  return [
    element(
      "div",
      { class: "head" },
      element("span", { class: `badge ${run.verdict}` }, `${verdictMarks[run.verdict]} ${run.verdict}`),
      element(heading, { class: "promise" }, name),
    ),
    element("p", { class: "sentence" }, sentence),
  ];
}

/** For a run without a violation. */
function outcomeOf({ checks, operations, scope, limit }: PicturedRun): Pick<Explanation, "name" | "sentence"> {
  const undecided = checks.filter(({ verdict }) => verdict !== "holds");
  if (checks.length === 0) return { name: "nothing was checked", sentence: "This run proves nothing." };
  if (undecided[0] !== undefined) {
    const names = undecided.map(({ name }) => name).join(", ");
    return { name: "undecided", sentence: `${names}: ${undecided[0].detail}. An undecided check counts as failed.` };
  }
  const work = `${countText(operations)} ${scope === undefined ? "calls" : "steps"}`;
  const end = limit === undefined ? "" : ` The run ended early, at a limit: ${limit}.`;
  return { name: "all checks hold", sentence: `${work} passed: ${checks.map(({ name }) => name).join(", ")}.${end}` };
}

export function pictureOf(run: PicturedRun, { rowsMax = 30 } = {}): Markup {
  const explanation = explanationOf(run);
  const violation = run.checks.find(({ verdict }) => verdict === "violated")?.violations[0];
  const events = runEventsOf(run.shownHistory ?? shownHistoryOf(run.history), run.trace);
  const diagram = fittingDiagram(events, violation, explanation, rowsMax);
  const figure = element(
    "figure",
    {},
    diagram.rows.length === 0
      ? element("p", { class: "quiet" }, "The run has no events to draw.")
      : [Object.values(widths).map((widthPx) => diagramSvg(diagram, { widthPx })), legendOf(diagram)],
  );
  const [steps, order] = [stepsOf(explanation), violation?.order];
  const beside = [(steps.length > 0 || order === undefined) && stepList(steps), order && orderList(order)];
  return element("div", { class: "picture" }, figure, explanation !== undefined && element("aside", {}, beside));
}

function fittingDiagram(
  events: readonly RunEvent[],
  violation: Violation | undefined,
  explanation: Explanation | undefined,
  rowsMax: number,
): Diagram {
  const selection = selectEvents(events, { violation, steps: stepsOf(explanation), rowsMax });
  const whole = diagramOf(events, selection);
  // The numbers of the plan's steps would be confused with those of the list beside the diagram.
  const drawn = {
    ...whole,
    rows: whole.rows.map((row) => (row.event.atMs === undefined ? { ...row, when: "" } : row)),
  };
  const named = new Set(violation?.text.split(/\W+/));
  const lastEvidence = drawn.rows.findLast(({ isEvidence }) => isEvidence)?.event;
  const namedLanes = drawn.lanes.map(({ name }) => name).filter((name) => named.has(name));
  const lanes = namedLanes.length === 0 && lastEvidence?.lane ? [lastEvidence.lane] : namedLanes;
  const diagram = explanation === undefined ? drawn : { ...drawn, failure: { text: explanation.name, lanes } };
  const excessRows = Math.ceil((heightOf(diagram, widths.wide) - heightMaxPx) / 25);
  if (excessRows <= 0 || rowsMax <= rowsMin) return diagram;
  return fittingDiagram(events, violation, explanation, Math.max(rowsMin, diagram.rows.length - excessRows));
}

/** Names only what the diagram shows. */
function legendOf({ rows }: Diagram): Markup {
  const states = new Set(rows.flatMap(({ before, after }) => [...before.states.values(), ...after.states.values()]));
  const roles = (["leader", "candidate", "follower", "down", "paused"] as const).filter((role) => states.has(role));
  const swatch = (look: string, text: string) => element("span", {}, element("i", { class: look }), text);
  const notes = [
    rows.some(({ event }) => /\d\/\d/.test(event.label ?? "")) && "2/5: term 2, index 5",
    rows.some(({ event }) => event.kind === "lose") && "× lost",
    rows.some(({ event }) => event.kind === "send") && "dashed: still in flight",
    rows.some(({ followsGap }) => followsGap) && "dotted line: events left out",
  ];
  return element(
    "figcaption",
    { class: "legend" },
    roles.map((role) => swatch(role, role)),
    rows.some(({ after }) => after.impaired.size > 0) && swatch("shade", "fault lasts"),
    rows.some(({ isEvidence }) => isEvidence) && swatch("evidence", "contradiction"),
    notes.map((note) => note && element("span", {}, note)),
  );
}

/** Equal steps that follow one another are told once. */
function stepsOf(explanation: Explanation | undefined): StoryStep[] {
  const groups: { step: StoryStep; times: number }[] = [];
  for (const step of explanation?.steps ?? []) {
    const isRepeated = step.planStep !== undefined && groups.at(-1)?.step.text === step.text;
    groups.push({ step, times: 1 + (isRepeated ? (groups.pop()?.times ?? 0) : 0) });
  }
  return groups.map(({ step, times }) => (times === 1 ? step : { ...step, text: `${step.text} (${times} times)` }));
}

/** The headline has told the error already. */
function stepList(steps: readonly StoryStep[]): Child {
  const items = steps.map(
    (step, position) =>
      step.kind !== "error" &&
      element(
        "li",
        { class: `${step.kind}${step.isEvidence ? " evidence" : ""}` },
        element("span", { class: "number" }, String(position + 1)),
        element(
          "div",
          {},
          step.atMs !== undefined && element("span", { class: "quiet" }, `${whenOf(step)} `),
          step.text,
          step.beliefs !== steps[position - 1]?.beliefs && element("small", {}, step.beliefs),
        ),
      ),
  );
  const listOf = (some: readonly Child[]): Markup => element("ol", { class: "story" }, some);
  const folded = items.length > stepsShownMax + 1 ? items.length - stepsShownMax : 0;
  return [
    element("h2", {}, "What happened"),
    folded > 0 && element("details", {}, element("summary", {}, "Earlier steps"), listOf(items.slice(0, folded))),
    items.some(Boolean) ? listOf(items.slice(folded)) : element("p", {}, "The run fails without any fault or call."),
  ];
}

function orderList({ length, last, state, rejected }: LongestOrder): Child {
  const callItem = (call: number, ...content: Child[]) =>
    element("li", {}, call > 0 && element("span", { class: "quiet" }, `call ${call} `), content);
  const earlier = length - last.length;
  return [
    element("h2", {}, `Longest legal order: ${countText(length)} ${length === 1 ? "call" : "calls"}`),
    element(
      "ol",
      { class: "order", start: Math.max(1, earlier + 1) },
      last.map(({ call, text }) => callItem(call, text)),
    ),
    element("p", { class: "state" }, element("b", {}, "Then: "), state),
    element("h2", {}, "No next call fits"),
    element(
      "ul",
      { class: "order rejected" },
      rejected.map(({ call, text, reason }) => callItem(call, text, element("small", {}, reason))),
    ),
  ];
}
