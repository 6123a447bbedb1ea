/*
 * Lets a package compile with the files that it has on Linux. Many packages have files for Linux and for Windows but none
 * for WebAssembly, although those for Linux only use signals or other things that the host provides.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Listed } from "./listed-packages.ts";
import type { Overlay } from "./overlay.ts";

export interface LinuxFiles {
  readonly added: readonly string[];
  readonly removed: readonly string[];
}

/** Few packages have assembly for this processor. */
export const linuxVariables = { GOOS: "linux", GOARCH: "mips64le" };

const filesOf = ({ GoFiles = [], TestGoFiles = [], XTestGoFiles = [] }: Listed) => [
  ...GoFiles,
  ...TestGoFiles,
  ...XTestGoFiles,
];

/** Returns undefined if Linux has no further file. */
export function linuxFilesOf(onWasm: Listed, onLinux: Listed): LinuxFiles | undefined {
  const [present, wanted] = [filesOf(onWasm), filesOf(onLinux)];
  const added = wanted.filter((name) => !present.includes(name));
  return added.length === 0 ? undefined : { added, removed: present.filter((name) => !wanted.includes(name)) };
}

/** A file loses its constraints and the system in its name, and keeps the numbers of its lines. */
export function useLinuxFiles(overlay: Overlay, folder: string, { added, removed }: LinuxFiles): void {
  for (const name of removed) overlay.remove(join(folder, name));
  for (const name of added) {
    const path = join(folder, name.replace(/(?<!^)_(?!test\.go$)/g, "-"));
    const text = readFileSync(join(folder, name), "utf8").replace(/^\/\/ ?(?:go:build|\+build) .*/gm, "//");
    overlay.set(path, join("linux", path), text);
  }
}
