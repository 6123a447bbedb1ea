/*
 * The picture of a run: its verdict in one sentence, and a space-time diagram with the steps of the explanation beside it.
 * It needs no script, and fits the first screen of a page.
 */

import {
  hasEvidence,
  type LongestOrder,
  runCompleteCheck,
  type VerdictWord,
} from "../../../scenarios/check/verdict.ts";
import { ranCommands } from "../../../scenarios/history/tested.ts";
import { programCheck } from "../../../scenarios/targets/client/program-failure.ts";
import { accountOfRun } from "../../../scenarios/verdict/account.ts";
import type { RunResult, StoryStep } from "../../../scenarios/verdict/run-result.ts";
import { callCountOf } from "../../explain/account-text.ts";
import { shownCheckName, shownChecksOf } from "../../explain/check-names.ts";
import {
  type ExplainableRun,
  type Explanation,
  explanationOf,
  extraLegend,
  firstViolationOf,
  linesOfOutputs,
  ownTimesLegend,
  shortened,
  withShortLeases,
} from "../../explain/explanation.ts";
import { titlesIn } from "../../explain/history/node-titles.ts";
import { type ShownEvent, shownHistoryOf } from "../../explain/history/shown-history.ts";
import { ownTimesOf } from "../../explain/history/summary.ts";
import { traceWithChosen } from "../../explain/messages/shown.ts";
import { amountText } from "../../host/html.ts";
import { type Child, element, type Markup } from "../../host/markup.ts";
import { type Diagram, diagramOf, type Row, whenOf } from "./diagram.ts";
import { type RunEvent, runEventsOf } from "./events.ts";
import { onMachines, selectOnMachines, withFileChanges } from "./machines.ts";
import { type Subject, selectEvents, stepNumbersOf } from "./select.ts";
import { diagramSvg, heightOf } from "./svg.ts";

export interface PicturedRun extends ExplainableRun, Pick<RunResult, "tool"> {
  readonly history: RunResult["history"];
  /** Default: derived from `history`. */
  readonly shownHistory?: readonly ShownEvent[];
}

const explanations = new WeakMap<PicturedRun, ReturnType<typeof explanationOf>>();

/** Several sections of a page need the explanation, which takes seconds for a large history. */
export const keptExplanationOf = (run: PicturedRun) => explanations.getOrInsertComputed(run, explanationOf);

/** The style sheet shows the diagram whose width fits the screen. */
const widths = { wide: 820, narrow: 368 } as const;
/** Leaves room for a headline on a screen of 900 pixels. */
const heightMaxPx = 690;
const rowsMin = 10;
/** The steps must fit the first screen, so further ones are folded. */
const stepsShownMax = 13;
/** The steps and the end of the longest legal order share the first screen. */
const itemsBesideMax = 14;
const orderShownMin = 3;
const callLengthMax = 140;

const verdictMarks = { holds: "✓", violated: "✗", unknown: "?" } as const;

export const verdictBadge = (verdict: VerdictWord): Markup =>
  element("span", { class: `badge ${verdict}` }, `${verdictMarks[verdict]} ${verdict}`);

/** The verdict and the harm, then the broken rule with one sentence, and the origin of a divergence or the stack of a panic. */
export function verdictHeading(run: PicturedRun, heading: "h1" | "h3"): Child {
  const explanation = keptExplanationOf(run);
  const { name, sentence } = explanation ?? outcomeOf(run);
  // The picture has a legend of its own.
  const origin = explanation?.origin?.replace(extraLegend, "").trim() ?? "";
  const stack = firstViolationOf(run)?.stack;
  const broken = explanation?.cause.split(": ").map((part) => shownCheckName(part, run));
  const rule = broken && element("span", { class: "quiet" }, ` ${[...new Set(broken)].join(": ")}`);
  return [
    element("div", { class: "head" }, verdictBadge(run.verdict), element(heading, { class: "promise" }, name), rule),
    element("p", { class: "sentence" }, sentence),
    explanation?.outputs && element("pre", { class: "outputs" }, linesOfOutputs(explanation.outputs).join("\n")),
    origin !== "" && element("p", { class: "finding" }, origin),
    explanation?.advice !== undefined && element("p", { class: "finding" }, explanation.advice),
    stack !== undefined && element("pre", { class: "stack" }, stack),
  ];
}

/** For a run without a violation. */
function outcomeOf(run: PicturedRun): Pick<Explanation, "name" | "sentence"> {
  const [checks, { operations, scope, limit }] = [shownChecksOf(run), run];
  const undecided = checks.filter(({ verdict }) => verdict !== "holds");
  if (checks.length === 0) return { name: "nothing was checked", sentence: "This run proves nothing." };
  if (undecided.length > 0) {
    // An early end explains what the other checks lack.
    const end = undecided.filter(({ name }) => name === runCompleteCheck);
    const reasons = [...Map.groupBy([...new Set([...end, ...undecided])], ({ detail }) => detail)].map(
      ([detail, group]) => `${group.map(({ name }) => name).join(", ")}: ${detail}.`,
    );
    const name = end.length > 0 ? "the run ended early" : "undecided";
    return { name, sentence: `${reasons.join(" ")} An undecided check counts as failed.` };
  }
  const work = ranCommands(run)
    ? "The run"
    : amountText(callCountOf(accountOfRun(run).account, operations), scope === undefined ? "call" : "step");
  const end = limit === undefined ? "" : ` The run ended early, at a limit: ${limit}.`;
  const unanswered = accountOfRun(run).untested.flatMap(({ kind, name }) => (kind === "call" ? name : []));
  const gap = unanswered.length === 0 ? "" : ` These calls never succeeded: ${unanswered.join(", ")}.`;
  const passed = checks.filter(hasEvidence).map(({ name }) => name);
  const result = passed.length === 0 ? "gave the checks nothing to judge" : `passed: ${passed.join(", ")}`;
  return {
    name: "all checks hold",
    sentence: `${work} ${result}.${gap}${end}`,
  };
}

export function pictureOf(run: PicturedRun, { rowsMax = 30 } = {}): Markup {
  const explanation = keptExplanationOf(run);
  const violation = firstViolationOf(run);
  const history = run.shownHistory ?? shownHistoryOf(run.history);
  const steps = stepsOf(explanation);
  const trace = traceWithChosen({ ...run, violation, steps });
  const recorded = runEventsOf(isOfProgram(explanation) ? withoutFinalReads(history) : history, trace);
  const required = requiredSteps(run, steps);
  const isOfCommand = run.tested?.command !== undefined;
  const events = isOfCommand
    ? withFileChanges(recorded, steps)
    : withEventsOfSteps(violation?.changes ? withoutClients(recorded) : recorded, { steps, violation, required });
  const hasServices = ranCommands(run) && history.some((it) => it.type === "meta" && it.members.length > 1);
  const fitted =
    hasServices && explanation !== undefined
      ? machineDiagram(onMachines(events, steps), explanation)
      : fittingDiagram(events, { violation, explanation, required }, rowsMax);
  const titleOf = titlesIn(run.history);
  const ownTimes = ownTimesOf(history);
  const diagram = {
    ...fitted,
    rows: fitted.rows.map((row) => (ownTimes ? { ...row, when: whenOf(row.event, ownTimes) } : row)),
    lanes: fitted.lanes.map((lane) => ({
      ...lane,
      title: isOfCommand && lane.isMember ? "the machine" : titleOf(lane.name),
    })),
  };
  const figure = element(
    "figure",
    {},
    diagram.rows.length === 0
      ? element("p", { class: "quiet" }, "The run has no events to draw.")
      : [
          Object.values(widths).map((widthPx) => diagramSvg(diagram, { widthPx, isHidden: widthPx === widths.narrow })),
          legendOf(diagram, isOfCommand || isOfProgram(explanation)),
        ],
  );
  const order = violation?.order;
  const beside = [
    (steps.length > 0 || order === undefined) &&
      stepList(steps, ranCommands(run) ? new Set() : foldedSteps(steps), ownTimes),
    ownTimes && element("p", { class: "quiet" }, ownTimesLegend),
    order && orderList(order, steps.length, violation?.calls ?? []),
  ];
  return element("div", { class: "picture" }, figure, explanation !== undefined && element("aside", {}, beside));
}

/** Faultline makes them after the program has ended, so they explain none of its errors. Only its own calls have no caller. */
function withoutFinalReads(history: readonly ShownEvent[]): ShownEvent[] {
  const own = new Set(
    history.flatMap((event) => (event.type === "call" && event.caller === undefined ? event.id : [])),
  );
  return history.filter((event) => !("id" in event && own.has(event.id)));
}

/** The states of the nodes explain a broken invariant. The lanes of clients and the polled roles would only crowd them. */
const withoutClients = (events: readonly RunEvent[]): RunEvent[] =>
  events.filter(({ call, isRoleUnknown, text }) => call === undefined && !(isRoleUnknown && text.endsWith("asked")));

/** The positions of the steps of a history that the list shows unfolded, and of all changes of a node's state. */
function requiredSteps({ story }: PicturedRun, steps: readonly StoryStep[]): number[] {
  const folded = foldedSteps(steps);
  return story === undefined ? [...steps.keys()].filter((at) => !folded.has(at) || steps[at]?.kind === "state") : [];
}

/** Neither the history nor the trace has an event for some steps, such as the expiry of a lease or a broken assertion. */
function withEventsOfSteps(
  events: readonly RunEvent[],
  { steps, violation, required = [] }: Omit<Subject, "rowsMax">,
): RunEvent[] {
  const all = [...events];
  const numbered = new Set(stepNumbersOf(events, steps).values());
  for (const [step, { kind, atMs, actor: lane = "", text, isEvidence }] of steps.entries()) {
    const isAlarm = kind === "member" && isEvidence && atMs === violation?.atMs;
    if (kind === "call" && violation?.changes) continue;
    const leadsItsMoment = atMs !== undefined && (kind === "lease" || isAlarm);
    if (!leadsItsMoment && (numbered.has(step + 1) || !required.includes(step))) continue;
    const isFirst = leadsItsMoment && !violation?.changes;
    const next = all.findIndex(({ atMs: ms = 0 }) => atMs === undefined || (isFirst ? ms >= atMs : ms > atMs));
    const position = all.at(next)?.position ?? 0;
    all.splice(next < 0 ? all.length : next, 0, {
      kind: "note",
      position,
      lane,
      text,
      step,
      ...(atMs !== undefined && { atMs }),
    });
  }
  return all;
}

interface Pictured extends Required<Pick<Subject, "violation" | "required">> {
  readonly explanation: Explanation | undefined;
}

function fittingDiagram(events: readonly RunEvent[], pictured: Pictured, rowsMax: number): Diagram {
  const { violation, explanation, required } = pictured;
  const steps = stepsOf(explanation);
  const whole = diagramOf(
    events,
    selectEvents(events, { violation, steps, rowsMax, required, isOfProgram: isOfProgram(explanation) }),
  );
  const drawn = { ...whole, rows: whole.rows.map((row) => besideStep(row, steps[(row.stepNumber ?? 0) - 1])) };
  const lane = violation?.member ?? drawn.rows.findLast(({ isEvidence }) => isEvidence)?.event.lane;
  const lanes = drawn.lanes.map(({ name }) => name).filter((name) => name === lane);
  const diagram = explanation === undefined ? drawn : { ...drawn, failure: { text: explanation.name, lanes } };
  const excessRows = Math.ceil((heightOf(diagram, widths.wide) - heightMaxPx) / 25);
  if (excessRows <= 0 || rowsMax <= rowsMin || diagram.rows.length > rowsMax) return diagram;
  return fittingDiagram(events, pictured, Math.max(rowsMin, diagram.rows.length - excessRows));
}

/** The story and the trace of services have chosen their events already, so this diagram may be longer than a screen. */
function machineDiagram(events: readonly RunEvent[], { steps, name }: Explanation): Diagram {
  const { lanes, rows } = diagramOf(events, selectOnMachines(events, steps));
  // Requests then run from left to right.
  const order = rows.flatMap(({ event }) => [event.lane, event.to]);
  return {
    lanes: lanes.filter((it) => order.includes(it.name)).sort((a, b) => order.indexOf(a.name) - order.indexOf(b.name)),
    rows: rows.map((row) => besideStep(row, steps[(row.stepNumber ?? 0) - 1])),
    failure: { text: name, lanes: [] },
  };
}

const isOfProgram = (explanation: Explanation | undefined): boolean => explanation?.check === programCheck;

/** Makes a row agree with the list of steps. */
function besideStep(row: Row, step: StoryStep | undefined): Row {
  // The numbers of the plan's steps would be confused with those of the list.
  if (row.event.atMs === undefined) return { ...row, when: "" };
  // A step knows the values of its fault, which the history lacks.
  const text = withShortLeases(step?.kind === "fault" ? step.text : row.event.text);
  return { ...row, event: { ...row.event, text } };
}

/** Names only what the diagram shows. */
function legendOf({ rows }: Diagram, isError: boolean): Markup {
  // The error of a program needs no contradiction in its calls.
  const evidence = isError ? "may explain the error" : "contradiction";
  const states = new Set(rows.flatMap(({ before, after }) => [...before.states.values(), ...after.states.values()]));
  const roles = (["leader", "candidate", "follower", "down", "paused"] as const).filter((role) => states.has(role));
  const swatch = (look: string, text: string) => element("span", {}, element("i", { class: look }), `${text} `);
  const hasRoles = !rows.some(({ event }) => event.isOfMember);
  const notes = [
    hasRoles && rows.some(({ event }) => !event.isOfUser && /\d\/\d/.test(event.label ?? "")) && "2/5: term 2, index 5",
    rows.some(({ event }) => event.isOfUser) && "point at a message for its whole text",
    rows.some(({ event }) => event.isOfUser && / \+\d+ like it$/.test(event.label ?? "")) &&
      "+2 like it: two later messages, which can have other ids and counters",
    rows.some(({ event }) => event.kind === "lose") && "× lost",
    rows.some(({ event }) => event.kind === "send") && "dashed: still in flight",
    rows.some(({ followsGap }) => followsGap) && "dotted line: events left out",
  ];
  return element(
    "figcaption",
    { class: "legend" },
    roles.map((role) => swatch(role, role)),
    states.has("running") && hasRoles && swatch("unseen", "role not known"),
    rows.some(({ after }) => after.impaired.size > 0) && swatch("shade", "fault lasts"),
    rows.some(({ isEvidence }) => isEvidence) && swatch("evidence", evidence),
    rows.some(({ event }) => event.isExtra) && element("span", { class: "plus" }, "⊕ the run without faults lacks it "),
    notes.map((note) => note && element("span", {}, `${note} `)),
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

/** The positions of the steps that do not fit. In a history, the evidence stays before all else, and other calls go first. */
function foldedSteps(steps: readonly StoryStep[]): ReadonlySet<number> {
  const rankOf = (at: number): number => {
    const { atMs, isEvidence, kind } = steps[at] ?? {};
    return atMs === undefined ? 0 : isEvidence || kind === "error" ? 2 : Number(kind !== "call");
  };
  // The messages of a user's nodes are few, and take no other step's place.
  const own = [...steps.keys()].filter((at) => steps[at]?.message === undefined);
  const count = own.length > stepsShownMax + 1 ? own.length - stepsShownMax : 0;
  return new Set(own.sort((a, b) => rankOf(a) - rankOf(b)).slice(0, count));
}

/** The headline has told the error already. */
function stepList(
  steps: readonly StoryStep[],
  folded: ReadonlySet<number>,
  ownTimes: readonly number[] | undefined,
): Child {
  const items = steps.map(
    (step, position) =>
      step.kind !== "error" &&
      element(
        "li",
        {
          class: `${step.kind}${step.isEvidence ? " evidence" : ""}${step.isWrong ? " wrong" : ""}${step.isExtra ? " extra" : ""}`,
        },
        element("span", { class: "number" }, String(position + 1)),
        element(
          "div",
          {},
          step.atMs !== undefined &&
            element("span", { class: "quiet" }, `${ownTimes ? "at " : ""}${whenOf(step, ownTimes)} `),
          step.isExtra && element("b", { class: "plus" }, "+ "),
          step.text,
          step.beliefs !== steps[position - 1]?.beliefs &&
            step.beliefs !== undefined &&
            element("small", {}, ` ${step.beliefs}`),
        ),
      ),
  );
  const listOf = (some: readonly Child[]): Markup => element("ol", { class: "story" }, some);
  const [hidden, shown] = [items.filter((_, at) => folded.has(at)), items.filter((_, at) => !folded.has(at))];
  return [
    element("h2", {}, "What happened"),
    folded.size > 0 && element("details", {}, element("summary", {}, "Further steps"), listOf(hidden)),
    items.some(Boolean) ? listOf(shown) : element("p", {}, "The run fails without any fault or call."),
  ];
}

function orderList(
  { length, last, state, rejected }: LongestOrder,
  stepCount: number,
  blamed: readonly number[],
): Child {
  const endsElsewhere = rejected.slice(0, 1).some(({ call }) => !blamed.includes(call));
  const item = (text: string, note?: Child) => element("li", {}, shortened(text, callLengthMax), note);
  const reasons = rejected.map(({ text, reason }) => item(text, element("small", {}, ` ${shortened(reason)}`)));
  const [first, further] = [reasons.slice(0, 1), reasons.slice(1)];
  const shown = last.slice(-Math.max(orderShownMin, itemsBesideMax - stepCount - 2 * first.length));
  return [
    element("h2", {}, `Longest legal order: ${amountText(length, "call")}`),
    element(
      "ol",
      { class: "order", start: length - shown.length + 1 },
      shown.map(({ text }) => item(text)),
    ),
    element("p", { class: "state" }, element("b", {}, "Then: "), shortened(state)),
    element("h2", {}, "No next call fits"),
    first.length === 0
      ? element("p", {}, "No call is left that can write the next revision.")
      : element("ul", { class: "order rejected" }, first),
    further.length > 0 &&
      element(
        "details",
        {},
        element("summary", {}, "Other open calls, which may fit later"),
        element("ul", { class: "order" }, further),
      ),
    endsElsewhere &&
      element(
        "p",
        { class: "quiet" },
        "The order ends at the first call that does not fit. The headline names other calls, because a run can have several wrong answers.",
      ),
  ];
}
