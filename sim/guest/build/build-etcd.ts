/*
 * Compiles etcd to WebAssembly, from its Go module or from a working tree.
 */
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { type CachedProgram, cachedOrBuilt, hashOf } from "./cache.ts";
import { type EtcdSource, serverModule } from "./etcd-source.ts";
import { overlayFolder, overlayHash, writeOverlay } from "./overlay.ts";
import { findToolchain, GoFailure, goRelease, type Toolchain } from "./toolchain.ts";

export interface BuildObserver {
  readonly signal: AbortSignal;
  /** A line that stays. */
  readonly onNote: (text: string) => void;
  /** A line that the next one replaces. */
  readonly onProgress: (text: string) => void;
}

/** @throws BuildError */
export function buildEtcd(source: EtcdSource, observer: BuildObserver): Promise<CachedProgram> {
  const label = source.localModules.size === 0 ? source.version : "tree";
  const key = `etcd-${label}-${hashOf(`${goRelease} ${overlayHash()} ${source.fingerprint}`)}`;
  return cachedOrBuilt({ ...observer, key, build: (work) => compile(source, work, observer) });
}

async function compile(source: EtcdSource, work: string, observer: BuildObserver): Promise<string> {
  const { signal, onNote, onProgress } = observer;
  onNote(`compiling etcd@${source.name} with ${goRelease}; the first build takes a few minutes`);
  const go = await findToolchain({ work, signal, onLine: onProgress });
  copyFileSync(join(overlayFolder, "etcd", "main.go"), join(work, "main.go"));
  await go.run("mod", "init", "etcd").catch(failedAs(`Go cannot create a module in ${work}`));
  await fetchModules(source, go);
  const overlay = writeOverlay({ goRoot: go.goRoot, work });
  await go
    .run("build", "-v", "-mod=vendor", `-overlay=${overlay}`, "-trimpath", "-ldflags=-buildid=", "-o", "etcd.wasm", ".")
    .catch(failedAs(`etcd@${source.name} does not compile for the simulator`));
  return join(work, "etcd.wasm");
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
