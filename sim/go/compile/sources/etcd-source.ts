/*
 * The source of an etcd: a release, or a working tree of its repository.
 */
import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { isAbsolute, join, resolve } from "node:path";
import { BuildError } from "../go/build-error.ts";
import { directivesIn, replacedIn, textOf } from "../go/go-mod.ts";
import { sourceFilesOf } from "./source-files.ts";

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
  // Builds of an earlier format lack some files of their tree.
  const hash = createHash("sha256")
    .update("format 2\0")
    .update(textOf(join(root, "go.work")));
  for (const [module, replacement] of replacements) {
    hash.update(`${module}\0${replacement}\0`);
    const files = isAbsolute(replacement) ? sourceFilesOf(replacement) : [];
    for (const file of files) hash.update(`${file}\0`).update(readFileSync(file));
  }
  for (const file of vendorFoldersOf(root).flatMap(sourceFilesOf)) hash.update(`${file}\0`).update(readFileSync(file));
  const version = /\sVersion += "(.+)"/.exec(textOf(join(root, "api", "version", "version.go")))?.[1] ?? "unknown";
  return { name: root, version, fingerprint: hash.digest("hex"), replacements };
}

/** `go build` takes the dependencies from such a folder. */
export const vendorFoldersOf = (root: string): string[] =>
  [join(root, existsSync(join(root, "go.work")) ? "" : "server", "vendor")].filter((folder) =>
    existsSync(join(folder, "modules.txt")),
  );

/** The lines `godebug`, which change Go's library and runtime. Those of a workspace replace those of its modules. */
export function debugSettingsOf(root: string): string[] {
  const file = existsSync(join(root, "go.work")) ? "go.work" : "server/go.mod";
  return directivesIn(textOf(join(root, file)), "godebug").flat();
}

/**
 * The modules that `go build` takes in the folder `server`. A maintainer may point it at a changed Raft or bbolt, and Go
 * obeys such lines only in the main module, or in the modules of its workspace.
 */
function replacementsOf(root: string): Map<string, string> {
  const server = join(root, "server");
  const [ofServer, ofWorkspace] = [textOf(join(server, "go.mod")), textOf(join(root, "go.work"))];
  const used = directivesIn(ofWorkspace, "use").map(([path = ""]) => resolve(root, path));
  const replacements = new Map([
    [serverModule, server],
    ...used
      .flatMap((folder) => replacedIn(textOf(join(folder, "go.mod")), folder))
      .filter(([module]) => module !== serverModule),
    ...replacedIn(ofServer, server),
    ...replacedIn(ofWorkspace, root),
  ]);
  for (const folder of used) {
    const [[module] = []] = directivesIn(textOf(join(folder, "go.mod")), "module");
    if (module !== undefined) replacements.set(module, folder);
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
