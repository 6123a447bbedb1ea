/*
 * Selects the program's own events for the explanation of its failure.
 */

import { firstWords } from "../../../core/text.ts";
import type { HistoryEvent, ProgramEvent } from "../../../scenarios/history/history.ts";
import { programCaller } from "../../../scenarios/targets/client/program-failure.ts";
import type { StoryStep } from "../../../scenarios/verdict/run-result.ts";

const textLengthMax = 100;
const quotedLengthMin = 12;
const nearMs = 1_000;
const nearbyMax = 4;

/**
 * Returns steps without repetition, the most telling first: the lines that the error quotes, the last events that mention
 * what it names, the last event of a process before its kill or pause, and then the latest events.
 */
export function eventSteps(history: readonly HistoryEvent[], error: string): StoryStep[] {
  const all = history.filter((event) => event.type === "program");
  const told = all.filter(({ kind }) => kind === "log" || kind === "output" || kind === "exited");
  const [sentence = ""] = error.split("\n", 1);
  const quoted = told.filter(({ kind, text }) => kind === "output" && isQuoted(text, sentence)).slice(-2);
  const names = namesIn(error).filter((name) => !all.some(({ caller }) => caller === name));
  const mentioning = told.filter(({ text }) => namesIn(text).some((name) => names.includes(name)));
  const lastOf = new Map<string, ProgramEvent>();
  const beforeFaults: ProgramEvent[] = [];
  for (const event of all) {
    const last = lastOf.get(event.caller);
    if (event.kind === "log" || event.kind === "output") lastOf.set(event.caller, event);
    else if (last !== undefined && (event.kind === "killed" || event.kind === "paused")) beforeFaults.push(last);
  }
  // After a failed test or a panic, the last lines are about other tests, or are a stack.
  const others = quoted.length > 0 ? [] : mentioning.slice(-3);
  const latest = quoted.length > 0 ? told.slice(-1) : told.slice(-3).reverse();
  return [...new Set([...quoted, ...others, ...beforeFaults.slice(-2), ...latest])].map((it) => stepOf(it, all));
}

/** The lines of an instance that are nearest to the evidence of a broken rule, and its last one if none is near. */
export function nearbySteps(
  history: readonly HistoryEvent[],
  {
    instance,
    timesMs,
    endedMs,
  }: { readonly instance: string; readonly timesMs: readonly number[]; readonly endedMs: number },
): StoryStep[] {
  const all = history.filter((event) => event.type === "program");
  const own = all.filter(
    ({ caller, kind, atMs, text }) =>
      caller === instance && kind !== "started" && atMs <= endedMs && text.trim() !== "",
  );
  // The later evidence shows the wrong reaction, and the earlier one only what the program had before.
  const near = timesMs
    .toSorted((a, b) => b - a)
    .flatMap((timeMs) =>
      own
        .filter(({ atMs }) => Math.abs(atMs - timeMs) <= nearMs)
        .sort((a, b) => Math.abs(a.atMs - timeMs) - Math.abs(b.atMs - timeMs)),
    );
  const distinct = [...Map.groupBy(near, ({ text }) => text.replace(/\d+/g, ""))].map(([, [first]]) => first);
  return (distinct.length > 0 ? distinct.slice(0, nearbyMax) : own.slice(-1)).map((event) => stepOf(event, all));
}

/** Ends the history at the line that the error quotes. Later calls belong to other tests. */
export function untilQuoted(history: readonly HistoryEvent[], error: string): readonly HistoryEvent[] {
  const [sentence = ""] = error.split("\n", 1);
  const last = history.findLastIndex(
    (event) => event.type === "program" && event.kind === "output" && isQuoted(event.text, sentence),
  );
  return last < 0 ? history : history.slice(0, last);
}

/** Go's panic may add a remark in brackets. */
function isQuoted(line: string, sentence: string): boolean {
  const text = line
    .replace(/ \[recovered.*/, "")
    .replace(/\s+/g, " ")
    .trim();
  return text.length >= quotedLengthMin && sentence.includes(text);
}

/** The words of the first line that look like a key or an id, such as `jobs/7` or `order-12`. */
const namesIn = (text: string): readonly string[] =>
  (text.split("\n", 1)[0]?.match(/[\w/-]+(?:[.:][\w/-]+)*/g) ?? []).filter((word) => /\/|[a-z].*\d/i.test(word));

function stepOf(event: ProgramEvent, all: readonly ProgramEvent[]): StoryStep {
  const { atMs, caller, kind, text } = event;
  const [line = ""] = text.trimStart().split("\n", 1);
  const short = line.length > textLengthMax ? `${firstWords(line, textLengthMax)} …` : line;
  const prefix = kind === "exited" ? `${caller} exits: ` : caller === programCaller ? "" : `${caller}: `;
  return { atMs, kind: "event", actor: caller, text: `${prefix}${short}`, programEvent: all.indexOf(event) };
}
