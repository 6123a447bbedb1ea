/*
 * Keeps in the cache what the threads and the commands of one store share. A week without a change removes it.
 */

import { randomUUID } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { deserialize, serialize } from "node:v8";
import { isReadable } from "../../../reports/host/paths.ts";
import { cacheFolder, unusableCache } from "../../go/compile/cache.ts";
import { processor } from "../../linux/processor/current.ts";

const unusedMsMax = 7 * 24 * 3_600_000;
const sweepEveryMs = 3_600_000;
const folder = (): string => join(cacheFolder(), "stores");
/** What this thread has read or written. */
const loaded = new Map<string, unknown>();

/** The path of a kept file. */
export const keptPathOf = (name: string): string => join(folder(), name);

/** Writes the file completely or not at all, and removes old ones. @throws BuildError */
export function keepFile(name: string, content: string | Uint8Array, mode = 0o666): void {
  const draft = keptPathOf(randomUUID());
  try {
    mkdirSync(folder(), { recursive: true });
    writeFileSync(draft, content, { mode });
  } catch (error) {
    throw error instanceof Error && "syscall" in error ? unusableCache(error) : error;
  }
  // The sandbox of a client replaces the clock, but not the times of files.
  const nowMs = statSync(draft).mtimeMs;
  renameSync(draft, keptPathOf(name));
  // A look at thousands of files would slow down each short command.
  const sweep = keptPathOf(".swept");
  if (Math.abs(nowMs - (statSync(sweep, { throwIfNoEntry: false })?.mtimeMs ?? 0)) < sweepEveryMs) return;
  writeFileSync(sweep, "");
  for (const path of readdirSync(folder()).map(keptPathOf)) {
    const changedMs = statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? nowMs;
    if (nowMs - changedMs > unusedMsMax) rmSync(path, { force: true });
  }
}

/** Each major version of Node has its own format. Two processors can share a cache, but not the results of programs. */
const fileOf = (name: string): string =>
  `${name}-${processor.names.text}-${Number.parseInt(process.versions.node, 10)}.v8`;

/** Returns the value. Only this user can read the file, because variables and disks may have secrets. */
export function keep<Value>(name: string, value: Value): Value {
  keepFile(fileOf(name), serialize(value), 0o600);
  loaded.set(keptPathOf(fileOf(name)), value);
  return value;
}

/** Returns what `keep` has got under that name, if the cache still has it. A thread reads it once. */
export function kept<Value>(name: string): Value | undefined {
  const path = keptPathOf(fileOf(name));
  if (!loaded.has(path) && isReadable(path)) loaded.set(path, unlessDamaged(readFileSync(path)));
  return loaded.get(path) as Value | undefined;
}

/** A power loss can leave a file of the cache empty or cut off. Its value is then made again. */
function unlessDamaged(bytes: Buffer): unknown {
  try {
    return deserialize(bytes);
  } catch (error) {
    if (!(error instanceof Error && /deserialize|Read\w+\(\) failed/.test(error.message))) throw error;
    return undefined;
  }
}
