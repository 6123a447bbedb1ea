/*
 * node:perf_hooks for one process. Node's own functions make each entry and each histogram, but get simulated times.
 */

import hooks, { type PerformanceEntry, type RecordableHistogram } from "node:perf_hooks";
import { check, checked, requiringThis } from "../sandbox/dry-run.ts";
import { callbackNs, type ScriptProcess } from "./loop/process.ts";
import type { Timers } from "./loop/timers.ts";
import { refusing } from "./refusals.ts";
import type { Method } from "./shared-methods.ts";

const { createHistogram, monitorEventLoopDelay, PerformanceMark, PerformanceObserver, performance: real } = hooks;
/** The sandbox replaces some on the object itself. */
const ofNode: typeof real = Object.getPrototypeOf(real);
/** Those of `nodeTiming`. Each counts as a mark at the start of the process. */
const milestones = new Set<unknown>("nodeStart v8Start environment loopStart loopExit bootstrapComplete".split(" "));
/** Node lets a program call the other functions of `performance` without their object. */
const methods =
  "now mark measure clearMarks clearMeasures clearResourceTimings getEntries getEntriesByName getEntriesByType toJSON";

/** Has `recordDelta`, which reads the real clock. */
export const histograms: object = Object.getPrototypeOf(createHistogram());

/** In milliseconds. */
export interface Utilization {
  readonly idle: number;
  readonly active: number;
}

/** Returns the members of the module that would measure in real time. @param nowMs as `performance.now` */
export function performanceOf(owner: ScriptProcess, timers: Timers, nowMs: () => number) {
  const { mark, ...entries } = entriesOf(nowMs);
  const functions = { eventLoopUtilization: utilizationOf(owner, nowMs), timerify: timerifyOf(nowMs) };
  const timeOrigin = owner.machine.clock.wallUs / 1_000;
  const own = Object.assign(new EventTarget(), entries, functions, {
    mark: (...given: unknown[]) => mark(given, true),
    now: nowMs,
    timeOrigin,
    toJSON: () => ({ timeOrigin, eventLoopUtilization: functions.eventLoopUtilization() }),
    // `fetch` leaves no entries.
    markResourceTiming: () => undefined,
    clearResourceTimings: ofNode.clearResourceTimings.bind(real),
    onresourcetimingbufferfull: null,
  });
  requiringThis(ofNode, methods, own);
  return {
    functions: { ...functions, monitorEventLoopDelay: checked(monitorEventLoopDelay, delayMonitorOf(owner, timers)) },
    globals: {
      performance: refusing(owner, "performance", ofNode, Object.setPrototypeOf(own, performances)),
      PerformanceMark: new Proxy(PerformanceMark, { construct: (_, given) => mark(given, false) }),
      PerformanceObserver: observerClassOf(owner),
    },
  };
}

const performances: object = Object.create(EventTarget.prototype, { [Symbol.toStringTag]: { value: "Performance" } });

/** Node keeps its marks and measures for the whole thread, so each leaves that list at once. */
function entriesOf(nowMs: () => number) {
  let entries: PerformanceEntry[] = [];
  const marks = new Map<unknown, number>();
  /** Node throws its error for the name of a mark that is not set. */
  const timeOf = (moment: unknown): unknown => marks.get(moment) ?? (milestones.has(moment) ? 0 : moment);
  const isAmong = (entry: PerformanceEntry, name: unknown, type: unknown): boolean =>
    (name === undefined || entry.name === `${name}`) && (type === undefined || entry.entryType === `${type}`);
  const find = (name?: unknown, type?: unknown) =>
    entries.filter((it) => isAmong(it, name, type)).sort((a, b) => a.startTime - b.startTime);
  return {
    mark(given: readonly unknown[], isKept: boolean): PerformanceEntry {
      const options = given[1] ?? {};
      const { startTime, detail } = Object(options);
      const timed = typeof options === "object" ? { detail, startTime: startTime ?? nowMs() } : options;
      const entry: PerformanceEntry = Reflect.construct(PerformanceMark, given.length > 0 ? [given[0], timed] : []);
      ofNode.clearMarks.call(real, entry.name);
      marks.set(entry.name, entry.startTime);
      if (isKept) entries.push(entry);
      return entry;
    },
    measure(...given: unknown[]): PerformanceEntry {
      const [name, from, to] = given;
      const { start, end, duration, detail } = typeof from === "string" ? Object({ start: from }) : Object(from);
      const isBounded = typeof from === "object" && (start !== undefined || end !== undefined);
      const hasEnd = to !== undefined || end !== undefined || (isBounded && duration !== undefined);
      const times = { start: timeOf(start), end: hasEnd ? timeOf(to ?? end) : nowMs() };
      const options = { ...times, detail, duration: isBounded ? duration : undefined };
      const values = given.length > 0 ? [name, options, isBounded ? to : undefined] : [];
      const entry: PerformanceEntry = Reflect.apply(ofNode.measure, real, values);
      ofNode.clearMeasures.call(real, entry.name);
      entries.push(entry);
      return entry;
    },
    clearMarks(name?: unknown): void {
      Reflect.apply(ofNode.clearMarks, real, [name]);
      if (name === undefined) marks.clear();
      else marks.delete(`${name}`);
      entries = entries.filter((it) => !isAmong(it, name, "mark"));
    },
    clearMeasures(name?: unknown): void {
      Reflect.apply(ofNode.clearMeasures, real, [name]);
      entries = entries.filter((it) => !isAmong(it, name, "measure"));
    },
    getEntries: () => find(),
    getEntriesByName: checked(ofNode.getEntriesByName.bind(real), find),
    getEntriesByType: checked(ofNode.getEntriesByType.bind(real), (type: unknown) => find(undefined, `${type}`)),
  };
}

/** It makes no entries, because no observer may ask for them. */
const timerifyOf = (nowMs: () => number) =>
  checked(ofNode.timerify, (work: Method, { histogram }: { readonly histogram?: RecordableHistogram } = {}) => {
    function timerified(this: unknown, ...given: unknown[]): unknown {
      const startMs = nowMs();
      const record = () => histogram?.record(Math.max(1, Math.ceil((nowMs() - startMs) * 1e6)));
      const result = new.target === undefined ? Reflect.apply(work, this, given) : Reflect.construct(work, given);
      if (new.target === undefined && typeof result?.finally === "function") return result.finally(record);
      record();
      return result;
    }
    return Object.defineProperties(timerified, {
      name: { value: `timerified ${work.name}` },
      length: { value: work.length },
    });
  });

/** The methods of `histograms` for that process. */
export function histogramMethodsOf(nowNs: () => bigint): object {
  const lastNs = new WeakMap<object, bigint>();
  return {
    recordDelta(this: RecordableHistogram): void {
      const [before, now] = [lastNs.get(this), nowNs()];
      lastNs.set(this, now);
      if (before !== undefined && now > before) this.record(now - before);
    },
  };
}

const delayMonitorOf =
  (owner: ScriptProcess, timers: Timers) =>
  ({ resolution = 10, samplePerIteration = false } = {}): object => {
    if (samplePerIteration) owner.refuse("measures each iteration of its event loop");
    const histogram = createHistogram();
    let timer: { close(): unknown } | undefined;
    let lastNs = 0;
    const sample = (): void => {
      const { monotonicNs } = owner.machine.clock;
      histogram.record(Math.max(1, Math.round(monotonicNs - lastNs)));
      lastNs = monotonicNs;
    };
    const toggle = (isOn: boolean) => (): boolean => {
      if (isOn === (timer !== undefined)) return false;
      timer?.close();
      timer = isOn ? timers.functions.setInterval(sample, resolution).unref() : undefined;
      lastNs = owner.machine.clock.monotonicNs;
      return true;
    };
    return Object.assign(histogram, { enable: toggle(true), disable: toggle(false), [Symbol.dispose]: toggle(false) });
  };

/** A simulated process collects no garbage, so an observer of the collector gets no entries. */
const observerClassOf = (owner: ScriptProcess): object =>
  class extends PerformanceObserver {
    override observe(...given: Parameters<InstanceType<typeof PerformanceObserver>["observe"]>): void {
      check(super.observe, given, this);
      this.disconnect();
      const { type, entryTypes = [type] } = Object(given[0]);
      const other = entryTypes.find((it: unknown) => it !== "gc");
      if (other !== undefined) owner.refuse(`observes performance entries of the type ${other}`);
    }
  };

/** As `performance.eventLoopUtilization`. Each callback counts for its simulated duration. */
function utilizationOf(owner: ScriptProcess, sinceStartMs: () => number) {
  return (newer?: Utilization, older?: Utilization): object => {
    const activeMs = (owner.callbacks * callbackNs) / 1e6;
    const now = { active: activeMs, idle: Math.max(0, sinceStartMs() - activeMs) };
    const [to, from] = newer && older ? [newer, older] : [now, newer ?? { idle: 0, active: 0 }];
    const [idle, active] = [to.idle - from.idle, to.active - from.active];
    return { idle, active, utilization: active / (idle + active) };
  };
}
