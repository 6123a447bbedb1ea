/*
 * Compiles a user's Go package, or its tests, to WebAssembly. Go's own cache makes each build after the first short.
 */
import { existsSync, mkdtempSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { BuildError } from "./build-error.ts";
import type { BuildObserver } from "./build-etcd.ts";
import { type GoPackage, type NativeBuild, nativeBuildOf } from "./go-package.ts";
import { copyModule, type ListedModule, type ModuleCopy } from "./module-copy.ts";
import { changedPackages, packageOverlay } from "./package-overlay.ts";
import { findToolchain, GoFailure, goRelease } from "./toolchain.ts";

export interface BuiltPackage extends GoPackage {
  readonly bytes: Uint8Array;
}

/** Returns what a user can do with a package that cannot run in virtual time. */
export type RealTimeAdvice = (native: NativeBuild) => string;

/** The fields of `go list -json`. */
interface Listed {
  readonly ImportPath: string;
  readonly Name?: string;
  readonly Dir?: string;
  readonly Standard?: boolean;
  readonly Module?: ListedModule;
  readonly IgnoredGoFiles?: readonly string[];
  readonly TestGoFiles?: readonly string[];
  readonly XTestGoFiles?: readonly string[];
}
const listedFields = "ImportPath,Name,Dir,Standard,Module,IgnoredGoFiles,TestGoFiles,XTestGoFiles";

/** @throws BuildError */
export async function buildPackage(
  source: GoPackage,
  observer: BuildObserver,
  advice: RealTimeAdvice,
): Promise<BuiltPackage> {
  const { written, folder, isTest } = source;
  const work = mkdtempSync(join(tmpdir(), "faultline-go-"));
  let packages: readonly Listed[] = [];
  try {
    const go = await findToolchain({ work, signal: observer.signal, onLine: observer.onProgress });
    const module = await copyModule(go, { folder, work });
    packages = await list(module, "-deps", ...(isTest ? ["-test"] : []), ".");
    const own = packages.find(({ Dir }) => Dir !== undefined && realpathSync(Dir) === realpathSync(folder));
    if (isTest && own?.Name !== undefined && own.TestGoFiles === undefined && own.XTestGoFiles === undefined) {
      const remedy = "give the folder of a program or of tests; for tests behind a build tag, set GOFLAGS=-tags=NAME";
      throw new BuildError(`the Go package ${written} has neither a function main nor tests; ${remedy}`);
    }
    const overlay = await overlayFor(packages, module, { goRoot: go.goRoot, work });
    const output = join(work, "program.wasm");
    const flags = [`-overlay=${overlay}`, "-trimpath", "-ldflags=-buildid=", "-o", output, "."];
    await (isTest ? module.ask("test", "-c", "-vet=off", ...flags) : module.ask("build", "-v", ...flags));
    return { ...source, bytes: readFileSync(output) };
  } catch (error) {
    if (!(error instanceof GoFailure)) throw error;
    const { message } = error.explainedAs(
      `${written} does not compile for virtual time${reasonOf(error.message, packages)}`,
    );
    throw new BuildError(`${message}\n${advice(nativeBuildOf(source))}`);
  } finally {
    // An interrupted compiler may still be writing.
    rmSync(work, { recursive: true, force: true, maxRetries: 5 });
  }
}

async function list(module: ModuleCopy, ...args: readonly string[]): Promise<readonly Listed[]> {
  const objects = await module.ask("list", "-e", `-json=${listedFields}`, ...args);
  return JSON.parse(`[${objects.replace(/^\}\n\{/gm, "},{")}]`);
}

async function overlayFor(
  packages: readonly Listed[],
  module: ModuleCopy,
  place: { readonly goRoot: string; readonly work: string },
): Promise<string> {
  const changed = changedPackages();
  const folders = new Map<string, string>();
  const withoutGoMod = new Map<string, string>();
  for (const { ImportPath: path, Dir: folder, Module: owner } of packages) {
    if (!changed.has(path) || folder === undefined || owner === undefined) continue;
    const root = await module.moveOutOfCache(owner);
    folders.set(path, root === undefined ? folder : join(root, path.slice(owner.Path.length)));
    if (root !== undefined && !existsSync(join(root, "go.mod"))) withoutGoMod.set(root, owner.Path);
  }
  const overlay = packageOverlay(place, folders);
  for (const [root, path] of withoutGoMod) overlay.set(join(root, "go.mod"), `${path}.mod`, `module ${path}\n`);
  return overlay.write();
}

/** Returns the end of a sentence, or nothing if Go's output shows no usual cause. */
function reasonOf(output: string, packages: readonly Listed[]): string {
  const isNamed = ({ ImportPath: path }: Listed): boolean => output.split(/[\s:]+/).includes(path);
  const failed = packages.filter((each) => !each.Standard && isNamed(each));
  const ignoredIn = ({ Dir: folder = "", IgnoredGoFiles: files = [] }: Listed, pattern: RegExp): boolean =>
    files.some((file) => pattern.test(`${file}\n${readFileSync(join(folder, file), "utf8")}`));
  const withC = failed.find((each) => ignoredIn(each, /^\s*(?:import )?"C"/m));
  if (withC !== undefined) return `, because ${withC.ImportPath} uses cgo`;
  if (/undefined: (?:syscall|unix)\.|type (?:syscall|unix)\./.test(output))
    return ", because it makes calls that only Linux has";
  const forLinux = failed.find((each) =>
    ignoredIn(each, /^\S+_(?:linux|unix)\.go\n|^\/\/go:build .*\b(?:linux|unix)\b/m),
  );
  if (forLinux !== undefined)
    return `, probably because ${forLinux.ImportPath} has files for Linux but not for WebAssembly`;
  return /requires go >= /.test(output) ? `, because it needs a later Go than ${goRelease}` : "";
}
