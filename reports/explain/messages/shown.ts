/*
 * Shows the chosen messages of a user's nodes: a few as steps, and more as arrows of the diagram.
 */

import { quoted } from "../../../scenarios/history/message-text.ts";
import type { TraceEvent } from "../../../scenarios/history/trace.ts";
import type { StoryStep } from "../../../scenarios/verdict/run-result.ts";
import { secondsText } from "../../host/html.ts";
import { type Chosen, chosenMessagesOf, type Failure } from "./choice.ts";
import { msOf } from "./deliveries.ts";

const drawnMax = 14;
const toldMax = 6;
/** With more steps, a failure would not fit one screen. */
const stepsMax = 18;
const labelLengthMax = 100;

/** Returns the steps with the most telling messages. Equal messages to several nodes share a step. */
export function withMessageSteps(failure: Failure): readonly StoryStep[] {
  const steps = [...failure.steps];
  const faults = steps.filter(({ kind }) => kind === "fault");
  // The fault of a single message quotes it.
  const untold = chosenMessagesOf(failure, drawnMax).filter(
    ({ from, to, text, fate }) =>
      fate === "arrives" || !faults.some((it) => it.text.includes(`${text} from ${from} to ${to}`)),
  );
  const groups = Map.groupBy(untold, (it) => [it.from, msOf(it.sent), it.text, remarksOf(it)].join(" "));
  const told = [...groups.values()]
    .slice(0, Math.max(0, Math.min(toldMax, stepsMax - steps.length)))
    .map((group) => group.toSorted((a, b) => a.event.position - b.event.position))
    .flatMap(([first, ...others]) => (first ? { first, receivers: [first, ...others].map(({ to }) => to) } : []))
    .sort((a, b) => a.first.event.position - b.first.event.position);
  for (const { first, receivers } of told) {
    const { from, text, event } = first;
    const atMs = msOf(event);
    // An arrival comes before the step that it causes.
    const next = steps.findIndex((it) => (it.atMs ?? -1) > atMs || (it.atMs === atMs && it.actor === first.to));
    const at = next < 0 ? steps.length : next;
    const beliefs = steps[at - 1]?.beliefs;
    steps.splice(at, 0, {
      kind: "send",
      atMs,
      text: `${from} to ${[...new Set(receivers)].sort().join(", ")}: ${labelOf(text)}${remarksOf(first)}`,
      ...(event.message !== undefined && { message: event.message }),
      ...(beliefs !== undefined && { beliefs }),
    });
  }
  return steps;
}

function remarksOf({ fate, sent, count }: Chosen): string {
  const since = `sent at ${secondsText(msOf(sent))}`;
  const texts = { arrives: "", late: since, again: `again, ${since}`, lost: "lost", open: "still in flight" };
  const remarks = [texts[fate], count > 1 && `×${count}`].filter(Boolean);
  return remarks.length === 0 ? "" : ` (${remarks.join(", ")})`;
}

/** Returns the trace with only the chosen messages, which have labels and are no routine. */
export function traceWithChosen(failure: Failure): readonly TraceEvent[] {
  const steps = failure.steps.filter(({ message }) => message === undefined);
  const shown = new Map<TraceEvent, TraceEvent>();
  for (const chosen of chosenMessagesOf({ ...failure, steps }, drawnMax)) {
    const { sent, event, fate, text, count } = chosen;
    const { isRoutine: _before, ...rest } = event;
    shown.set(sent, shown.get(sent) ?? sent);
    // The arrow shows the other fates.
    const remarks = [fate === "again" && "(again)", count > 1 && `×${count}`];
    shown.set(event, {
      ...rest,
      text: event.text + remarksOf(chosen),
      label: [labelOf(text), ...remarks].filter(Boolean).join(" "),
      ...(fate === "lost" && { kind: "lose" }),
    });
  }
  return (failure.trace ?? []).flatMap((event) => (event.isOfUser ? (shown.get(event) ?? []) : event));
}

/** Leaves out the punctuation of JSON and of JavaScript, and the ends of ids. `{"type":"vote","term":2}` is `vote term:2`. */
function labelOf(text: string): string {
  const plain = text
    .replace(/\b([\da-f]{4})[\da-f]{4}(?:-[\da-f]{4}){3}-[\da-f]{12}\b/gi, "$1…")
    .replace(/(?<=^|\| )[[{].*[\]}]$|(?<=\| )[[{].*[\]}](?= \|)|^[[{].*…$/, withoutPunctuation);
  return quoted(plain, labelLengthMax);
}

const token = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|[{[:,] ?| [}\]]/g;
/** Without its quotation marks, no reader takes it for a number or a constant. */
const plainWord = /^(?!(?:true|false|null|undefined)$)(?:[a-z_$][\w$.…-]*|\w+…)$/i;

function withoutPunctuation(data: string): string {
  const short = data.replace(token, (it) => {
    if (it.startsWith(",")) return " ";
    return /^["']/.test(it) && plainWord.test(it.slice(1, -1)) ? it.slice(1, -1) : it.trim();
  });
  const fields = /^\{(.+)\}$/.exec(short)?.[1] ?? short;
  // Only the type of the message itself leads, and not that of a part.
  return fields.replace(/^([^[{"']*? )?(?:type|kind|tag):([\w$.-]+)(?: |$)/, "$2 $1").trim();
}
