/*
 * Gives all runs of one search the same view of the real files.
 */

import { randomUUID } from "node:crypto";
import { getEnvironmentData, setEnvironmentData } from "node:worker_threads";
import { commandsIn, type Plan } from "../../../../scenarios/plan/plan.ts";
import type { CopySettings } from "../../../../scenarios/targets/folder/copy/copy.ts";
import type { TestFolder } from "../../../../scenarios/targets/folder/folder.ts";
import { RealFiles } from "./real-files.ts";

interface Search {
  /** No two searches share it, because files and programs may change between them. */
  readonly id: string;
  readonly startMs: number;
}

const keyOf = ({ path }: TestFolder): string => `faultline copy ${path}`;
const sources = new Map<string, RealFiles>();

/** The threads that start later belong to this search. */
export function beginSearch(folder: TestFolder): Search {
  const search = { id: randomUUID(), startMs: Date.now() };
  setEnvironmentData(keyOf(folder), search);
  return search;
}

/** The last one that this thread or its parent has begun. */
export const searchOf = (folder: TestFolder): Search =>
  (getEnvironmentData(keyOf(folder)) as Search | undefined) ?? beginSearch(folder);

/** @throws BuildError */
export function sourceOf(folder: TestFolder, copy: CopySettings, plan: Plan): RealFiles {
  const { id, startMs } = searchOf(folder);
  const { wallMs, user } = commandsIn(plan);
  // The runs of one source share their first state, which has the clock.
  const key = `${id} ${folder.hash} ${wallMs} ${user}`;
  const source = sources.get(key) ?? new RealFiles(folder, copy, startMs, commandsIn(plan));
  sources.set(key, source);
  return source;
}
