/*
 * Copies the declarations that the entry points need to `dist/bundles/types`, so that the package has no others.
 *
 * They count as CommonJS there, and ES modules can import those. Only the entry points and the files that name fast-check
 * get a second copy: fast-check has separate types for `import` and `require`, which do not accept each other.
 */
import assert from "node:assert";
import { mkdirSync, writeFileSync } from "node:fs";
import { isAbsolute, posix, resolve } from "node:path";
import { build } from "rolldown";
import { dts } from "rolldown-plugin-dts";

const { dirname, join } = posix;
const relativeImport = /(?<=from |import\()"(\.[^"]*)\.[jt]s"/g;

/** All copies lie in one folder, because each further folder would take a block of the disk. */
const nameOf = (path: string): string => path.replaceAll("/", ".");

/** @param entries paths from `dist`, without an extension */
export async function copyDeclarations(
  entries: readonly string[],
  { from, to }: { readonly from: string; readonly to: string },
): Promise<void> {
  const texts = await usedDeclarations(entries, from);
  const textOf = (path: string): string => texts.get(`${path}.d.ts`) ?? assert.fail(`${path} has no declarations`);
  const hasModuleCopy = (path: string): boolean => entries.includes(path) || textOf(path).includes('"fast-check"');
  const paths = new Set(entries);
  mkdirSync(to);
  // The loop also visits the files that it adds.
  for (const path of paths) {
    // Older compilers accept no `.ts` in an import.
    const copyWith = (extensionOf: (imported: string) => string): string =>
      textOf(path).replace(relativeImport, (_all, name: string) => {
        const imported = join(dirname(path), name);
        paths.add(imported);
        return `"./${nameOf(imported)}.${extensionOf(imported)}"`;
      });
    const copy = join(to, nameOf(path));
    writeFileSync(
      `${copy}.d.ts`,
      copyWith(() => "js"),
    );
    if (hasModuleCopy(path))
      writeFileSync(
        `${copy}.d.mts`,
        copyWith((imported) => (hasModuleCopy(imported) ? "mjs" : "js")),
      );
  }
  writeFileSync(join(to, "package.json"), '{ "type": "commonjs" }\n');
}

/**
 * Returns the text of each file without the declarations that no entry point uses. The plugin reads finished declarations,
 * so it needs no compiler, and package.json overrides its range for TypeScript. Its later releases need Node 22.
 */
async function usedDeclarations(entries: readonly string[], from: string): Promise<ReadonlyMap<string, string>> {
  const { output } = await build({
    input: entries.map((name) => resolve(from, `${name}.d.ts`)),
    external: (name) => !name.startsWith(".") && !isAbsolute(name),
    plugins: [dts({ dtsInput: true, tsconfig: false })],
    checks: { bundlerTimings: false },
    output: { preserveModules: true },
    write: false,
  });
  return new Map(output.flatMap((file) => (file.type === "chunk" ? [[file.fileName, file.code]] : [])));
}
