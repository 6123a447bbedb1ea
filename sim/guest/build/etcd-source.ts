/*
 * The source of an etcd: a release, or a working tree of its repository.
 */
import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { isAbsolute, join, resolve } from "node:path";
import { BuildError } from "./build-error.ts";
import { directivesIn } from "./go-mod.ts";

export const serverModule = "go.etcd.io/etcd/server/v3";

export interface EtcdSource {
  /** What follows `etcd@`: a release such as 3.7.5, or the absolute path of a tree. */
  readonly name: string;
  readonly version: string;
  /** Equal for equal code. */
  readonly fingerprint: string;
  /** What takes the place of each module: an absolute folder, or `MODULE@VERSION`. Empty for a release. */
  readonly replacements: ReadonlyMap<string, string>;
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
  return { name: version, version, fingerprint: version, replacements: new Map() };
}

function treeOf(given: string): EtcdSource {
  // A shell does not expand the tilde in etcd@~/etcd.
  const root = resolve(given.replace(/^~(?=\/|$)/, homedir()));
  if (!existsSync(join(root, "server", "go.mod"))) {
    throw new BuildError(
      `etcd@${given}: give a complete release such as etcd@3.7.5, or the top folder of a checkout of etcd 3.5 or later; ${root} has no server/go.mod`,
    );
  }
  const replacements = replacementsOf(root);
  const hash = createHash("sha256");
  for (const [module, replacement] of replacements) {
    hash.update(`${module}\0${replacement}\0`);
    const files = isAbsolute(replacement) ? sourceFilesOf(replacement) : [];
    for (const file of files) hash.update(`${file}\0`).update(readFileSync(file));
  }
  const version = /\sVersion += "(.+)"/.exec(textOf(join(root, "api", "version", "version.go")))?.[1] ?? "unknown";
  return { name: root, version, fingerprint: hash.digest("hex"), replacements };
}

const textOf = (file: string): string => (existsSync(file) ? readFileSync(file, "utf8") : "");

/**
 * The modules that `go build` takes in the folder `server`. A maintainer may point it at a changed Raft or bbolt, and Go
 * obeys such lines only in the main module.
 */
function replacementsOf(root: string): Map<string, string> {
  const server = join(root, "server");
  const [ofServer, ofWorkspace] = [textOf(join(server, "go.mod")), textOf(join(root, "go.work"))];
  const replacements = new Map([
    [serverModule, server],
    ...replacedIn(ofServer, server),
    ...replacedIn(ofWorkspace, root),
  ]);
  for (const [path = ""] of directivesIn(ofWorkspace, "use")) {
    const [[module] = []] = directivesIn(textOf(resolve(root, path, "go.mod")), "module");
    if (module !== undefined) replacements.set(module, resolve(root, path));
  }
  const required = directivesIn(ofServer, "require").map(([module]) => module);
  for (const [module, folder] of replacements) {
    if (!isAbsolute(folder) || existsSync(join(folder, "go.mod"))) continue;
    if (required.includes(module.split("@")[0])) {
      throw new BuildError(`etcd@${root} replaces ${module} by ${folder}, which has no go.mod: correct that line`);
    }
    // etcd forbids some imports by a replacement that does not exist.
    replacements.delete(module);
  }
  return replacements;
}

/** @param folder the folder of the file with this text */
const replacedIn = (text: string, folder: string): [string, string][] =>
  directivesIn(text, "replace").map((words) => {
    const arrow = words.indexOf("=>");
    const [old, [path = "", version]] = [words.slice(0, arrow), words.slice(arrow + 1)];
    return [old.join("@"), version === undefined ? resolve(folder, path) : `${path}@${version}`];
  });

/** Go ignores folders whose names begin with a dot or an underscore. A folder with a go.mod is another module. */
function sourceFilesOf(folder: string): string[] {
  const entries = readdirSync(folder, { withFileTypes: true }).sort((a, b) => (a.name < b.name ? -1 : 1));
  return entries.flatMap((entry) => {
    const path = join(folder, entry.name);
    if (!entry.isDirectory()) return entry.isFile() && /(?<!_test)\.go$|^go\.mod$/.test(entry.name) ? [path] : [];
    const isIgnored = /^[._]|^(?:vendor|testdata)$/.test(entry.name) || existsSync(join(path, "go.mod"));
    return isIgnored ? [] : sourceFilesOf(path);
  });
}
