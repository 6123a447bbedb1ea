/*
 * Chooses the files of `npm run test:file -- PATH`, and decides whether they can run from the sources, without a build.
 * They can if none of their modules has a way to reach `dist`, which may be outdated. In doubt, the product is built.
 */
import { existsSync } from "node:fs";
import { join, relative, resolve, sep } from "node:path";
import { resolveImport, root, type SourceFile, sourceFile } from "../tidy/sources.ts";
import { costlyFiles } from "./costly-files.ts";
import { testFiles } from "./long-parts.ts";

/**
 * Returns the test files whose path contains one of the filters, which may end in a line number, as in Vitest.
 *
 * @throws if there is no filter, or if one matches no file of the first two tiers
 */
export function filesMatching(filters: readonly string[]): string[] {
  if (filters.length === 0) throw new Error("give a test file: npm run test:file -- test/core/raft/quorum.test.ts");
  return filters.flatMap((filter) => {
    const part = relative(root, resolve(root, filter.replace(/:\d+$/, ""))).replaceAll(sep, "/");
    const matching = testFiles.filter((path) => path.includes(part));
    const files = matching.filter((path) => !path.endsWith(".long.test.ts"));
    if (files.length > 0) return files;
    if (matching.length > 0) throw new Error(`${filter} is a long test; run npm run test:long -- ${filter}`);
    throw new Error(`no test file has ${filter} in its path; the tests have the folders of the source`);
  });
}

/** Says why a test file needs the build. Returns undefined if it can run from the sources. */
export function whyBuilt(path: string): string | undefined {
  if (path.endsWith(".real.test.ts")) return `${path} uses real processes`;
  if (costlyFiles.includes(path)) return `${path} is costly, and compiled code is faster`;
  const reached = new Set([path]);
  for (const each of reached) {
    const file = sourceFile(each);
    const use = useOfBuild(file);
    if (use !== undefined) return `${each} ${use}`;
    for (const imported of loadedBy(file)) reached.add(imported);
  }
  return undefined;
}

/** Says how this module alone can reach compiled code, if it can. */
export function useOfBuild({ path, code }: Pick<SourceFile, "path" | "code">): string | undefined {
  if (/\bdist\b/.test(code)) return "names the folder dist";
  if (/\b(?:from |import[ (]|require\()["']faultline(?:\/\w+)?["']/.test(code)) return "imports the package";
  if (/"(?:piscina|zx|node:child_process|node:worker_threads)"/.test(code)) return "can start a process or a thread";
  if (/\bimport\(\s*[^\s"]/.test(code)) return "imports a file by a computed path";
  if (!path.startsWith("test/") && code.includes("import.meta.dirname")) return "reads files of the package";
  return undefined;
}

/** Returns the project's files that a module loads at run time. Samples in strings may name files that do not exist. */
function loadedBy(file: SourceFile): string[] {
  const typeImports = /^(?:import|export) type\b[^;"']*\bfrom\s+"[^"]+"/gm;
  const code = file.code.replaceAll(typeImports, "");
  return file.imports
    .filter((specifier) => specifier.startsWith(".") && code.includes(`"${specifier}"`))
    .map((specifier) => resolveImport(file, specifier))
    .filter((path) => existsSync(join(root, path)));
}
