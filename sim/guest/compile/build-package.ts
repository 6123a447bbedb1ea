/*
 * Compiles a user's Go package, or its tests, to WebAssembly. Go's own cache makes each build after the first short.
 */
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Untested } from "../../../scenarios/findings/untested.ts";
import { BuildError } from "./build-error.ts";
import type { BuildObserver } from "./build-etcd.ts";
import { type GoPackage, type NativeBuild, nativeBuildOf } from "./go-package.ts";
import { changeOf, type LinuxFiles, onLinux, onPortableLinux, useLinuxFiles } from "./linux-files.ts";
import { blamedIn, type Listed } from "./listed-packages.ts";
import { copyModule, type ModuleCopy } from "./module-copy.ts";
import { OwnFiles } from "./own-files.ts";
import { changedPackages, packageOverlay } from "./package-overlay.ts";
import { findToolchain, GoFailure, goRelease, readWholeProgram } from "./toolchain.ts";

export interface BuiltPackage extends GoPackage {
  readonly bytes: Uint8Array;
  /** The files and flags that a build on Linux has, and this one lacks. */
  readonly untested: readonly Untested[];
}

/** Returns what a user can do with a package that cannot run in virtual time. */
export type RealTimeAdvice = (native: NativeBuild) => string;

interface Place {
  readonly goRoot: string;
  readonly work: string;
}

/** @throws BuildError */
export async function buildPackage(
  guessed: GoPackage,
  observer: BuildObserver,
  advice: RealTimeAdvice,
): Promise<BuiltPackage> {
  const work = mkdtempSync(join(tmpdir(), "faultline-go-"));
  let source = guessed;
  let build: PackageBuild | undefined;
  try {
    const go = await findToolchain({ work, signal: observer.signal, onLine: observer.onProgress });
    const module = await copyModule(go, { folder: source.folder, work });
    source = await withTrueKind(guessed, module);
    const own = await OwnFiles.of(source, module, changedPackages());
    if (!own.hasTests) {
      const remedy = "give the folder of a program or of tests; for tests behind a build tag, set GOFLAGS=-tags=NAME";
      throw new BuildError(`the Go package ${source.written} has neither a function main nor tests; ${remedy}`);
    }
    build = new PackageBuild(source, module, own, { goRoot: go.goRoot, work });
    const bytes = await build.compile();
    return { ...source, bytes, untested: [...own.leftOut, ...module.flags.dropped] };
  } catch (error) {
    if (!(error instanceof GoFailure)) throw error;
    const reason = reasonOf(error.message, build?.packages ?? []);
    const { message } = error.explainedAs(
      `the Go package ${source.written} does not compile for virtual time${reason}`,
    );
    throw new BuildError(`${message}\n${advice(nativeBuildOf(source))}`);
  } finally {
    // An interrupted compiler may still be writing.
    rmSync(work, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** A library may contain "package main" in a template, or in a file that a build tag excludes. Go knows its name. */
async function withTrueKind(source: GoPackage, module: ModuleCopy): Promise<GoPackage> {
  if (source.isTest) return source;
  const [{ Name: name = "main" } = {}] = await module.list(["-find", "."], onLinux);
  return { ...source, isTest: name !== "main" };
}

class PackageBuild {
  /** The package and all that it imports. */
  packages: readonly Listed[] = [];
  readonly #source: GoPackage;
  readonly #module: ModuleCopy;
  readonly #own: OwnFiles;
  readonly #place: Place;
  readonly #changed = changedPackages();
  /** By import path, the packages of others that do not compile with their files for WebAssembly. */
  readonly #asOnLinux = new Map<string, LinuxFiles>();

  constructor(source: GoPackage, module: ModuleCopy, own: OwnFiles, place: Place) {
    this.#source = source;
    this.#module = module;
    this.#own = own;
    this.#place = place;
  }

  /** @throws GoFailure for the files of Linux, if no choice of files compiles */
  async compile(): Promise<Uint8Array> {
    const { isTest } = this.#source;
    const output = join(this.#place.work, "program.wasm");
    const command = isTest ? ["test", "-c", "-vet=off"] : ["build", "-v"];
    const linker = `-ldflags=${`${this.#module.flags.linker} -buildid=`.trim()}`;
    let first: GoFailure | undefined;
    for (;;) {
      const list = [await this.#overlayFlag(), "-deps", ...(isTest ? ["-test"] : []), "."];
      this.packages = await this.#module.list(list);
      try {
        await this.#module.run([...command, await this.#overlayFlag(), "-trimpath", linker, "-o", output, "."]);
        return readWholeProgram(output);
      } catch (error) {
        if (!(error instanceof GoFailure)) throw error;
        if (await this.#takeLinuxFiles(error.message)) continue;
        first ??= error;
        if (!this.#own.retreat(error.message) || !this.#own.keepsTests) throw first;
      }
    }
  }

  /** Returns false if Linux has no further file for any of the packages that the output blames. */
  async #takeLinuxFiles(output: string): Promise<boolean> {
    const before = this.#asOnLinux.size;
    for (const onWasm of blamedIn(output, this.packages)) {
      const path = onWasm.ImportPath;
      const isDecided = this.#changed.has(path) || this.#asOnLinux.has(path) || this.#own.has(path);
      if (isDecided || onWasm.IgnoredGoFiles === undefined || /\s/.test(path)) continue;
      const [portable] = await this.#module.list([path], onPortableLinux);
      const files = changeOf(onWasm.GoFiles ?? [], portable?.GoFiles ?? []);
      if (files.added.length > 0) this.#asOnLinux.set(path, files);
    }
    return this.#asOnLinux.size > before;
  }

  async #overlayFlag(): Promise<string> {
    const folders = new Map<string, string>();
    const withoutGoMod = new Map<string, string>();
    for (const { ImportPath: path, Dir: folder, Module: owner } of this.packages) {
      if (!(this.#changed.has(path) || this.#asOnLinux.has(path)) || folder === undefined || owner === undefined)
        continue;
      const root = await this.#module.moveOutOfCache(owner);
      folders.set(path, root === undefined ? folder : join(root, path.slice(owner.Path.length)));
      if (root !== undefined && !existsSync(join(root, "go.mod"))) withoutGoMod.set(root, owner.Path);
    }
    const overlay = packageOverlay(this.#place, folders);
    for (const [root, path] of withoutGoMod) overlay.set(join(root, "go.mod"), `${path}.mod`, `module ${path}\n`);
    for (const [path, folder] of folders) {
      const files = this.#asOnLinux.get(path);
      if (files !== undefined) useLinuxFiles(overlay, folder, files);
    }
    for (const { folder, files } of this.#own.changes) useLinuxFiles(overlay, folder, files);
    return `-overlay=${overlay.write()}`;
  }
}

/** Returns the end of a sentence, or nothing if Go's output shows no usual cause. */
function reasonOf(output: string, packages: readonly Listed[]): string {
  const withC = blamedIn(output, packages).find(({ Dir: folder = "", IgnoredGoFiles: files = [] }) =>
    files.some((file) => /^\s*(?:import )?"C"/m.test(readFileSync(join(folder, file), "utf8"))),
  );
  if (withC !== undefined) return `, because ${withC.ImportPath} uses cgo`;
  if (/(?:undefined:|type(?: \*)?) ?"?(?:syscall|unix)\b/.test(output))
    return ", because it makes calls that only Linux has";
  return /requires go >= /.test(output) ? `, because it needs a later Go than ${goRelease}` : "";
}
