/*
 * Bundles a source file and everything it imports with esbuild, with a planted bug or without one. Packages are not part
 * of the bundle, so a bundle that needs some has to lie inside the checkout.
 */
import { readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { build, type Plugin } from "esbuild";
import { applyCodeChange } from "./code-change.ts";
import { checkout, type PlantedBug } from "./planted-bugs.ts";

export const commonOptions = { bundle: true, platform: "node", target: "node26", logLevel: "error" } as const;

/** @param entry path from the checkout */
export async function bundle(
  entry: string,
  outfile: string,
  bug?: PlantedBug,
  plugins: readonly Plugin[] = [],
): Promise<void> {
  await build({
    ...commonOptions,
    entryPoints: [join(checkout, entry)],
    format: "esm",
    packages: "external",
    outfile,
    plugins: bug === undefined ? [...plugins] : [...plugins, plantingPlugin(bug)],
  });
}

/** @throws Error when the change does not fit the sources */
export function plantingPlugin(bug: PlantedBug): Plugin {
  const changed = applyCodeChange(bug.change, (path) => readFileSync(join(checkout, path), "utf8"));
  // Each file that matches costs a round trip to esbuild's process.
  const filter = new RegExp(`/(?:${[...changed.keys()].join("|")})$`);
  return {
    name: "planted-bug",
    setup: ({ onLoad }) =>
      onLoad({ filter }, ({ path }) => {
        const contents = changed.get(relative(checkout, path));
        return contents === undefined ? undefined : { contents, loader: "ts" };
      }),
  };
}
