/*
 * Turns the text that names a store, such as `zookeeper:forceSync=no` or `./my-store.ts`, into a validated file.
 */
import { existsSync } from "node:fs";
import { dirname, isAbsolute, join } from "node:path";
import { builtInStores, readStoreName } from "../../../../scenarios/server/store/store-name.ts";
import { OptionError, RecurringError } from "../../../cluster/cluster-error.ts";
import { compiledFile } from "../../../cluster/programs.ts";
import type { LoadedStore } from "./store-cluster.ts";
import { type StoreFile, StoreProcess } from "./store-process.ts";

/** @throws an error for the user if the file does not compile */
export type CompileStore = (path: string) => Promise<Pick<StoreFile, "code" | "placeOf">>;

/** Returns the text for a store that the file at `path` names. */
export function storeBeside(path: string, text: string): string {
  const named = readStoreName(text);
  return "problem" in named || named.isBuiltIn || isAbsolute(text) ? text : join(dirname(path), text);
}

/** @throws OptionError */
export async function loadStore(text: string, compile: CompileStore): Promise<LoadedStore> {
  const named = readStoreName(text);
  if ("problem" in named) throw new OptionError(named.problem);
  const { name, isBuiltIn, settings } = named;
  const examples = join(dirname(compiledFile("faultline.js")), "../chaos/drill/targets/store/examples");
  const path = isBuiltIn ? join(examples, `${name}.ts`) : name;
  if (!existsSync(path))
    throw new OptionError(`${name} does not exist; give a store file, or one of ${builtInStores.join(", ")}`);
  const file = { name, ...(await compile(path)), settings };
  const host = new StoreProcess(file, undefined);
  try {
    return { ...(await host.load()), file };
  } catch (error) {
    throw error instanceof RecurringError ? new OptionError(error.message) : error;
  } finally {
    await host.close();
  }
}
