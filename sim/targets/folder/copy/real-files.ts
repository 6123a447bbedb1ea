/*
 * The files of this computer below the disk of a command. A run pays only for those that it uses. Unlike a service, the
 * command sees the real times and hard links, and the real paths of its project and its home.
 */

import { fstatSync, lstatSync, readdirSync, readFileSync, type Stats } from "node:fs";
import { join } from "node:path";
import { assert } from "../../../../core/index.ts";
import { isBelow } from "../../../../reports/host/paths.ts";
import { FileTree } from "../../../../scenarios/disk/file-tree.ts";
import type { LowerEntry } from "../../../../scenarios/disk/lower-node.ts";
import type { PlannedCommands } from "../../../../scenarios/plan/folder-plan.ts";
import type { CopySettings } from "../../../../scenarios/targets/folder/copy/copy.ts";
import type { TestFolder } from "../../../../scenarios/targets/folder/folder.ts";
import type { NativeCommand } from "../../../linux/command.ts";
import {
  checkoutSeconds,
  type HostEntry,
  HostFiles,
  inodeOfPath,
  unlessRefused,
} from "../../../linux/files/host-files.ts";
import { emptyDirectory, lowerOfHost, ownMountPoints, textFile } from "../../../linux/files/host-root.ts";
import { giveRoot, remembering } from "../../../linux/files/root.ts";
import { guestUser } from "../../../linux/ptrace/credentials.ts";
import type { Machine } from "../../../machine/machine.ts";
import { QuotedFiles } from "./quoted-files.ts";
import { isOutput, Scope } from "./scope.ts";
import { gitConfig, shellOfRealFiles, systemGitConfig } from "./shell.ts";
import { UsedFiles } from "./used-files.ts";

const ownFolders = ownMountPoints.map(({ path }) => path);
const ofSystem = /^\/(?:usr|lib\w*|s?bin|etc|opt)(?:\/|$)/;
/** A file of settings can be executable too. */
const scriptBytesMax = 2 ** 16;
const identityOf = ({ dev, ino }: Pick<Stats, "dev" | "ino">): string => `${dev} ${ino}`;

const dayMs = 86_400_000;
/** All runs of a thread share it, so it asks for each real name once. */
export class RealFiles {
  readonly scope: Scope;
  readonly shell: Omit<NativeCommand, "words">;
  readonly top = { path: "", realPath: "" };
  readonly used: UsedFiles;
  readonly quoted: QuotedFiles;
  readonly #host = new HostFiles();
  readonly #userName: string | undefined;
  readonly #directoryMs: number;
  readonly #lower: LowerEntry;
  /** The command owns all files. */
  readonly #ids: { readonly owner: number; readonly group: number };
  readonly originals = new FileTree({ kind: "ext4", nowMs: () => 0, nextInode: () => 0 });
  /** Faultline's own output may go to a file of the project, which grows during the search. */
  readonly #outputs = [1, 2].map((descriptor) => identityOf(fstatSync(descriptor)));
  #hardLinks: ReadonlyMap<string, readonly { readonly path: string }[]> | undefined;

  /** @param startMs the real time at which the search has begun */
  constructor(folder: TestFolder, copy: CopySettings, startMs: number, planned: Partial<PlannedCommands> = {}) {
    const { user: userName, wallMs } = planned;
    this.#directoryMs = wallMs !== undefined ? wallMs - dayMs : checkoutSeconds * 1_000;
    this.#userName = userName;
    this.scope = new Scope(copy);
    this.shell = shellOfRealFiles(folder, copy, this.scope, userName);
    this.quoted = new QuotedFiles(this.scope);
    this.used = new UsedFiles(this.scope, startMs);
    const id = this.scope.home !== undefined && process.getuid?.() === 0 ? 0 : guestUser;
    this.#ids = { owner: id, group: id };
    const root = this.#lowerAt("", this.#host.entryAt("/"));
    assert(root !== undefined, "this computer has a root directory");
    this.#lower = root;
    this.originals.layOver(root);
  }

  attachTo(machine: Machine): void {
    const { home, tops, included } = this.scope;
    this.used.clear();
    machine.disk.tree.clear();
    machine.disk.testedPaths = included;
    const host = new HostFiles();
    this.#host.opened.clear();
    this.quoted.hosts = [this.#host, host];
    const user = { name: this.#userName, home, isRoot: this.#ids.owner === 0, folders: tops };
    giveRoot(machine, { lower: this.#lower, host, mountPoints: ownMountPoints, user });
  }

  #lowerAt(path: string, entry: HostEntry | undefined): LowerEntry | undefined {
    if (path === systemGitConfig)
      return { ...textFile(path, gitConfig + (unlessRefused(() => readFileSync(path, "utf8")) ?? "")), ...this.#ids };
    if (entry?.real === undefined)
      return ownFolders.includes(path) ? { ...emptyDirectory(path), ...this.#ids } : undefined;
    const child = remembering((name) => this.#lowerAt(`${path}/${name}`, entry.child?.(name)));
    const lower = { ...lowerOfHost(entry, child), ...this.#ids, path, inode: inodeOfPath(path), noteLookup: undefined };
    return lower.type === "directory" ? this.#directoryOf(lower) : this.#fileOf(lower, entry.real);
  }

  #directoryOf(lower: LowerEntry): LowerEntry | undefined {
    const [{ path }, { scope }] = [lower, this];
    const isOfProject = scope.roleOf(path) === "project";
    if (isOfProject && !scope.leadsToData(path) && isOutput(path)) return undefined;
    // Other programs change the real /tmp all the time.
    const isUnlisted = ownFolders.includes(path) && !scope.tops.includes(path);
    const isListed = (name: string): boolean => !isUnlisted || scope.leadsToData(`${path}/${name}`);
    let known: readonly string[] | undefined;
    const names = (): readonly string[] => {
      known ??= lower.names().filter(isListed);
      if (isOfProject) this.used.noteListing(path, known);
      return known;
    };
    // A new report changes the time of its directory, which must not change a replay.
    return { ...lower, names, modifiedMs: this.#directoryMs };
  }

  #fileOf(given: LowerEntry, real: NonNullable<HostEntry["real"]>): LowerEntry | undefined {
    if (this.#outputs.includes(identityOf(real))) return undefined;
    const [{ path }, { scope }] = [given, this];
    const role = scope.roleOf(path);
    const isProgram = ((real.mode & 0o111) !== 0 && given.sizeBytes > scriptBytesMax) || /\.so(?:\.|$)/.test(path);
    const isOfUser =
      role === "outside" &&
      !isProgram &&
      scope.home !== undefined &&
      (isBelow(path, scope.home) || !ofSystem.test(path));
    const lower = { ...given, modifiedMs: Math.floor(real.mtimeMs) };
    if (role !== "wanted" && role !== "project" && !isOfUser) return lower;
    const hardLinks = real.nlink > 1 && !isOfUser ? this.#linksOf(path, identityOf(real)) : undefined;
    const first = hardLinks?.[0] ?? path;
    const open = () => {
      this.used.noteFile(lower);
      return lower.open();
    };
    return { ...lower, path: first, inode: inodeOfPath(first), hardLinks, isData: true, open };
  }

  /** Only a walk finds the other names of a file. Git and package managers link files that they never change. */
  #linksOf(path: string, identity: string): string[] | undefined {
    if (path.includes("/.git/")) return undefined;
    const linkedBelow = (folder: string): { path: string; identity: string }[] =>
      (unlessRefused(() => readdirSync(folder).sort()) ?? []).flatMap((name) => {
        const path = join(folder, name);
        const stats = unlessRefused(() => lstatSync(path));
        if (!stats?.isDirectory())
          return stats?.isFile() && stats.nlink > 1 ? { path, identity: identityOf(stats) } : [];
        return name !== ".git" && this.scope.isData(path) && !isOutput(path) ? linkedBelow(path) : [];
      });
    this.#hardLinks ??= Map.groupBy(linkedBelow(this.scope.project), (it) => it.identity);
    const paths = this.#hardLinks.get(identity)?.map((it) => it.path);
    return paths?.includes(path) ? paths : undefined;
  }
}
