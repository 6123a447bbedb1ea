/*
 * Runs a compiled store file in this process.
 */
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { validStore } from "../../../../scenarios/targets/store/facts.ts";
import { type GivenSettings, Settings } from "../../../../scenarios/targets/store/settings.ts";
import { type Store, store } from "../../../../scenarios/targets/store/store.ts";

/** What the file's process gets. */
export interface StoreCode {
  /** An ES module. It takes the exports of "faultline" from `globalThis.faultline`. */
  readonly code: string;
  readonly settings: GivenSettings;
  readonly planned?: Plan["settings"];
}

/** @throws the file's own error, or one that names the wrong part */
export async function loadStore(file: StoreCode): Promise<Store> {
  const settings = new Settings(file.settings, file.planned);
  Object.assign(globalThis, { faultline: { store, coreStore: store, setting: settings.setting } });
  return validStore(await import(`data:text/javascript;base64,${Buffer.from(file.code).toString("base64")}`), settings);
}
