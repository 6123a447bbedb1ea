/*
 * Finds, without Go, every file of a module that can change a program. Its cache key must cover them all.
 */
import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from "node:fs";
import { dirname, join } from "node:path";

const isSource = (name: string): boolean => /(?<!_test)\.(?:go|s|h|syso)$|^go\.mod$/.test(name);

/** A folder with a go.mod is another module. Go finds no package below a name with a dot at its beginning. */
export function sourceFilesOf(module: string): string[] {
  const isEntered = (name: string, path: string): boolean =>
    !/^\.|^vendor$/.test(name) && !existsSync(join(path, "go.mod"));
  const sources = filesBelow(module, isSource, isEntered);
  return [...sources, ...sources.filter((file) => file.endsWith(".go")).flatMap(embeddedBy)];
}

/** Returns at least the files that the lines `//go:embed` name: only the first part of each pattern is compared. */
export function embeddedBy(file: string): string[] {
  const lines = readFileSync(file, "utf8").match(/(?<=^\s*\/\/go:embed\s).*/gm) ?? [];
  const patterns = lines.flatMap((line) => line.match(/"[^"]*"|`[^`]*`|\S+/g) ?? []);
  return patterns.flatMap((pattern) => {
    const first = pattern.replace(/^["`]?(?:all:)?|(?:\/.*|["`])$/g, "");
    const [start = "", end = ""] = [first.replace(/[*?[\\].*/, ""), first.replace(/.*[*?\]]/, "")];
    const folder = dirname(file);
    const isWanted = (name: string, path: string): boolean =>
      dirname(path) !== folder || (name.startsWith(start) && name.endsWith(end));
    return filesBelow(folder, isWanted, isWanted);
  });
}

type Filter = (name: string, path: string) => boolean;

/** Follows symbolic links, as Go does. @param seen the folders so far, because a link can lead back */
function filesBelow(folder: string, isWanted: Filter, isEntered: Filter, seen = new Set<string>()): string[] {
  const real = realpathSync(folder);
  if (seen.has(real)) return [];
  seen.add(real);
  const entries = readdirSync(folder, { withFileTypes: true }).sort((a, b) => (a.name < b.name ? -1 : 1));
  return entries.flatMap((entry) => {
    const path = join(folder, entry.name);
    const target = entry.isSymbolicLink() ? existsSync(path) && statSync(path) : entry;
    if (target === false) return [];
    if (target.isDirectory()) return isEntered(entry.name, path) ? filesBelow(path, isWanted, isEntered, seen) : [];
    return target.isFile() && isWanted(entry.name, path) ? [path] : [];
  });
}
