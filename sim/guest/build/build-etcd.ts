/*
 * Compiles etcd to WebAssembly or for this machine, from its Go module or from a working tree.
 */
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { arch, platform } from "node:process";
import { type CachedProgram, cachedOrBuilt, hashOf } from "./cache.ts";
import { type EtcdSource, serverModule } from "./etcd-source.ts";
import { overlayFolder, overlayHash, writeOverlay } from "./overlay.ts";
import { findToolchain, GoFailure, goRelease, readWholeProgram, type Toolchain } from "./toolchain.ts";

export interface BuildObserver {
  readonly signal: AbortSignal;
  /** A line that stays. */
  readonly onNote: (text: string) => void;
  /** A line that the next one replaces. */
  readonly onProgress: (text: string) => void;
}

/** @throws BuildError */
export function buildEtcd(source: EtcdSource, observer: BuildObserver): Promise<CachedProgram> {
  const key = `etcd-${labelOf(source)}-${hashOf(`${goRelease} ${overlayHash()} ${source.fingerprint}`)}`;
  return cachedOrBuilt({ ...observer, key, build: (work) => compile(source, work, observer) });
}

/** The same source without any replaced file, for drills. @throws BuildError */
export function buildNativeEtcd(source: EtcdSource, observer: BuildObserver): Promise<CachedProgram> {
  const key = `etcd-${labelOf(source)}-${hashOf(`${goRelease} ${platform} ${arch} ${source.fingerprint}`)}`;
  return cachedOrBuilt({ ...observer, key, isNative: true, build: (work) => compileNative(source, work, observer) });
}

const labelOf = ({ localModules, version }: EtcdSource): string => (localModules.size === 0 ? version : "tree");

async function compileNative(source: EtcdSource, work: string, observer: BuildObserver): Promise<string> {
  const { signal, onNote, onProgress } = observer;
  onNote(`compiling etcd@${source.name} for real processes; the first build takes a few minutes`);
  const go = await findToolchain({ work, signal, onLine: onProgress });
  await createModule(source, go, work);
  const onThisMachine = { folder: work, variables: { GOOS: "", GOARCH: "" } };
  await go
    .ask(onThisMachine, "build", "-v", "-mod=mod", "-trimpath", "-o", "etcd.bin", serverModule)
    .catch(failedAs(`etcd@${source.name} does not compile for this machine`));
  return join(work, "etcd.bin");
}

async function compile(source: EtcdSource, work: string, observer: BuildObserver): Promise<string> {
  const { signal, onNote, onProgress } = observer;
  onNote(`compiling etcd@${source.name} with ${goRelease}; the first build takes a few minutes`);
  const go = await findToolchain({ work, signal, onLine: onProgress });
  await createModule(source, go, work);
  const overlay = writeOverlay({ goRoot: go.goRoot, work });
  await go
    .run("build", "-v", "-mod=vendor", `-overlay=${overlay}`, "-trimpath", "-ldflags=-buildid=", "-o", "etcd.wasm", ".")
    .catch(failedAs(`etcd@${source.name} does not compile for the simulator`));
  const program = join(work, "etcd.wasm");
  // The cache would keep a part of a program for ever.
  readWholeProgram(program);
  return program;
}

async function createModule(source: EtcdSource, go: Toolchain, work: string): Promise<void> {
  copyFileSync(join(overlayFolder, "etcd", "main.go"), join(work, "main.go"));
  await go.run("mod", "init", "etcd").catch(failedAs(`Go cannot create a module in ${work}`));
  await fetchModules(source, go);
}

/** The versions of all dependencies are those in etcd's own `go.mod`. */
async function fetchModules({ name, version, localModules }: EtcdSource, go: Toolchain): Promise<void> {
  try {
    const replacements = [...localModules].map(([module, folder]) => `-replace=${module}=${folder}`);
    if (replacements.length > 0) await go.run("mod", "edit", `-require=${serverModule}@v3.0.0`, ...replacements);
    else await go.run("get", `${serverModule}@v${version}`);
    await go.run("get", ".");
    await go.run("mod", "vendor");
  } catch (error) {
    const isUnknown = error instanceof GoFailure && showsUnknownRelease(error.message);
    failedAs(
      localModules.size > 0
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

const failedAs =
  (text: string) =>
  (error: unknown): never => {
    throw error instanceof GoFailure ? error.explainedAs(text) : error;
  };
