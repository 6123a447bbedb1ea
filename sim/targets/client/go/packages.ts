/*
 * The Go packages that programs of this thread have spawned. The compiler cannot run inside virtual time, so a run that
 * names a new package ends, and begins again after the build.
 */

import { resolve } from "node:path";
import { shellWord } from "../../../../core/text.ts";
import { printMasked } from "../../../../reports/host/secrets.ts";
import { MisuseError } from "../../../../scenarios/targets/client/misuse.ts";
import { type BuildObserver, buildEtcd } from "../../../go/compile/build-etcd.ts";
import { type BuiltPackage, buildPackage } from "../../../go/compile/build-package.ts";
import { BuildError } from "../../../go/compile/go/build-error.ts";
import { etcdSourceOf } from "../../../go/compile/sources/etcd-source.ts";
import { goPackageOf, type NativeBuild } from "../../../go/compile/sources/go-package.ts";
import type { Build } from "../../../world/target.ts";

/** By absolute path. */
const built = new Map<string, BuiltPackage>();

/** Ends a run whose package is not compiled yet. */
export class UnbuiltPackage extends Error {
  readonly path: string;

  constructor(path: string) {
    super(`the Go package ${path} is compiled first`);
    this.path = path;
  }
}

export const builtPackageAt = (path: string): BuiltPackage | undefined => built.get(resolve(path));

/** @throws MisuseError */
export async function compilePackage(path: string, signal: AbortSignal | undefined): Promise<void> {
  await asMisuse(async () => {
    const source = goPackageOf(path.includes("/") ? path : `./${path}`);
    if (source === undefined) {
      throw new MisuseError(
        `spawn(main): ${resolve(path)} is no folder with Go files; give a function, or the path of a Go package`,
      );
    }
    built.set(resolve(path), await buildPackage(source, observerOf(signal), advice));
  });
}

/** @param name a release such as 3.7.5, or the path of a checkout @throws MisuseError */
export function compileEtcd(name: string, signal: AbortSignal | undefined): Promise<Build> {
  return asMisuse(async () => {
    const source = etcdSourceOf(name);
    const { hash } = await buildEtcd(source, observerOf(signal));
    return { source: source.name, version: source.version, hash };
  });
}

const advice = ({ build, binary }: NativeBuild): string =>
  `To run it in real time:\n  ${build.map(shellWord).join(" ")} && npx faultline run --checks all -- ${shellWord(binary)}`;

const observerOf = (signal = new AbortController().signal): BuildObserver => ({
  signal,
  onNote: (text) => printMasked(`simulate: ${text}`),
  onProgress: () => {},
});

async function asMisuse<Value>(work: () => Promise<Value>): Promise<Value> {
  try {
    return await work();
  } catch (error) {
    throw error instanceof BuildError ? new MisuseError(error.message) : error;
  }
}
