/*
 * Turns the text that names a store into a target of the simulator: it joins the file with its client, and provides
 * the program of each command.
 */

import { realpathSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { startWatchdog } from "../../../reports/host/cpu-limit/cpu-limit.ts";
import { callUsersCode } from "../../../reports/host/cpu-limit/users-code.ts";
import { UsageError } from "../../../reports/host/exit-code.ts";
import { withSecretValues } from "../../../reports/host/secrets.ts";
import { bundleStore } from "../../../reports/load/bundle-store.ts";
import { plannedTargetOf, storePathOf } from "../../../reports/load/compile-store.ts";
import type { PlannedStore, StoreTarget } from "../../../scenarios/plan/plan.ts";
import { factsOf, type StoreFacts } from "../../../scenarios/targets/store/facts.ts";
import { errorOf, errorText, type StoreError } from "../../../scenarios/targets/store/store-error.ts";
import { readStoreName } from "../../../scenarios/targets/store/store-name.ts";
import { hashOf } from "../../go/compile/cache.ts";
import { ClientSandbox } from "../../node/client/client-sandbox.ts";
import type { Build } from "../../world/target.ts";
import { firstOf, hasCertificates } from "./first-start.ts";
import { type PreparedNode, prepareNodes } from "./preparation.ts";
import { type GuestChoice, guestsOfStore } from "./store-guests.ts";
import { drillAdvice } from "./store-run.ts";
import { keepScript, type StoreCode, StoreScript } from "./store-script.ts";

interface Evaluated {
  readonly facts: StoreFacts;
  readonly nodes: readonly PreparedNode[];
}

/** @throws UsageError, BuildError */
export async function storeTargetOf(text: string, kind?: GuestChoice): Promise<StoreTarget<Build>> {
  const named = readStoreName(text);
  if ("problem" in named) throw new UsageError(named.problem);
  const [{ name }, settings] = [named, withSecretValues(named.settings)];
  const [path, advice] = [realpathSync(storePathOf(named)), drillAdvice(text)];
  const bundled = { name, path, settings, ...(await bundleStore(path, advice)) };
  const hash = hashOf(JSON.stringify([bundled.hash, settings]));
  const { facts, nodes, keptFiles } = await describedBy(bundled, hash);
  const { builds, native, need, ...learned } = await guestsOfStore({ target: text, name, path, facts, nodes }, kind);
  const target = plannedTargetOf(text);
  const ofScripts = Object.values(learned.scripts ?? {}).map((script) => script.hash);
  const store: PlannedStore = learned.scripts
    ? { target, hash: hashOf([hash, ...ofScripts].join()), inProcess: true }
    : { target, hash, ...(facts.isCore && { isCore: true }), ...(native && { native }), ...(need && { need }) };
  keepScript(store, { ...bundled, target: text, facts, ...learned, ...(keptFiles && { keptFiles }) });
  return { kind: "store", store, builds };
}

/** A certificate has a random key and today's date. So a run repeats only if it gets the files of the first `prepare`. */
async function describedBy(bundled: StoreCode, hash: string): Promise<Evaluated & { readonly keptFiles?: string }> {
  const first = await evaluated(bundled);
  if (!hasCertificates(first.nodes) || isDeepStrictEqual(first.nodes, (await evaluated(bundled)).nodes)) return first;
  const keptFiles = `prepared-${hash}`;
  return { ...first, keptFiles, nodes: firstOf(keptFiles, undefined, first.nodes) };
}

/** The sandbox keeps a client's timers from outliving the evaluation. @throws UsageError */
async function evaluated(bundled: StoreCode): Promise<Evaluated> {
  const script = new StoreScript(bundled);
  // The first run reports all of these.
  const ignore = (): void => undefined;
  startWatchdog();
  const sandbox = new ClientSandbox({ seed: 0 }, { onUncaught: ignore, onUnsupported: ignore, onLine: ignore });
  let result: Evaluated | { readonly error: StoreError };
  let install: string | undefined;
  try {
    const store = callUsersCode(
      () => "the file",
      () => script.evaluate(),
    );
    install = store.install;
    const nodes = store.core ? [] : await prepareNodes(store, (work) => callUsersCode(() => "it", work));
    result = "error" in nodes ? nodes : { facts: factsOf(store), nodes };
  } catch (thrown) {
    result = { error: errorOf("load", thrown) };
  } finally {
    await sandbox.close();
  }
  if (!("error" in result)) return result;
  // `prepare` may run the server's program, for example to learn its version.
  const lacksProgram = install !== undefined && /^spawn(?:Sync)? \S+ ENOENT$/.test(result.error.message);
  const remedy = lacksProgram ? `\nto install the server, run: ${install}` : "";
  throw new UsageError(`${errorText(result.error, script)}${remedy}`);
}
