/*
 * What monitoring packages ask of a process: node:diagnostics_channel, node:perf_hooks, and the figures of node:v8.
 */

import type { AsyncLocalStorage } from "node:async_hooks";
import type { Channel } from "node:diagnostics_channel";
import { createHistogram } from "node:perf_hooks";
import v8 from "node:v8";
import { activeChannels } from "../../node-internals/channels.ts";
import { callbackNs, type ScriptProcess } from "./loop/process.ts";
import type { Timers } from "./loop/timers.ts";

type Subscriber = (message: unknown, name: string | symbol) => void;

/** The real values would differ between two runs. */
export const memory = { rss: 64e6, heapTotal: 32e6, heapUsed: 16e6, external: 1e6, arrayBuffers: 1e5 };
const heapLimitBytes = 2 ** 31;

/** All processes share each channel. With these methods, a subscriber hears only its own process, and ends with the run. */
export function channelMethodsOf(owner: ScriptProcess): object {
  const { subscribe, unsubscribe, bindStore } = activeChannels().methods;
  const filters = new WeakMap<Subscriber, Subscriber>();
  const isOwn = (): boolean => owner.isRunning && !owner.hasEnded;
  return {
    subscribe(this: Channel, subscriber: Subscriber): void {
      if (typeof subscriber !== "function") return void subscribe.call(this, subscriber);
      const filter: Subscriber = filters.get(subscriber) ?? ((...given) => isOwn() && subscriber(...given));
      filters.set(subscriber, filter);
      subscribe.call(this, filter);
      owner.cleanups.add(() => this.unsubscribe(filter));
    },
    unsubscribe(this: Channel, subscriber: Subscriber): unknown {
      return unsubscribe.call(this, filters.get(subscriber) ?? subscriber);
    },
    bindStore(this: Channel, store: AsyncLocalStorage<unknown>, transform = (message: unknown) => message): void {
      bindStore.call(this, store, (message: unknown) => (isOwn() ? transform(message) : undefined));
      owner.cleanups.add(() => this.unbindStore(store));
    },
  };
}

/** The parts of node:perf_hooks that would measure in real time. */
export function monitorsOf(owner: ScriptProcess, timers: Timers): object {
  return {
    monitorEventLoopDelay({ resolution = 10 } = {}): object {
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
      return Object.assign(histogram, { enable: toggle(true), disable: toggle(false) });
    },
    /** A simulated process collects no garbage, so such an observer gets no entries. */
    PerformanceObserver: class {
      static readonly supportedEntryTypes = ["gc"];

      observe({ type, entryTypes = [type] }: { type?: string; entryTypes?: readonly unknown[] }): void {
        const other = entryTypes.find((it) => it !== "gc");
        if (other !== undefined) owner.refuse(`observes performance entries of the type ${other}`);
      }

      disconnect(): void {}

      takeRecords(): never[] {
        return [];
      }
    },
  };
}

/** In milliseconds. */
export interface Utilization {
  readonly idle: number;
  readonly active: number;
}

/** As `performance.eventLoopUtilization`. Each callback counts for its simulated duration. */
export function utilizationOf(owner: ScriptProcess, sinceStartMs: () => number) {
  return (newer?: Utilization, older?: Utilization): object => {
    const activeMs = (owner.callbacks * callbackNs) / 1e6;
    const now = { active: activeMs, idle: Math.max(0, sinceStartMs() - activeMs) };
    const [to, from] = newer && older ? [newer, older] : [now, newer ?? { idle: 0, active: 0 }];
    const [idle, active] = [to.idle - from.idle, to.active - from.active];
    return { idle, active, utilization: active / (idle + active) };
  };
}

const zerosOf = (real: object): object => Object.fromEntries(Object.keys(real).map((name) => [name, 0]));

/** Parts of node:v8. The figures agree with `process.memoryUsage`. */
export const heapParts = {
  startupSnapshot: { isBuildingSnapshot: () => false },
  getHeapStatistics: (): object => ({
    ...zerosOf(v8.getHeapStatistics()),
    total_heap_size: memory.heapTotal,
    total_physical_size: memory.heapTotal,
    total_available_size: heapLimitBytes - memory.heapUsed,
    used_heap_size: memory.heapUsed,
    heap_size_limit: heapLimitBytes,
    external_memory: memory.external,
  }),
  getHeapSpaceStatistics: (): readonly object[] => [
    {
      space_name: "old_space",
      space_size: memory.heapTotal,
      space_used_size: memory.heapUsed,
      space_available_size: memory.heapTotal - memory.heapUsed,
      physical_space_size: memory.heapTotal,
    },
  ],
  getHeapCodeStatistics: (): object => zerosOf(v8.getHeapCodeStatistics()),
};
