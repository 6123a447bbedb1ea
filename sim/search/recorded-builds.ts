/*
 * `--build recorded` runs the code with which a plan was recorded. The cache has only store files and the programs that
 * Faultline has compiled, so all other programs of the run must be unchanged.
 */

import { readFileSync } from "node:fs";
import { basename, dirname, resolve } from "node:path";
import { readPlanFile } from "../../reports/files/plan-file.ts";
import { UsageError } from "../../reports/host/exit-code.ts";
import { isReadable } from "../../reports/host/paths.ts";
import { type AnyPlan, type GuestPlan, isGuestPlan } from "../../scenarios/plan/any-plan.ts";
import type { HashedFile, PlannedStore } from "../../scenarios/plan/plan.ts";
import { cachedPathOf, hashOf } from "../go/compile/cache.ts";
import { BuildError, RemovedFromCache } from "../go/compile/go/build-error.ts";
import { programOf } from "../targets/etcd/etcd-program.ts";
import { changeOfArchitecture } from "../targets/other-system.ts";
import { keptScript } from "../targets/store/store-script.ts";
import { subjectOf } from "../targets/subject-of.ts";
import { readPlan } from "./read-plan.ts";

/** Reads the plan at this path, with the hashes of its files. @throws UsageError */
export const readWithRecordedBuilds = (path: string): AnyPlan =>
  withRecordedBuilds(readPlan(path), readPlanFile(path).recorded.projectFiles);

/** Returns the plan as it is, if all its code is still available. @throws UsageError */
export function withRecordedBuilds(plan: AnyPlan, projectFiles: readonly HashedFile[] = []): AnyPlan {
  if (!isGuestPlan(plan)) throw new UsageError("--build applies only to the plan of a Go server: leave it out");
  const change = changeOfArchitecture(plan);
  if (change !== undefined)
    throw new UsageError(`--build recorded: ${change}, which cannot run those programs; leave --build out`);
  const loss = lossOf(plan, projectFiles);
  if (loss === undefined) return plan;
  throw new UsageError(`--build recorded: ${loss}; restore the code of that run, and leave --build out`);
}

function lossOf(plan: GuestPlan, projectFiles: readonly HashedFile[]): string | undefined {
  const { target } = plan;
  if (target.kind === "folder") return "the cache has no copy of a folder's programs";
  try {
    for (const build of target.builds) {
      if (build.native === undefined) cachedPathOf(build.hash);
      else programOf(build);
    }
    subjectOf(target);
    const changed = target.kind === "store" ? changedFileOf(target.store, projectFiles) : undefined;
    return changed && `${changed} has changed, and the cache has no copy of it`;
  } catch (error) {
    if (!(error instanceof BuildError)) throw error;
    return error instanceof RemovedFromCache ? error.loss : error.message;
  }
}

/** Returns the name of a file that the native nodes have read, and that differs now. */
function changedFileOf(store: PlannedStore, projectFiles: readonly HashedFile[]): string | undefined {
  const { path: storePath, sources } = keptScript(store).stored;
  const hasHash = (path: string, hash: string): boolean => isReadable(path) && hashOf(readFileSync(path)) === hash;
  const isInstalled = ({ name, hash }: HashedFile): boolean =>
    sources.some(({ path }) => basename(path) === name && hasHash(path, hash));
  const ofProject = projectFiles.find(({ name, hash }) => !hasHash(resolve(dirname(storePath), name), hash));
  return (ofProject ?? store.native?.files.find((file) => !isInstalled(file)))?.name;
}
