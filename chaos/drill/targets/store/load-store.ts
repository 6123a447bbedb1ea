/*
 * Turns the text that names a store, such as `zookeeper:forceSync=no` or `./my-store.ts`, into a validated file.
 */
import { existsSync } from "node:fs";
import { dirname, isAbsolute, join } from "node:path";
import { OptionError, RecurringError } from "../../../cluster/cluster-error.ts";
import { compiledFile } from "../../../cluster/programs.ts";
import type { LoadedStore } from "./store-cluster.ts";
import { type StoreFile, StoreProcess } from "./store-process.ts";

/** @throws an error for the user if the file does not compile */
export type CompileStore = (path: string) => Promise<Pick<StoreFile, "code" | "placeOf">>;

/** The files of these names in `examples/`. */
export const builtInStores = ["zookeeper", "consul", "redis", "redis-sentinel"];

/** A port after the colon makes the text an endpoint, such as `consul:2379`. */
const storeText = new RegExp(
  `^(?!command:|nodes:)(${builtInStores.join("|")}|.+?\\.[cm]?[jt]s)(?::(?!\\d+(?:,|$))(.*))?$`,
);

export const namesStore = (text: string): boolean => storeText.test(text);

/** Returns the text for a store that the file at `path` names. */
export const storeBeside = (path: string, text: string): string =>
  builtInStores.includes(text.replace(/:.*/, "")) || isAbsolute(text) ? text : join(dirname(path), text);

/** @throws OptionError */
export async function loadStore(text: string, compile: CompileStore): Promise<LoadedStore> {
  const [, name = text, list] = storeText.exec(text) ?? [];
  const examples = join(dirname(compiledFile("faultline.js")), "../chaos/drill/targets/store/examples");
  const path = builtInStores.includes(name) ? join(examples, `${name}.ts`) : name;
  if (!existsSync(path))
    throw new OptionError(`${name} does not exist; give a store file, or one of ${builtInStores.join(", ")}`);
  const settings = (list?.split(",") ?? []).map((pair) => {
    const [, key, value = ""] = /^([\w-]+)=(.*)$/.exec(pair) ?? [];
    if (key === undefined)
      throw new OptionError(`${text}: "${pair}" is no setting; write ${name}:name=value,name=value`);
    return [key, value] as const;
  });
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
