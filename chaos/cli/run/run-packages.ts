/*
 * `faultline run -- ./...`: runs the tests of several Go packages, each as a command of its own. As under `go test`, a
 * failed package does not stop the others. One page and one JUnit file tell all results.
 */

import { linesOfProgramEnding } from "../../../reports/campaign/ending.ts";
import type { JsonOutput } from "../../../reports/campaign/json-output.ts";
import { type JudgedCampaign, judgeCampaign } from "../../../reports/explain/campaign/campaign.ts";
import type { ListedRun } from "../../../reports/explain/campaign/causes.ts";
import { row } from "../../../reports/explain/screen.ts";
import { exitCodeOfJudgement, linesOfPart } from "../../../reports/explain/verdict.ts";
import { writeCampaign } from "../../../reports/files/campaign.ts";
import { afterVerdict, exitCodeOf, exitCodes, UsageError } from "../../../reports/host/exit-code.ts";
import { requireWritableDirectory } from "../../../reports/host/output.ts";
import { printResult, writeResults } from "../../../reports/host/print.ts";
import { NoCallError } from "../../../scenarios/targets/client/misuse.ts";
import type { Untested } from "../../../scenarios/verdict/untested.ts";
import { BuildError } from "../../../sim/go/compile/go/build-error.ts";
import { sortTestArguments } from "../../../sim/go/compile/go/test-flags.ts";
import { type FoundPackage, testedPackagesOf } from "../../../sim/go/compile/tested-packages.ts";
import { Interruption } from "../../cluster/process/interruption.ts";
import type { RunFlags } from "./options.ts";

export interface Ended {
  readonly code: number;
  /** Undefined: the machine has failed. */
  readonly campaign: JudgedCampaign | undefined;
  readonly wasInterrupted: boolean;
}

interface PackagesJob {
  readonly patterns: readonly string[];
  readonly args: readonly string[];
  readonly flags: RunFlags;
  readonly json: JsonOutput;
  /** @throws UsageError, with a `NoCallError` as its cause if the tests do not use the store */
  readonly runOne: (written: string) => Promise<Ended>;
}

interface PackageResult {
  readonly code: number;
  readonly word: string;
  readonly wasInterrupted?: boolean;
  readonly runs: readonly ListedRun[];
  readonly untested: readonly Untested[];
}

/** @returns the exit code */
export async function runPackages(job: PackagesJob): Promise<number> {
  const { patterns, flags } = job;
  requireWritableDirectory("--out", flags.out);
  const packages = await packagesOf(job);
  if (packages === undefined) return exitCodes.interrupted;
  const results = new Map<string, PackageResult>();
  const tested = [...packages.values()].filter(({ hasTests }) => hasTests);
  const verdictSoFar = (): string =>
    results.values().some(({ word }) => word === "violated") ? "violated" : "unknown";
  for (const { written } of tested) {
    printResult(row("run", `the package ${written}`), flags);
    const runOne = (): Promise<Ended> => job.runOne(written);
    const result = await afterVerdict(verdictSoFar(), () => resultOf(written, runOne));
    if (result === undefined) break;
    results.set(written, result);
    if (result.wasInterrupted) break;
  }
  const all = [...results.values()];
  const withoutTests = [...packages.values()].flatMap(({ written, hasTests }) => (hasTests ? [] : written));
  const campaign = judgeCampaign({
    runs: all.flatMap(({ runs }) => runs),
    untested: [
      ...all.flatMap(({ untested }) => untested),
      ...withoutTests.map((name): Untested => ({ kind: "test", name, reason: "the package has no tests" })),
    ],
    wasInterrupted: all.some(({ wasInterrupted }) => wasInterrupted),
  });
  const parts = [
    ...withoutTests.flatMap((written) => linesOfPart(written, "no tests")),
    ...[...results].flatMap(([written, { word, untested }]) =>
      linesOfPart(written, word === noCall ? `${word}: ${untested[0]?.reason}` : word),
    ),
  ];
  printResult(["", ...parts], flags);
  const page = await writeResults(verdictSoFar(), flags, () => writeCampaign(flags.out, campaign));
  if (flags.json) job.json.conclude("packages", campaign.judgement, page);
  if (all.length > 0 && all.every(({ word }) => word === noCall))
    throw new UsageError(`no test of ${patterns.join(" ")} has called the store; tests find it in $ETCD_ENDPOINTS`);
  printResult(linesOfProgramEnding(campaign, { page }), flags);
  if (verdictSoFar() === "violated") return exitCodes.failed;
  return Math.max(exitCodeOfJudgement(campaign.judgement), ...all.map(({ code }) => code));
}

const noCall = "no call";

/** Undefined after Ctrl-C. */
async function packagesOf({ patterns, args }: PackagesJob): Promise<ReadonlyMap<string, FoundPackage> | undefined> {
  const interruption = new Interruption();
  const observer = { signal: interruption.signal, onNote: () => {}, onProgress: () => {} };
  const { build } = sortTestArguments(args);
  const found: FoundPackage[] = [];
  try {
    for (const pattern of patterns) found.push(...(await testedPackagesOf(pattern, build, observer)));
  } catch (error) {
    if (interruption.signal.aborted) return undefined;
    throw error;
  } finally {
    interruption.close();
  }
  if (found.some(({ hasTests }) => hasTests)) return new Map(found.map((each) => [each.written, each]));
  throw new UsageError(`${patterns.join(" ")} has no package with tests; for tests behind a build tag, add -tags NAME`);
}

/** A wrong option would fail each package alike, so it ends the command. */
async function resultOf(name: string, run: () => Promise<Ended>): Promise<PackageResult> {
  const entryOf = (reason: string): Untested => ({ kind: "test", name, reason });
  const required = (reason: string): Untested => ({ ...entryOf(reason), isRequired: true });
  try {
    const { code, campaign, wasInterrupted } = await run();
    if (campaign === undefined)
      return { code, word: "unknown", runs: [], untested: [required("the machine has failed")] };
    const { runs, untested = [], judgement } = campaign;
    const own = untested
      .filter(({ isRequired }) => !isRequired)
      .map((it) => ({ ...it, reason: `${it.reason}, in ${name}` }));
    return {
      code,
      wasInterrupted,
      word: judgement.verdict,
      runs,
      untested: [...own, ...judgement.problems.map(({ text }) => required(text))],
    };
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    const [reason = ""] = error.message.split("\n", 1);
    if (error.cause instanceof NoCallError)
      return { code: exitCodes.passed, word: noCall, runs: [], untested: [entryOf(reason)] };
    if (!(error instanceof BuildError) && error.name !== "HostError" && error.cause === undefined) throw error;
    return { code: exitCodeOf(error), word: "unknown", runs: [], untested: [required(reason.replace(/:$/, ""))] };
  }
}
