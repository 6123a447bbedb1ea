/*
 * `fs.watchFile` and `fs.unwatchFile` for one process. Node's own functions keep one table for the whole thread.
 * Source: the page "File system" of Node's documentation, and `uv_fs_poll` of libuv.
 */

import { EventEmitter } from "node:events";
import fs, { type PathLike, type Stats } from "node:fs";
import { resolve } from "node:path";
import { check } from "../../sandbox/dry-run.ts";
import { requireCallback, type Timers } from "../loop/timers.ts";
import { isUint32, pathTextOf } from "./arguments.ts";

type Listener = (now: Stats, before: Stats) => void;

interface Options {
  readonly interval?: number;
  readonly persistent?: boolean;
  readonly bigint?: boolean;
}

const { watchFile } = fs;
const comparedFields = ["ctimeMs", "mtimeMs", "birthtimeMs", "size", "mode", "ino"] as const;

/** Returns both functions. */
export function fileWatchersOf(timers: Timers): object {
  const watchers = new Map<string, ReturnType<typeof watcherOf>>();
  return {
    watchFile(file: PathLike, second: Options | Listener, third: Listener): EventEmitter {
      const [options, listener] = typeof second === "object" && second !== null ? [second, third] : [{}, second];
      const path = resolve(pathTextOf(file));
      requireCallback(listener);
      const watcher = watchers.get(path) ?? watcherOf(path, options, timers);
      watchers.set(path, watcher);
      return watcher.on("change", listener);
    },
    unwatchFile(file: PathLike, listener?: Listener): void {
      const path = resolve(pathTextOf(file));
      const watcher = watchers.get(path);
      if (listener) watcher?.off("change", listener);
      else watcher?.removeAllListeners("change");
      if (watcher?.listenerCount("change") !== 0) return;
      watcher.stop();
      watchers.delete(path);
    },
  };
}

/** A file that is missing has a status of zeros. It is reported once, also at the first look. */
function watcherOf(path: string, options: Options, timers: Timers) {
  const { interval, persistent, bigint = false } = { interval: 5_007, persistent: true, ...options };
  if (!isUint32(interval)) check(watchFile, ["", { interval }, () => undefined]);
  const watcher = new EventEmitter();
  const none = zeroed(fs.statSync("/", { bigint }));
  let before: Stats | undefined;
  let isMissing = false;
  const look = (): void => {
    const now: Stats | undefined = fs.existsSync(path) ? Object(fs.statSync(path, { bigint })) : undefined;
    const last = before;
    const differs = now && last && comparedFields.some((name) => now[name] !== last[name]);
    const hasChanged = isMissing !== (now === undefined) || differs;
    isMissing = now === undefined;
    before = now ?? before;
    if (hasChanged) watcher.emit("change", now ?? none, last ?? none);
  };
  const [first, timer] = [timers.functions.setImmediate(look), timers.functions.setInterval(look, interval)];
  if (!persistent) timer.unref();
  return Object.assign(watcher, {
    ref: () => timer.ref() && watcher,
    unref: () => timer.unref() && watcher,
    stop(): void {
      first.close();
      timer.close();
      process.nextTick(() => watcher.emit("stop"));
    },
  });
}

function zeroed(status: object): Stats {
  for (const [name, value] of Object.entries(status))
    Reflect.set(status, name, value instanceof Date ? new Date(0) : typeof value === "bigint" ? 0n : 0);
  return Object(status);
}
