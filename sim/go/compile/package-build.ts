/*
 * Compiles a package of any module to WebAssembly: chooses its files, and adds the overlay.
 */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Untested } from "../../../scenarios/verdict/untested.ts";
import { explainFailure } from "./build-failure.ts";
import type { Workshop } from "./builder.ts";
import { hashOf } from "./cache.ts";
import { storagePackages } from "./file-edits.ts";
import { BuildError } from "./go/build-error.ts";
import { blamedIn, complaintsIn } from "./go/complaints.ts";
import { GoFailure } from "./go/go-failure.ts";
import type { Listed } from "./go/listed-packages.ts";
import { changeOf, type LinuxFiles, onPortableLinux, useLinuxFiles } from "./linux-files.ts";
import type { ModuleCopy } from "./module-copy.ts";
import { openForOverlay } from "./overlaid-modules.ts";
import { isOwn, OwnFiles } from "./own-files.ts";
import { changedPackages, changeModules, packageOverlay } from "./package-overlay.ts";
import { declareAssertions } from "./sources/declared-assertions.ts";
import type { GoPackage } from "./sources/go-package.ts";

interface GuestJob {
  readonly source: GoPackage;
  readonly module: ModuleCopy;
  readonly workshop: Workshop;
  /** A drill tests the files that the simulator leaves out, so they do not prevent a verdict. */
  readonly isServer: boolean;
  /** Returns what a user can do with a package that does not compile. */
  readonly advice: () => string;
}

/** @returns the files and flags that a build on Linux has, and this one lacks @throws BuildError */
export async function compileGuest(job: GuestJob): Promise<readonly Untested[]> {
  const { source, module, workshop, isServer } = job;
  let build: PackageBuild | undefined;
  try {
    const own = await OwnFiles.of(source, module, { except: changedPackages(module.flags.hasAssertions), isServer });
    if (!own.hasTests) {
      const remedy = "give the folder of a program or of tests; for tests behind a build tag, set GOFLAGS=-tags=NAME";
      throw new BuildError(`the Go package ${source.written} has neither a function main nor tests; ${remedy}`);
    }
    build = new PackageBuild(source, module, own, workshop);
    await build.compile();
    return [
      ...(isServer ? own.leftOutOfServer(build.packages, build.asOnLinux) : own.leftOut),
      ...module.flags.dropped,
    ];
  } catch (error) {
    if (!(error instanceof GoFailure)) throw error;
    throw explainFailure(error, {
      written: source.written,
      packages: build?.packages ?? [],
      advice: job.advice(),
      laterGo: module.laterGo,
    });
  }
}

class PackageBuild {
  /** The package and all that it imports, in the attempt that has succeeded or whose failure is thrown. */
  packages: readonly Listed[] = [];
  readonly #source: GoPackage;
  readonly #module: ModuleCopy;
  readonly #own: OwnFiles;
  readonly #workshop: Workshop;
  readonly #changed: ReadonlySet<string>;
  /** By import path, the packages of others that do not compile or work with their files for WebAssembly. */
  readonly asOnLinux = new Map<string, { readonly listed: Listed; readonly files: LinuxFiles }>();

  constructor(source: GoPackage, module: ModuleCopy, own: OwnFiles, workshop: Workshop) {
    this.#source = source;
    this.#module = module;
    this.#own = own;
    this.#changed = changedPackages(module.flags.hasAssertions);
    this.#workshop = workshop;
  }

  /**
   * If no choice of files compiles, the errors of dependencies that remain in the last attempt are the cause. Without
   * any, those of the first attempt are, because the later ones only lack the files that were given up.
   *
   * @throws GoFailure
   */
  async compile(): Promise<void> {
    const { isTest } = this.#source;
    const { output, work } = this.#workshop;
    const command = isTest ? ["test", "-c", "-vet=off"] : ["build", "-v"];
    const linker = `-ldflags=${`${this.#module.flags.linker} -buildid=`.trim()}`;
    let first: { readonly failure: GoFailure; readonly packages: readonly Listed[] } | undefined;
    for (;;) {
      const list = [await this.#overlayFlag(), "-deps", ...(isTest ? ["-test"] : []), "."];
      this.packages = await this.#module.list(list);
      if (await this.#takeLinuxFiles(this.packages.filter(({ ImportPath }) => storagePackages.test(ImportPath))))
        continue;
      try {
        const flags = [
          await this.#overlayFlag(),
          "-trimpath",
          ...this.#truePaths(),
          ...laterLanguageFor(this.packages),
          withoutFolders(work),
          linker,
        ];
        await this.#module.run([...command, ...flags, "-o", output, "."]);
        return;
      } catch (error) {
        if (!(error instanceof GoFailure)) throw error;
        if (error.causeOfMachine !== undefined || error.remedyOfDownload !== undefined) throw error;
        if (await this.#takeLinuxFiles(blamedIn(error.output, this.packages))) continue;
        first ??= { failure: error, packages: this.packages };
        if (this.#own.retreat(error.output, this.packages) && this.#own.keepsTests) continue;
        const remaining = complaintsIn(error.output, this.packages).filter(
          ({ failed }) => failed !== undefined && !isOwn(failed),
        );
        if (remaining.length > 0) throw new GoFailure(remaining.map(({ text }) => text).join("\n"));
        this.packages = first.packages;
        throw first.failure;
      }
    }
  }

  /**
   * Tests find their data through `runtime.Caller`, so the user's packages keep their paths. The compiler takes its last
   * -trimpath, and this one matches nothing. Its hash keeps Go's cache from mixing up two copies of a module.
   */
  #truePaths(): readonly string[] {
    if (!this.#source.isTest || this.#module.flags.trimsPaths) return [];
    const own = new Map(this.#own.packages.map(({ ImportPath: path, Dir: folder = "" }) => [path, folder]));
    return [...own].map(([path, folder]) => `-gcflags=${path}=-trimpath=/_kept/${hashOf(folder)}`);
  }

  /** Returns false if Linux has no further file for any of these packages. */
  async #takeLinuxFiles(packages: readonly Listed[]): Promise<boolean> {
    const before = this.asOnLinux.size;
    for (const onWasm of packages) {
      const path = onWasm.ImportPath;
      const isDecided = this.#changed.has(path) || this.asOnLinux.has(path) || this.#own.has(path);
      if (isDecided || onWasm.IgnoredGoFiles === undefined || /\s/.test(path)) continue;
      const [portable] = await this.#module.list([path], onPortableLinux);
      const files = changeOf(onWasm.GoFiles ?? [], portable?.GoFiles ?? []);
      if (files.added.length > 0) this.asOnLinux.set(path, { listed: onWasm, files });
    }
    return this.asOnLinux.size > before;
  }

  async #overlayFlag(): Promise<string> {
    const overlay = packageOverlay({ goRoot: this.#workshop.go.goRoot, work: this.#workshop.work }, this.#source);
    const others = [...this.asOnLinux.values()];
    const files = [...others.map(({ listed, files }) => [listed.ImportPath, files] as const), ...this.#own.changes];
    const wanted = new Set([...this.#changed, ...files.map(([path]) => path)]);
    // A package may have left the program together with a file that was given up.
    const known = [...others.map(({ listed }) => listed), ...this.#own.packages, ...this.packages].filter(
      ({ ImportPath: path }) => wanted.has(path),
    );
    const folders = await openForOverlay(known, this.#module, overlay);
    changeModules(overlay, new Map([...folders].filter(([path]) => this.#changed.has(path))));
    declareAssertions(overlay, folders, this.packages);
    for (const [path, change] of files) useLinuxFiles(overlay, folders.get(path) ?? "", change);
    return `-overlay=${overlay.write()}`;
  }
}

/** The overlay's files for this package need Go 1.20, and its older releases declare less. */
function laterLanguageFor(packages: readonly Listed[]): readonly string[] {
  const path = "golang.org/x/sys/unix";
  const owner = packages.find(({ ImportPath }) => ImportPath === path)?.Module;
  const isOld = owner !== undefined && Number(owner.GoVersion?.split(".")[1] ?? 0) < 20;
  return isOld ? [`-gcflags=${path}=-lang=go1.20`] : [];
}

/**
 * Returns a flag of `go build`. Despite -trimpath, Go writes the folder of each replaced module into the program, so its
 * bytes would depend on the paths of the cache and of the workspace. A script removes them from the linker's input.
 * It also lets Go trim the temporary path of the tests' generated main.
 */
function withoutFolders(work: string): string {
  const script = String.raw`case "$1 $4" in *"/link -importcfg")
  LC_ALL=C sed -E '/^modinfo /s,=>\\t/([^\\]|\\[^t])*,=>\\t.,g' "$5" > "$5.new" && mv "$5.new" "$5" || exit
esac
case "$*" in *_testmain.go)
  for word do shift; case "$word" in -trimpath=/_kept/*) ;; *) set -- "$@" "$word"; esac; done
esac
exec "$@"`;
  const path = join(work, "_tool.sh");
  writeFileSync(path, script);
  return `-toolexec=/bin/sh ${path.includes('"') ? `'${path}'` : `"${path}"`}`;
}
