/*
 * Compiles a command that a store file names, for the simulator or for this machine, and keeps it in the cache.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { arch, env, platform } from "node:process";
import type { Untested } from "../../../scenarios/verdict/untested.ts";
import { type BuildObserver, build, type Recipe, requireUnchanged, type Workshop } from "./builder.ts";
import { type CachedProgram, factsPathOf, hashOf, isCachedAs } from "./cache.ts";
import { BuildError } from "./go/build-error.ts";
import { failedAs } from "./go/go-failure.ts";
import { goSetting } from "./go/go-flags.ts";
import { goReleases } from "./go/go-releases.ts";
import { onLinux } from "./linux-files.ts";
import { copyModule, type ModuleCopy } from "./module-copy.ts";
import { openForOverlay } from "./overlaid-modules.ts";
import { Overlay } from "./overlay.ts";
import { compileGuest } from "./package-build.ts";
import { changeModules, isOfAssertions, packageOverlayHash } from "./package-overlay.ts";
import { unpack } from "./published-module.ts";
import { type CommandSource, commandSourceOf, type GoCommand } from "./sources/command-source.ts";
import { declareAssertions } from "./sources/declared-assertions.ts";
import type { GoPackage } from "./sources/go-package.ts";
import { goVersionsOf } from "./sources/local-modules.ts";

export type { GoCommand };

export interface BuiltCommand {
  /** For `cachedPathOf`. */
  readonly hash: string;
  /** Such as 2.15.3, or `local` for a folder. */
  readonly version: string;
  /** The files and flags that a build on Linux has, and this one lacks. */
  readonly untested: readonly Untested[];
}

interface Opened {
  readonly source: GoPackage;
  readonly module: ModuleCopy;
  readonly version: string;
}

/** Increase it if the same source and overlay give another program. */
const format = 1;
const settingsOfC = ["CGO_ENABLED", "CC", "CXX", "CGO_CFLAGS", "CGO_CPPFLAGS", "CGO_CXXFLAGS", "CGO_LDFLAGS"];

/**
 * @param advice the last lines of the error if the package does not compile for the simulator: the command for a drill
 * @throws NoWebAssembly if only a build for this machine can work, or else BuildError
 */
export async function buildCommand(command: GoCommand, observer: BuildObserver, advice: string): Promise<BuiltCommand> {
  const source = commandSourceOf(command);
  const names = namesOf(source, "go", []);
  const factsPath = factsPathOf(names.key);
  const recipe: Recipe = {
    ...names,
    asked: source.type === "folder" ? goVersionsOf(source.folder) : [],
    advice: () => advice,
    note: noteOf(command, source, "the simulator"),
    async compile(workshop) {
      const opened = await open(command, source, workshop);
      const untested = await compileGuest({ ...opened, workshop, isServer: true, advice: () => advice });
      requireUnchanged(command.written, { before: source.fingerprint, now: commandSourceOf(command).fingerprint });
      writeFileSync(factsPath, JSON.stringify({ version: opened.version, untested }));
    },
  };
  const { hash } = await build({ ...recipe, hasFacts: true }, observer);
  return { ...JSON.parse(readFileSync(factsPath, "utf8")), hash };
}

/** The same package with its files for this machine, for drills. It may use cgo, and logs its broken assertions. @throws BuildError */
export async function buildNativeCommand(
  command: GoCommand,
  observer: BuildObserver,
): Promise<CachedProgram & Pick<BuiltCommand, "version">> {
  const source = commandSourceOf(command);
  const recipe: Recipe = {
    ...nativeNamesOf(source),
    isNative: true,
    asked: source.type === "folder" ? goVersionsOf(source.folder, { withToolchain: true }) : [],
    note: noteOf(command, source, "this machine"),
    async compile(workshop) {
      const { module } = await open(command, source, workshop);
      await compileNative(module, workshop).catch(
        failedAs(`the Go package ${command.written} does not compile for this machine`),
      );
      requireUnchanged(command.written, { before: source.fingerprint, now: commandSourceOf(command).fingerprint });
    },
  };
  const version = source.type === "folder" ? "local" : source.version.replace(/^v/, "");
  return { ...(await build(recipe, observer)), version };
}

/** Whether the present code of the command has given this build for the simulator. @throws BuildError */
export function isCommandOf(command: GoCommand, hash: string): boolean {
  const source = commandSourceOf(command);
  return [namesOf(source, "go", []), nativeNamesOf(source)].some(({ key }) => isCachedAs(key, hash));
}

const nativeNamesOf = (source: CommandSource) =>
  namesOf(source, "native", [platform, arch, ...settingsOfC.map(goSetting)]);

function noteOf({ name, written }: GoCommand, source: CommandSource, world: string): string {
  const place = source.type === "folder" ? `the Go package in ${source.folder}` : written;
  return `compiling ${name} (${place}) for ${world}`;
}

/** @throws GoFailure */
async function compileNative(module: ModuleCopy, { go, work, output }: Workshop): Promise<void> {
  const here = { GOOS: "", GOARCH: "", CGO_ENABLED: env["CGO_ENABLED"] };
  const overlay = new Overlay({ goRoot: go.goRoot, work });
  const packages = module.flags.hasAssertions ? await module.list(["-deps", "."], here) : [];
  const ofAssertions = packages.filter(({ ImportPath: path }) => isOfAssertions(path));
  const folders = await openForOverlay(ofAssertions, module, overlay);
  changeModules(overlay, folders);
  declareAssertions(overlay, folders, packages);
  const flags = [`-overlay=${overlay.write()}`, "-trimpath", ...module.flags.native];
  await module.run(["build", "-v", ...flags, "-o", output, "."], here);
}

function namesOf(source: CommandSource, kind: string, settings: readonly string[]): { key: string; series: string } {
  const place = source.type === "folder" ? source.folder : source.fingerprint;
  const series = `${kind}-${place
    .replace(/^.*\//s, "")
    .replace(/[^\w.@]/g, "_")
    .slice(0, 60)}-${hashOf(place)}`;
  const inputs = [format, goReleases, packageOverlayHash(), goSetting("GOFLAGS"), source.fingerprint, ...settings];
  return { series, key: `${series}-${hashOf(JSON.stringify(inputs))}` };
}

/** @throws BuildError */
async function open({ written }: GoCommand, source: CommandSource, workshop: Workshop): Promise<Opened> {
  const isPublished = source.type === "published";
  try {
    const { folder, version } = isPublished ? await unpack(source, workshop) : { ...source, version: "local" };
    const module = await copyModule(workshop.go, { folder, work: workshop.work, isPublished });
    const [{ Name: name } = {}] = await module.list(["-find", "."], { ...onLinux, CGO_ENABLED: "1" });
    if (name !== "main") throw new BuildError(await whyNoProgram(written, name, module));
    return { source: { written, folder, isTest: false }, module, version: version.replace(/^v/, "") };
  } catch (error) {
    return failedAs(`Go cannot read the module of ${written}`)(error);
  }
}

async function whyNoProgram(written: string, name: string | undefined, module: ModuleCopy): Promise<string> {
  const below = (await module.list(["-find", "./..."], onLinux)).filter(({ Name }) => Name === "main");
  const problem = name === undefined ? "has no Go files for Linux" : `is the library "${name}"`;
  const examples = below.slice(0, 5).map(({ ImportPath }) => ImportPath);
  return `the Go package ${written} ${problem}; give a package main${examples.length > 0 ? `, such as ${examples.join(" or ")}` : ""}`;
}
