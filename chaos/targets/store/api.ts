/*
 * What a store file imports from "faultline". A compiled file gets the `setting` of its evaluation directly. This one
 * serves the packages that such a file imports, and programs that import the file themselves.
 */
import { type Setting, Settings } from "../../../scenarios/targets/store/settings.ts";

export type { Core, CoreCaller, CoreClient, CoreFile, CoreHost } from "../../../scenarios/targets/store/core.ts";
export {
  type CoreStore,
  coreStore,
  type Store,
  type StoreNode,
  type StoreNodes,
  store,
} from "../../../scenarios/targets/store/store.ts";

/** `host/load.ts` sets it. */
const evaluation = globalThis as { readonly faultline?: Pick<Settings, "setting"> };

export const setting: Setting = (...args: unknown[]) =>
  Reflect.apply((evaluation.faultline ?? new Settings([])).setting, undefined, args);
export type { TransactionStep } from "../../../scenarios/workloads/transactions/calls.ts";
