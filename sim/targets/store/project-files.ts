/*
 * Hashes the user's own files that the nodes of a run have read, so that a replay can name those that have changed.
 */

import { existsSync, readFileSync } from "node:fs";
import { relative } from "node:path";
import { isBelow } from "../../../reports/host/paths.ts";
import type { HashedFile } from "../../../scenarios/plan/plan.ts";
import type { Source } from "../../../scenarios/verdict/run-result.ts";
import { hashOf } from "../../go/compile/cache.ts";
import { isInstalled, type Project } from "../../linux/files/project.ts";
import { isCached, stampOf } from "./cached-work.ts";

/** By path and stamp. Each run of a search reads the same files. */
const hashes = new Map<string, string>();

/** Python reads only the bytecode of a module, which has the time of its source and so differs between checkouts. */
const sourceOf = (path: string): string => path.replace(/__pycache__\/([^/.]+)\.[^/]+\.pyc$/, "$1.py");

/**
 * Leaves installed packages out, which have thousands of files.
 *
 * @param isTested selects files outside the project, whose names are their whole paths
 */
export function projectFilesOf(
  project: Project,
  sources: readonly Source[],
  isTested: (path: string) => boolean = () => false,
): readonly HashedFile[] {
  const isOwn = (path: string): boolean =>
    !isInstalled(path) && (isBelow(path, project.root) ? existsSync(path) : isTested(path)) && !isCached(path);
  return [...new Set(sources.flatMap(({ path, use }) => (use === "read" ? sourceOf(path) : [])))]
    .filter(isOwn)
    .sort()
    .map((path) => {
      const key = `${path} ${stampOf({ path, use: "read" })}`;
      const hash = hashes.get(key) ?? hashOf(readFileSync(path));
      hashes.set(key, hash);
      return { name: isBelow(path, project.root) ? relative(project.folder, path) : path, hash };
    });
}
