/*
 * A thread that waits in a loop without any call would keep the processor forever. Without a counter of instructions, it
 * cannot be stopped at a repeatable point in general. But wherever a real timer interrupts a loop that only waits, single
 * steps lead to the same instruction, and `counters.ts` leads to the same round. There the thread can sleep.
 *
 * A search that finds no such loop changes nothing. So it does not matter to a run when a search takes place.
 */
import { isDeepStrictEqual } from "node:util";
import type { Effect } from "../processor/contract/effect.ts";
import type { Place } from "../processor/contract/places.ts";
import type { Tracee, WatchedStop } from "../ptrace/tracee.ts";
import { settledCounters } from "./counters.ts";
import { Effects } from "./effects.ts";
import { furtherRegistersOf, readInteger, type Snapshot, snapshotOf, writeInteger } from "./snapshots.ts";

/** Yields for each single step. A call or a fault abandons it. */
type Stepping<Result> = Generator<void, Result, void>;

/** A loop that waits. */
interface Loop {
  readonly executed: readonly Effect[];
  readonly places: readonly Place[];
  /** The position of the next instruction. */
  readonly position: number;
  readonly hasCounters: boolean;
}

/** What all traces of one search share. */
interface Search {
  readonly tracee: Tracee;
  readonly effects: Effects;
  /** It has begun at a rest, and not at a real alarm. */
  readonly isRepeatable: boolean;
}

/** One step of a trace. */
interface Step {
  readonly effect: Effect;
  readonly path: string;
}

/** A trace must have two rounds. Single steps are slow, so its length grows with the time that the thread has computed. */
const traceSteps = { min: 32, perAlarm: 128, roundsAfterRest: 8 } as const;

/** Runs one thread, and finds the loops in which it waits. */
export class LoopWatch {
  readonly #tracee: Tracee;
  /** Set while the thread stands in a loop. */
  #rest: { readonly loop: Loop; readonly at: number; readonly snapshot: Snapshot } | undefined;
  #rests = 0;
  /** The length of the trace that has shown its last loop. */
  #provenSteps = 0;

  constructor(tracee: Tracee) {
    this.#tracee = tracee;
  }

  /**
   * Runs the thread up to its next call or fault, or until it is found to wait.
   *
   * @param onAlarm runs after each `alarmMs` of real CPU time. It ends an endless computation by throwing
   */
  run(onAlarm: () => void): WatchedStop {
    let stop = (this.#rest && this.#carryOut(this.#resume())) ?? this.#tracee.run();
    for (let alarms = 1; stop === "alarm" || stop === "step"; alarms++) {
      onAlarm();
      const searches = (alarms & (alarms - 1)) === 0 && (alarms > 1 || this.#rests > 0);
      const stepsMax = Math.max(this.#provenSteps, alarms * traceSteps.perAlarm);
      stop = (searches ? this.#carryOut(this.#search(stepsMax, "alarm")) : undefined) ?? this.#tracee.run();
    }
    return stop;
  }

  /** Returns undefined if the thread makes progress. */
  #carryOut(stepping: Stepping<void>): WatchedStop | undefined {
    for (const _ of stepping) {
      let stop = this.#tracee.run("step");
      while (stop === "alarm") stop = this.#tracee.run("step");
      if (stop !== "step") return stop;
    }
    return this.#rest && "loop";
  }

  *#resume(): Stepping<void> {
    const [tracee, rest] = [this.#tracee, this.#rest];
    this.#rest = undefined;
    if (rest?.at !== tracee.registers.instructionAt) return;
    if (isDeepStrictEqual(snapshotOf(tracee, rest.loop.places), rest.snapshot)) yield* this.#restIn(rest.loop);
    else yield* this.#search(2 * traceSteps.min + traceSteps.roundsAfterRest * rest.loop.executed.length, "rest");
  }

  *#search(stepsMax: number, after: "alarm" | "rest"): Stepping<void> {
    const search = { tracee: this.#tracee, effects: new Effects(this.#tracee), isRepeatable: after === "rest" };
    for (let steps = traceSteps.min; steps <= stepsMax; steps *= 2) {
      const loop = yield* findLoop(search, steps);
      if (loop === undefined) continue;
      this.#provenSteps = steps;
      return yield* this.#restIn(loop);
    }
  }

  *#restIn(loop: Loop): Stepping<void> {
    const { executed, places } = loop;
    // A loop rests before each of its atomic instructions in turn. At one fixed point it might hold the lock that
    // another thread needs to end it.
    const atomics = executed.flatMap(({ isAtomic }, position) => (isAtomic ? position : []));
    const position = atomics[this.#rests % atomics.length] ?? loop.position;
    const steps = (position - loop.position + executed.length) % executed.length;
    // Another thread may watch a counter as a sign of life.
    yield* advance(steps === 0 && loop.hasCounters ? executed.length : steps);
    this.#rests += 1;
    const at = this.#tracee.registers.instructionAt;
    this.#rest = { loop: { ...loop, position }, at, snapshot: snapshotOf(this.#tracee, places) };
  }
}

function* findLoop(search: Search, steps: number): Stepping<Loop | undefined> {
  const { tracee, effects } = search;
  const trace = yield* record(steps, () => {
    const effect = effects.next();
    return { effect, path: pathOf(tracee, effect), state: tracee.registers.state };
  });
  // Without a counter, the registers repeat. They may need several passes of the same path for that.
  // With a counter they can repeat by chance, so only the path gives the same round in each run.
  let made = steps;
  for (const hasCounters of [false, true]) {
    const cycle = cycleOf(trace.map(({ path, state }) => (hasCounters ? path : state)));
    if (cycle === undefined) continue;
    const { start, length } = cycle;
    const stepsToStart = (start + length - (made % length)) % length;
    yield* advance(stepsToStart);
    const loop = yield* proveLoop(search, trace.slice(start, start + length), hasCounters);
    if (loop !== undefined) return loop;
    made += stepsToStart + length;
  }
  return undefined;
}

/** Makes one round. If that shows a wait, it goes on to the round at which all runs rest. */
function* proveLoop(search: Search, expected: readonly Step[], hasCounters: boolean): Stepping<Loop | undefined> {
  const [{ tracee, effects, isRepeatable }, { length }] = [search, expected];
  const used = expected.flatMap(({ effect }) => [...effect.reads, ...effect.writes]);
  const places = [...new Map(used.map((place) => [`${place.at} ${place.sizeBytes}`, place])).values()];
  const [before, further, startAt] = [
    snapshotOf(tracee, places),
    furtherRegistersOf(tracee),
    tracee.registers.instructionAt,
  ];
  const executed = yield* record(length, () => {
    const effect = effects.next();
    const inputs = effect.operation === "compare" || effect.operation === "add" ? effect.operands : [];
    const values = inputs.map((it) => (typeof it === "bigint" ? it : readInteger(tracee, it)));
    return { ...effect, values, path: pathOf(tracee, effect) };
  });
  const isRound =
    tracee.registers.instructionAt === startAt && executed.every(({ path }, at) => path === expected[at]?.path);
  if (!isRound || !further.equals(furtherRegistersOf(tracee))) return undefined;
  const counters = settledCounters({ executed, places, before, after: snapshotOf(tracee, places), isRepeatable });
  if (counters === undefined || hasCounters !== counters.length > 0) return undefined;
  for (const counter of counters) writeInteger(tracee, counter, counter.value);
  if (hasCounters) yield* advance(length);
  return { executed, places, position: 0, hasCounters };
}

/** Names the next instruction and the addresses that it uses. */
const pathOf = ({ registers }: Tracee, { reads, writes }: Effect): string =>
  `${registers.instructionAt} ${[...reads, ...writes].map(({ at }) => at)}`;

function* record<Note>(steps: number, note: () => Note): Stepping<Note[]> {
  const notes: Note[] = [];
  while (notes.length < steps) {
    notes.push(note());
    yield;
  }
  return notes;
}

function* advance(steps: number): Stepping<void> {
  for (let made = 0; made < steps; made++) yield;
}

/** Finds the shortest cycle that the keys repeat. Its least rotation is the same wherever the keys begin. */
function cycleOf(keys: readonly string[]): { readonly start: number; readonly length: number } | undefined {
  const repeatsAfter = (shift: number): boolean => keys.every((key, at) => (keys[at + shift] ?? key) === key);
  let length = 1;
  while (!repeatsAfter(length)) if (2 * ++length > keys.length) return undefined;
  let start = 0;
  for (let other = 1; other < length; other++) {
    let same = 0;
    while (keys[start + same] === keys[other + same]) same += 1;
    if (`${keys[other + same]}` < `${keys[start + same]}`) start = other;
  }
  return { start, length };
}
