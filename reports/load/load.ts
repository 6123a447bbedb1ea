/*
 * Runs a compiled scenario file and generates its plans. Every error of the user's code becomes a usage error with its
 * place in the source. The file runs again for each plan: otherwise a variable of the file would make a plan depend on
 * the seeds that the same thread generated before.
 */

import { existsSync, realpathSync } from "node:fs";
import { createRequire } from "node:module";
import { resolve } from "node:path";
import { compileFunction } from "node:vm";
import { nestingMax } from "../../core/text.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import type { Scenario } from "../../scenarios/plan/scenario.ts";
import { scenarioOfValue } from "../../scenarios/search/authoring/define-scenario.ts";
import * as authoring from "../../scenarios/search/authoring/index.ts";
import { type Generate, writtenPlanOf } from "../../scenarios/search/authoring/written-plan.ts";
import { isRecord } from "../../scenarios/shape.ts";
import { callUsersCode } from "../host/cpu-limit/users-code.ts";
import { UsageError } from "../host/exit-code.ts";
import { type CompiledScenario, compileScenario, placeOf, scriptName } from "./compile.ts";
import { forbiddenGlobals } from "./forbidden-globals.ts";
import { entryName } from "./module-places.ts";

export interface ScenarioFile {
  readonly compiled: CompiledScenario;
  readonly scenario: Scenario;
}

/**
 * Loads the files of `--from`.
 *
 * @param others names of the other scenarios of the command; runs of equal names would overwrite each other
 * @throws UsageError
 */
export async function loadScenarioFiles(
  paths: readonly string[],
  others: readonly string[],
): Promise<readonly ScenarioFile[]> {
  const files: ScenarioFile[] = [];
  const names = new Set(others);
  for (const path of paths) {
    const compiled = await compileScenario(path);
    const scenario = withPlace(compiled, "", () => evaluate(compiled));
    if (names.has(scenario.name)) {
      throw new UsageError(`${path}: another scenario of this command is named ${scenario.name}; rename one of them`);
    }
    names.add(scenario.name);
    files.push({ compiled, scenario });
  }
  return files;
}

/** @throws UsageError when the scenario throws, or generates an invalid plan */
export function planOfFile(compiled: CompiledScenario, seed: number, generate: Generate): Plan {
  return withPlace(compiled, `seed ${seed}: `, () => writtenPlanOf(evaluate(compiled), seed, generate));
}

/** As {@link planOfFile}, but generates the plan twice. This detects other sources of randomness, such as node:crypto. */
export function verifiedPlanOfFile(compiled: CompiledScenario, seed: number, generate: Generate): Plan {
  const plan = planOfFile(compiled, seed, generate);
  if (JSON.stringify(plan) === JSON.stringify(planOfFile(compiled, seed, generate))) return plan;
  throw new UsageError(
    `${compiled.path}: seed ${seed} gives two different plans; take random values only from the random stream that the scenario's functions receive`,
  );
}

function evaluate({ path, code }: CompiledScenario): Scenario {
  const module: { exports: { default?: unknown } } = { exports: {} };
  // A campaign goes on if its file is removed.
  const entry = existsSync(path) ? realpathSync(path) : resolve(path);
  const require = (name: string): unknown => (name === "faultline" ? authoring : createRequire(entry)(name));
  const scope = { ...forbiddenGlobals(), module, exports: module.exports, require, [entryName]: entry };
  compileFunction(code, Object.keys(scope), { filename: scriptName })(...Object.values(scope));
  // As under Node, the default export of a CommonJS file is the value of `module.exports`.
  const isCommonJs = isRecord(module.exports) && !("__esModule" in module.exports) && "name" in module.exports;
  const exported = module.exports.default ?? (isCommonJs ? module.exports : undefined);
  if (exported === undefined) {
    throw new Error('the file has no default export; write: export default scenario({ name: "my-scenario" })');
  }
  return scenarioOfValue(exported);
}

const tooDeep = `a function calls itself without end, or a value nests far deeper than the limit of ${nestingMax} levels`;

function withPlace<Result>(compiled: CompiledScenario, prefix: string, body: () => Result): Result {
  try {
    return callUsersCode(() => "the file or one of its functions", body);
  } catch (cause) {
    const { message, stack = "" } = cause instanceof Error ? cause : new Error(String(cause));
    const problem = message.startsWith("Maximum call stack size") ? tooDeep : message;
    throw new UsageError(`${placeOf(compiled, stack)}: ${prefix}${problem}`, { cause });
  }
}
