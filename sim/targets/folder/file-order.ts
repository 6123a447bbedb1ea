/*
 * Shows `test` which of the project's files are newer than others, or make would run a stale binary. The real times
 * differ between checkouts, so a plan records the order, and guests get times that follow from it.
 */

import { lstatSync, readdirSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import type { PlannedCommands } from "../../../scenarios/plan/folder-plan.ts";
import { type CheckoutTimes, checkoutSeconds, unlessRefused } from "../../linux/files/host-files.ts";
import { isInstalled, Project } from "../../linux/files/project.ts";
import { isOutput } from "./copy/scope.ts";

/** As in a plan. */
export type FileOrder = NonNullable<PlannedCommands["fileOrder"]>;

const usualBounds = { visitedMax: 200_000, recordedMax: 1_000 };

/**
 * Directories count too, as in the rule `venv: requirements.txt`.
 *
 * @returns undefined if the project is too large. A part of the order would let fresh files seem stale
 */
export function fileOrderAround(folder: string, { visitedMax, recordedMax } = usualBounds): FileOrder | undefined {
  const directories = [Project.around(folder)?.root ?? []].flat();
  const found: { readonly path: string; readonly modifiedMs: number }[] = [];
  for (const directory of directories)
    for (const name of unlessRefused(() => readdirSync(directory).sort()) ?? []) {
      const path = join(directory, name);
      const stats = name === ".git" || name === "__pycache__" ? undefined : unlessRefused(() => lstatSync(path));
      if (stats === undefined || (stats.isDirectory() && isOutput(path))) continue;
      if (found.push({ path, modifiedMs: stats.mtimeMs }) > visitedMax) return undefined;
      if (stats.isDirectory() && !isInstalled(`${path}/`)) directories.push(path);
    }
  found.sort((a, b) => a.modifiedMs - b.modifiedMs);
  const oldMs = (found.at(-recordedMax - 1) ?? found[0])?.modifiedMs ?? 0;
  const newer = found.filter(({ modifiedMs }) => modifiedMs > oldMs);
  return [...Map.groupBy(newer, (it) => it.modifiedMs).values()].map((group) =>
    group.map(({ path }) => relative(folder, path)),
  );
}

/** Each group is one second newer than the one before it. Installed packages follow all, so no rule installs them again. */
export function timesOf(order: FileOrder, folder: string): CheckoutTimes {
  const ranks = new Map(order.flatMap((names, at) => names.map((name) => [resolve(folder, name), at + 1] as const)));
  return (realPath) => checkoutSeconds + (ranks.get(realPath) ?? (isInstalled(realPath) ? order.length : 0));
}
