/*
 * Keeps the imports between neighbouring folders in one direction, so that they can be read one after the other.
 */
import { readdirSync } from "node:fs";
import { expect, test } from "vitest";
import { productFolders, resolveImport, root, sourceFiles } from "./sources.ts";

type Import = readonly [from: string, to: string];

/** Returns the imports between two folders with the same parent that import each other, also through subfolders. */
function mutualImports(imports: readonly Import[]): readonly string[] {
  const crossings = imports.flatMap(([from, to]) => {
    const [fromFolders, toFolders] = [from.split("/").slice(0, -1), to.split("/").slice(0, -1)];
    const depth = fromFolders.findIndex((name, position) => name !== toFolders[position]);
    if (depth < 0 || depth >= toFolders.length) return [];
    const [source, target] = [fromFolders, toFolders].map((names) => names.slice(0, depth + 1).join("/"));
    return { way: `${source} ${target}`, back: `${target} ${source}`, text: `${from} imports ${to}` };
  });
  const ways = new Set(crossings.map(({ way }) => way));
  return crossings.filter(({ back }) => ways.has(back)).map(({ text }) => text);
}

test("no two folders import each other", () => {
  const imports = sourceFiles(productFolders).flatMap((file) =>
    file.imports.filter((name) => name.startsWith(".")).map((name): Import => [file.path, resolveImport(file, name)]),
  );
  expect(mutualImports(imports)).toEqual([]);
});

test("the check detects two folders that import each other, but accepts a folder and its subfolder", () => {
  const accepted: Import[] = [
    ["sim/a/1.ts", "sim/b/c/2.ts"],
    ["sim/a/1.ts", "sim/3.ts"],
    ["sim/3.ts", "sim/a/4.ts"],
  ];
  expect(mutualImports(accepted)).toEqual([]);
  expect(mutualImports([...accepted, ["sim/b/5.ts", "sim/a/4.ts"]])).toHaveLength(2);
});

test("the top folder has no source but the entry points and the configuration of the tests", () => {
  const sources = readdirSync(root).filter((name) => name.endsWith(".ts"));
  expect(sources.sort()).toEqual(["check.ts", "faultline.ts", "index.ts", "sim.ts", "vitest.config.ts"]);
});
