/*
 * Decides whether a run has failed, and searches for the fewest faults with which it fails in the same way.
 */
import { inspect, stripVTControlCharacters, types } from "node:util";
import type { CheckResult } from "../../scenarios/check/verdict.ts";
import { programCheck } from "../../scenarios/program/program-failure.ts";
import type { ProgramFault } from "../../scenarios/program/program-faults.ts";
import type { RunResult } from "../../scenarios/run.ts";
import { shrinkItems } from "../shrink-items.ts";
import type { TrialResult } from "./run-program.ts";
import { placeOf, placesOf } from "./sandbox/escapes.ts";

export interface Failure extends Pick<TrialResult<unknown>, "faults" | "endedMs"> {
  /** The class and the place of the error, or the name of the check: tells failures with different causes apart. */
  readonly kind: string;
  readonly text: string;
  readonly cause: unknown;
  /** An error of the program is the first of its checks. */
  readonly run: RunResult;
}

/** The limit counts runs and not time, so that shrinking has the same result on every machine. */
const shrinkRunsMax = 300;

/** Returns undefined when the program returned and all checks hold. */
export function failureOf({ outcome, run, ...rest }: TrialResult<unknown>): Failure | undefined {
  if ("result" in outcome) {
    const check = run.checks.find(({ verdict }) => verdict !== "holds" && verdict === run.verdict);
    if (check === undefined) return undefined;
    const kind = `the check ${check.name} is ${check.verdict}`;
    return { kind, text: `${kind}: ${check.violations[0]?.text ?? check.detail}`, cause: undefined, run, ...rest };
  }
  const { error } = outcome;
  const isError = error instanceof Error || types.isNativeError(error);
  const rule = isError ? error.constructor.name : "thrown value";
  const text = isError ? stripVTControlCharacters(error.message).trim() || rule : `the program threw ${inspect(error)}`;
  const violations = [{ rule, text, calls: [], watches: [] }];
  const own: CheckResult = { name: programCheck, verdict: "violated", detail: text, violations, judged: 1 };
  const kind = `${rule}${placeOf(placesOf((isError && error.stack) || ""))}`;
  return { kind, text, cause: error, run: { ...run, checks: [own, ...run.checks], verdict: "violated" }, ...rest };
}

/** Returns undefined when the same faults do not cause the failure a second time. */
export async function shrinkFailure(
  failure: Failure,
  rerun: (faults: readonly ProgramFault[]) => Promise<Failure | undefined>,
): Promise<Failure | undefined> {
  let smallest = failure;
  let runs = 0;
  const fails = async (faults: readonly ProgramFault[]): Promise<boolean> => {
    runs += 1;
    const again = await rerun(faults);
    if (again?.kind === failure.kind) smallest = again;
    return smallest === again;
  };
  if (!(await fails(failure.faults))) return undefined;
  if (failure.faults.length === 0 || (await fails([]))) return smallest;
  // The removal of a fault changes the rest of the run, so a fault that was needed before may now be removable.
  for (let before = Number.POSITIVE_INFINITY; smallest.faults.length < before && smallest.faults.length > 1; ) {
    before = smallest.faults.length;
    await shrinkItems(smallest.faults, { fails, mayGoOn: () => runs < shrinkRunsMax });
  }
  return smallest;
}
