/*
 * Turns the text that names a store, such as `zookeeper:forceSync=no` or `./my-store.ts`, into a validated file.
 */

import { dirname, isAbsolute, join } from "node:path";
import { withSecretValues } from "../../../reports/host/secrets.ts";
import { readStoreName, type StoreName } from "../../../scenarios/targets/store/store-name.ts";
import { OptionError, RecurringError } from "../../cluster/cluster-error.ts";
import type { LoadedStore } from "./store-cluster.ts";
import { type StoreFile, StoreProcess } from "./store-process.ts";

/** @throws an error for the user if the file does not exist or compile */
export type CompileStore = (name: StoreName) => Promise<Pick<StoreFile, "code" | "placeOf" | "compileNode">>;

/** Returns the text for a store that the file at `path` names. */
export function storeBeside(path: string, text: string): string {
  const named = readStoreName(text);
  return "problem" in named || named.isBuiltIn || isAbsolute(text) ? text : join(dirname(path), text);
}

/** @throws OptionError */
export async function loadStore(text: string, compile: CompileStore): Promise<LoadedStore> {
  const named = readStoreName(text);
  if ("problem" in named) throw new OptionError(named.problem);
  const file = { name: named.name, settings: withSecretValues(named.settings), ...(await compile(named)) };
  const host = new StoreProcess(file, undefined);
  try {
    return { ...(await host.load()), file };
  } catch (error) {
    throw error instanceof RecurringError ? new OptionError(error.message) : error;
  } finally {
    await host.close();
  }
}
