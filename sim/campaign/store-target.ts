/*
 * Turns the text that names a store into a target of the simulator: it joins the file with its client, and compiles the
 * Go package of each command.
 */

import { realpathSync } from "node:fs";
import { UsageError } from "../../reports/exit-code.ts";
import { bundleStore } from "../../reports/files/scenario-file/bundle-store.ts";
import { plannedTargetOf, storePathOf } from "../../reports/files/scenario-file/compile-store.ts";
import { factsOf, type StoreFacts } from "../../scenarios/server/store/facts.ts";
import { errorOf, errorText } from "../../scenarios/server/store/store-error.ts";
import { readStoreName } from "../../scenarios/server/store/store-name.ts";
import { buildCommand } from "../guest/compile/build-command.ts";
import { hashOf } from "../guest/compile/cache.ts";
import { ClientSandbox } from "../guest/servers/store/client-sandbox.ts";
import { drillAdvice } from "../guest/servers/store/store-run.ts";
import { keepScript, type StoreCode, StoreScript } from "../guest/servers/store/store-script.ts";
import type { GuestTarget } from "../guest/world/target.ts";
import { buildEach } from "./store-builds.ts";

/** @throws UsageError, BuildError */
export async function storeTargetOf(text: string): Promise<Required<GuestTarget>> {
  const named = readStoreName(text);
  if ("problem" in named) throw new UsageError(named.problem);
  const { name, isBuiltIn, settings } = named;
  const [path, advice] = [realpathSync(storePathOf(named)), drillAdvice(text)];
  const bundled = { name, path, settings, ...(await bundleStore(path, advice)) };
  const facts = await factsOfScript(bundled);
  if (facts.go === undefined) {
    const remedy = isBuiltIn ? "" : '; if its server is one, add for example go: { kv: "./cmd/kv" }';
    throw new UsageError(`the simulator runs only Go programs, and ${name} names no Go package${remedy}\n${advice}`);
  }
  const built = await buildEach(text, facts.go, (command, observer) => buildCommand(command, observer, advice));
  const builds = built.map(({ source, command, version, hash }) => ({ source, command, version, hash }));
  const untested = built.flatMap((each) => each.untested);
  const target = plannedTargetOf(text);
  const store = { target, hash: hashOf(JSON.stringify([bundled.hash, settings])), fetch: "node" } as const;
  keepScript(store, { ...bundled, target: text, facts, untested });
  return { builds, store };
}

/** The sandbox keeps a client's timers from outliving the evaluation. @throws UsageError */
async function factsOfScript(bundled: StoreCode): Promise<StoreFacts> {
  const script = new StoreScript(bundled);
  // The first run reports all of these.
  const ignore = (): void => undefined;
  const sandbox = new ClientSandbox({ seed: 0 }, { onUncaught: ignore, onUnsupported: ignore, onLine: ignore });
  try {
    return factsOf(script.evaluate());
  } catch (thrown) {
    throw new UsageError(errorText(errorOf("load", thrown), script));
  } finally {
    await sandbox.close();
  }
}
