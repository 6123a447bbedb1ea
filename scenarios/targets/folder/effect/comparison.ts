/*
 * Finds the messages and log lines of a run that the same plan without faults lacks. It counts them, so a second
 * occurrence is found too. Sender and receiver do not count, because a retry often goes to another machine.
 */

import { isOpaque } from "../../../history/message-text.ts";
import { loadMsOf, type Output, outputsMax, outputsOf, type RecordedRun } from "./outputs.ts";

/** An output that the run without faults lacks. */
export interface Extra {
  /** The earlier output that it repeats. */
  readonly original: Output | undefined;
}

/** How the outputs of a run relate to those without faults. */
export interface Comparison {
  readonly extras: ReadonlyMap<Output, Extra>;
  /** Heartbeats, and what each start prints or sends. A fault changes their number in a correct system too. */
  readonly routine: ReadonlySet<Output>;
  /** The run without faults has their very text several times, as it has that of a handshake. */
  readonly common: ReadonlySet<Output>;
}

/** @param faultMs the time of the first fault */
export function compare(outputs: readonly Output[], baseline: RecordedRun, faultMs: number): Comparison {
  const all = outputsOf(baseline);
  const usual = Map.groupBy(all, ({ template }) => template);
  const loadMs = loadMsOf(baseline);
  // Nothing is known about the time after the last output that was read.
  const knownMs = all[outputsMax - 1]?.atMs ?? Infinity;
  const endMs = Math.min(knownMs, baseline.history.findLast((event) => event.type === "program")?.atMs ?? 0);
  const present = Map.groupBy(outputs, ({ template }) => template);
  // A client can put several heartbeats into one message, in any combination.
  const periodicWords = new Set(
    [...usual].flatMap(([template, own]) =>
      isPeriodic(own, { loadMs, endMs }) && !areJobs(own, present.get(template) ?? [], loadMs) ? wordsOf(template) : [],
    ),
  );
  const [countHere, countThere] = [counterOf(outputs), counterOf(all)];
  const [extras, routine] = [new Map<Output, Extra>(), new Set<Output>()];
  for (const [template, own] of present) {
    const known = usual.get(template) ?? [];
    const isOfStart = known.length > 0 && known.every(({ atMs }) => atMs < loadMs);
    if (isOfStart || wordsOf(template).every((it) => periodicWords.has(it))) for (const it of own) routine.add(it);
    // What a server pushes can look like an answer in only one of the runs.
    else
      for (const [output, extra] of extrasAmong(own.filter(hasArrived), known.filter(hasArrived), faultMs))
        if (output.atMs < knownMs && countHere(output) > countThere(output)) extras.set(output, extra);
  }
  return { extras, routine, common: new Set(outputs.filter((it) => countThere(it) >= commonMin)) };
}

const commonMin = 3;

/** Counts the outputs that have arrived with the same content. */
function counterOf(outputs: readonly Output[]): (output: Output) => number {
  const keyOf = ({ words, event }: Output): string => `${event.checksum} ${words}`;
  const equal = Map.groupBy(outputs.filter(hasArrived), keyOf);
  return (output) => equal.get(keyOf(output))?.length ?? 0;
}

const wordsOf = (template: string): string[] => template.split(/[ |]+/);
const hasArrived = ({ event }: Output): boolean => event.kind !== "send";

/** Outputs that are closer than this belong to one beat. */
const beatMs = 5;
/** A few jobs of the drivers can also last until the end of a run. */
const lateBeatsMin = 8;

/** Whether outputs with one template go on until the end of the run, and need no driver. */
function isPeriodic(outputs: readonly Output[], { loadMs, endMs }: { loadMs: number; endMs: number }): boolean {
  const beats: number[] = [];
  for (const { atMs } of outputs) if (atMs >= (beats.at(-1) ?? -Infinity) + beatMs) beats.push(atMs);
  const [firstMs = 0, lastMs = 0] = [beats[0], beats.at(-1)];
  const gapMs = beats.reduce((longest, atMs, at) => Math.max(longest, atMs - (beats[at - 1] ?? atMs)), 0);
  if (endMs - lastMs > 1.2 * gapMs) return false;
  // The set-up, a driver and a check may each make the same request once.
  const isEven = beats.length >= 4 || beats.every((atMs) => Math.min(Math.abs(atMs - loadMs), endMs - atMs) > 100);
  if (firstMs < loadMs) return beats.length >= 2 && isEven;
  return beats.length >= lateBeatsMin && gapMs < (3 * (lastMs - firstMs)) / beats.length;
}

/** A retry can have a new id. */
const newJobsMax = 3;

/** Jobs begin with the drivers, and all differ. Unlike numbered heartbeats, they do not multiply in a longer run. */
function areJobs(known: readonly Output[], own: readonly Output[], loadMs: number): boolean {
  const countOf = (all: readonly Output[]) =>
    new Set(all.map(({ event, values }) => `${event.lane} ${event.to} ${values}`)).size;
  return (
    known.every(({ atMs }) => atMs >= loadMs) &&
    countOf(known) === known.length &&
    countOf(own) <= known.length + newJobsMax
  );
}

/** All these outputs have one template. */
function* extrasAmong(own: readonly Output[], known: readonly Output[], faultMs: number): Iterable<[Output, Extra]> {
  const columns = (own[0]?.values ?? []).map((_, at) => new Set(known.map(({ values }) => values[at])));
  // A place with unknown values has generated ids, unless it otherwise has one small number, such as a status.
  const isStable = columns.map(
    (seen, at) =>
      own.every(({ values }) => seen.has(values[at])) || (seen.size === 1 && /^\d{1,3}$/.test([...seen].join())),
  );
  const keyOf = ({ values }: Output): string => values.filter((_, at) => isStable[at]).join();
  const usual = Map.groupBy(known, keyOf);
  for (const [key, equal] of Map.groupBy(own, keyOf)) {
    const count = usual.get(key)?.length ?? 0;
    if (equal.length <= count) continue;
    const ids = [...columns.keys()].filter((at) => !isStable[at] && columns[at]?.size === known.length);
    const repeats = repeatsAmong(equal, ids);
    const late = [...equal.entries()].filter(([, { atMs }]) => atMs >= faultMs);
    // A repeated id shows which one is extra. Among equal ones, the last is.
    late.sort(([a, x], [b, y]) => Number(repeats.has(y)) - Number(repeats.has(x)) || b - a);
    for (const [at, output] of late.slice(0, equal.length - count)) {
      const isRepeat = count > 0 && !isOpaque(output.words);
      yield [output, { original: isRepeat ? (repeats.get(output) ?? equal[at - 1]) : undefined }];
    }
  }
}

/** Maps each output to the previous one that has the same value at one of these places, or else at all places. */
function repeatsAmong(outputs: readonly Output[], ids: readonly number[]): Map<Output, Output> {
  const [latest, repeats] = [new Map<string, Output>(), new Map<Output, Output>()];
  for (const output of outputs) {
    const { values, event } = output;
    const marks = [
      ...ids.map((at) => `${at} ${values[at]}`),
      `from ${event.lane} ${values}`,
      `to ${event.to} ${values}`,
    ];
    const [earlier] = marks.flatMap((mark) => latest.get(mark) ?? []);
    if (earlier !== undefined) repeats.set(output, earlier);
    for (const mark of marks) latest.set(mark, output);
  }
  return repeats;
}
