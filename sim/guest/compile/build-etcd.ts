/*
 * Compiles etcd to WebAssembly or for this machine, from its Go module or from a working tree.
 */
import { copyFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { arch, platform } from "node:process";
import { BuildError } from "./build-error.ts";
import type { BuildObserver } from "./builder.ts";
import { type CachedProgram, cachedOrBuilt, hashOf, hintOnFirstBuild, isCachedAs } from "./cache.ts";
import { copyLinkedFiles, copyMainPackage, localModulesOf, refuseEditedVendor, takeLinuxFiles } from "./checkout.ts";
import { debugSettingsOf, type EtcdSource, etcdSourceOf, serverModule } from "./etcd-source.ts";
import { etcdOverlay, overlayFolder, overlayHash } from "./overlay.ts";
import { failedAs, findToolchain, GoFailure, goRelease, readWholeProgram, type Toolchain } from "./toolchain.ts";

export type { BuildObserver };

/** @throws BuildError */
export function buildEtcd(source: EtcdSource, observer: BuildObserver): Promise<CachedProgram> {
  return cachedOrBuilt({ ...observer, key: keyOf(source), build: (work) => compile(source, work, observer) });
}

/** False if the build with this hash was made from other code. */
export const isSourceOf = (source: EtcdSource, hash: string): boolean => isCachedAs(keyOf(source), hash);

const keyOf = (source: EtcdSource): string =>
  `etcd-${labelOf(source)}-${hashOf(`${goRelease} ${overlayHash()} ${source.fingerprint}`)}`;

/** The same source without any replaced file, for drills. @throws BuildError */
export function buildNativeEtcd(source: EtcdSource, observer: BuildObserver): Promise<CachedProgram> {
  const key = `etcd-${labelOf(source)}-${hashOf(`${goRelease} ${platform} ${arch} ${source.fingerprint}`)}`;
  return cachedOrBuilt({ ...observer, key, isNative: true, build: (work) => compileNative(source, work, observer) });
}

const labelOf = ({ replacements, version }: EtcdSource): string => (replacements.size === 0 ? version : "tree");

async function compileNative(source: EtcdSource, work: string, observer: BuildObserver): Promise<string> {
  const { signal, onNote, onProgress } = observer;
  onNote(`compiling etcd@${source.name} for real processes${hintOnFirstBuild(`etcd-${labelOf(source)}`, "bin")}`);
  const go = await findToolchain({ work, signal, onLine: onProgress });
  await createModule(source, go, work);
  const onThisMachine = { folder: work, variables: { GOOS: "", GOARCH: "" } };
  await go
    .ask(onThisMachine, "build", "-v", "-mod=mod", "-trimpath", "-o", "etcd.bin", serverModule)
    .catch(failedAs(`etcd@${source.name} does not compile for this machine`));
  requireUnchanged(source);
  return join(work, "etcd.bin");
}

async function compile(source: EtcdSource, work: string, observer: BuildObserver): Promise<string> {
  const { signal, onNote, onProgress } = observer;
  onNote(`compiling etcd@${source.name} with ${goRelease}${hintOnFirstBuild(`etcd-${labelOf(source)}`, "wasm")}`);
  const go = await findToolchain({ work, signal, onLine: onProgress });
  await createModule(source, go, work);
  const overlay = etcdOverlay({ goRoot: go.goRoot, work });
  const doesNotCompile = failedAs(`etcd@${source.name} does not compile for the simulator`);
  if (source.replacements.size > 0) {
    copyLinkedFiles(source, work);
    const leftOut = await takeLinuxFiles(source, go, work, overlay).catch(doesNotCompile);
    if (leftOut.length > 0) onNote(`only a drill tests these files, because they need Linux: ${leftOut.join(", ")}`);
  }
  // The compiler reads the copy in the vendor folder, so later edits do no harm.
  requireUnchanged(source);
  const flags = ["-mod=vendor", `-overlay=${overlay.write()}`, "-trimpath", "-ldflags=-buildid="];
  await go
    .run("build", "-v", ...flags, "-o", "etcd.wasm", ".")
    .catch((error: unknown) => Promise.reject(withPathsOfTree(error, source)))
    .catch(doesNotCompile);
  const program = join(work, "etcd.wasm");
  // The cache would keep a part of a program for ever.
  readWholeProgram(program);
  return program;
}

/** The compiler names the copies in the vendor folder, which no editor can open. */
function withPathsOfTree(error: unknown, source: EtcdSource): unknown {
  if (!(error instanceof GoFailure)) return error;
  const folders = localModulesOf(source);
  return new GoFailure(
    folders.reduce((text, [module, folder]) => text.replaceAll(`vendor/${module}/`, () => `${folder}/`), error.message),
  );
}

async function createModule(source: EtcdSource, go: Toolchain, work: string): Promise<void> {
  copyFileSync(join(overlayFolder, "etcd", "main.go"), join(work, "main.go"));
  copyMainPackage(source, work);
  await go.run("mod", "init", "etcd").catch(failedAs(`Go cannot create a module in ${work}`));
  await fetchModules(source, go, work);
  if (source.replacements.size > 0) refuseEditedVendor(source, work);
}

/** Otherwise the cache would keep the edited code under the fingerprint of the earlier code. */
function requireUnchanged({ name, fingerprint }: EtcdSource): void {
  if (etcdSourceOf(name).fingerprint === fingerprint) return;
  throw new BuildError(`etcd@${name} was edited while Go read it: start the command again`);
}

/** Go cannot read a path with a blank in vendor/modules.txt, so such a folder gets a link. */
function withoutBlanks(replacement: string, link: string, work: string): string {
  if (!/\s/.test(replacement)) return replacement;
  symlinkSync(replacement, join(work, link));
  return `./${link}`;
}

/** The versions of all dependencies are those in etcd's own `go.mod`. */
async function fetchModules({ name, version, replacements }: EtcdSource, go: Toolchain, work: string): Promise<void> {
  const flags = [...replacements].map(
    ([module, replacement], position) => `-replace=${module}=${withoutBlanks(replacement, `_module${position}`, work)}`,
  );
  const settings = (): string[] => debugSettingsOf(name).map((setting) => `-godebug=${setting}`);
  try {
    if (flags.length > 0) await go.run("mod", "edit", `-require=${serverModule}@v3.0.0`, ...flags, ...settings());
    else await go.run("get", `${serverModule}@v${version}`);
    await go.run("get", ".");
    await go.run("mod", "vendor");
  } catch (error) {
    const isUnknown = error instanceof GoFailure && showsUnknownRelease(error.message);
    failedAs(
      flags.length > 0
        ? `Go cannot resolve the imports of etcd@${name}; check that "go build" works in its folder "server"`
        : isUnknown
          ? `Go finds no release ${name} of etcd; "go list -m -versions ${serverModule}" lists all`
          : `Go cannot download etcd@${name}; the first build needs the network, or GOPROXY set to a mirror`,
    )(error);
  }
}

/** Proxies differ in the status with which they refuse a version. A missing dependency is another problem. */
export const showsUnknownRelease = (output: string): boolean =>
  /go: go\.etcd\.io\/etcd\/server\/v3@\S+: .*(?:unknown revision|invalid version|\.info: (?:403|404|410) )/.test(
    output,
  );
