/*
 * Replays the plans of machine 4, which writes a selection of the real files to the simulated disk. The selection and its
 * order decide the inodes, and so the digests of those plans. No search uses this file, and its behaviour must not change.
 */

import {
  type BigIntStats,
  constants,
  existsSync,
  lstatSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
} from "node:fs";
import { basename, dirname, isAbsolute, join, relative, resolve } from "node:path";
import { isBelow, mayAccess } from "../../../../../reports/paths.ts";
import type { FileTree, TreeNode } from "../../../../../scenarios/disk/file-tree.ts";
import type { CopySettings } from "../../../../../scenarios/folder/copy/copy.ts";
import type { TestFolder } from "../../../../../scenarios/folder/folder.ts";
import { BuildError } from "../../../compile/go/build-error.ts";
import { checkoutSeconds } from "../../../native/files/host-files.ts";
import { isInstalled as isOfPackage, Project } from "../../../native/files/project.ts";
import { homePath } from "../../../native/kernel/system-files.ts";
import type { CopySource } from "./guest-copy.ts";
import { ignoredBelow } from "./ignored.ts";
import { has, isOutput, Scope } from "./scope.ts";
import { commandsPath, gitConfig, topOfFormat1, variablesOfCopy } from "./shell.ts";
import { placeAt } from "./versions.ts";

interface Selected {
  readonly path: string;
  readonly stats: BigIntStats;
  readonly isIgnored: boolean;
}

interface Size {
  readonly files: number;
  readonly bytes: number;
}

const copyMax: Size = { files: 5_000, bytes: 100e6 };
const ignoredMax: Size = { files: 200, bytes: 2e6 };

/** @throws BuildError */
export function copyOfMachine4(folder: TestFolder, settings: CopySettings): CopySource {
  const [scope, top] = [new Scope({ ...settings, format: 1 }), topOfFormat1(settings)];
  const { copied, readOnly } = selectFiles(settings, scope.project, top.realPath);
  const inGuest = (path: string): string => join(top.path, relative(top.realPath, path));
  const targetOf = (path: string): string => {
    const written = readlinkSync(path);
    const absolute = resolve(dirname(path), written);
    return isAbsolute(written) || isBelow(absolute, top.realPath) ? written : absolute;
  };
  const write = (tree: FileTree): void => {
    const files = new Map<string, TreeNode>();
    const written = copied.map(({ path, stats }) => {
      const [identity, permissions] = [`${stats.dev} ${stats.ino}`, Number(stats.mode) & 0o7777];
      if (stats.isFile() && !files.has(identity)) files.set(identity, fileWith(tree, permissions, readFileSync(path)));
      const node =
        files.get(identity) ?? (stats.isDirectory() ? tree.newDirectory(permissions) : tree.newSymlink(targetOf(path)));
      tree.add(placeAt(tree, inGuest(path)), node);
      return { node, stats };
    });
    for (const { node, stats } of written) {
      node.modifiedMs = checkoutSeconds * 1_000;
      if (node.type !== "directory") node.givenModifiedNs = stats.mtimeNs;
    }
    tree.add(placeAt(tree, `${homePath}/.gitconfig`), fileWith(tree, 0o644, Buffer.from(gitConfig)));
  };
  const named = settings.named.map((path) => resolve(settings.from, path)).filter((path) => existsSync(path));
  const targets = copied.flatMap(({ path, stats }) => (stats.isSymbolicLink() ? targetOf(path) : []));
  const isLinked = Project.around(top.realPath) !== undefined && !isBelow(top.realPath, top.path);
  const shell = {
    variables: variablesOfCopy(folder),
    shown: new Map([[commandsPath, folder.path], ...readOnly.map((path) => [inGuest(path), path] as const)]),
    named: [...named, ...named.map((path) => realpathSync(path)), ...targets],
    links: new Map(isLinked ? [[top.realPath, top.path]] : []),
    directory: inGuest(settings.from),
  };
  return { scope, top, shell, write, originalsOf: (tree) => tree.copy() };
}

function fileWith(tree: FileTree, permissions: number, bytes: Uint8Array): TreeNode {
  const file = tree.newFile(permissions);
  file.content.write(0, bytes);
  return file;
}

/** Takes the whole project if it fits, and otherwise the working directory. */
function selectFiles(settings: CopySettings, project: string, root: string): Walk {
  const [{ from }, git, ignored] = [settings, join(project, ".git"), ignoredBelow(project)];
  for (const { scope, without = [] } of [
    { scope: [project] },
    { scope: [from, git] },
    { scope: [from], without: [git] },
  ]) {
    const walk = new Walk({ ...settings, readOnly: [...settings.readOnly, ...without] }, { scope, ignored });
    if (walk.add(root, copyMax)) return walk;
  }
  throw new BuildError(
    `${from} has grown too large for this plan of Faultline 0.2: run the search again for a new plan`,
  );
}

class Walk {
  readonly copied: Selected[] = [];
  readonly readOnly: string[] = [];
  readonly #from: string;
  readonly #scope: readonly string[];
  readonly #ignored: ReadonlySet<string>;
  readonly #included: readonly string[];
  readonly #excluded: readonly string[];
  #bytes = 0;

  constructor(settings: CopySettings, { scope, ignored }: { scope: readonly string[]; ignored: ReadonlySet<string> }) {
    const absolute = (paths: readonly string[]): string[] => paths.map((path) => resolve(settings.from, path));
    const namedFiles = absolute(settings.named).filter((path) => {
      const stats = lstatSync(path, { throwIfNoEntry: false });
      return stats?.isFile() && (stats.mode & constants.S_IXUSR) === 0 && !isOfPackage(path);
    });
    this.#from = settings.from;
    this.#included = [...absolute(settings.include), ...namedFiles];
    this.#excluded = absolute(settings.readOnly);
    this.#scope = [...scope, ...this.#included];
    this.#ignored = ignored;
  }

  /** Returns false as soon as the whole copy exceeds that size. */
  add(path: string, max: Size, isInIgnored = false): boolean {
    const stats = lstatSync(path, { bigint: true, throwIfNoEntry: false });
    if (stats === undefined || !(stats.isFile() || stats.isDirectory() || stats.isSymbolicLink())) return true;
    const leadsToWanted = [this.#from, ...this.#included].some((wanted) => isBelow(wanted, path));
    const isInScope = leadsToWanted || this.#scope.some((folder) => isBelow(path, folder));
    const isReadable =
      stats.isSymbolicLink() || mayAccess(path, constants.R_OK | (stats.isFile() ? 0 : constants.X_OK));
    // A package manager and the tools keep their own state in the hidden entries of node_modules.
    const isPackage = isInIgnored && !leadsToWanted && /\/node_modules\/[^./][^/]*$/.test(path);
    if (!isInScope || !isReadable || isPackage || this.#excluded.includes(path)) return this.#show(path);
    if (stats.isDirectory() && !leadsToWanted && isOutput(path)) return true;
    const isWanted = isBelow(this.#from, path) || this.#included.some((wanted) => isBelow(path, wanted));
    const isIgnored =
      !isWanted && (isInIgnored || this.#ignored.has(path) || (stats.isDirectory() && isInstalled(path)));
    const entry = { path, stats, isIgnored };
    const isOptional = isIgnored && max === copyMax && !leadsToWanted && basename(path) !== "node_modules";
    return isOptional ? this.#copyIfSmall(entry) : this.#copy(entry, max);
  }

  #show(path: string): true {
    this.readOnly.push(path);
    return true;
  }

  #copyIfSmall(entry: Selected): true {
    const [files, shown, bytes] = [this.copied.length, this.readOnly.length, this.#bytes];
    // Many small ignored files must leave room for those that count.
    const max = {
      files: Math.min(files + ignoredMax.files, copyMax.files / 2),
      bytes: Math.min(bytes + ignoredMax.bytes, copyMax.bytes / 2),
    };
    if (this.#copy(entry, max)) return true;
    [this.copied.length, this.readOnly.length, this.#bytes] = [files, shown, bytes];
    return this.#show(entry.path);
  }

  #copy(entry: Selected, max: Size): boolean {
    const { path, stats, isIgnored } = entry;
    this.copied.push(entry);
    if (stats.isFile()) this.#bytes += Number(stats.size);
    if (this.copied.length > max.files || this.#bytes > max.bytes) return false;
    return (
      !stats.isDirectory() ||
      readdirSync(path)
        .sort()
        .every((name) => this.add(join(path, name), max, isIgnored))
    );
  }
}

const isInstalled = (folder: string): boolean =>
  ["node_modules", "__pycache__"].includes(basename(folder)) || has(folder, "pyvenv.cfg", "CACHEDIR.TAG");
