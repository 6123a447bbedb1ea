/*
 * Adds the effect of the faults to the story of a run with services: the messages around them, and the messages and log
 * lines that the run without faults lacks.
 */

import type { HistoryEvent } from "../../../history/history.ts";
import { reportsError } from "../../../history/logs/end-reason.ts";
import { logLineOf } from "../../../history/logs/lines.ts";
import { quoted } from "../../../history/message-text.ts";
import type { TraceEvent } from "../../../history/trace.ts";
import { faultTable, isFaultName } from "../../../plan/faults/faults.ts";
import type { StoryStep } from "../../../verdict/run-result.ts";
import { isRuled } from "../run/complaints.ts";
import { type Comparison, compare } from "./comparison.ts";
import { loadMsOf, type Output, outputsOf, type RecordedRun } from "./outputs.ts";
import { delayMs, type Exchange, ranked } from "./ranking.ts";

/** The number of exchanges that become steps, that the diagram draws, and that the page lists. */
const exchangesMax = { told: 12, drawn: 18, listed: 200 };
/** Many messages leave room for only so many changes of files, unless a fault has hit a disk. */
const fileStepsMin = 2;
const replyLengthMax = 60;

interface FailedRun extends RecordedRun {
  readonly story: readonly StoryStep[];
  /** The services that its violations name. */
  readonly culprits?: readonly string[];
}

/**
 * Returns the story with those steps, and the trace for the page. That has all log lines, but only the chosen messages.
 * The events that the diagram leaves out are routine.
 *
 * @param baseline the run of the same plan without faults. For a run that has none, it is the run itself
 */
export function effectOf(
  run: FailedRun,
  baseline: RecordedRun,
): { readonly story: StoryStep[]; readonly trace: TraceEvent[] } {
  const { history, requestsMs = [] } = run;
  const faults = history.filter((event) => event.type === "fault").filter(({ result }) => result === "done");
  const told = new Set(
    history.flatMap((event) => (event.type === "program" && event.kind === "output" ? event.text : [])),
  );
  // The story of a suite ends with its failed run.
  const endMs = requestsMs.length > 0 ? (run.story.at(-1)?.atMs ?? Infinity) : Infinity;
  const outputs = withoutBanners(outputsOf(run), run).filter(
    ({ event, atMs }) => atMs <= endMs && !told.has(event.text) && !isRuled(event.text),
  );
  const comparison = compare(outputs, baseline, faults[0]?.atMs ?? Infinity);
  const calls = run.story.flatMap(({ call }) => call ?? []);
  const evidenceMs = history.flatMap((event) =>
    event.type === "return" && calls.includes(event.id) ? event.atMs : [],
  );
  const exchanges = ranked(outputs, comparison, { faults, evidenceMs, requestsMs, loadMs: loadMsOf(run) }).slice(
    0,
    exchangesMax.listed,
  );
  const hitsDisk = faults.some(
    ({ fault, powerLoss }) => powerLoss || (isFaultName(fault) && faultTable[fault].repair === "mendDisk"),
  );
  const ofFiles = run.story.filter(({ kind }) => kind === "step");
  const dropped = hitsDisk || exchanges.length < exchangesMax.told ? [] : ofFiles.slice(0, -fileStepsMin);
  const story = run.story.filter((step) => step.kind !== "send" && !dropped.includes(step));
  return {
    story: withExchanges({ story, history }, exchanges.slice(0, exchangesMax.told), comparison),
    trace: traceWith(run.trace, exchanges, comparison),
  };
}

/** If a run ends before its drivers, the other services show only their errors from the time before `first_`. */
function withoutBanners(outputs: readonly Output[], run: FailedRun): readonly Output[] {
  const { history, culprits = [] } = run;
  if (loadMsOf(run) > 0) return outputs;
  const firstMs =
    history.filter((event) => event.type === "program").find(({ kind }) => kind === "started")?.atMs ?? Infinity;
  return outputs.filter(
    ({ atMs, event: { isLog, lane, text } }) =>
      !isLog || atMs >= firstMs || culprits.includes(lane) || reportsError(logLineOf(text)),
  );
}

const partsOf = ({ first, reply }: Exchange): Output[] => (reply === undefined ? [first] : [first, reply]);

function traceWith(trace: readonly TraceEvent[], exchanges: readonly Exchange[], { extras }: Comparison): TraceEvent[] {
  const chosen = new Map(
    exchanges.flatMap((exchange, rank) =>
      partsOf(exchange).map((output) => [output.event.message ?? output.event, { output, rank, ...exchange }] as const),
    ),
  );
  return trace.flatMap((event): TraceEvent | [] => {
    const found = chosen.get(event.message ?? event);
    if (found === undefined) return event.isLog ? { ...event, isRoutine: true } : [];
    const { output, rank, count } = found;
    const { isRoutine: _before, ...rest } = event;
    return {
      ...rest,
      label: `${quoted(output.words)}${count > 1 ? ` (${count} times)` : ""}`,
      ...(output.event.kind === "send" && { kind: "lose" }),
      ...(extras.has(output) && { isExtra: true }),
      ...(rank >= exchangesMax.drawn && { isRoutine: true }),
    };
  });
}

/** A reply shares the step of its request, unless something happens between them. */
function withExchanges(
  { story, history }: { readonly story: readonly StoryStep[]; readonly history: readonly HistoryEvent[] },
  exchanges: readonly Exchange[],
  comparison: Comparison,
): StoryStep[] {
  const parts = exchanges
    .flatMap((exchange) => partsOf(exchange).map((output) => ({ output, ...exchange })))
    .sort((a, b) => a.output.event.position - b.output.event.position);
  const [leading, following]: [StoryStep[], StoryStep[]] = [[], []];
  let joined: Output | undefined;
  for (const [at, { output, reply, count }] of parts.entries()) {
    if (output === joined) continue;
    const { historyLength = 0 } = output.event;
    const isNext = parts[at + 1]?.output === reply && reply?.event.historyLength === historyLength;
    joined = isNext && reply.event.kind === "receive" && reply.atMs - output.atMs < delayMs ? reply : undefined;
    // Many steps have the same time. An arrival causes the others, unless the history has an event before it.
    const last = history[historyLength - 1];
    const follows = last !== undefined && last.type !== "meta" && last.atMs === output.atMs;
    (follows ? following : leading).push(stepOf({ first: output, reply: joined, count }, comparison));
  }
  return [...leading, ...story, ...following].sort((a, b) => (a.atMs ?? 0) - (b.atMs ?? 0));
}

const timeText = (atMs: number): string => `${(Math.floor(atMs) / 1_000).toFixed(3)} s`;

function stepOf(exchange: Exchange, { extras, routine }: Comparison): StoryStep {
  const { first, reply, count } = exchange;
  const { event, atMs, sentMs, request, values } = first;
  const { lane, to, message, position } = event;
  const original = request === undefined && count === 1 ? extras.get(first)?.original : undefined;
  const remarks = [
    event.kind === "send" && "it never arrives",
    atMs - sentMs > delayMs && `sent at ${timeText(sentMs)}`,
    original && `${original.values.join() === values.join() ? "again, as" : "like that"} at ${timeText(original.atMs)}`,
    count > 1 && `${count} times`,
  ].filter(Boolean);
  const act = to === undefined ? "logs" : `${request === undefined || routine.has(request) ? "to" : "answers"} ${to}`;
  return {
    atMs,
    actor: lane,
    ...(message === undefined ? { kind: "log", logLine: position } : { kind: "send", message }),
    text: `${lane} ${act}: ${quoted(first.words)}${reply ? ` → ${quoted(reply.words, replyLengthMax)}` : ""}${remarks.length > 0 ? ` (${remarks.join("; ")})` : ""}`,
    ...(partsOf(exchange).some((it) => extras.has(it)) && { isExtra: true }),
  };
}
