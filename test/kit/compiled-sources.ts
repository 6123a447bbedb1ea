/*
 * Makes tests import the compiled product from `dist` in place of its sources. Vitest would compile each source again, and
 * turn every use of an imported name into a call, which makes simulations much slower.
 */
import { dirname, join, relative, resolve } from "node:path";
import type { Plugin } from "vitest/config";

const root = join(import.meta.dirname, "../..");

export const compiledSources: Plugin = {
  name: "compiled-sources",
  enforce: "pre",
  resolveId(specifier, importer) {
    if (importer === undefined || !specifier.startsWith(".")) return undefined;
    const path = relative(root, resolve(dirname(importer), specifier));
    const isProduct = /^(?:(?:core|sim|chaos|scenarios|reports)\/.*|[\w-]+)\.ts$/.test(path);
    return isProduct ? join(root, "dist", path.replace(/\.ts$/, ".js")) : undefined;
  },
};
