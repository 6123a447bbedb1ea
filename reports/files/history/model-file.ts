/*
 * Loads the file of `faultline check --model`: a store file with a model, or a module whose default export is a model.
 */

import { statSync } from "node:fs";
import { createRequire } from "node:module";
import { resolve } from "node:path";
import { compileFunction } from "node:vm";
import { issueText } from "../../../scenarios/shape.ts";
import { Settings } from "../../../scenarios/targets/store/settings.ts";
import { store } from "../../../scenarios/targets/store/store.ts";
import { readStoreName } from "../../../scenarios/targets/store/store-name.ts";
import { type HistoryModel, historyModelShape } from "../../../scenarios/workloads/model/recorded.ts";
import { callUsersCode } from "../../host/cpu-limit/users-code.ts";
import { UsageError } from "../../host/exit-code.ts";
import { withSecretValues } from "../../host/secrets.ts";
import { compileUsersFile, placeOf, scriptName } from "../../load/compile.ts";
import { entryName } from "../../load/module-places.ts";

/** @param text a path, with settings as for `--target` @throws UsageError */
export async function loadModel(text: string): Promise<HistoryModel> {
  const named = readStoreName(text);
  if ("problem" in named || !statSync(named.name, { throwIfNoEntry: false })?.isFile())
    throw new UsageError(`--model ${text} is no module; give a .ts or .js file that exports a model or a store`);
  const path = resolve(named.name);
  const compiled = await compileUsersFile(
    named.name,
    { format: "cjs", packages: "external" },
    "in the file of a model",
  );
  const settings = new Settings(withSecretValues(named.settings));
  const module: { exports: { default?: unknown } } = { exports: {} };
  const require = (name: string): unknown =>
    name === "faultline" ? { store, coreStore: store, setting: settings.setting } : createRequire(path)(name);
  try {
    const run = compileFunction(compiled.code, ["module", "exports", "require", entryName], { filename: scriptName });
    callUsersCode(
      () => "the file",
      () => run(module, module.exports, require, path),
    );
  } catch (cause) {
    throw new UsageError(`${placeOf(compiled, Object(cause).stack ?? "")}: ${cause}`, { cause });
  }
  const exported = Object(module.exports.default ?? module.exports);
  const model: HistoryModel = "calls" in exported ? exported : exported.model;
  if (model === undefined)
    throw new UsageError(`${named.name} has no model; write export default { initial, calls }, or give its store one`);
  const issue = historyModelShape(model, "model");
  const problem = issue === undefined ? settings.problem : issueText(issue);
  if (problem !== undefined) throw new UsageError(`${named.name}: ${problem}`);
  return model;
}
