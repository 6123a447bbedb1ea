/*
 * Stores the interesting runs of a search beside the known failures, for other shards and later searches. Each search
 * adds one file, corpus-GENERATION-HASH.json, so copies of the directory can be unpacked over each other.
 */

import { createHash } from "node:crypto";
import { existsSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { messageOf } from "../../core/text.ts";
import { UsageError } from "../../reports/host/exit-code.ts";
import { replaceTextFile } from "../../reports/host/output.ts";
import { readJsonFile } from "../../reports/host/text-file.ts";
import { scopeNames } from "../../scenarios/plan/step-plan.ts";
import { listOf, objectOf, oneOfTexts, requireShape, wholeNumber } from "../../scenarios/shape.ts";
import type { Recipe } from "./guided/corpus.ts";

/** Older files are deleted. */
const filesMax = 100;

const number = wholeNumber({ min: 0, max: Number.MAX_SAFE_INTEGER });

const format = "faultline-corpus";
const recipeShape = objectOf({
  scope: oneOfTexts(scopeNames),
  seed: number,
  variations: listOf(objectOf({ at: number, seed: number })),
});

/** The runs of all files, each once. @throws UsageError when a file is damaged */
export function readCorpus(directory: string): readonly Recipe[] {
  const recipes = filesIn(directory).flatMap(({ path }) => readRecipes(path));
  return [...new Map(recipes.map((recipe) => [JSON.stringify(recipe), recipe])).values()];
}

/** Adds a file, unless there are no runs. */
export function writeCorpus(directory: string, recipes: readonly Recipe[]): void {
  if (recipes.length === 0) return;
  const files = filesIn(directory);
  const text = `${JSON.stringify({ format, version: 1, recipes })}\n`;
  const hash = createHash("sha256").update(text).digest("hex").slice(0, 16);
  replaceTextFile(join(directory, `corpus-${(files[0]?.generation ?? 0) + 1}-${hash}.json`), text, { sync: true });
  for (const { path } of files.slice(filesMax - 1)) rmSync(path, { force: true });
}

function readRecipes(path: string): readonly Recipe[] {
  try {
    const file = readJsonFile(path) as { readonly recipes: readonly Recipe[] };
    requireShape(
      objectOf({
        format: oneOfTexts([format]),
        version: wholeNumber({ min: 1, max: 1 }),
        recipes: listOf(recipeShape),
      }),
      file,
      "corpus",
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
function filesIn(directory: string): readonly { readonly path: string; readonly generation: number }[] {
  return readdirSync(directory)
    .sort()
    .filter((file) => /^corpus-\d+-[0-9a-f]+\.json$/.test(file))
    .map((file) => ({ path: join(directory, file), generation: Number(file.split("-")[1]) }))
    .sort((a, b) => b.generation - a.generation);
}
