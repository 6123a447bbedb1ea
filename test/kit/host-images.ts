/*
 * Makes container images from the programs of this computer, which must run Debian or Ubuntu.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, existsSync, readdirSync, readFileSync, realpathSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { type LayerFiles, writeImage } from "./images.ts";

/** These files and folders at their own paths, with the libraries that they need. */
export function layerOfHost(paths: readonly string[]): LayerFiles {
  const files = paths.flatMap(filesAt);
  const programs = files.filter((file) => /\/bin\/|\.so$/.test(file));
  // ldd fails for a script, and still lists the libraries of the other files.
  const libraries = spawnSync("ldd", programs, { encoding: "utf8" }).stdout.match(/\/\S+(?= \(0x)/g) ?? [];
  // The loader finds a library outside its default folders only through this file.
  const cache = filesAt("/etc/ld.so.cache");
  const entries = [...new Set([...files, ...cache, ...libraries.map((path) => join(path))])].map((path) => [
    path.slice(1),
    // Python compiles each module again whose time has changed.
    { content: readFileSync(path), mtime: statSync(path).mtime },
  ]);
  return { "tmp/": { mode: 0o1777 }, ...Object.fromEntries(entries) };
}

function filesAt(path: string): string[] {
  if (!existsSync(path)) return [];
  return statSync(path).isDirectory() ? readdirSync(path).flatMap((name) => filesAt(join(path, name))) : [path];
}

/** Copies the example `payment` into the folder, with an image of Python. Its `compose.json` needs no Compose. */
export function writePaymentExample(folder: string): void {
  const python = "/usr/bin/python3";
  const library = execFileSync(python, ["-c", "import os; print(os.path.dirname(os.__file__))"], { encoding: "utf8" });
  cpSync(join(import.meta.dirname, "../../sim/examples/payment"), folder, { recursive: true });
  writeImage(join(folder, "images"), "python:3.11", { layers: [layerOfHost([python, realpathSync(library.trim())])] });
  const compose: unknown = parse(readFileSync(join(folder, "compose.yaml"), "utf8"));
  writeFileSync(join(folder, "compose.json"), JSON.stringify(compose));
}
