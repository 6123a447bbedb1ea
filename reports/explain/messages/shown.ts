/*
 * Shows the chosen messages of a user's nodes: a few as steps, and more as arrows of the diagram.
 */

import { firstWords } from "../../../core/text.ts";
import { isOpaque, quoted } from "../../../scenarios/history/message-text.ts";
import type { TraceEvent } from "../../../scenarios/history/trace.ts";
import type { StoryStep } from "../../../scenarios/verdict/run-result.ts";
import { secondsText } from "../../host/html.ts";
import { type Chosen, chosenMessagesOf, type Failure } from "./choice.ts";
import { msOf } from "./deliveries.ts";

const drawnMax = 14;
const toldMax = 6;
/** With more steps, a failure would not fit one screen. */
const stepsMax = 18;
const momentMs = 20;
const labelLengthMax = 100;

/** Returns the steps with the most telling messages. Equal messages of a moment share a step. */
export function withMessageSteps(failure: Failure): readonly StoryStep[] {
  const steps = [...failure.steps];
  const faults = steps.filter(({ kind }) => kind === "fault");
  // The fault of a single message quotes it. A message without text only tells something by its fate.
  const untold = chosenMessagesOf(failure, drawnMax).filter(({ from, to, text, fate }) =>
    fate === "arrives" ? !isOpaque(text) : !faults.some((it) => it.text.includes(`${text} from ${from} to ${to}`)),
  );
  const told = groupsOf(untold)
    .slice(0, Math.max(0, Math.min(toldMax, stepsMax - steps.length)))
    .map((group) => ({ group, first: group.reduce((a, b) => (a.event.position < b.event.position ? a : b)) }))
    .sort((a, b) => a.first.event.position - b.first.event.position);
  for (const { first, group } of told) {
    const { event } = first;
    const nodesAt = (end: "from" | "to"): string => [...new Set(group.map((it) => it[end]))].sort().join(", ");
    const atMs = msOf(event);
    // An arrival comes before the step that it causes.
    const next = steps.findIndex((it) => (it.atMs ?? -1) > atMs || (it.atMs === atMs && it.actor === first.to));
    const at = next < 0 ? steps.length : next;
    const beliefs = steps[at - 1]?.beliefs;
    steps.splice(at, 0, {
      kind: "send",
      atMs,
      text: `${nodesAt("from")} to ${nodesAt("to")}: ${labelOf(first)}${remarksOf(first)}`,
      ...(event.message !== undefined && { message: event.message }),
      ...(beliefs !== undefined && { beliefs }),
    });
  }
  return steps;
}

/** The messages of a group have one sender, or one receiver. */
function groupsOf(messages: readonly Chosen[]): Chosen[][] {
  const groups: Chosen[][] = [];
  for (const message of messages) {
    const isEqual = (other: Chosen): boolean =>
      other.text === message.text &&
      remarksOf(other) === remarksOf(message) &&
      (other.from === message.from) !== (other.to === message.to) &&
      Math.abs(msOf(other.event) - msOf(message.event)) <= momentMs;
    const group = groups.find((it) => it.every(isEqual));
    if (group === undefined) groups.push([message]);
    else group.push(message);
  }
  return groups;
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
    const { sent, event, fate, count } = chosen;
    const { isRoutine: _before, ...rest } = event;
    shown.set(sent, shown.get(sent) ?? sent);
    // The arrow shows the other fates.
    const remarks = [fate === "again" && "(again)", count > 1 && `×${count}`];
    shown.set(event, {
      ...rest,
      text: event.text + remarksOf(chosen),
      label: [labelOf(chosen), ...remarks].filter(Boolean).join(" "),
      ...(fate === "lost" && { kind: "lose" }),
    });
  }
  return (failure.trace ?? []).flatMap((event) => (event.isOfUser ? (shown.get(event) ?? []) : event));
}

/** Leaves out the punctuation of JSON and of JavaScript, and the ends of ids. `{"type":"vote","term":2}` is `vote term:2`. */
function labelOf({ text, values }: Chosen): string {
  const plain = text
    .replace(/\b([\da-f]{4})[\da-f]{4}(?:-[\da-f]{4}){3}-[\da-f]{12}\b/gi, "$1…")
    .replace(/(?<=^|\| )[[{].*[\]}]$|(?<=\| )[[{].*[\]}](?= \|)|^[[{].*…$/, withoutPunctuation);
  const label = quoted(plain, labelLengthMax);
  // A long label keeps the field with a value of the failure, in place of its end.
  const value = values.find((it) => plain.includes(it) && !label.includes(it));
  if (value === undefined) return label;
  const field = plain.slice(plain.lastIndexOf(" ", plain.indexOf(value)) + 1);
  return `${firstWords(plain, labelLengthMax * 0.6)} … ${firstWords(field, labelLengthMax * 0.35)} …`;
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
