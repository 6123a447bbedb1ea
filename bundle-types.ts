/*
 * Copies the declarations that the entry points need to `dist/bundles/types`, so that the package has no others.
 * They count as CommonJS there. An ES module can import those, so one copy serves `import` and `require`.
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

/** @param entries paths from `dist`, without an extension */
export function copyDeclarations(
  entries: readonly string[],
  { from, to }: { readonly from: string; readonly to: string },
): void {
  const paths = new Set(entries);
  // The loop also visits the files that it adds.
  for (const path of paths) {
    const text = readFileSync(join(from, `${path}.d.ts`), "utf8").replace(
      /(?<=from |import\()"(\.[^"]*)\.[jt]s"/g,
      (_all, name) => {
        paths.add(join(dirname(path), name));
        // Older compilers accept no `.ts` in an import.
        return `"${name}.js"`;
      },
    );
    mkdirSync(dirname(join(to, path)), { recursive: true });
    writeFileSync(join(to, `${path}.d.ts`), text);
  }
  writeFileSync(join(to, "package.json"), '{ "type": "commonjs" }\n');
  for (const entry of entries) writeFileSync(join(to, `${entry}.d.mts`), `export * from "./${entry}.js";\n`);
}
