/*
 * Loads the code of `faultline bugs`. It changes Faultline's sources, so only a checkout has it.
 */
import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";

/** Returns the compiled module of `test/planted/command` with this name, or undefined in an installed package. */
export function plantedModule<Module>(name: string): Module | undefined {
  const file = join(import.meta.dirname, "../../test/planted/command", `${name}.js`);
  const load = createRequire(file);
  return existsSync(file) ? load(file) : undefined;
}
