/*
 * Explains why a package does not compile for the simulator.
 */
import { join } from "node:path";
import { BuildError } from "./build-error.ts";
import { textOf } from "./go-mod.ts";
import { blamedIn, importChainTo, type Listed } from "./listed-packages.ts";
import { type GoFailure, goRelease } from "./toolchain.ts";

const failedDownload = /module lookup disabled|dial tcp|proxyconnect|: (?:Get|reading) "?(?:https?|file):\/\//;

/**
 * @param packages the main package last, as `go list -deps` prints them
 * @param advice what a user can do with a package that cannot run in virtual time
 */
export function explainFailure(
  failure: GoFailure,
  {
    written,
    packages,
    advice,
    laterGo,
  }: {
    readonly written: string;
    readonly packages: readonly Listed[];
    readonly advice: string;
    readonly laterGo?: string | undefined;
  },
): BuildError {
  const output = failure.message;
  if (failedDownload.test(output)) {
    const remedy = 'check that "go build" works there; the first build needs the network, or GOPROXY set to a mirror';
    return failure.explainedAs(`Go cannot download a module that ${written} needs; ${remedy}`);
  }
  const blamed = blamedIn(output, packages);
  const withC = blamed.find(usesCgo);
  const reason = withC === undefined ? reasonOf(output, laterGo) : `, because ${withC.ImportPath} uses cgo`;
  const { message } = failure.explainedAs(`the Go package ${written} does not compile for virtual time${reason}`);
  const culprit = withC ?? blamed[0];
  const chain = culprit === undefined ? [] : importChainTo(culprit.ImportPath, packages);
  const imports = chain.length < 2 ? [] : [`The chain of imports:\n  ${chain.join("\n  imports ")}`];
  // Any other error in the user's own module is a mistake, which real processes would have too.
  const isOfPlatform = reason !== "" || lacksFiles.test(output) || blamed.some(({ Module }) => Module?.Main !== true);
  return new BuildError([message, ...imports, ...(isOfPlatform ? [advice] : [])].join("\n"));
}

const lacksFiles = /build constraints exclude|missing function body|relocation target/;

/** Generators, and files for another compiler or an unusual system. */
const ofNoUsualBuild = /^\/\/ ?(?:go:build|\+build) (?:ignore|gccgo|aix|hurd|zos)\b/m;

const usesCgo = ({ Dir: folder = "", IgnoredGoFiles: files = [] }: Listed): boolean =>
  files
    .map((file) => textOf(join(folder, file)))
    .some((text) => /^\s*(?:import )?"C"/m.test(text) && !ofNoUsualBuild.test(text));

/** Returns the end of a sentence, or nothing if Go's output shows no usual cause. */
function reasonOf(output: string, laterGo: string | undefined): string {
  if (/(?:undefined:|type(?: \*)?) ?"?(?:syscall|unix)\b/.test(output))
    return ", because it makes calls that only Linux has";
  if (/requires go >= /.test(output)) return `, because it needs a later Go than ${goRelease}`;
  return laterGo === undefined ? "" : `; its module asks for Go ${laterGo}, and virtual time has ${goRelease.slice(2)}`;
}
