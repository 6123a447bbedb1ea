/*
 * One run as one HTML page. It begins with the picture of the shrunk run and its replay; the sections about the whole run
 * follow. A section is left out if the run has no data for it. Texts from users pass through html.ts or markup.ts.
 */

import { scenarioNamed } from "../../scenarios/catalog/index.ts";
import { expectationText, passes } from "../../scenarios/check/expected-violation.ts";
import { withObservedOnsets } from "../../scenarios/history/fault-impact.ts";
import { ranCommands, ranOnNodes, simulatesOwnCore } from "../../scenarios/history/tested.ts";
import { type AnyPlan, isGuestPlan } from "../../scenarios/plan/any-plan.ts";
import { toStored } from "../../scenarios/plan/plan-format.ts";
import { accountOfRun } from "../../scenarios/verdict/account.ts";
import type { Trace } from "../../scenarios/verdict/run-result.ts";
import { shownChecksOf } from "../explain/check-names.ts";
import { hasRecord } from "../explain/drill-record.ts";
import { drillTrialText } from "../explain/drill-trial.ts";
import { firstViolationOf } from "../explain/explanation.ts";
import { heldChecksOf } from "../explain/held-text.ts";
import { pairOperations } from "../explain/history/pairs.ts";
import { shownHistoryOf } from "../explain/history/shown-history.ts";
import { faultEventsOf, timelineOf, withObservedEnds } from "../explain/history/timeline.ts";
import { repeatLine } from "../explain/repeat-line.ts";
import { amountText, countText, escapeHtml } from "../host/html.ts";
import { markupText } from "../host/markup.ts";
import { aboutSection, eventSection } from "./about-section.ts";
import { accountSection } from "./account-section.ts";
import { causePartsOf } from "./cause-sections.ts";
import { checkSection } from "./check-section.ts";
import { cyclePicture } from "./diagram/cycle.ts";
import { keptExplanationOf, type PicturedRun, pictureOf, verdictHeading } from "./diagram/picture.ts";
import { documentOf } from "./document.ts";
import { messageSection } from "./message-section.ts";
import { commandBox, findingNote, likelyNote, quietNote, testedNote, warning } from "./notes.ts";
import { modeOfChecks, replayButton, replaySection } from "./replay-section.ts";
import {
  clusterSection,
  faultSection,
  impactSection,
  operationSection,
  recordSection,
  timeSection,
} from "./run-sections.ts";
import { testSection } from "./test-section.ts";
import { untestedSection } from "./untested-section.ts";

export interface PageExtras {
  /** The run of the shrunk plan. The page then begins with it. */
  readonly shrunk?: PicturedRun | undefined;
  /** The result of `simulatorScript()`. Absent: the page has no replay. */
  readonly simulator?: string | undefined;
  /** What the files of the run lack, each as a sentence. */
  readonly missing?: readonly string[];
  /** For a small scope: the events of each step of the pictured plan. */
  readonly steps?: Trace | undefined;
  /** Set for a history that `faultline check` has read. */
  readonly file?: CheckedFile;
}

interface CheckedFile {
  /** Its name and format. */
  readonly origin: string;
  /** What its format does not record, each with the consequence. */
  readonly lacks: readonly string[];
  /** False: its times are only positions, which give no latency. */
  readonly hasTimes: boolean;
}

/** A longer run takes seconds to replay, so it waits for a click. */
const eventsReplayedAtOnceMax = 150_000;

/** @returns a complete HTML document that refers to no other file or host */
export function pageOf(run: PicturedRun, extras: PageExtras = {}): string {
  const history = run.shownHistory ?? shownHistoryOf(withObservedOnsets(run.history, run.impacts));
  const whole = { ...run, shownHistory: history };
  const pictured = extras.shrunk ?? whole;
  const explanation = keptExplanationOf(pictured);
  // Without a violation, a diagram could show only arbitrary events. A small scope has no timeline to show instead.
  const hasPicture = run.verdict !== "holds" || run.scope !== undefined;
  const buttons = extras.simulator === undefined ? [] : replayButtons(run, extras.shrunk, hasPicture);
  const replay = buttons.length === 0 ? "" : replaySection(buttons);
  const sections = [
    hasPicture ? replay : "",
    testSection([run]),
    ranCommands(run) ? messageSection(pictured) : "",
    ...detailSections(whole, extras),
    hasPicture ? "" : replay,
    extras.file === undefined ? aboutSection(run) : "",
    extras.steps === undefined ? "" : eventSection(extras.steps),
  ].join("\n");
  const origin = extras.file?.origin ?? originOf(run, pictured);
  const causes = causePartsOf(whole, extras.shrunk);
  // A bare history has none of the facts.
  const isRecord = extras.file === undefined && hasRecord([run]);
  const impacts = isRecord ? impactSection([run]) : "";
  const body = [
    `<div class="origin"${causes.topAnchor === undefined ? "" : ` id="${causes.topAnchor}"`}><span>${escapeHtml(origin)}</span>${navigationOf(impacts + sections)}</div>`,
    isRecord ? recordSection([run]) : "",
    markupText(verdictHeading(pictured, "h1")),
    causes.note,
    ...notesOf(run, extras),
    isRecord || (extras.file !== undefined && run.tested === undefined) ? "" : testedNote([run]),
    isRecord ? heldNote(run) : "",
    commandBox(["repeat", repeatLine(pictured)]),
    impacts,
    clusterSection(run.cluster, run.tested),
    hasPicture ? markupText([cyclePicture(firstViolationOf(pictured) ?? {}), pictureOf(pictured)]) : "",
    goroutineSection(pictured),
    drillNote(run),
    issueNote(extras),
    causes.sections,
    sections,
  ].join("\n");
  const title = `${explanation?.name ?? run.verdict}: ${origin}`;
  return documentOf({ title, body, simulator: buttons.length === 0 ? undefined : extras.simulator });
}

function originOf(
  { scenario, seed, origin, scope, varied, world, target }: PicturedRun,
  { shrinking }: PicturedRun,
): string {
  return [
    scope === undefined ? scenario : `${scope} scope`,
    origin ?? `seed ${seed}${varied ? ", varied" : ""}`,
    world === "sim" ? "simulated" : `real processes: ${target}`,
    ...(shrinking ? [`shrunk to ${countText(shrinking.parts)} of ${amountText(shrinking.partsBefore, "part")}`] : []),
  ].join(" · ");
}

const sectionNames = {
  replay: "Time travel",
  tests: "Tests",
  messages: "Messages",
  impact: "Impact",
  time: "Timeline",
  operations: "Latency",
  verdicts: "Checks",
  tested: "Tested",
  untested: "Not tested",
} as const;

function navigationOf(sections: string): string {
  const links = Object.entries(sectionNames).filter(([id]) => sections.includes(` id="${id}"`));
  return `<nav>${links.map(([id, name]) => `<a href="#${id}">${name}</a>`).join(" ")}</nav>`;
}

function notesOf(run: PicturedRun, { missing = [], file }: PageExtras): string[] {
  const expectation = expectationText(run);
  const expected = expectation === undefined ? "" : warning("Expected", `${expectation}.`);
  if (file !== undefined)
    return [expected, file.lacks.length === 0 ? "" : quietNote(`This history lacks ${file.lacks.join(" · ")}`)];
  return [
    expected,
    ...missing.map((text) => warning("Missing", text)),
    ...(run.untested ?? [])
      .filter(({ isWarning }) => isWarning)
      .map(({ name, reason }) => warning("Warning", `${name}: ${reason}.`)),
    findingNote(run),
    likelyNote(run),
    quietNote(passes(run) ? scenarioNamed(run.scenario)?.why : undefined),
  ];
}

/** The heading of a run that holds names its checks already. */
function heldNote({ verdict, checks }: PicturedRun): string {
  const names = heldChecksOf(checks).map(({ name }) => name);
  return verdict === "holds" || names.length === 0
    ? ""
    : `<p><b>These checks held:</b> ${escapeHtml(names.join(", "))}.</p>`;
}

function goroutineSection({ goroutines }: PicturedRun): string {
  if (goroutines === undefined) return "";
  const note = quietNote(
    "At the end of the run. faultline replay --until-ms N --goroutines MEMBER prints all, at any time.",
  );
  return `<h2>Blocked goroutines</h2>${note}<pre>${escapeHtml(goroutines)}</pre>`;
}

const issueNote = ({ shrunk }: PageExtras): string =>
  isGuestPlan(shrunk?.plan) ? '<p><b>To file it:</b> <a href="report.md">report.md</a></p>' : "";

function drillNote({ drill }: PicturedRun): string {
  if (drill === undefined) return "";
  const link = "problem" in drill ? "" : ` (<a href="${escapeHtml(drill.directory)}/report.html">its report</a>)`;
  return `<p><b>As a drill</b>${link}: ${escapeHtml(drillTrialText(drill))}.</p>`;
}

function replayButtons(run: PicturedRun, shrunk: PicturedRun | undefined, hasPicture: boolean): string[] {
  const button = (offered: PicturedRun, label: string, isFirst: boolean): string[] => {
    const plan = replayablePlanOf(offered);
    if (plan === undefined) return [];
    const isPictured = hasPicture && isFirst && (offered.events ?? 0) <= eventsReplayedAtOnceMax;
    return [
      replayButton({
        label,
        source: { plan: toStored(plan) },
        digest: offered.digest,
        isPictured,
        ...modeOfChecks(offered.checks),
      }),
    ];
  };
  return shrunk === undefined
    ? button(run, "Replay the run", true)
    : [...button(shrunk, "Replay the shrunk run", true), ...button(run, "Replay the whole run", false)];
}

/** The plan of a program lacks its calls, because the program makes them. A page contains only Faultline's own core. */
function replayablePlanOf({ world, target, scope, story, plan }: PicturedRun): AnyPlan | undefined {
  const isProgram = scope === undefined && story !== undefined;
  return simulatesOwnCore({ world, target }) && !isProgram ? plan : undefined;
}

/**
 * The sections below the picture, all about one run. That is the shrunk run if it has the members' logs, because the whole
 * run then lacks them.
 */
function detailSections(run: PicturedRun, { shrunk, file }: PageExtras): string[] {
  const shown = shrunk?.trace?.some(({ isLog }) => isLog) ? shrunk : run;
  const label = shrunk === undefined ? "" : ` of the ${shown === run ? "whole" : "shrunk"} run`;
  const history = shown.shownHistory ?? shownHistoryOf(shown.history);
  const hasEvents = history.some(({ type }) => type !== "meta");
  const trace = shrunk !== undefined && shown === run ? undefined : shown.trace;
  const first = shrunk === undefined || shown === shrunk ? firstViolationOf(shown)?.text : undefined;
  const { sentence = "" } = keptExplanationOf(shown) ?? {};
  const told = first !== undefined && (first.includes(sentence) || sentence.endsWith(first)) ? first : undefined;
  const { account, untested } = accountOfRun(run);
  const sharesMachine = file === undefined && run.world === "real" && !ranOnNodes(run);
  const whole = shrunk === undefined ? "" : " in the whole run";
  return [
    hasRecord([run]) ? "" : impactSection([shown], label),
    hasEvents
      ? timeSection(withObservedEnds(timelineOf(history, shown.checks, trace), shown.impacts), `Timeline${label}`)
      : "",
    hasEvents && file?.hasTimes !== false ? operationSection(pairOperations(history), { label, sharesMachine }) : "",
    checkSection(shownChecksOf(shown), history, { told, label }),
    faultSection(faultEventsOf(history), label, shown),
    accountSection(account, [], { showsShrunk: shrunk !== undefined }),
    untestedSection(untested, whole),
  ];
}
