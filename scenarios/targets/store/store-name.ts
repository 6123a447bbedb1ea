/*
 * Reads the text that names a store, such as `zookeeper:forceSync=no`, `nats@2.15.3` or `./my-store.ts`.
 */
import type { GivenSettings } from "./settings.ts";

/** The files of these names in `chaos/drill/targets/store/examples`. */
export const builtInStores = ["zookeeper", "consul", "redis", "redis-sentinel", "nats", "postgres"];

/** The file that a remedy asks the user to change. */
export const editableFileOf = (name: string): string =>
  builtInStores.includes(name)
    ? `your own copy of node_modules/faultline/chaos/drill/targets/store/examples/${name}.ts`
    : name;

export interface StoreName {
  /** One of `builtInStores`, or the path of a file. */
  readonly name: string;
  readonly isBuiltIn: boolean;
  readonly settings: GivenSettings;
}

/** A port after the colon makes the text an endpoint, such as `consul:2379`. */
const storeText = new RegExp(
  `^(?!command:|nodes:)(?:(${builtInStores.join("|")})(?:@v?(\\d[^:/]*))?|(.+?\\.[cm]?[jt]s))(?::(?!\\d+(?:,|$))(.*))?$`,
);

export const namesStore = (text: string): boolean => storeText.test(text);

/** The `@VERSION` of a built-in store is its setting `version`. */
export function readStoreName(text: string): StoreName | { readonly problem: string } {
  const [, builtIn, version, path = text, list] = storeText.exec(text) ?? [];
  const name = builtIn ?? path;
  const settings: [string, string][] = version === undefined ? [] : [["version", version]];
  for (const pair of list?.split(",") ?? []) {
    const [, key, value = ""] = /^([\w-]+)=(.*)$/.exec(pair) ?? [];
    if (key === undefined) return { problem: `${text}: "${pair}" is no setting; write ${name}:name=value,name=value` };
    if (key === "version" && version !== undefined) return { problem: `${text} has two versions; remove ${pair}` };
    settings.push([key, value]);
  }
  return { name, isBuiltIn: builtIn !== undefined, settings };
}
