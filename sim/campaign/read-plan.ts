/*
 * Reads the plan that a command gets as an argument: a plan file, or the directory of a run.
 */

import { existsSync, statSync } from "node:fs";
import { join } from "node:path";
import { UsageError } from "../../reports/exit-code.ts";
import { readPlanFile } from "../../reports/files/plan-file.ts";
import { readJson } from "../../reports/files/run-directory.ts";
import type { AnyPlan } from "../../scenarios/plan/any-plan.ts";
import { issueText } from "../../scenarios/shape.ts";
import { scopeOf } from "../scopes.ts";

/** @throws UsageError when there is no plan, or when it cannot run */
export function readPlan(path: string): AnyPlan {
  const { plan, file } = readPlanFile(path);
  const issue = scopeOf(plan).issueOf?.(plan);
  if (issue !== undefined) throw new UsageError(`${file}: ${issueText(issue)}`);
  return plan;
}

/** The digest in the verdict.json of a run directory; undefined for a plan file or a drill. */
export function recordedDigest(path: string): string | undefined {
  const file = join(path, "verdict.json");
  if (!statSync(path).isDirectory() || !existsSync(file)) return undefined;
  const verdict: unknown = readJson(file);
  return typeof verdict === "object" && verdict !== null && "digest" in verdict ? String(verdict.digest) : undefined;
}
