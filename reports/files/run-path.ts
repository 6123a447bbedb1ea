/*
 * Chooses the directory of a run. Runs of different targets never share one, and a run that passes never replaces the
 * files of a failed one.
 */

import { createHash } from "node:crypto";
import { existsSync, readFileSync, renameSync } from "node:fs";
import { join } from "node:path";
import { isOwnTarget, nativeMemberTarget } from "../../scenarios/history/tested.ts";
import type { AnyPlan } from "../../scenarios/plan/any-plan.ts";
import { toStored } from "../../scenarios/plan/plan-format.ts";
import { isRecord } from "../../scenarios/shape.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import { writingTo } from "../host/output.ts";
import { fileNameOf } from "./run-directory.ts";

type NamedRun = Pick<RunResult, "scenario" | "seed" | "known" | "varied" | "target" | "tested" | "digest"> & {
  readonly plan?: AnyPlan | undefined;
};

/** The name of the directory of a simulated run. It names the target, unless that is Faultline's own core. */
export function runNameOf(run: NamedRun): string {
  if (isOwnTarget(run.target) && run.target !== nativeMemberTarget) return nameWithoutTarget(run);
  return `${nameWithoutTarget(run)}${branchWordOf(run)}-${targetWordOf(run)}`;
}

/**
 * Several plans of one seed can fail, each in its own way. Their digests can be equal: a power loss that loses nothing has
 * the events of a kill. Only the result of a shard lacks the plan, and earlier releases named its directory by the digest.
 */
function branchWordOf({ varied, plan, digest }: NamedRun): string {
  if (!varied || digest === undefined) return "";
  return `-${plan === undefined ? digest.slice(0, 6) : shortHashOf(JSON.stringify(toStored(plan)))}`;
}

/** Six hexadecimal digits. */
export const shortHashOf = (text: string): string => createHash("sha256").update(text).digest("hex").slice(0, 6);

/** Earlier releases gave this name to the runs of all targets. */
export const nameWithoutTarget = ({ scenario, seed, known, varied }: NamedRun): string =>
  fileNameOf(known === undefined ? `${scenario}-${seed}${varied ? "-varied" : ""}` : `known-${known}`);

const targetLengthMax = 40;

/** The path of a checkout can be long, and two paths can give one file name. So it is cut, and gets a hash. */
function targetWordOf({ target, tested }: NamedRun): string {
  if (/^(?:faultline-native|etcd|etcd@\d[\w.,-]*)$/.test(target) && target.length <= targetLengthMax)
    return fileNameOf(target);
  return `${fileNameOf(tested?.command ?? target.replace(/@.*\/(?=.)/, "@")).slice(0, targetLengthMax)}-${shortHashOf(target)}`;
}

/**
 * For real processes: the first of `path`, `path-2`, … that is free, or has a passed run of this target. Such a run need
 * not fail again, so a failed or unfinished one is never replaced.
 */
export function pathBesideFailures(path: string, target: string): string {
  for (let number = 1; ; number++) {
    const candidate = number === 1 ? path : `${path}-${number}`;
    if (!existsSync(join(candidate, "history.jsonl"))) return candidate;
    const earlier = earlierRunIn(candidate);
    if (earlier?.verdict === "holds" && earlier.target === target) return candidate;
  }
}

/**
 * For a simulated run, whose name scripts rely on: moves an earlier failure to the first free one of `path-failed`,
 * `path-failed-2`, …, unless the same target fails again.
 *
 * @returns the new path of the earlier run; undefined if the run may replace what is there
 */
export function moveFailureAside(path: string, run: Pick<RunResult, "verdict" | "target">): string | undefined {
  const earlier = earlierRunIn(path);
  if (earlier === undefined || earlier.verdict === "holds") return undefined;
  if (earlier.target === run.target && (run.verdict === "violated" || run.verdict === earlier.verdict))
    return undefined;
  for (let number = 1; ; number++) {
    const aside = number === 1 ? `${path}-failed` : `${path}-failed-${number}`;
    if (existsSync(aside)) continue;
    writingTo(aside, () => renameSync(path, aside));
    return aside;
  }
}

/** A damaged verdict.json counts as the failure of an unknown target, so its directory is kept. */
function earlierRunIn(path: string): { readonly verdict?: unknown; readonly target?: unknown } | undefined {
  const file = join(path, "verdict.json");
  if (!existsSync(file)) return undefined;
  try {
    const stored: unknown = JSON.parse(readFileSync(file, "utf8"));
    return isRecord(stored) ? stored : {};
  } catch (error) {
    if (error instanceof SyntaxError) return {};
    throw error;
  }
}
