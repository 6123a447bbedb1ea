/*
 * Finds, without Go, the files on this machine that the build of a folder reads, and hashes them.
 * Source: "Go Modules Reference", sections "Workspaces" and "replace directive".
 */
import { createHash } from "node:crypto";
import { existsSync, readdirSync, statSync } from "node:fs";
import { dirname, isAbsolute, join, relative, resolve } from "node:path";
import { BuildError } from "../go/build-error.ts";
import { goSetting } from "../go/go-flags.ts";
import { bytesOf, directivesIn, replacedIn, textOf } from "../go/go-mod.ts";
import { embeddedBy } from "./source-files.ts";

/** The packages whose import paths begin with the prefix lie below the folder. */
type Root = readonly [prefix: string, folder: string];

/** With the files of cgo, and the profile for optimization. */
const isSource = (name: string): boolean => /^[^._].*(?<!_test)\.(?:go|[sS]|[ch](?:c|h|pp|xx)?|m|syso|pgo)$/.test(name);

/** Changes with each file that can change the program in the folder. @throws BuildError */
export function localFingerprintOf(folder: string): string {
  const goMod = fileAbove(folder, "go.mod");
  if (goMod === undefined) throw new BuildError(`${folder} belongs to no Go module; run "go mod init" there`);
  const goWork = workspaceOf(folder);
  const used = goWork === undefined ? [] : directivesIn(textOf(goWork), "use");
  const mains = [dirname(goMod), ...used.map(([path = ""]) => resolve(dirname(goWork ?? ""), path))];
  const lists = [...mains.map((main) => join(main, "go.mod")), ...(goWork === undefined ? [] : [goWork])];
  const replacements = lists.flatMap((file) => replacedIn(textOf(file), dirname(file)));
  const vendor = join(dirname(goWork ?? goMod), "vendor");
  const roots: Root[] = [
    ...mains.map((main): Root => [`${directivesIn(textOf(join(main, "go.mod")), "module")[0]?.[0]}/`, main]),
    ...replacements.flatMap(([module, path]): Root[] =>
      isAbsolute(path) ? [[module.replace(/@.*|$/, "/"), path]] : [],
    ),
    ...(existsSync(vendor) ? [["", vendor] as const] : []),
  ];
  const files = [
    ...roots.flatMap(([, root]) => ["go.mod", "go.sum", "modules.txt"].map((name) => join(root, name))),
    ...(goWork === undefined ? [] : [goWork, `${goWork}.sum`]),
    ...reachableFiles(folder, roots),
  ];
  const hash = createHash("sha256");
  for (const file of files) hash.update(`\0${relative(folder, file)}\0`).update(bytesOf(file));
  return hash.digest("hex");
}

/** Takes each string in the code for an import, and each system's files, so it may return too many but never too few. */
function reachableFiles(start: string, roots: readonly Root[]): string[] {
  const files: string[] = [];
  const [folders, paths] = [new Set([start]), new Set<string>()];
  for (const folder of folders) {
    const sources = readdirSync(folder)
      .filter(isSource)
      .sort()
      .map((name) => join(folder, name));
    for (const file of sources.filter((source) => statSync(source, { throwIfNoEntry: false })?.isFile())) {
      files.push(file);
      if (!file.endsWith(".go")) continue;
      files.push(...embeddedBy(file));
      for (const [path] of textOf(file).matchAll(
        /(?<=["`])\w[\w.~+-]{0,200}(?:\/[\w~+-][\w.~+-]{0,200}){0,30}(?=["`])/g,
      )) {
        if (paths.has(path)) continue;
        paths.add(path);
        for (const [prefix, root] of roots) {
          const imported = `${path}/`.startsWith(prefix) && join(root, path.slice(prefix.length));
          if (imported && existsSync(imported) && statSync(imported).isDirectory()) folders.add(imported);
        }
      }
    }
  }
  return files;
}

/**
 * The versions in the go lines of the folder's module, of its workspace, and of the folders that these use.
 *
 * @param withToolchain the lines `toolchain` count too. They only suggest a release
 */
export function goVersionsOf(folder: string, { withToolchain = false } = {}): readonly string[] {
  const first = workspaceOf(folder) ?? fileAbove(folder, "go.mod");
  if (first === undefined) return [];
  const suggested = withToolchain ? directivesIn(textOf(first), "toolchain") : [];
  return [...ownModulesOf(first).flatMap((file) => directivesIn(textOf(file), "go")), ...suggested].flatMap(
    ([version = ""]) => /\d+\.\d+[\w.]*/.exec(version) ?? [],
  );
}

/** The file itself, and go.mod of each module that it uses or replaces by a folder. */
export function ownModulesOf(file: string): readonly string[] {
  const used = directivesIn(textOf(file), "use").map(([path = ""]) => resolve(dirname(file), path, "go.mod"));
  const replaced = [file, ...used].flatMap((each) => replacedIn(textOf(each), dirname(each)));
  return [
    ...new Set([file, ...used, ...replaced.flatMap(([, path]) => (isAbsolute(path) ? join(path, "go.mod") : []))]),
  ];
}

function workspaceOf(folder: string): string | undefined {
  const setting = goSetting("GOWORK");
  if (setting === "off") return undefined;
  return ["", "auto"].includes(setting) ? fileAbove(folder, "go.work") : setting;
}

function fileAbove(folder: string, name: string): string | undefined {
  if (existsSync(join(folder, name))) return join(folder, name);
  return dirname(folder) === folder ? undefined : fileAbove(dirname(folder), name);
}
