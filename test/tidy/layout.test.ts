/*
 * Keeps the tree readable: neighbouring folders have an order, folders and files stay small, and tests mirror the source.
 */
import { readdirSync } from "node:fs";
import { posix } from "node:path";
import { expect, test } from "vitest";
import { folders } from "./folders.ts";
import { committedFiles } from "./pages.ts";
import { productFolders, resolveImport, root, sourceFiles } from "./sources.ts";

const filesPerFolderMax = 30;
const linesPerFileMax = 600;

type Import = readonly [from: string, to: string];

/** Returns the imports that lie on a cycle between folders with the same parent, also through their subfolders. */
function circularImports(imports: readonly Import[]): readonly string[] {
  const crossings = imports.flatMap(([from, to]) => {
    const [fromFolders, toFolders] = [from.split("/").slice(0, -1), to.split("/").slice(0, -1)];
    const depth = fromFolders.findIndex((name, position) => name !== toFolders[position]);
    if (depth < 0 || depth >= toFolders.length) return [];
    const cut = (names: readonly string[]): string => names.slice(0, depth + 1).join("/");
    return { source: cut(fromFolders), target: cut(toFolders), text: `${from} imports ${to}` };
  });
  const outgoing = Map.groupBy(crossings, ({ source }) => source);
  const reachedFrom = (start: string): ReadonlySet<string> => {
    const reached = new Set([start]);
    // The loop also visits the folders that it adds.
    for (const folder of reached) for (const { target } of outgoing.get(folder) ?? []) reached.add(target);
    return reached;
  };
  const reached = new Map(outgoing.keys().map((folder) => [folder, reachedFrom(folder)]));
  return crossings.filter(({ source, target }) => reached.get(target)?.has(source)).map(({ text }) => text);
}

test("no neighbouring folders import each other in a cycle", () => {
  const imports = sourceFiles(productFolders).flatMap((file) =>
    file.imports.filter((name) => name.startsWith(".")).map((name): Import => [file.path, resolveImport(file, name)]),
  );
  expect(circularImports(imports)).toEqual([]);
});

test("the check detects a cycle of two or three folders, but accepts a folder and its subfolder", () => {
  const accepted: Import[] = [
    ["sim/a/1.ts", "sim/b/c/2.ts"],
    ["sim/b/1.ts", "sim/d/2.ts"],
    ["sim/a/1.ts", "sim/3.ts"],
    ["sim/3.ts", "sim/a/4.ts"],
  ];
  expect(circularImports(accepted)).toEqual([]);
  expect(circularImports([...accepted, ["sim/b/5.ts", "sim/a/4.ts"]])).toHaveLength(2);
  expect(circularImports([...accepted, ["sim/d/5.ts", "sim/a/4.ts"]])).toHaveLength(3);
});

test("the top folder has no source but the entry points and the configuration of the tests", () => {
  const sources = readdirSync(root).filter((name) => name.endsWith(".ts"));
  expect(sources.sort()).toEqual(["check.ts", "faultline.ts", "index.ts", "sim.ts", "vitest.config.ts"]);
});

test(`no source folder has more than ${filesPerFolderMax} files`, () => {
  const sources = committedFiles.filter((path) => productFolders.some((folder) => path.startsWith(`${folder}/`)));
  const crowded = [...Map.groupBy(sources, posix.dirname)].filter(([, files]) => files.length > filesPerFolderMax);
  expect(crowded.map(([folder, files]) => `${folder}: ${files.length}`)).toEqual([]);
});

test(`no source file has more than ${linesPerFileMax} lines`, () => {
  const long = sourceFiles(productFolders).filter(({ text }) => text.trimEnd().split("\n").length > linesPerFileMax);
  expect(long.map(({ path }) => path)).toEqual([]);
});

test("the manual has no code", () => {
  expect(committedFiles.filter((path) => path.startsWith("docs/") && !path.endsWith(".md"))).toEqual([]);
});

test("a test lies in a folder of the source, unless it concerns all of them", () => {
  const ofAll = ["bench", "docs", "kit", "planted", "real-bugs", "tidy", "worlds"].map((name) => `${name}/`);
  const isPlaced = (path: string): boolean =>
    productFolders.some((floor) => posix.dirname(path) === floor) ||
    [...folders, ...ofAll].some((folder) => path.startsWith(folder));
  const tests = committedFiles.filter((path) => path.endsWith(".test.ts"));
  expect(tests.filter((path) => !isPlaced(path.slice("test/".length)))).toEqual([]);
});
