/*
 * Compiles the modules that the nodes of a store file with `inProcess` run.
 */

import { compileNode } from "../../../reports/load/compile-node.ts";
import { moduleOf, type NodeScript } from "../../../scenarios/targets/store/node-script.ts";
import { hashOf } from "../../go/compile/cache.ts";
import { nodeScriptOf } from "./node-modules.ts";
import type { PreparedNode } from "./preparation.ts";
import { keepFile, keptPathOf } from "./shared-cache.ts";

/** The scripts for the simulator's own process, by their names in `start`. @throws UsageError */
export async function scriptsOf(nodes: readonly PreparedNode[]): Promise<Record<string, NodeScript>> {
  const scripts: Record<string, NodeScript> = {};
  for (const file of filesOf(nodes)) scripts[file] = await nodeScriptOf(file);
  return scripts;
}

/** The paths of the modules that native guests run in place of TypeScript, by their names in `start`. @throws UsageError */
export async function compiledFilesOf(nodes: readonly PreparedNode[]): Promise<Record<string, string>> {
  const paths: Record<string, string> = {};
  for (const file of filesOf(nodes)) {
    const code = await compileNode(file);
    if (code === undefined) continue;
    const kept = `${hashOf(code)}.mjs`;
    keepFile(kept, code);
    paths[file] = keptPathOf(kept);
  }
  return paths;
}

const filesOf = (nodes: readonly PreparedNode[]): ReadonlySet<string> =>
  new Set(
    nodes.flatMap(({ initialize, commands }) => [...initialize, ...commands].flatMap((it) => moduleOf(it) ?? [])),
  );
