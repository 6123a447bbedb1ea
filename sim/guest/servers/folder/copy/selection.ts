/*
 * Chooses the real files that a copy has, and those that its commands can only read. All paths are real and absolute.
 */

import { type BigIntStats, constants, existsSync, lstatSync, readdirSync } from "node:fs";
import { homedir } from "node:os";
import { basename, dirname, join, relative, resolve } from "node:path";
import { shellWord } from "../../../../../core/text.ts";
import { defaultOut, isBelow, mayAccess } from "../../../../../reports/paths.ts";
import { type CopySettings, copyFileName } from "../../../../../scenarios/folder/copy/copy.ts";
import { BuildError } from "../../../compile/go/build-error.ts";
import { isInstalled as isOfPackage } from "../../../native/files/project.ts";
import { ignoredBelow } from "./ignored.ts";

/** A file, a directory or a symbolic link that is copied. */
export interface Selected {
  readonly path: string;
  readonly stats: BigIntStats;
  readonly isIgnored: boolean;
}

/** Each directory precedes its entries, and the first one is the root. */
export interface Selection {
  readonly root: string;
  readonly copied: readonly Selected[];
  readonly readOnly: readonly string[];
}

interface Size {
  readonly files: number;
  readonly bytes: number;
}

/** Each run pays for all copied files. Directories count as files. */
export const copyMax: Size = { files: 5_000, bytes: 100e6 };
const quickFilesMax = 1_000;
/** An ignored file or directory up to this size is copied too, so that a command can write its cache or its build. */
const ignoredMax: Size = { files: 200, bytes: 2e6 };
/** A directory of reports has this empty file, and no copy includes it. */
export const reportsMarker = ".faultline-reports";

const has = (folder: string, ...names: string[]): boolean => names.some((name) => existsSync(join(folder, name)));
const ancestorsOf = (path: string): string[] => (path === "/" ? [] : [path, ...ancestorsOf(dirname(path))]);

/** The repository or the package that contains a folder, or else that folder. */
export function projectAround(from: string): string {
  const above = ancestorsOf(from).filter((folder) => folder === from || folder !== homedir());
  const nearestWith = (...names: string[]) => above.find((folder) => has(folder, ...names));
  return nearestWith(".git") ?? nearestWith("package.json", "go.mod", "Cargo.toml", "pyproject.toml") ?? from;
}

/** Takes the whole project if it fits, and otherwise the working directory. @throws BuildError if that is too large too */
export function selectFiles(settings: CopySettings): Selection {
  const { from, named } = settings;
  if (from === "/") throw new BuildError("the folder / cannot be copied: change to the folder that has your files");
  const project = projectAround(from);
  // A path such as ../tool.py must lead to the same file in the copy.
  const reached = [
    project,
    ...[...named, ...settings.include].map((path) => resolve(from, /^(?:\.\.(?:\/|$))*/.exec(path)?.[0] ?? "")),
  ];
  const root = ancestorsOf(from).findLast((folder) => reached.includes(folder)) ?? from;
  const ignored = ignoredBelow(project);
  const git = join(project, ".git");
  const attempts = [
    { scope: [project], without: [], note: undefined },
    ...(project === from ? [] : [{ scope: [from, git], without: [], note: "the files above this folder are" }]),
    { scope: [from], without: [git], note: project === from ? ".git is" : ".git and the files above this folder are" },
  ];
  let copied: readonly Selected[] = [];
  for (const { scope, without, note } of attempts) {
    const walk = new Walk({ ...settings, readOnly: [...settings.readOnly, ...without] }, { scope, ignored });
    copied = walk.copied;
    if (!walk.add(root, copyMax)) continue;
    if (note) process.stderr.write(`faultline: ${note} read-only, because the whole project is too large for a copy\n`);
    if (copied.length > quickFilesMax)
      process.stderr.write(
        `faultline: the copy has ${copied.length} files, which slows each run down; --read-only PATH leaves out those that the command does not change\n`,
      );
    return { root, copied, readOnly: walk.readOnly };
  }
  throw new BuildError(
    `${from} has more than ${copyMax.files} files or ${copyMax.bytes / 1e6} MB, which is too much for a copy: ` +
      `run the command in a folder with a few sample files${remedyFor(copied, from)}`,
  );
}

/** Names the largest entry of the working directory, if leaving it out would matter. */
function remedyFor(copied: readonly Selected[], from: string): string {
  const shares = new Map<string, number>();
  for (const { path, stats } of copied) {
    const [top = ""] = relative(from, path).split("/");
    shares.set(top, (shares.get(top) ?? 0) + 1 / copyMax.files + Number(stats.size) / copyMax.bytes);
  }
  const [name, share = 0] = [...shares].sort(([, a], [, b]) => b - a)[0] ?? [];
  return name && name !== ".." && share > 0.1 ? `, or add --read-only ${shellWord(name)}` : "";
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
    return !stats.isDirectory() || namesIn(path).every((name) => this.add(join(path, name), max, isIgnored));
  }
}

function namesIn(folder: string): string[] {
  const names = readdirSync(folder).sort();
  for (const name of names.filter((each) => each.includes("\ufffd") && !has(folder, each)))
    process.stderr.write(`faultline: the copy lacks ${join(folder, name)}, because its name is not in UTF-8\n`);
  return names;
}

const isInstalled = (folder: string): boolean =>
  ["node_modules", "__pycache__"].includes(basename(folder)) || has(folder, "pyvenv.cfg", "CACHEDIR.TAG");

/** Whether Faultline has written the directory, or all that it contains. */
function isOutput(folder: string): boolean {
  if (folder.endsWith(`/${defaultOut}`) || has(folder, reportsMarker, copyFileName)) return true;
  const entries = mayAccess(folder, constants.R_OK) ? readdirSync(folder, { withFileTypes: true }) : [];
  return entries.length > 0 && entries.every((it) => it.isDirectory() && isOutput(join(folder, it.name)));
}
