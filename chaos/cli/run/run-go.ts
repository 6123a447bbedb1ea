/*
 * Prepares `faultline run` for a Go package in virtual time (docs/clients.md#go): refuses what cannot work there,
 * and compiles the packages and the members.
 */

import { shellWord } from "../../../core/text.ts";
import { Progress } from "../../../reports/host/command.ts";
import { faultlineLine } from "../../../reports/host/command-line.ts";
import { UsageError } from "../../../reports/host/exit-code.ts";
import { printNote } from "../../../reports/host/print.ts";
import { type BuiltPackage, buildPackage, type RealTimeAdvice } from "../../../sim/go/compile/build-package.ts";
import { sortTestArguments } from "../../../sim/go/compile/go/test-flags.ts";
import {
  type GoPackage,
  goPackageOf,
  meantTestsOf,
  nativeBuildOf,
} from "../../../sim/go/compile/sources/go-package.ts";
import { buildsOfTarget } from "../../../sim/targets/etcd/etcd-builds.ts";
import type { Build } from "../../../sim/world/target.ts";
import type { Job } from "../../targets/client/processes/job.ts";
import { helperLinesOf, whyNoShell, wordsOf } from "../../targets/client/virtual/go-commands.ts";
import { type RunFlags, runTargetOf } from "./options.ts";

/** By the words that name them. */
export type Packages = ReadonlyMap<string, BuiltPackage>;

interface GoJob {
  readonly main: GoPackage;
  readonly job: Job;
  readonly flags: RunFlags;
  /** The words between `faultline run` and the package. */
  readonly before: readonly string[];
  readonly signal: AbortSignal;
}

/** @throws UsageError */
export async function prepareGo(
  goJob: GoJob,
): Promise<{ readonly packages: Packages; readonly builds: readonly Build[] | undefined }> {
  const { main, job, flags, signal } = goJob;
  const advice = adviceOf(goJob);
  const refuse = (problem: string): never => {
    throw new UsageError(`${problem}\n${advice(nativeBuildOf(main))}`);
  };
  const objection = objectionTo(flags);
  if (objection !== undefined) refuse(objection);
  const args = job.words.slice(1);
  const { refused } = sortTestArguments(main.isTest ? [...(main.buildFlags ?? []), ...args] : []);
  if (refused.length > 0) {
    const buildFlags = [
      ...new Set([...(main.buildFlags ?? []), ...(refused.includes("-coverprofile") ? ["-cover"] : [])]),
    ];
    const problem = `${refused.join(" and ")} of go test ${refused.length > 1 ? "work" : "works"} only in real time`;
    throw new UsageError(`${problem}\n${advice(nativeBuildOf({ ...main, buildFlags }))}`);
  }
  if (main.isTest && args.includes("-json") && !args.includes("-args"))
    throw new UsageError("-json of go test is not taken; give --json before --, whose runs have the field tests");
  const tests = meantTestsOf(main, args);
  if (tests !== undefined) printNote(`${main.written} is a program, and gets these arguments; ${tests} runs its tests`);
  const helpers = helperLinesOf(job.helpers).flatMap(([flag, line]) => {
    const helper = goPackageOf(wordsOf(line)?.[0] ?? "");
    const problem = helper === undefined ? whyNoShell(flag) : undefined;
    return problem === undefined ? (helper ?? []) : refuse(problem);
  });
  const packages = new Map<string, BuiltPackage>();
  const progress = new Progress();
  try {
    for (const source of [main, ...helpers]) {
      if (packages.has(source.written)) continue;
      const onProgress = (text: string): void => progress.show(`compiling ${source.written} for virtual time: ${text}`);
      const observer = { signal, onProgress, onNote: (text: string) => progress.print([text]) };
      packages.set(source.written, await buildPackage(source, observer, () => advice(nativeBuildOf(main))));
    }
  } finally {
    progress.clear();
  }
  return { packages, builds: await buildsOfTarget(flags.target) };
}

function objectionTo({ target, tls, user, memberFlag }: RunFlags): string | undefined {
  const { virtual } = runTargetOf(target);
  if (virtual === undefined)
    return "--target etcd starts real processes; for a Go package in virtual time, name a release, such as --target etcd@3.7.5";
  if (tls) return "--tls does not work for a Go package, because members in virtual time have no TLS";
  if (user !== undefined && !virtual.takesUser)
    return `--user does not work with --target ${target}; in virtual time, only Faultline's members take it`;
  if (memberFlag !== undefined && !virtual.takesFlags)
    return "--member-flag does not work with Faultline's members in virtual time; a stock etcd takes it, such as --target etcd@3.7.5";
  return undefined;
}

/** The same command line, with binaries in place of the packages and of a compiled etcd. */
function adviceOf({ job, before }: GoJob): RealTimeAdvice {
  const lines = helperLinesOf(job.helpers).map(([, line]) => line);
  const inRealTime = (word: string): string =>
    lines.includes(word) && goPackageOf(wordsOf(word)?.[0] ?? "")
      ? `go run ${word}`
      : word.replace(/^(--target=)?etcd@.*/, "$1etcd");
  const options = before.map(inRealTime);
  return ({ build, binary, argumentsOf }) => {
    const line = faultlineLine(["run", ...options, binary, ...argumentsOf(job.words.slice(1))]);
    return `To run it in real time:\n  ${build.map(shellWord).join(" ")} && ${line}`;
  };
}
