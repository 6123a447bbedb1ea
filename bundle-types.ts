/*
 * Copies the declarations that the entry points need, so that the package has no others. ES modules and CommonJS each
 * need a copy: fast-check has different types for both, and a program must get the same ones from Faultline as from it.
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

/** @param entries paths from `dist`, without an extension */
export function copyDeclarations(
  entries: readonly string[],
  { from, to, type }: { readonly from: string; readonly to: string; readonly type: "module" | "commonjs" },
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
  writeFileSync(join(to, "package.json"), `{ "type": "${type}" }\n`);
}
