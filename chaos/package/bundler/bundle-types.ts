/*
 * Copies the declarations that the entry points need to `dist/bundles/types`, so that the package has no others.
 *
 * They count as CommonJS there, and ES modules can import those. Only the entry points get a second copy.
 */
import assert from "node:assert";
import { mkdirSync, writeFileSync } from "node:fs";
import { isAbsolute, posix, resolve } from "node:path";
import { build } from "rolldown";
import { dts } from "rolldown-plugin-dts";

const { dirname, join } = posix;
const relativeImport = /(?<=from |import\()"(\.[^"]*)\.[jt]s"/g;
/** Remains of an import whose names are all unused. */
const emptyImport = /^import "\.[^"]*";\n/gm;

/** All copies lie in one folder, because each further folder would take a block of the disk. */
const nameOf = (path: string): string => path.replaceAll("/", ".");

/** @param entries paths from `dist`, without an extension */
export async function copyDeclarations(
  entries: readonly string[],
  { from, to }: { readonly from: string; readonly to: string },
): Promise<void> {
  const texts = await usedDeclarations(entries, from);
  const textOf = (path: string): string => texts.get(`${path}.d.ts`) ?? assert.fail(`${path} has no declarations`);
  const paths = new Set(entries);
  mkdirSync(to);
  // The loop also visits the files that it adds.
  for (const path of paths) {
    // Older compilers accept no `.ts` in an import.
    const text = textOf(path)
      .replace(emptyImport, "")
      .replace(relativeImport, (_all, name: string) => {
        const imported = join(dirname(path), name);
        paths.add(imported);
        return `"./${nameOf(imported)}.js"`;
      });
    const copy = join(to, nameOf(path));
    writeFileSync(`${copy}.d.ts`, text);
    if (entries.includes(path)) writeFileSync(`${copy}.d.mts`, text);
  }
  writeFileSync(join(to, "package.json"), '{ "type": "commonjs" }\n');
}

/** Returns the text of each file without the declarations that no entry point uses. */
async function usedDeclarations(entries: readonly string[], from: string): Promise<ReadonlyMap<string, string>> {
  const { output } = await build({
    input: entries.map((name) => resolve(from, `${name}.d.ts`)),
    external: (name) => !name.startsWith(".") && !isAbsolute(name),
    plugins: [dts({ dtsOnly: true, tsconfig: false, generator: "oxc" })],
    checks: { bundlerTimings: false },
    output: { preserveModules: true },
    write: false,
  });
  return new Map(output.flatMap((file) => (file.type === "chunk" ? [[file.fileName, file.code]] : [])));
}
