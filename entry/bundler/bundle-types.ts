/*
 * Copies the declarations that the entry points need to `dist/bundles/types`, so that the package has no others.
 *
 * They count as CommonJS there, and ES modules can import those. Only the entry points and the files that name fast-check
 * get a second copy: fast-check has separate types for `import` and `require`, which do not accept each other.
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

const relativeImport = /(?<=from |import\()"(\.[^"]*)\.[jt]s"/g;

/** @param entries paths from `dist`, without an extension */
export function copyDeclarations(
  entries: readonly string[],
  { from, to }: { readonly from: string; readonly to: string },
): void {
  const textOf = (path: string): string => readFileSync(join(from, `${path}.d.ts`), "utf8");
  const hasModuleCopy = (path: string): boolean => entries.includes(path) || textOf(path).includes('"fast-check"');
  const paths = new Set(entries);
  // The loop also visits the files that it adds.
  for (const path of paths) {
    const text = textOf(path);
    for (const [, name = ""] of text.matchAll(relativeImport)) paths.add(join(dirname(path), name));
    mkdirSync(dirname(join(to, path)), { recursive: true });
    // Older compilers accept no `.ts` in an import.
    writeFileSync(join(to, `${path}.d.ts`), text.replace(relativeImport, '"$1.js"'));
    if (!hasModuleCopy(path)) continue;
    const importOf = (_all: string, name: string) =>
      `"${name}.${hasModuleCopy(join(dirname(path), name)) ? "mjs" : "js"}"`;
    writeFileSync(join(to, `${path}.d.mts`), text.replace(relativeImport, importOf));
  }
  writeFileSync(join(to, "package.json"), '{ "type": "commonjs" }\n');
}
