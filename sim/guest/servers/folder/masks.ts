/*
 * Gives all runs of a folder one mask. It applies to each line and message before a report shortens them, because it
 * would miss a part of a secret. ../../scope.ts applies it again to all that leaves a run.
 */

import type { TestFolder } from "../../../../scenarios/folder/folder.ts";
import { type Mask, maskOf } from "../../../../scenarios/folder/secrets.ts";

const masks = new WeakMap<TestFolder, Mask>();

/** Returns the same function for the same folder. */
export function maskOfFolder(folder: TestFolder): Mask {
  const mask = masks.get(folder) ?? maskOf(folder.secrets);
  masks.set(folder, mask);
  return mask;
}
