/*
 * Stores the interesting runs of a search beside the known failures, for other shards and later searches. Each search
 * adds one file, KIND-GENERATION-HASH.json, so copies of the directory can be unpacked over each other.
 */

import { createHash } from "node:crypto";
import { existsSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { messageOf } from "../../core/text.ts";
import { UsageError } from "../../reports/exit-code.ts";
import { replaceTextFile } from "../../reports/files/output.ts";
import { readJsonFile } from "../../reports/files/text-file.ts";
import { milliseconds, site } from "../../scenarios/plan/fault-fields.ts";
import { scopeNames } from "../../scenarios/plan/step-plan.ts";
import type { Descent } from "../../scenarios/search/branching-search.ts";
import { landmarkKinds } from "../../scenarios/search/landmarks.ts";
import { listOf, name, objectOf, oneOfTexts, requireShape, type Shape, wholeNumber } from "../../scenarios/shape.ts";
import type { Recipe } from "./search/corpus.ts";

/** Older files are deleted. */
const filesMax = 100;

const number = wholeNumber({ min: 0, max: Number.MAX_SAFE_INTEGER });

/** The shape of a run in each kind of file: "corpus" is for Faultline's core, and "learned" for a Go server. */
const runShapes: { readonly [Kind in keyof Runs]: Shape } = {
  corpus: objectOf({
    scope: oneOfTexts(scopeNames),
    seed: number,
    variations: listOf(objectOf({ at: number, seed: number })),
  }),
  learned: objectOf({
    scenario: name,
    seed: number,
    branches: listOf(
      objectOf(
        { atMs: milliseconds, member: name, kind: oneOfTexts(landmarkKinds), seed: number },
        { site, call: number },
      ),
    ),
  }),
};
interface Runs {
  readonly corpus: Recipe;
  readonly learned: Descent & { readonly scenario: string };
}

/** The runs of all files, each once. @throws UsageError when a file is damaged */
export const readCorpus = (directory: string): readonly Recipe[] => readAll(directory, "corpus");

/** Adds a file, unless there are no runs. */
export const writeCorpus = (directory: string, recipes: readonly Recipe[]): void => write(directory, "corpus", recipes);

/** The runs of that scenario, those of the newest file first. @throws UsageError when a file is damaged */
export const readLearned = (directory: string, scenario: string): readonly Descent[] =>
  readAll(directory, "learned").filter((run) => run.scenario === scenario);

/** Adds a file, unless there are no runs. */
export function writeLearned(directory: string, scenario: string, runs: readonly Descent[]): void {
  write(
    directory,
    "learned",
    runs.map(({ seed, branches }) => ({ scenario, seed, branches })),
  );
}

function readAll<Kind extends keyof Runs>(directory: string, kind: Kind): readonly Runs[Kind][] {
  const recipes = filesIn(directory, kind).flatMap(({ path }) => readRecipes(path, kind));
  return [...new Map(recipes.map((recipe) => [JSON.stringify(recipe), recipe])).values()];
}

function write<Kind extends keyof Runs>(directory: string, kind: Kind, recipes: readonly Runs[Kind][]): void {
  if (recipes.length === 0) return;
  const files = filesIn(directory, kind);
  const text = `${JSON.stringify({ format: `faultline-${kind}`, version: 1, recipes })}\n`;
  const hash = createHash("sha256").update(text).digest("hex").slice(0, 16);
  replaceTextFile(join(directory, `${kind}-${(files[0]?.generation ?? 0) + 1}-${hash}.json`), text, { sync: true });
  for (const { path } of files.slice(filesMax - 1)) rmSync(path, { force: true });
}

function readRecipes<Kind extends keyof Runs>(path: string, kind: Kind): readonly Runs[Kind][] {
  const format = oneOfTexts([`faultline-${kind}`]);
  try {
    const file = readJsonFile(path) as { readonly recipes: readonly Runs[Kind][] };
    requireShape(
      objectOf({ format, version: wholeNumber({ min: 1, max: 1 }), recipes: listOf(runShapes[kind]) }),
      file,
      kind,
    );
    return file.recipes;
  } catch (cause) {
    // Another shard has just deleted this old file.
    if (!existsSync(path)) return [];
    throw new UsageError(
      `${cause instanceof UsageError ? "" : `${path}: `}${messageOf(cause)}; move this file out of --known`,
      {
        cause,
      },
    );
  }
}

/** Newest first. */
function filesIn(
  directory: string,
  kind: keyof Runs,
): readonly { readonly path: string; readonly generation: number }[] {
  return readdirSync(directory)
    .sort()
    .filter((file) => new RegExp(`^${kind}-\\d+-[0-9a-f]+\\.json$`).test(file))
    .map((file) => ({ path: join(directory, file), generation: Number(file.split("-")[1]) }))
    .sort((a, b) => b.generation - a.generation);
}
