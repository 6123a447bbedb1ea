/*
 * What monitoring packages ask of a process: node:diagnostics_channel, `util.debuglog`, and the figures of node:v8.
 */

import type { AsyncLocalStorage } from "node:async_hooks";
import type { Channel } from "node:diagnostics_channel";
import { posix } from "node:path";
import { format } from "node:util";
import v8 from "node:v8";
import { activeChannels } from "../internals/channels.ts";
import type { ScriptProcess } from "./loop/process.ts";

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

/** `util.debuglog`. Node's own function has read NODE_DEBUG when the thread began. */
export function debuglogOf(variables: ReadonlyMap<string, string>) {
  const patterns = variables.get("NODE_DEBUG")?.split(",") ?? [];
  return (section: string, onFirstUse?: (log: unknown) => void): unknown => {
    const name = String(section).toUpperCase();
    const enabled = patterns.some((it) => posix.matchesGlob(name, it.toUpperCase()));
    const write = (...given: unknown[]): void => {
      if (enabled) globalThis.process.stderr.write(`${name} ${globalThis.process.pid}: ${format(...given)}\n`);
    };
    let report = typeof onFirstUse === "function" ? onFirstUse : undefined;
    const log = (...given: unknown[]): void => {
      report?.(Object.assign(write, { enabled }));
      report = undefined;
      write(...given);
    };
    return Object.assign(log, { enabled });
  };
}

const zerosOf = (real: object): object => Object.fromEntries(Object.keys(real).map((name) => [name, 0]));

/** Parts of node:v8. The figures agree with `process.memoryUsage`. */
export const heapParts = {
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
