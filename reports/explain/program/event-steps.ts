/*
 * Selects the program's own events for the explanation of its failure.
 */
import type { HistoryEvent, ProgramEvent } from "../../../scenarios/history/history.ts";
import { programCaller } from "../../../scenarios/program/program-failure.ts";
import type { StoryStep } from "../../../scenarios/run.ts";

const textLengthMax = 100;

/**
 * Returns steps without repetition, the most telling first: the last events that mention what the error names, the last
 * event of a process before its kill or pause, and then the latest events.
 */
export function eventSteps(history: readonly HistoryEvent[], error: string): StoryStep[] {
  const all = history.filter((event) => event.type === "program");
  const told = all.filter(({ kind }) => kind === "log" || kind === "output" || kind === "exited");
  const names = namesIn(error).filter((name) => !all.some(({ caller }) => caller === name));
  const mentioning = told.filter(({ text }) => namesIn(text).some((name) => names.includes(name)));
  const lastOf = new Map<string, ProgramEvent>();
  const beforeFaults: ProgramEvent[] = [];
  for (const event of all) {
    const last = lastOf.get(event.caller);
    if (event.kind === "log" || event.kind === "output") lastOf.set(event.caller, event);
    else if (last !== undefined && (event.kind === "killed" || event.kind === "paused")) beforeFaults.push(last);
  }
  return [...new Set([...mentioning.slice(-3), ...beforeFaults.slice(-2), ...told.slice(-3).reverse()])].map(stepOf);
}

/** The words of the first line that look like a key or an id, such as `jobs/7` or `order-12`. */
const namesIn = (text: string): readonly string[] =>
  (text.split("\n", 1)[0]?.match(/[\w/-]+(?:[.:][\w/-]+)*/g) ?? []).filter((word) => /\/|[a-z].*\d/i.test(word));

function stepOf({ atMs, caller, kind, text }: ProgramEvent): StoryStep {
  const [line = ""] = text.split("\n", 1);
  const short = line.length > textLengthMax ? `${line.slice(0, textLengthMax)} …` : line;
  const prefix = kind === "exited" ? `${caller} exits: ` : caller === programCaller ? "" : `${caller}: `;
  return { atMs, kind: "event", actor: caller, text: `${prefix}${short}` };
}
