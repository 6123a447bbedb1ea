/*
 * Compiles the Go packages of a store file, for the simulator or for a drill.
 */
import { realpathSync } from "node:fs";
import { dirname } from "node:path";
import { UsageError } from "../../../reports/host/exit-code.ts";
import { storePathOf } from "../../../reports/load/compile-store.ts";
import type { StoreFacts } from "../../../scenarios/targets/store/facts.ts";
import { readStoreName } from "../../../scenarios/targets/store/store-name.ts";
import { buildNativeCommand, type GoCommand } from "../../go/compile/build-command.ts";
import type { BuildObserver } from "../../go/compile/builder.ts";
import { whileCompiling } from "../../go/compile/compiling.ts";
import { BuildError } from "../../go/compile/go/build-error.ts";

type Packages = NonNullable<StoreFacts["go"]>;

/** @param target the text that names the store @throws UsageError */
export function goCommandsOf(target: string, go: Packages): readonly (GoCommand & { readonly place: string })[] {
  const named = readStoreName(target);
  if ("problem" in named) throw new UsageError(named.problem);
  const base = dirname(realpathSync(storePathOf(named)));
  return Object.entries(go).map(([name, written]) => {
    return { name, written, base, place: named.isBuiltIn ? `--target ${target}` : `${named.name}: store.go.${name}` };
  });
}

/** @throws BuildError that begins with the place of the package in the file */
export function buildEach<Built>(
  target: string,
  go: Packages,
  build: (command: GoCommand, observer: BuildObserver) => Promise<Built>,
): Promise<readonly (Built & { readonly command: string; readonly source: string })[]> {
  return whileCompiling(async (observerOf) => {
    const all = [];
    for (const { place, ...command } of goCommandsOf(target, go)) {
      const built = await build(command, observerOf(command.name)).catch((error: unknown) => {
        if (error instanceof BuildError) error.message = `${place}: ${error.message}`;
        throw error;
      });
      all.push({ ...built, command: command.name, source: command.written });
    }
    return all;
  });
}

/** @throws BuildError */
export const nativeBuildsOf = (target: string, go: Packages) => buildEach(target, go, buildNativeCommand);
