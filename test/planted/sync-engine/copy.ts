/*
 * Writes a copy of the sync engine and its store file, with one bug or without any.
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { applyCodeChange } from "../command/code-change.ts";
import type { PlantedBug } from "../command/planted-bugs.ts";

export const bugsFolder = join(import.meta.dirname, "bugs");

const files = ["disk.ts", "main.ts", "replica.ts", "store.ts", "sync.ts"];
const read = (file: string): string => readFileSync(join(import.meta.dirname, file), "utf8");

/** @throws Error when the bug does not fit the sources */
export function writeCopy(folder: string, bug?: PlantedBug): void {
  const changed = bug && applyCodeChange(bug.change, read);
  mkdirSync(folder, { recursive: true });
  for (const file of files) writeFileSync(join(folder, file), changed?.get(file) ?? read(file));
}
