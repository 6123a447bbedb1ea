/*
 * Compiles etcd to WebAssembly or for this machine, from its Go module or from a working tree.
 */
import { copyFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { arch, platform } from "node:process";
import { type BuildObserver, build, requireUnchanged, type Workshop } from "./builder.ts";
import { type CachedProgram, hashOf, isCachedAs } from "./cache.ts";
import { copyLinkedFiles, copyMainPackage, localModulesOf, refuseEditedVendor, takeLinuxFiles } from "./checkout.ts";
import { failedAs, GoFailure } from "./go/go-failure.ts";
import { newestGo } from "./go/go-releases.ts";
import type { Toolchain } from "./go/toolchain.ts";
import { etcdOverlay, overlayFolder, overlayHash } from "./overlay.ts";
import { debugSettingsOf, type EtcdSource, etcdSourceOf, serverModule } from "./sources/etcd-source.ts";

export type { BuildObserver };

/** @throws BuildError */
export function buildEtcd(source: EtcdSource, observer: BuildObserver): Promise<CachedProgram> {
  const names = {
    key: keyOf(source),
    family: familyOf(source),
    note: `compiling etcd@${source.name} for the simulator`,
  };
  return build({ ...names, asked: [newestGo], compile: (workshop) => compile(source, workshop, observer) }, observer);
}

/** False if the build with this hash was made from other code. */
export const isSourceOf = (source: EtcdSource, hash: string): boolean => isCachedAs(keyOf(source), hash);

const keyOf = (source: EtcdSource): string =>
  `${familyOf(source)}-${hashOf(`go${newestGo} ${overlayHash()} ${source.fingerprint}`)}`;

/** The same source without any replaced file, for drills. @throws BuildError */
export function buildNativeEtcd(source: EtcdSource, observer: BuildObserver): Promise<CachedProgram> {
  const key = `${familyOf(source)}-${hashOf(`go${newestGo} ${platform} ${arch} ${source.fingerprint}`)}`;
  const names = { key, family: familyOf(source), note: `compiling etcd@${source.name} for real processes` };
  return build(
    { ...names, asked: [newestGo], isNative: true, compile: (workshop) => compileNative(source, workshop) },
    observer,
  );
}

const familyOf = ({ replacements, version }: EtcdSource): string =>
  `etcd-${replacements.size === 0 ? version : "tree"}`;

async function compileNative(source: EtcdSource, { go, work, output }: Workshop): Promise<void> {
  await createModule(source, go, work);
  const onThisMachine = { folder: work, variables: { GOOS: "", GOARCH: "" } };
  await go
    .ask(onThisMachine, "build", "-v", "-mod=mod", "-trimpath", "-o", output, serverModule)
    .catch(failedAs(`etcd@${source.name} does not compile for this machine`));
  requireSameTree(source);
}

async function compile(source: EtcdSource, { go, work, output }: Workshop, { onNote }: BuildObserver): Promise<void> {
  await createModule(source, go, work);
  const overlay = etcdOverlay({ goRoot: go.goRoot, work });
  const doesNotCompile = failedAs(`etcd@${source.name} does not compile for the simulator`);
  if (source.replacements.size > 0) {
    copyLinkedFiles(source, work);
    const leftOut = await takeLinuxFiles(source, go, work, overlay).catch(doesNotCompile);
    if (leftOut.length > 0) onNote(`only a drill tests these files, because they need Linux: ${leftOut.join(", ")}`);
  }
  // The compiler reads the copy in the vendor folder, so later edits do no harm.
  requireSameTree(source);
  const flags = ["-mod=vendor", `-overlay=${overlay.write()}`, "-trimpath", "-ldflags=-buildid="];
  await go
    .run("build", "-v", ...flags, "-o", output, ".")
    .catch((error: unknown) => Promise.reject(withPathsOfTree(error, source)))
    .catch(doesNotCompile);
}

/** The compiler names the copies in the vendor folder, which no editor can open. */
function withPathsOfTree(error: unknown, source: EtcdSource): unknown {
  if (!(error instanceof GoFailure)) return error;
  const folders = localModulesOf(source);
  return new GoFailure(
    folders.reduce((text, [module, folder]) => text.replaceAll(`vendor/${module}/`, () => `${folder}/`), error.output),
  );
}

async function createModule(source: EtcdSource, go: Toolchain, work: string): Promise<void> {
  copyFileSync(join(overlayFolder, "etcd", "main.go"), join(work, "main.go"));
  copyMainPackage(source, work);
  await go.run("mod", "init", "etcd").catch(failedAs(`Go cannot create a module in ${work}`));
  await fetchModules(source, go, work);
  if (source.replacements.size > 0) refuseEditedVendor(source, work);
}

const requireSameTree = ({ name, fingerprint }: EtcdSource): void =>
  requireUnchanged(`etcd@${name}`, { before: fingerprint, now: etcdSourceOf(name).fingerprint });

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
    if (!(error instanceof GoFailure)) throw error;
    if (flags.length > 0)
      failedAs(`Go cannot resolve the imports of etcd@${name}; check that "go build" works in its folder "server"`)(
        error,
      );
    throw showsUnknownRelease(error.message)
      ? error.explainedAs(`Go finds no release ${name} of etcd; "go list -m -versions ${serverModule}" lists all`)
      : error.asDownloadOf(`etcd@${name}`);
  }
}

/** Proxies differ in the status with which they refuse a version. A missing dependency is another problem. */
export const showsUnknownRelease = (output: string): boolean =>
  /go: go\.etcd\.io\/etcd\/server\/v3@\S+: .*(?:unknown revision|invalid version|\.info: (?:403|404|410) )/.test(
    output,
  );
