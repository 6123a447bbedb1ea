/*
 * Explains why a package does not compile for the simulator: one reason, with its own errors and chain of imports.
 */
import { join } from "node:path";
import { type BuildError, NoWebAssembly } from "./go/build-error.ts";
import { type Complaint, complaintsIn } from "./go/complaints.ts";
import type { GoFailure } from "./go/go-failure.ts";
import { textOf } from "./go/go-mod.ts";
import { newestGo } from "./go/go-releases.ts";
import { importChainTo, type Listed } from "./go/listed-packages.ts";

interface FailedBuild {
  readonly written: string;
  /** Those of the attempt that has failed. The main package comes last, as `go list -deps` prints them. */
  readonly packages: readonly Listed[];
  /** What a user can do with a package that cannot run in virtual time. */
  readonly advice: string;
  readonly laterGo?: string | undefined;
}

const shownLinesMax = 20;

/** Returns a {@link NoWebAssembly} unless a build for Linux would fail too. */
export function explainFailure(failure: GoFailure, { written, packages, advice, laterGo }: FailedBuild): BuildError {
  if (failure.causeOfMachine !== undefined || failure.remedyOfDownload !== undefined)
    return failure.asDownloadOf(`a module that ${written} needs`);
  const complaints = complaintsIn(failure.output, packages);
  for (const reasonOf of reasons) {
    for (const complaint of complaints) {
      const found = reasonOf(complaint, laterGo);
      if (found === undefined) continue;
      const chain = found.culprit === undefined ? [] : importChainTo(found.culprit.ImportPath, packages);
      const lines = [
        `the Go package ${written} does not compile for virtual time, because ${found.text}:`,
        ...complaint.text.split("\n").slice(0, shownLinesMax),
        ...(chain.length < 2 ? [] : [`The chain of imports:\n  ${chain.join("\n  imports ")}`]),
        advice,
      ];
      return new NoWebAssembly(found.text, lines.join("\n"));
    }
  }
  // Any other error in the user's own module is a mistake, which real processes would have too.
  return failure.explainedAs(`the Go package ${written} does not compile`);
}

type ReasonOf = (
  complaint: Complaint,
  laterGo: string | undefined,
) => { readonly culprit: Listed | undefined; readonly text: string } | undefined;

const because = (culprit: Listed | undefined, text: string) => ({
  culprit,
  text: `${culprit?.ImportPath.replace(/ .*/, "") ?? "it"} ${text}`,
});

/** The most exact reason comes first. */
const reasons: readonly ReasonOf[] = [
  ({ blamed }) => {
    const culprit = blamed.find(usesCgo);
    return culprit && because(culprit, "uses cgo");
  },
  ({ text, failed }) => {
    const name = /(?:undefined:|type(?: \*)?) ?"?((?:syscall|unix)\b"?(?:\.\w+)?)/.exec(text)?.[1]?.replace('"', "");
    return name === undefined ? undefined : because(failed, `makes calls that only Linux has (${name})`);
  },
  ({ text, failed }) => (lacksFiles.test(text) ? because(failed, "has no code for WebAssembly") : undefined),
  ({ failed }, laterGo) =>
    laterGo === undefined
      ? undefined
      : { culprit: failed, text: `its module asks for Go ${laterGo}, and virtual time has ${newestGo}` },
  ({ blamed }) => {
    const culprit = blamed.findLast(({ Module: owner }) => owner !== undefined && owner.Main !== true);
    return culprit && because(culprit, "does not compile for WebAssembly");
  },
];

const lacksFiles = /build constraints exclude|missing function body|relocation target/;

/** Generators, and files for another compiler or an unusual system. */
const ofNoUsualBuild = /^\/\/ ?(?:go:build|\+build) (?:ignore|gccgo|aix|hurd|zos)\b/m;

const usesCgo = ({ Dir: folder = "", IgnoredGoFiles: files = [] }: Listed): boolean =>
  files
    .map((file) => textOf(join(folder, file)))
    .some((text) => /^\s*(?:import )?"C"/m.test(text) && !ofNoUsualBuild.test(text));
