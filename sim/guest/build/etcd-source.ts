/*
 * The source of an etcd: a release, or a working tree of its repository.
 */
import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { BuildError } from "./build-error.ts";

export const serverModule = "go.etcd.io/etcd/server/v3";

export interface EtcdSource {
  /** What follows `etcd@`: a release such as 3.7.5, or the absolute path of a tree. */
  readonly name: string;
  readonly version: string;
  /** Equal for equal code. */
  readonly fingerprint: string;
  /** The folder of each module of a tree, by the module's path. Empty for a release. */
  readonly localModules: ReadonlyMap<string, string>;
}

/** @throws BuildError */
export function etcdSourceOf(given: string): EtcdSource {
  const release = /^v?(\d+\.(\d+)\.\d+(?:-[\w.]+)?)$/.exec(given);
  if (release === null) return treeOf(given);
  const [, version = "", minor] = release;
  if (!version.startsWith("3.") || Number(minor) < 5) {
    throw new BuildError(
      `etcd@${given}: the simulator runs releases from 3.5.0 on; test an older one with faultline drill --target etcd`,
    );
  }
  return { name: version, version, fingerprint: version, localModules: new Map() };
}

function treeOf(given: string): EtcdSource {
  // A shell does not expand the tilde in etcd@~/etcd.
  const root = resolve(given.replace(/^~(?=\/|$)/, homedir()));
  if (!existsSync(join(root, "server", "go.mod"))) {
    throw new BuildError(
      `etcd@${given}: give a complete release such as etcd@3.7.5, or the top folder of a checkout of etcd 3.5 or later; ${root} has no server/go.mod`,
    );
  }
  const hash = createHash("sha256").update(root);
  const localModules = new Map<string, string>();
  let version = "unknown";
  for (const file of sourceFilesOf(root)) {
    const text = readFileSync(file, "utf8");
    hash.update(`${file}\0${text}\0`);
    const module = file.endsWith("go.mod") ? /^module\s+(\S+)/m.exec(text)?.[1] : undefined;
    if (module !== undefined) localModules.set(module, dirname(file));
    if (file === join(root, "api", "version", "version.go")) version = /\sVersion += "(.+)"/.exec(text)?.[1] ?? version;
  }
  addReplacedModules(join(root, "server"), localModules, hash);
  return { name: root, version, fingerprint: hash.digest("hex"), localModules };
}

/** A maintainer may point the server at a changed Raft or bbolt. Go obeys such lines only in the main module. */
function addReplacedModules(server: string, modules: Map<string, string>, hash: ReturnType<typeof createHash>): void {
  const replacements = readFileSync(join(server, "go.mod"), "utf8").matchAll(/(\S+) => "?([./][^"\n]*)"?$/gm);
  for (const [, module = "", path = ""] of replacements) {
    const folder = resolve(server, path);
    if (modules.has(module) || !existsSync(join(folder, "go.mod"))) continue;
    modules.set(module, folder);
    for (const file of sourceFilesOf(folder)) hash.update(`${file}\0`).update(readFileSync(file));
  }
}

/** Go ignores folders whose names begin with a dot or an underscore. */
function sourceFilesOf(folder: string): string[] {
  const entries = readdirSync(folder, { withFileTypes: true }).sort((a, b) => (a.name < b.name ? -1 : 1));
  return entries.flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return /^[._]|^(?:vendor|testdata)$/.test(entry.name) ? [] : sourceFilesOf(path);
    return entry.isFile() && /(?<!_test)\.go$|^go\.mod$/.test(entry.name) ? [path] : [];
  });
}
