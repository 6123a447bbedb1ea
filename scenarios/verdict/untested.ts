/*
 * The list of all that a run has left out. Reports show those entries that account.ts finds to be real gaps.
 */
import { flagText } from "../check/flags.ts";
import { type CheckResult, hasEvidence, runCompleteCheck, type Violation } from "../check/verdict.ts";
import type { HistoryEvent } from "../history/history.ts";

export interface Untested {
  readonly kind:
    | "interruption"
    | "check"
    | "fault"
    | "call"
    | "point"
    | "situation"
    | "setting"
    | "key"
    | "flag"
    | "test"
    | "file"
    | "missing"
    | "error"
    | "doubt";
  /** For example the name of the check, the fault or the file. */
  readonly name: string;
  /** Why it was not tested, and the remedy if there is one. It begins in lower case. */
  readonly reason: string;
  /** How often that happened. Default: once. */
  readonly count?: number;
  /** The user asked for it, or a store promises it. So the verdict cannot be "holds". */
  readonly isRequired?: true;
  /** A longer search would not test it, for example because the store file excludes it. The terminal shows its reason. */
  readonly isLasting?: true;
  /** It asks nothing of the user, such as a limit of all drills. Without `--verbose` a terminal only names it, and only if it is lasting. */
  readonly isRoutine?: true;
  /** Each report shows its reason, even if the run holds. For example, a fault that the user has written did nothing. */
  readonly isWarning?: true;
  /** The target has nothing that this check could judge. The run accounts for it, but no report lists it. */
  readonly doesNotApply?: true;
  /** For a doubt of a whole command: the command line that repeats one of its runs. */
  readonly replay?: string | undefined;
  /** For a doubt about one error, until its run has a verdict: the message. */
  readonly error?: string;
  /** For a doubt about a file: the violation of the check `commands` that it can neither prove nor exclude. */
  readonly suspected?: Violation;
  /** The service that fails without any fault, if the entry is about one. */
  readonly failingService?: string;
}

/**
 * Something wrong that Faultline has observed, and can neither prove nor explain. No run or command with a doubt holds.
 *
 * @param name what was observed. Equal names are one doubt, so it has no time or count
 * @param reason why it is open, and after a semicolon the one line with which the user settles it
 */
export const doubtOf = (name: string, reason: string): Untested => ({ kind: "doubt", name, reason, isLasting: true });

export const doubtsIn = ({ untested = [] }: { readonly untested?: readonly Untested[] }): Untested[] =>
  untested.filter(({ kind }) => kind === "doubt");

export const doubtText = ({ name, reason }: Untested): string => `${name}: ${reason}`;

/** The name of the entries for work that `--search-s` has cut off. */
export const timeLimitName = "time limit";

/** The reason of such an entry is a whole sentence. */
export const isCutOff = ({ kind, name }: Untested): boolean => kind === "interruption" && name === timeLimitName;

/** The checks that judged nothing, or reached no verdict, and the untested parts of all checks. */
export const untestedChecks = (checks: readonly CheckResult[]): Untested[] =>
  checks
    .filter((check) => !hasEvidence(check))
    .map(
      ({ name, verdict, detail }): Untested => ({
        kind: name === runCompleteCheck ? "interruption" : name === "situations" ? "situation" : "check",
        name,
        reason: detail,
        ...(verdict === "unknown" && { isRequired: true }),
      }),
    )
    .concat(
      checks.flatMap((check) => check.untestedParts ?? []).map((part) => ({ kind: "check", ...part, isLasting: true })),
    );

/** The skipped faults and settings of a history, and the flags that were dropped or renamed. */
export function untestedIn(history: readonly HistoryEvent[]): Untested[] {
  const all: Untested[] = [];
  for (const event of history) {
    if (event.type === "flag") all.push({ kind: "flag", name: event.given, reason: flagText(event) });
    else if (event.type === "fault" && event.result === "skipped")
      all.push({ kind: event.fault === "setting" ? "setting" : "fault", name: event.fault, reason: event.detail });
  }
  return sumUntested(all);
}

/** One failure is one doubt, even if its runs have several reasons. */
export const keyOfUntested = ({ kind, name, reason }: Untested): string =>
  `${kind}\n${name}\n${kind === "doubt" ? "" : reason}`;

/** A list has at most so many entries for what the machines of nodes lack, and one for the rest. */
export const missingMax = 100;
const furtherMissing: Untested = {
  kind: "missing",
  name: "others",
  reason: `the list has only the first ${missingMax}`,
  isLasting: true,
};

/** Adds the counts of equal entries. */
export function sumUntested(all: readonly Untested[]): Untested[] {
  const sums = new Map<string, Untested>();
  let missing = 0;
  for (const given of all) {
    const isNew = given.kind === "missing" && !sums.has(keyOfUntested(given));
    const entry = isNew && ++missing > missingMax ? furtherMissing : given;
    const key = keyOfUntested(entry);
    const sum = sums.get(key);
    if (entry.kind === "missing" && sum?.isWarning) continue;
    sums.set(
      key,
      sum === undefined || entry.isLasting ? entry : { ...sum, ...entry, count: (sum.count ?? 1) + (entry.count ?? 1) },
    );
  }
  return [...sums.values()];
}

/** A fault, a setting or a flag, in the form of the released JSON field `skipped`. */
export interface Skipped {
  readonly text: string;
  readonly count: number;
}

export const skippedOf = (untested: readonly Untested[]): Skipped[] =>
  untested
    .filter(({ kind, isWarning }) => (kind === "fault" && !isWarning) || kind === "setting" || kind === "flag")
    .map(({ kind, name, reason, count = 1 }) => ({ text: `${kind === "flag" ? kind : name}: ${reason}`, count }));
