/*
 * Reads the plan that a command gets as an argument: a plan file, or the directory of a run.
 */

import { existsSync, statSync } from "node:fs";
import { join } from "node:path";
import { UsageError } from "../../reports/exit-code.ts";
import { readJson } from "../../reports/files/run-directory.ts";
import { readTextFile } from "../../reports/files/text-file.ts";
import { type AnyPlan, parseAnyPlan } from "../../scenarios/plan/any-plan.ts";
import { programScenario } from "../../scenarios/program/program-cluster.ts";
import { issueText } from "../../scenarios/shape.ts";
import { scopeOf } from "../scopes.ts";

/** @throws UsageError when there is no plan, or when it cannot run */
export function readPlan(path: string): AnyPlan {
  if (!existsSync(path)) throw new UsageError(`${path} does not exist: give a plan file or the directory of a run`);
  const file = statSync(path).isDirectory() ? join(path, "plan.json") : path;
  if (!existsSync(file)) throw new UsageError(`${path} contains no plan.json: give the directory of a run`);
  const reading = parseAnyPlan(readTextFile(file));
  if (!reading.ok) throw new UsageError(`${file}: ${reading.error}`);
  const issue = scopeOf(reading.plan).issueOf?.(reading.plan);
  if (issue !== undefined) throw new UsageError(`${file}: ${issueText(issue)}`);
  if ("scenario" in reading.plan && reading.plan.scenario === programScenario) {
    throw new UsageError(`${file} is a run of simulate() and needs its program; use the command in its report.html`);
  }
  return reading.plan;
}

/** The digest in the verdict.json of a run directory; undefined for a plan file or a drill. */
export function recordedDigest(path: string): string | undefined {
  const file = join(path, "verdict.json");
  if (!statSync(path).isDirectory() || !existsSync(file)) return undefined;
  const verdict: unknown = readJson(file);
  return typeof verdict === "object" && verdict !== null && "digest" in verdict ? String(verdict.digest) : undefined;
}
