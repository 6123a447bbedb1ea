/*
 * Compiles the modules that the nodes of a store file with `inProcess` run.
 */

import { UsageError } from "../../reports/exit-code.ts";
import { bundleNode, compileNode } from "../../reports/files/scenario-file/compile-node.ts";
import { type NodeScript, scriptCommandOf } from "../../scenarios/store/node-script.ts";
import { hashOf } from "../guest/compile/cache.ts";
import { keepFile, keptPathOf } from "../guest/servers/store/kept.ts";
import type { PreparedNode } from "../guest/servers/store/preparation.ts";

/** The scripts for the simulator's own process, by their names in `start`. @throws UsageError */
export async function scriptsOf(name: string, nodes: readonly PreparedNode[]): Promise<Record<string, NodeScript>> {
  const scripts: Record<string, NodeScript> = {};
  for (const file of filesOf(name, nodes)) scripts[file] = await bundleNode(file);
  return scripts;
}

/** The paths of the modules that native guests run in place of TypeScript, by their names in `start`. @throws UsageError */
export async function compiledFilesOf(name: string, nodes: readonly PreparedNode[]): Promise<Record<string, string>> {
  const paths: Record<string, string> = {};
  for (const file of filesOf(name, nodes)) {
    const code = await compileNode(file);
    if (code === undefined) continue;
    const kept = `${hashOf(code)}.mjs`;
    keepFile(kept, code);
    paths[file] = keptPathOf(kept);
  }
  return paths;
}

function filesOf(name: string, nodes: readonly PreparedNode[]): ReadonlySet<string> {
  const files = nodes.map(({ commands }) => {
    const command = scriptCommandOf(commands);
    if ("problem" in command) throw new UsageError(`${name}: ${command.problem}`);
    return command.file;
  });
  return new Set(files);
}
