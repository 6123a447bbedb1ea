/*
 * One run as one HTML page: verdicts, evidence, a timeline, faults and figures. The page opens from a file and loads
 * nothing. Only the timeline needs the page's script. Texts from clients pass through html.ts, and the data of the
 * timeline is compressed base64, which cannot contain markup.
 */
import { gzipSync } from "node:zlib";
import { scenarioNamed } from "../../scenarios/catalog/index.ts";
import { allChecks } from "../../scenarios/check/all.ts";
import type { CheckResult, Violation } from "../../scenarios/check/verdict.ts";
import type { WatchOpenEvent } from "../../scenarios/history/history.ts";
import { operationText, returnText, watchText } from "../../scenarios/history/operation-text.ts";
import { faultTable, isFaultName } from "../../scenarios/plan/faults.ts";
import type { RunResult } from "../../scenarios/run.ts";
import { repeatLine } from "../explain/repeat-line.ts";
import { figuresOf, longestWriteGap } from "../explain/summary.ts";
import { type OperationPair, pairOperations, type Timeline, timelineOf } from "../explain/timeline.ts";
import { faultRows, findingOf, worstFirst } from "../explain/verdict.ts";
import { countText, durationText, escapeHtml, htmlTable, secondsText } from "../html.ts";
import { script } from "./script.ts";
import { style } from "./style.ts";

/** Rows that a table shows. The page says how many it leaves out. */
const violationsShownMax = 50;
const evidenceShownMax = 40;
const faultsShownMax = 300;

/** @returns a complete HTML document that refers to no other file or host */
export function pageOf(run: RunResult): string {
  const pairs = pairOperations(run.history);
  const timeline = timelineOf(run.history, run.checks);
  return [
    "<!doctype html>",
    '<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">',
    `<title>${escapeHtml(`${run.verdict}: ${run.scenario} seed ${run.seed}`)}</title>`,
    `<style>${style}</style></head><body><main>`,
    headOf(run),
    storySection(run),
    verdictSection(run.checks),
    evidenceSection(run, pairs),
    timeSection(timeline),
    faultSection(run),
    operationSection(pairs),
    planSection(run),
    "<footer>Written by Faultline. This page loads nothing from other files or hosts.</footer>",
    '</main><div id="tip"></div>',
    `<script type="application/octet-stream" id="lanes-data">${packed(timeline)}</script>`,
    `<script>${script}</script>`,
    "</body></html>",
    "",
  ].join("\n");
}

const packed = (timeline: Timeline): string => gzipSync(JSON.stringify(timeline), { level: 6 }).toString("base64");

function headOf(run: RunResult): string {
  const gap = run.world === "real" ? longestWriteGap(run.history) : undefined;
  const facts: [string, string | undefined][] = [
    ["seed", String(run.seed)],
    ["world", run.world === "sim" ? "simulated" : "real processes"],
    ["target", run.target],
    ["members", String(run.plan.members.length)],
    ["operations", countText(run.operations)],
    ["simulated time", run.simulatedMs === undefined ? undefined : durationText(run.simulatedMs)],
    ["events", run.events === undefined ? undefined : countText(run.events)],
    ["took", durationText(run.wallMs)],
    ["digest", run.digest],
    [
      "longest time without an acknowledged write",
      run.unavailableMs === undefined
        ? undefined
        : `${durationText(run.unavailableMs)}${gap === undefined ? "" : ` (from ${durationText(gap.fromMs)})`}`,
    ],
  ];
  const why = scenarioNamed(run.scenario)?.why;
  const finding = findingOf(run);
  return [
    `<div class="head"><h1>${escapeHtml(run.scenario)}</h1><span class="badge ${run.verdict}">${run.verdict}</span></div>`,
    why === undefined ? "" : `<p class="quiet">${escapeHtml(why)}</p>`,
    finding === undefined ? "" : `<p class="finding"><b>A finding about the target:</b> ${escapeHtml(finding)}.</p>`,
    '<dl class="facts">',
    ...facts.map(([name, value]) =>
      value === undefined ? "" : `<div><dt>${name}</dt><dd>${escapeHtml(value)}</dd></div>`,
    ),
    "</dl>",
    '<div class="repeat">',
    ...commandsOf(run).map(
      ([purpose, command]) => `<div><span class="quiet">${purpose}:</span> <code>${escapeHtml(command)}</code></div>`,
    ),
    "</div>",
  ].join("\n");
}

/** What the reader can run next. `plan.json` is in the directory of the page. */
function commandsOf(run: RunResult): readonly (readonly [purpose: string, command: string])[] {
  const again = ["run it again", repeatLine(run)] as const;
  // The plans of programs and runbooks do not contain their calls.
  if (run.story !== undefined || run.repeat?.startsWith("faultline runbook ") === true) return [again];
  if (run.world === "real") {
    const network = run.network === undefined ? "" : ` --network ${run.network}`;
    const command = `faultline drill --plan plan.json --target ${run.target}${network}`;
    return [again, ["run the same plan, in the directory of this page", command]];
  }
  if (run.verdict !== "violated") return [again];
  return [again, ["find a smaller plan that fails, in the directory of this page", "faultline shrink plan.json"]];
}

/** The steps that lead to the failure of a program. */
function storySection({ story }: RunResult): string {
  if (story === undefined) return "";
  const columns = [{ title: "at", look: "number" }, { title: "step", look: "name" }, { title: "event" }] as const;
  const rows = story.map(({ atMs, kind, text, call, watch }) => {
    const id = call ?? watch;
    const step = id === undefined ? `<b>${escapeHtml(kind)}</b>` : linkTo(`${kind}-${id}`, `${kind} ${id}`);
    return [
      secondsText(atMs ?? 0),
      step,
      `<span${kind === "error" ? ' class="word violated"' : ""}>${escapeHtml(text)}</span>`,
    ];
  });
  const note = "These are all faults of the run, and the operations that most likely explain the failure.";
  return `<h2 id="story">What happened</h2>\n${htmlTable(columns, rows)}\n<p class="quiet">${note}</p>`;
}

// ---- verdicts ---------------------------------------------------------------------------------------------------

const verdictMarks = { holds: "✓", violated: "✗", unknown: "?" } as const;

function verdictSection(checks: readonly CheckResult[]): string {
  const title = '<h2 id="verdicts">Verdicts</h2>';
  if (checks.length === 0) return `${title}<p>The plan names no checks, so this run proves nothing.</p>`;
  const columns = [
    { title: "verdict" },
    { title: "check", look: "name" },
    { title: "checked", look: "number" },
    { title: "result" },
  ] as const;
  const rows = worstFirst(checks).map(({ name, verdict, judged, detail }) => [
    `<span class="word ${verdict}">${verdictMarks[verdict]} ${verdict}</span>`,
    escapeHtml(name),
    countText(judged),
    escapeHtml(detail),
  ]);
  return [title, htmlTable(columns, rows), ...notesOf(checks).map((note) => `<p class="quiet">${note}</p>`)].join("\n");
}

/** What a reader of the table may otherwise misunderstand. */
function notesOf(checks: readonly CheckResult[]): string[] {
  const notes: string[] = [];
  if (checks.length === 1 && checks[0]?.verdict === "violated") {
    notes.push("The run ended at this violation, so no other check ran. The timeline ends there too.");
  }
  if (checks.some(({ verdict }) => verdict === "unknown")) {
    notes.push("Unknown means that the check could not decide. It counts as a failure.");
  }
  if (checks.some(({ verdict, judged }) => verdict === "holds" && judged === 0)) {
    notes.push("A check that had nothing to check (0) holds, but proves nothing.");
  }
  return notes;
}

// ---- evidence ---------------------------------------------------------------------------------------------------

function evidenceSection(run: RunResult, pairs: readonly OperationPair[]): string {
  const failed = worstFirst(run.checks).filter(({ violations }) => violations.length > 0);
  if (failed.length === 0) return "";
  const meanings = new Map(allChecks().map(({ name, meaning }) => [name, meaning]));
  const pairOfId = new Map(pairs.map((pair) => [pair.call.id, pair]));
  const watchOfId = new Map(
    run.history
      .filter((event): event is WatchOpenEvent => event.type === "watchOpen")
      .map((event) => [event.watch, event] as const),
  );
  return [
    '<h2 id="evidence">Evidence</h2>',
    ...failed.flatMap((check) => {
      const meaning = meanings.get(check.name);
      const left = check.violations.length - violationsShownMax;
      return [
        meaning === undefined ? "" : `<p>The check <b>${check.name}</b> requires: ${escapeHtml(meaning)}</p>`,
        ...check.violations
          .slice(0, violationsShownMax)
          .map((violation) => violationBlock(check, violation, { pairOfId, watchOfId })),
        left > 0
          ? `<p class="quiet">${countText(left)} more violations of ${escapeHtml(check.name)} are in verdict.json.</p>`
          : "",
      ];
    }),
  ].join("\n");
}

interface Recorded {
  readonly pairOfId: ReadonlyMap<number, OperationPair>;
  readonly watchOfId: ReadonlyMap<number, WatchOpenEvent>;
}

const evidenceColumns = [
  { title: "evidence", look: "name" },
  { title: "client", look: "name" },
  { title: "member", look: "name" },
  { title: "called", look: "number" },
  { title: "returned", look: "number" },
  { title: "request", look: "mono" },
  { title: "answer", look: "mono" },
] as const;

function violationBlock(check: CheckResult, violation: Violation, { pairOfId, watchOfId }: Recorded): string {
  const calls = violation.calls.flatMap((id) => pairOfId.get(id) ?? []).sort((a, b) => a.call.atMs - b.call.atMs);
  const watches = violation.watches.flatMap((id) => watchOfId.get(id) ?? []);
  const rows = [
    ...calls
      .slice(0, evidenceShownMax)
      .map(({ call, returned }) => [
        linkTo(`call-${call.id}`, `call ${call.id}`),
        escapeHtml(call.caller ?? `client ${call.client}`),
        escapeHtml(call.member),
        secondsText(call.atMs),
        returned === undefined ? "–" : secondsText(returned.atMs),
        escapeHtml(operationText(call.operation)),
        escapeHtml(returnText(returned)),
      ]),
    ...watches
      .slice(0, evidenceShownMax)
      .map((open) => [
        linkTo(`watch-${open.watch}`, `watch ${open.watch}`),
        escapeHtml(open.caller ?? `client ${open.client}`),
        escapeHtml(open.member),
        secondsText(open.atMs),
        "",
        escapeHtml(watchText(open)),
        "",
      ]),
  ];
  const left = Math.max(0, calls.length - evidenceShownMax) + Math.max(0, watches.length - evidenceShownMax);
  const ids = calls.slice(0, evidenceShownMax).map(({ call }) => call.id);
  return [
    `<div class="violation ${check.verdict}"><div><span class="rule">${escapeHtml(violation.rule)}</span> <span class="quiet">in ${escapeHtml(check.name)}</span></div>`,
    violation.text.includes("\n") ? `<pre>${escapeHtml(violation.text)}</pre>` : `<p>${escapeHtml(violation.text)}</p>`,
    rows.length === 0 ? "" : htmlTable(evidenceColumns, rows),
    ids.length > 1 ? `<p>${linkTo(`calls-${ids.join(",")}`, "Show these calls on the timeline")}</p>` : "",
    left > 0 ? `<p class="quiet">${left} more calls and watches are in verdict.json.</p>` : "",
    "</div>",
  ].join("\n");
}

/** A link to the timeline; page/links.ts follows it. */
const linkTo = (hash: string, text: string): string => `<a href="#${hash}" data-follow>${text}</a>`;

// ---- timeline ---------------------------------------------------------------------------------------------------

/** Colours of the timeline, as named in the style sheet. */
const legend: readonly (readonly [string, string])[] = [
  ["ok", "accepted"],
  ["refused", "refused, no effect"],
  ["unknown", "unknown outcome"],
  ["open", "no answer"],
  ["leader", "leader"],
  ["follower", "follower"],
  ["candidate", "candidate"],
  ["paused", "paused"],
  ["down", "down"],
  ["unseen", "state not known"],
  ["evidence", "evidence of a violation"],
  ["reply", "watch events"],
  ["fault", "fault"],
];

function timeSection(timeline: Timeline): string {
  return [
    '<h2 id="time">Timeline</h2>',
    '<div class="tools"><button id="zoom-in" type="button">Zoom in</button><button id="zoom-out" type="button">Zoom out</button><button id="zoom-all" type="button">Whole run</button>',
    '<input id="search" type="search" placeholder="find a key, value or call id" aria-label="find a key, value or call id"><span id="search-count" class="quiet"></span>',
    '<label><input id="only-evidence" type="checkbox"> only rows with evidence</label>',
    '<span class="hint">drag to move, Ctrl + wheel or double-click to zoom, drag over the top strip to choose a time</span></div>',
    `<div class="legend">${legend.map(([name, text]) => `<span><i style="background:var(--${name})"></i>${text}</span>`).join("")}</div>`,
    '<div class="frame"><div class="top"><canvas id="overview" height="44"></canvas><canvas id="axis" height="26"></canvas></div><canvas id="lanes" height="300" tabindex="0" aria-label="members, clients and watches over time"></canvas></div>',
    '<div id="picked"></div>',
    timeline.omitted > 0
      ? `<p class="quiet">The timeline leaves out ${countText(timeline.omitted)} accepted calls, evenly over the run. history.jsonl has all calls.</p>`
      : "",
    "<noscript><p>The timeline needs a browser with scripts. The rest of the page does not.</p></noscript>",
  ].join("\n");
}

// ---- tables -----------------------------------------------------------------------------------------------------

function faultSection(run: RunResult): string {
  const faults = faultRows(run.history);
  if (faults.length === 0) return '<h2 id="faults">Faults</h2><p>The plan has no faults.</p>';
  const skipped = faults.filter(({ result }) => result === "skipped").length;
  const columns = [
    { title: "at", look: "number" },
    { title: "fault", look: "name" },
    { title: "members", look: "name" },
    { title: "result", look: "name" },
    { title: "detail" },
  ] as const;
  /** Faults explained so far: only the first of each kind has its meaning beside it. */
  const explained = new Set<string>();
  const rows = faults.slice(0, faultsShownMax).map(({ atMs, fault, member, result, detail }) => {
    const meaning = isFaultName(fault) && !explained.has(fault) ? faultTable[fault].meaning : undefined;
    explained.add(fault);
    return [
      secondsText(atMs ?? 0),
      escapeHtml(fault),
      escapeHtml(member.replaceAll(",", ", ")),
      result,
      `${escapeHtml(detail)}${meaning === undefined ? "" : ` <span class="quiet">${escapeHtml(meaning)}</span>`}`,
    ];
  });
  return [
    `<h2 id="faults">Faults</h2><p>${countText(faults.length - skipped)} done, ${countText(skipped)} skipped.</p>`,
    htmlTable(columns, rows),
    faults.length > faultsShownMax
      ? `<p class="quiet">${countText(faults.length - faultsShownMax)} more are in history.jsonl.</p>`
      : "",
  ].join("\n");
}

function operationSection(pairs: readonly OperationPair[]): string {
  const time = (ms: number | undefined) =>
    ms === undefined ? "–" : ms < 10 ? `${ms.toFixed(1)} ms` : durationText(ms);
  const numbers = ["accepted", "refused", "unknown", "p50", "p99", "longest"];
  const columns = [{ title: "operation" }, ...numbers.map((title) => ({ title, look: "number" }) as const)];
  const rows = figuresOf(pairs).map(({ op, ok, failed, unknown, p50Ms, p99Ms, maxMs }) => [
    op,
    ...[ok, failed, unknown].map(countText),
    ...[p50Ms, p99Ms, maxMs].map(time),
  ]);
  return `<h2 id="operations">Operations</h2>\n${htmlTable(columns, rows)}`;
}

function planSection(run: RunResult): string {
  const { clients, watches, ...rest } = run.plan;
  const shown = {
    ...rest,
    clients: `${clients.length} clients, in plan.json`,
    watches: `${watches.length} watches, in plan.json`,
  };
  return `<details><summary>Plan</summary><pre>${escapeHtml(JSON.stringify(shown, undefined, 2))}</pre></details>`;
}
