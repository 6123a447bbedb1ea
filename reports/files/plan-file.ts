/*
 * Reads the plan that a command gets as an argument: a plan file, or the directory of a run.
 */

import { existsSync, statSync } from "node:fs";
import { join } from "node:path";
import { unreachable } from "../../core/index.ts";
import { type AnyPlan, isStepPlan, parseAnyPlan } from "../../scenarios/plan/any-plan.ts";
import { upgradedExcept } from "../../scenarios/plan/faults/upgrade-names.ts";
import { presentMachine } from "../../scenarios/plan/machine-label.ts";
import type { Plan, PlannedTarget, RecordedRun } from "../../scenarios/plan/plan.ts";
import { programScenario } from "../../scenarios/targets/client/program-cluster.ts";
import { UsageError } from "../host/exit-code.ts";
import { targetWithoutSecrets } from "../host/secrets.ts";
import { readTextFile } from "../host/text-file.ts";
import { foundStoreOf } from "../load/compile-store.ts";

/** The recorded digest is kept apart from the plan, so that a shrunk or edited plan does not inherit it. */
export interface PlanFile {
  readonly plan: AnyPlan;
  readonly file: string;
  readonly recorded: RecordedRun;
  /** The release that wrote the file, if it says so. */
  readonly tool: string | undefined;
  /** The release of Node that made its run, if it says so. */
  readonly node: string | undefined;
  /** The label of the simulated machine on which it was recorded, if that is not the present one. */
  readonly otherMachine?: number;
}

/**
 * @param option precedes the path in errors
 * @throws UsageError when there is no plan, or when it cannot run without a program
 */
export function readPlanFile(path: string, option = ""): PlanFile {
  if (!existsSync(path))
    throw new UsageError(`${option}${path} does not exist: give a plan file or the directory of a run`);
  const file = statSync(path).isDirectory() ? join(path, "plan.json") : path;
  if (!existsSync(file)) throw new UsageError(`${option}${path} contains no plan.json: give the directory of a run`);
  const reading = parseAnyPlan(readTextFile(file));
  if (!reading.ok) throw new UsageError(`${option}${file}: ${reading.error}`);
  if (!isStepPlan(reading.plan) && reading.plan.scenario === programScenario) {
    throw new UsageError(
      `${option}${file} is a run of simulate() or faultline run, and needs its program; use the command in its report.html`,
    );
  }
  const { tool, node, machine = presentMachine } = reading;
  if (isStepPlan(reading.plan)) return { plan: reading.plan, file, recorded: {}, tool, node };
  const { digest, projectFiles, ...plan } = reading.plan;
  const recorded = { ...(digest && { digest }), ...(projectFiles && { projectFiles }) };
  return {
    plan: { ...plan, target: upgradedTarget(plan, file) },
    file,
    recorded,
    tool,
    node,
    ...(machine !== presentMachine && { otherMachine: machine }),
  };
}

/** The plan of an earlier release can have the value of a secret, and old names of faults. */
function upgradedTarget({ target, members }: Plan, file: string): PlannedTarget {
  switch (target.kind) {
    case "core":
    case "etcd":
      return target;
    case "store":
      return {
        ...target,
        store: foundStoreOf({ ...target.store, target: targetWithoutSecrets(target.store.target) }, file),
      };
    case "folder": {
      const services = members.map(({ name }) => name);
      const text = targetWithoutSecrets(target.folder.target);
      const upgraded = text.replace(/(?<=[:,]except=)[^,]*/, (list) => upgradedExcept(list, services));
      return { ...target, folder: { ...target.folder, target: upgraded } };
    }
    default:
      return unreachable(target);
  }
}
