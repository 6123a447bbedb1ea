/*
 * Shows the chosen messages of a user's nodes: a few as steps, and more as arrows of the diagram.
 */

import { firstWords } from "../../../core/text.ts";
import { isOpaque, quoted } from "../../../scenarios/history/message-text.ts";
import type { TraceEvent } from "../../../scenarios/history/trace.ts";
import type { StoryStep } from "../../../scenarios/verdict/run-result.ts";
import { secondsText } from "../../host/html.ts";
import { type Chosen, chosenMessagesOf, type Failure } from "./choice.ts";
import { hasArrived, instantMs, msOf } from "./deliveries.ts";

const drawnMax = 14;
const toldMax = 6;
/** With more steps, a failure would not fit one screen. */
const stepsMax = 18;
const labelLengthMax = 100;

/** Returns the steps with the most telling messages. The copies of one message to several nodes share a step. */
export function withMessageSteps(failure: Failure): readonly StoryStep[] {
  const steps = [...failure.steps];
  const faults = steps.filter(({ kind }) => kind === "fault");
  // The fault of a single message quotes it. A message without text only tells something by its fate.
  const untold = chosenMessagesOf(failure, drawnMax).filter(({ from, to, text, fate }) =>
    fate === "arrives" ? !isOpaque(text) : !faults.some((it) => it.text.includes(`${text} from ${from} to ${to}`)),
  );
  const told = toldOf(groupsOf(untold), Math.min(toldMax, stepsMax - steps.length))
    .map((group) => ({ group, first: group.reduce((a, b) => (a.event.position < b.event.position ? a : b)) }))
    .sort((a, b) => a.first.event.position - b.first.event.position);
  for (const { first, group } of told) {
    const { event, from } = first;
    const to = group
      .map((it) => it.to)
      .sort()
      .join(", ");
    const atMs = msOf(event);
    // An arrival comes before the step that it causes, and before a fault that it triggers.
    const precedesFault = failure.history
      ?.slice(event.historyLength ?? Infinity)
      .some((it) => it.type === "fault" && it.atMs === atMs);
    const follows = ({ kind, actor }: StoryStep) => (kind === "fault" ? precedesFault : actor === first.to);
    const next = steps.findIndex((it) => (it.atMs ?? -1) > atMs || (it.atMs === atMs && follows(it)));
    const at = next < 0 ? steps.length : next;
    const beliefs = steps[at - 1]?.beliefs;
    steps.splice(at, 0, {
      kind: hasArrived(first) ? "arrive" : "send",
      atMs,
      text: `${hasArrived(first) ? `from ${from} at` : `${from} to`} ${to}: ${labelOf(first)}${remarksOf(first)}`,
      ...(event.message !== undefined && { message: event.message }),
      ...(beliefs !== undefined && { beliefs }),
    });
  }
  return steps;
}

/** Takes the first groups that fit. A question needs room for an answer too. */
function toldOf(groups: readonly Chosen[][], countMax: number): Chosen[][] {
  let told = new Set<Chosen[]>();
  for (const group of groups) {
    const answers = groups.find((other) => other.some((it) => group.some(({ answer }) => answer?.event === it.event)));
    const more = new Set([...told, group, answers ?? group]);
    if (more.size <= countMax) told = more;
  }
  return [...told];
}

/** One node has sent the messages of a group at one instant, without receiving one in between. They also end at one instant. */
function groupsOf(messages: readonly Chosen[]): Chosen[][] {
  const groups: Chosen[][] = [];
  for (const message of messages) {
    const isEqual = (other: Chosen): boolean =>
      other.text === message.text &&
      remarksOf(other) === remarksOf(message) &&
      other.from === message.from &&
      other.to !== message.to &&
      other.cause === message.cause &&
      [msOf(other.sent) - msOf(message.sent), msOf(other.event) - msOf(message.event)].every(
        (ms) => Math.abs(ms) < instantMs,
      );
    const group = groups.find((it) => it.every(isEqual));
    if (group === undefined) groups.push([message]);
    else group.push(message);
  }
  return groups;
}

function remarksOf({ fate, sent, count }: Chosen): string {
  const since = `sent at ${secondsText(msOf(sent))}`;
  const texts = { arrives: "", late: since, again: `again, ${since}`, lost: "lost", open: "still in flight" };
  const remarks = [texts[fate], count > 1 && `and ${count - 1} like it`].filter(Boolean);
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
    const remarks = [fate === "again" && "(again)", count > 1 && `+${count - 1} like it`];
    shown.set(event, {
      ...rest,
      text: event.text + remarksOf(chosen),
      label: [labelOf(chosen), ...remarks].filter(Boolean).join(" "),
      ...(fate === "lost" && { kind: "lose" }),
    });
  }
  return (failure.trace ?? []).flatMap((event) => (event.isOfUser ? (shown.get(event) ?? []) : event));
}

/**
 * Leaves out the punctuation of JSON and of JavaScript, the ends of ids, and a field that repeats the sender.
 * `{"type":"vote","from":"n1","term":2}` is `vote term:2`.
 */
function labelOf({ text, values, from }: Chosen): string {
  const plain = text
    .replace(/\b([\da-f]{4})[\da-f]{4}(?:-[\da-f]{4}){3}-[\da-f]{12}\b/gi, "$1…")
    .replace(/(?<=^|\| )[[{].*[\]}]$|(?<=\| )[[{].*[\]}](?= \|)|^[[{].*…$/, (data) => withoutPunctuation(data, from));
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

function withoutPunctuation(data: string, sender: string): string {
  const short = data.replace(token, (it) => {
    if (it.startsWith(",")) return " ";
    return /^["']/.test(it) && plainWord.test(it.slice(1, -1)) ? it.slice(1, -1) : it.trim();
  });
  const fields = /^\{(.+)\}$/.exec(short)?.[1] ?? short;
  // Only the type and the sender of the message itself count, and not those of a part.
  const ofSender = new RegExp(`^([^[{"']*? )?(?:from|sender|src):${RegExp.escape(sender)}(?: |$)`);
  const typed = fields.replace(/^([^[{"']*? )?(?:type|kind|tag):([\w$.-]+)(?: |$)/, "$2 $1").trim();
  return typed.replace(ofSender, "$1").trim() || typed;
}
