/*
 * Lets a package compile with the files that it has on Linux. Many packages have files for Linux and for Windows but none
 * for WebAssembly, although those for Linux only use signals or other things that the host provides.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Listed } from "./go/listed-packages.ts";
import type { Overlay } from "./overlay.ts";

export interface LinuxFiles {
  readonly added: readonly string[];
  readonly removed: readonly string[];
}

/** Linux on the processor of this machine. */
export const onLinux = { GOOS: "linux", GOARCH: "" };
/** Few packages have assembly for this processor. */
export const onPortableLinux = { GOOS: "linux", GOARCH: "mips64le" };

/** Returns what turns the first list of files into the second. */
export const changeOf = (present: readonly string[], wanted: readonly string[]): LinuxFiles => ({
  added: wanted.filter((name) => !present.includes(name)),
  removed: present.filter((name) => !wanted.includes(name)),
});

/** The files of a package without its tests, also those that WebAssembly cannot have. */
export const codeOf = ({ GoFiles = [], CgoFiles = [], SFiles = [] }: Listed): readonly string[] => [
  ...GoFiles,
  ...CgoFiles,
  ...SFiles,
];

/** Go would leave out a file whose name has a system in it. */
export const nameOnWasm = (name: string): string => name.replace(/(?<!^)_(?!test\.go$)/g, "-");

/** A file loses its constraints. Messages and stacks still have its true name and lines. */
export function useLinuxFiles(overlay: Overlay, folder: string, { added, removed }: LinuxFiles): void {
  for (const name of removed) overlay.remove(join(folder, name));
  for (const name of added) {
    const path = join(folder, nameOnWasm(name));
    const text = readFileSync(join(folder, name), "utf8")
      .replace(/^\uFEFF/, "")
      .replace(/.*?^package\s/ms, (head) => head.replace(/^\/\/ ?(?:go:build|\+build)\s.*/gm, "//"));
    overlay.set(path, join("linux", path), `//line ${join(folder, name)}:1:1\n${text}`);
  }
}
