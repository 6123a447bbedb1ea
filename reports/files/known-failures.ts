/*
 * The directory of known failures (`--known`, `--excuse`, `--accepted`): one subdirectory for each failure, whose
 * plan.json is its smallest plan. Shrinking can slip to another bug, so original-HASH.json keeps a plan as it was found.
 *
 * Shards only add files, which are named after their contents. So they can share the directory without
 * locks, and copies of it can be unpacked over each other. `settle` runs after all shards and keeps the smallest plan.
 */

import { createHash } from "node:crypto";
import { existsSync, readdirSync, renameSync, rmSync, statSync } from "node:fs";
import { basename, join } from "node:path";
import { type AnyPlan, parseAnyPlan } from "../../scenarios/plan/any-plan.ts";
import { planFileText, serialisePlan } from "../../scenarios/plan/plan-format.ts";
import { UsageError } from "../host/exit-code.ts";
import { row } from "../host/labels.ts";
import { replaceTextFile, requireWritableDirectory, writingTo } from "../host/output.ts";
import { syncPathTo } from "../host/paths.ts";
import { readTextFile } from "../host/text-file.ts";

export interface SettledFailure {
  /** `faultline replay` accepts it. */
  readonly directory: string;
  /** True if the failure was found after the last call of `settle`. */
  readonly isNew: boolean;
}

export class KnownFailures {
  readonly #path: string;
  /** The flag that named the directory, for errors. */
  readonly flag: string;
  /** Only a user changes the directory. A missing one is empty, because Git stores no empty directories. */
  readonly isReadOnly: boolean;

  /** Creates a writable directory if necessary. @throws UsageError when it is unusable, or has runs or damaged plans */
  constructor(path: string, flag = "--known", isReadOnly = flag === "--accepted") {
    this.flag = flag;
    this.#path = path;
    this.isReadOnly = isReadOnly;
    if (!this.isReadOnly) requireWritableDirectory(flag, path);
    else if (existsSync(path) && !statSync(path).isDirectory()) {
      const content = flag === "--accepted" ? "accepted failure signatures" : "known failures";
      throw new UsageError(`${flag} ${path} is a file; give the directory that contains the ${content}`);
    }
    // `settle` would replace the plan of a run by its shrunk.json.
    const run = this.names().find((name) =>
      ["history.jsonl", "explanation.json"].some((file) => existsSync(join(path, name, file))),
    );
    if (run !== undefined) {
      throw new UsageError(
        `${flag} ${path} contains the run ${run}; give another directory, or keep only its plan.json`,
      );
    }
    for (const { file } of this.names().flatMap((name) => this.#filesOf(name))) requirePlan(file, flag);
  }

  /** Names of the failures that have a plan, sorted. */
  names(): string[] {
    if (!existsSync(this.#path)) return [];
    return readdirSync(this.#path, { withFileTypes: true })
      .filter((entry) => entry.isDirectory() && this.#filesOf(entry.name).length > 0)
      .map(({ name }) => name)
      .sort();
  }

  directoryOf(name: string): string {
    return join(this.#path, name);
  }

  /** The file of the smallest plan that any shard has stored. @throws UsageError when it is damaged */
  smallest(name: string): string {
    const file = this.#filesOf(name)[0]?.file ?? join(this.directoryOf(name), "plan.json");
    requirePlan(file, this.flag);
    return file;
  }

  /** @throws UsageError when it is damaged */
  planOf(name: string): AnyPlan {
    return requirePlan(this.smallest(name), this.flag);
  }

  /** Stores the plan, unless the failure already has one that is at least as small. */
  offer(name: string, plan: AnyPlan): void {
    requireWritableDirectory(this.flag, this.directoryOf(name));
    const text = serialisePlan(plan);
    if (this.#filesOf(name).some(({ bytes }) => bytes <= Buffer.byteLength(text))) return;
    replaceTextFile(join(this.directoryOf(name), `found-${hashOf(text)}.json`), planFileText(plan), { sync: true });
  }

  /** Stores a plan that no smaller one replaces, unless the failure already has one for that cause. */
  keepOriginal(name: string, cause: string, plan: AnyPlan): void {
    requireWritableDirectory(this.flag, this.directoryOf(name));
    if (this.originals(name).some((file) => causeHashOf(file) === hashOf(cause))) return;
    // Different plans need different names: GitHub unpacks artifacts in parallel, which corrupts files of one name.
    const text = planFileText(plan);
    const file = join(this.directoryOf(name), `original-${hashOf(cause)}${hashOf(text)}.json`);
    replaceTextFile(file, text, { sync: true });
  }

  /** The files of {@link keepOriginal}, sorted. */
  originals(name: string): string[] {
    return originalsIn(this.directoryOf(name));
  }

  /** Makes the smallest plan of each failure its plan.json, and deletes the others except one original for each cause. */
  settle(): SettledFailure[] {
    if (this.isReadOnly) return [];
    return this.names().map((name) => {
      const directory = this.directoryOf(name);
      const kept = join(directory, "plan.json");
      const files = this.#filesOf(name).map(({ file }) => file);
      // `smallest` validates the plan, so a truncated file never replaces a complete one.
      writingTo(kept, () => renameSync(this.smallest(name), kept));
      if (files.some((file) => file !== kept)) writingTo(kept, () => syncPathTo(kept));
      for (const file of files) if (file !== kept) rmSync(file, { force: true });
      for (const [, [, ...further]] of Map.groupBy(this.originals(name), causeHashOf))
        for (const file of further) rmSync(file, { force: true });
      return { directory, isNew: !files.includes(kept) };
    });
  }

  /** Smallest first. `faultline shrink` writes shrunk.json. */
  #filesOf(name: string): { readonly file: string; readonly bytes: number }[] {
    return readdirSync(this.directoryOf(name))
      .filter((file) => /^(?:plan|shrunk|found-[0-9a-f]+)\.json$/.test(file))
      .sort()
      .map((file) => join(this.directoryOf(name), file))
      .map((file) => ({ file, bytes: planBytesOf(file) }))
      .sort((a, b) => a.bytes - b.bytes);
  }
}

/** The plans from before shrinking in the directory of one failure, sorted. */
export const originalsIn = (directory: string): string[] =>
  readdirSync(directory)
    .filter((file) => /^original-[0-9a-f]+\.json$/.test(file))
    .sort()
    .map((file) => join(directory, file));

const hashLength = 16;
const hashOf = (text: string): string => createHash("sha256").update(text).digest("hex").slice(0, hashLength);
const causeHashOf = (original: string): string => basename(original).replace("original-", "").slice(0, hashLength);

/** The directory of the first of `--accepted`, `--excuse` and `--known` that is given. @throws UsageError */
export function openKnownFailures(flags: {
  readonly known?: string | undefined;
  readonly excuse?: string | undefined;
  readonly accepted?: string | undefined;
}): KnownFailures | undefined {
  if (flags.accepted !== undefined) return new KnownFailures(flags.accepted, "--accepted");
  if (flags.excuse !== undefined) return new KnownFailures(flags.excuse, "--excuse");
  return flags.known === undefined ? undefined : new KnownFailures(flags.known);
}

/** The size of a plan without its release, digest and files. A damaged file has its full size; `smallest` reports it. */
function planBytesOf(file: string): number {
  const text = readTextFile(file);
  const reading = /"(?:digest|tool)"/.test(text) ? parseAnyPlan(text) : undefined;
  if (!reading?.ok) return statSync(file).size;
  const { digest: _digest, projectFiles: _files, ...plan } = reading.plan;
  return Buffer.byteLength(serialisePlan(plan));
}

function requirePlan(file: string, flag: string): AnyPlan {
  const reading = parseAnyPlan(readTextFile(file));
  if (!reading.ok) throw new UsageError(`${file}: ${reading.error}; or move this file out of ${flag}`);
  return reading.plan;
}

/** One line for each failure that the directory has got. */
export const linesOfNewFailures = (settled: readonly SettledFailure[]): string[] =>
  settled.flatMap(({ directory, isNew }) => row("wrote", isNew && `${directory} (new)`));
