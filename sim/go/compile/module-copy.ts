/*
 * Lets Go work in a user's module without changing it. Go gets a copy of go.mod and go.sum, or of go.work, to which it
 * may add what is missing. With a vendor folder, Go writes nothing.
 */

import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { unlessFailsWith } from "../../../reports/host/paths.ts";
import { cacheFolder, hashOf } from "./cache.ts";
import { BuildError } from "./go/build-error.ts";
import { GoFailure } from "./go/go-failure.ts";
import { type GoFlags, goFlagsOf } from "./go/go-flags.ts";
import { directivesIn, textOf } from "./go/go-mod.ts";
import { isLaterGo } from "./go/go-releases.ts";
import { type Listed, type ListedModule, listFlags, packagesInOutput } from "./go/listed-packages.ts";
import type { GoPlace, Toolchain } from "./go/toolchain.ts";
import { Overlay } from "./overlay.ts";
import { ownModulesOf } from "./sources/local-modules.ts";

interface WorkFile {
  readonly Use?: readonly { readonly DiskPath: string }[] | null;
  readonly Replace?: readonly { readonly Old: ListedModule; readonly New: ListedModule }[] | null;
}

export interface ModuleCopy {
  readonly flags: GoFlags;
  /** The release that a module of the user asks for, if it is later than the one in use. */
  readonly laterGo: string | undefined;
  /** Lowers the go lines of the user's other modules. Go takes only one overlay, so each needs that. */
  lowerGoLines(overlay: Overlay): void;
  /** Runs a command such as `build` in the folder of the package, with the user's build tags. @throws GoFailure */
  run(words: readonly string[], variables?: NodeJS.ProcessEnv): Promise<string>;
  /** @param variables such as another GOOS @throws GoFailure */
  list(args: readonly string[], variables?: NodeJS.ProcessEnv): Promise<readonly Listed[]>;
  /**
   * Go refuses an overlay for files in the module cache. So such a module is replaced by a link to its own folder.
   *
   * @returns the folder in which Go now finds the module
   */
  moveOutOfCache(module: ListedModule): Promise<string | undefined>;
}

interface ModulePlace {
  readonly folder: string;
  readonly work: string;
  /** The module belongs to no workspace, even if it contains a go.work. */
  readonly isPublished?: boolean;
  /** They follow those of GOFLAGS. */
  readonly buildFlags?: readonly string[];
}

/** @throws BuildError, GoFailure */
export async function copyModule(go: Toolchain, place: ModulePlace): Promise<ModuleCopy> {
  const { folder, work, isPublished, buildFlags = [] } = place;
  const asUser = {
    folder,
    variables: { GOWORK: isPublished ? "off" : process.env["GOWORK"], GOFLAGS: process.env["GOFLAGS"] },
  };
  const lines = (await go.ask(asUser, "env", "GOMOD", "GOWORK", "GOMODCACHE", "GOFLAGS")).split("\n");
  const [goMod = "", workSetting = "", moduleCache = "", ofVariable = ""] = lines;
  const userFlags = [ofVariable, ...buildFlags.map((flag) => (flag.includes("'") ? `"${flag}"` : `'${flag}'`))].join(
    " ",
  );
  if (!goMod.endsWith("go.mod")) throw new BuildError(`${folder} belongs to no Go module; run "go mod init" there`);
  const goWork = ["", "off"].includes(workSetting) ? undefined : workSetting;
  const [kind, original] = goWork === undefined ? ["mod", goMod] : ["work", goWork];
  const isVendored =
    existsSync(join(dirname(original), "vendor", "modules.txt")) && !/-mod=(?:mod|readonly)/.test(userFlags);
  const copy = join(work, `go.${kind}`);
  const inWork: GoPlace = { folder: work, variables: {} };
  const edit = (...changes: readonly string[]) => go.ask(inWork, kind, "edit", ...changes, copy);
  const withKnownGoLine = (text: string): string => withGoAtMost(go.release, text);
  writeFileSync(copy, withKnownGoLine(readFileSync(original, "utf8")));
  const sum = goWork === undefined ? "go.sum" : "go.work.sum";
  if (existsSync(join(dirname(original), sum)))
    writeFileSync(join(work, sum), readFileSync(join(dirname(original), sum)));
  if (goWork !== undefined) await edit(...absolutePaths(JSON.parse(await edit("-json")), dirname(goWork)));
  const mode = isVendored ? ["-mod=vendor"] : goWork === undefined ? ["-mod=mod"] : [];
  const given = goFlagsOf(userFlags);
  const later = ownModulesOf(original).filter((file) => withKnownGoLine(textOf(file)) !== textOf(file));
  const others = later.filter((file) => file !== original || (goWork !== undefined && isVendored));
  const lowerGoLines = (overlay: Overlay): void => {
    for (const file of others) overlay.set(file, `${hashOf(file)}.mod`, withKnownGoLine(textOf(file)));
  };
  const lowered = new Overlay({ goRoot: go.goRoot, work: join(work, "_lowered") });
  lowerGoLines(lowered);
  // A later -overlay replaces this one.
  const overlay = others.length === 0 ? [] : [`-overlay=${lowered.write()}`];
  const flags = [...given.tags, ...overlay, ...mode, ...(goWork ? [] : [`-modfile=${copy}`])];
  const GOWORK = goWork === undefined ? "off" : isVendored ? goWork : copy;
  const run = ([command = "", ...args]: readonly string[], variables: NodeJS.ProcessEnv = {}): Promise<string> =>
    go.ask({ folder, variables: { GOWORK, ...variables } }, command, ...flags, ...args).catch((error: unknown) => {
      throw error instanceof GoFailure ? new GoFailure(error.output.replaceAll(copy, original)) : error;
    });
  const moved = new Set<string>();
  return {
    flags: given,
    laterGo: later
      .map((file) => directivesIn(textOf(file), "go")[0]?.[0])
      .find((version = "") => isLaterGo(version, go.release)),
    lowerGoLines,
    run,
    list: async (args, variables) => packagesInOutput(await run(["list", ...listFlags, ...args], variables)),
    async moveOutOfCache({ Path: path, Version: version, Dir: cached }) {
      if (cached === undefined || !cached.startsWith(moduleCache)) return cached;
      const link = linkTo(cached);
      if (!moved.has(path)) await edit(`-replace=${path}@${version}=${link}`);
      moved.add(path);
      return link;
    },
  };
}

/** Most code for a later release of Go also compiles with the newest of the simulator. The compiler names what does not. */
const withGoAtMost = (release: string, text: string): string =>
  text
    .replace(/^go (\S+)/m, (line, version: string) => (isLaterGo(version, release) ? `go ${release}` : line))
    .replace(/^((?:godebug)?\s+default=go)(\S+)/m, (line, before: string, version: string) =>
      isLaterGo(version, release) ? `${before}${release.replace(/\.\d+$/, "")}` : line,
    );

/** Returns the changes with which a copy of go.work names the same folders. */
function absolutePaths({ Use: uses, Replace: replacements }: WorkFile, base: string): readonly string[] {
  const local = (replacements ?? []).filter(({ New }) => New.Version === undefined);
  return [
    "-fmt",
    ...(uses ?? []).flatMap(({ DiskPath: path }) => [`-dropuse=${path}`, `-use=${resolve(base, path)}`]),
    ...local.map(
      ({ Old, New }) => `-replace=${Old.Path}${Old.Version ? `@${Old.Version}` : ""}=${resolve(base, New.Path)}`,
    ),
  ];
}

/** Go's own cache recognizes the files only at the same path. */
function linkTo(folder: string): string {
  const link = join(cacheFolder(), "modules", hashOf(folder));
  mkdirSync(dirname(link), { recursive: true });
  unlessFailsWith(["EEXIST"], () => symlinkSync(folder, link));
  return link;
}
