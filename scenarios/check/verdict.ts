/*
 * The result of a check: "holds", "violated" with the smallest evidence, or "unknown" if the search reached its limit
 * or the history contains too little. A run with an unknown check has not passed.
 */

import type { HistoryEvent } from "../history/history.ts";
import type { Signature } from "../history/logs/signature.ts";
import type { Anomaly, Judgement } from "../workloads/workload.ts";
import type { Trigger } from "./triggers.ts";

/** Only "holds" passes. "unknown": a limit was reached, or the history shows too little. */
export type VerdictWord = "holds" | "violated" | "unknown";

/** A rule that a run broke: a rule of a check, or one about the internal state of members. */
export interface BrokenRule {
  /** Constant name of the rule, for example "real-time" or "watch-gap". */
  readonly rule: string;
  /** One sentence with the expected and the actual values. */
  readonly text: string;
  /** The member that failed, if the rule is about one member. */
  readonly member?: string;
  /** The member's own words: its error, or its last log message. */
  readonly message?: string;
  /** For a rule inside a member: the call whose request has broken it. Only reports use it, and no signature does. */
  readonly handledCall?: number;
}

/** A broken rule with its evidence, small enough to verify by hand. */
export interface Violation extends BrokenRule, Pick<Anomaly, "cycle" | "argument" | "levels" | "wrongAnswer"> {
  /** Ids of the calls and watches involved, in the order of the history. */
  readonly calls: readonly number[];
  readonly watches: readonly number[];
  /** For a wrong read without revisions: that read, or several reads of which at least one is wrong. */
  readonly suspects?: readonly number[];
  /** The revision that is wrong, or that a watch missed. */
  readonly revision?: number;
  /** The position of the reply that shows it, among the replies of its watch. */
  readonly reply?: number;
  /** When the member ended by itself. */
  readonly endedAtMs?: number;
  /** The stack that the member logged with a panic, as lines. */
  readonly stack?: string;
  /** Where a member or a program failed: a place in its code, an exercise, or which command ended how. */
  readonly place?: string;
  /**
   * What tells this bug from others that break the same rule. It has no time or path, and takes the place of
   * `message` and `place` in the cause.
   */
  readonly identity?: string;
  /** For a test command: the fault with which its `identity` ends. */
  readonly trigger?: Trigger;
  /** With `trigger`: the rest of its `identity`. */
  readonly complaint?: string;
  /** The test command that has failed. */
  readonly command?: string;
  /** Its failed test, if a known test runner names it. */
  readonly test?: string;
  /** For a test suite: its last requests up to the first unusual answer, with the times at which it has sent them. */
  readonly requests?: readonly { readonly atMs: number; readonly text: string }[];
  /** For a crash or an exception: the parts of its `identity`, by which a recorded cause is recognized. */
  readonly signature?: Signature;
  /** For a halt in the simulator: the functions in which goroutines are blocked. */
  readonly blockedIn?: readonly string[];
  /** The same for the nodes other than `member`, to which it may have passed its call. */
  readonly othersBlockedIn?: readonly string[];
  /** Other bugs can have the same `identity`, so no recorded cause excuses the violation. */
  readonly isVague?: true;
  /** When a member broke an assertion or recovered from a panic. */
  readonly atMs?: number;
  /** The reason of a crash; for a halt, the last errors in the log of each member. */
  readonly logged?: readonly {
    readonly member: string;
    readonly text: string;
    readonly atMs?: number;
    /**
     * The time of its first line at any node, or 0 for the start. The simulator sets it for a repeated error. A drill sets it
     * for an error before the first fault, and knows only the latest possible time.
     */
    readonly firstMs?: number;
  }[];
  /** For a leak: the identity of a leak of goroutines that grows at the same rate, and so may hold these resources. */
  readonly heldBy?: string;
  /** For an exercise: the kind of the call that was not refused. */
  readonly call?: string;
  /** For a wrong answer: the part of the right answer that differs. */
  readonly expected?: string;
  /** The event that a watch lacks. `beforeProgress`: a progress notification revealed the gap. */
  readonly missed?: { readonly type: "put" | "delete"; readonly beforeProgress?: true };
  /** Only for the first lost write of an episode (guarantees/lost-writes.ts). */
  readonly losses?: Losses;
  /** How the user can change the store file, if the server is correct. */
  readonly remedy?: string;
  /** For a missed time limit: whether a longer one would help, and how to state it. */
  readonly limitRemedy?: string;
  /** For a failed final read: a slow machine can cause its error. */
  readonly isLate?: true;
  /** For a crash: an error of the disk would excuse it, if the process had ended sooner. */
  readonly followsDiskError?: true;
  /** For a crash: a panic, a runtime error or a signal such as SIGSEGV has caused it, and not a wrong command. */
  readonly showsBug?: true;
  /** For a crash: the node has chosen to exit, which its store file can allow. */
  readonly hasGivenUp?: true;
  /** For a crash: only a child process has ended, and its member has gone on. */
  readonly isOfChild?: true;
  /** The last writes of the same key whose outcome is unknown. No result of theirs would explain the evidence. */
  readonly openCalls?: readonly number[];
  /** For the first violation of linearizability, unless the search for it reaches its limit. */
  readonly order?: LongestOrder;
  /** For an exercise: the steps that led to it. */
  readonly steps?: readonly UnrecordedStep[];
  /** For an invariant: the changes of the nodes' states that led to it. */
  readonly changes?: readonly StateChange[];
  /** The paths of the damaged files on the simulated machine. */
  readonly files?: readonly string[];
}

/** A call or a fault that the history lacks. */
export interface UnrecordedStep {
  readonly atMs: number;
  readonly kind: "call" | "fault";
  readonly text: string;
}

/** A change of the state that a node shows. */
export interface StateChange {
  readonly node: string;
  readonly atMs: number;
  /** It follows the name of the node, for example "votes for n1 in term 3". */
  readonly text: string;
}

export interface Losses {
  /** The lost writes of the whole run, as far as reads show them, and whether this is the first of them. */
  readonly total: number;
  readonly isFirst: boolean;
  /** The lost writes of this episode, the id of its last one, and that of the next write that was kept. */
  readonly count: number;
  readonly lastCall: number;
  readonly keptCall?: number;
}

export interface CallText {
  /** The id of the call; 0 for the expiry of a lease. */
  readonly call: number;
  /** Names the call too, by its id or by its place in a file. */
  readonly text: string;
}

/** The legal order that explains the longest beginning of the history, and why no call can continue it. */
export interface LongestOrder {
  /** Number of calls in the order. If keys are checked one by one, it has only the calls of one key. */
  readonly length: number;
  /** Its last {@link orderShownMax} calls. */
  readonly last: readonly CallText[];
  /** The state after them, as far as the rejected calls concern it. */
  readonly state: string;
  /**
   * The answered calls that real time or their revisions allow as the next one. The order cannot go on without the first
   * one. The others can be correct, because a later call may precede them.
   */
  readonly rejected: readonly (CallText & { readonly reason: string })[];
}

export const orderShownMax = 8;
/** Limit for each search that only explains a violation, and cannot change the verdict. */
export const explainingStepsMax = 200_000;

/** The verdict of one check on one history, with its evidence. */
export interface CheckResult extends Pick<Judgement, "untestedParts"> {
  readonly name: string;
  readonly verdict: VerdictWord;
  /** One sentence: what was checked, or what was found. */
  readonly detail: string;
  readonly violations: readonly Violation[];
  /** How it was decided. "witness": by the revisions in the answers. "search": without revisions. */
  readonly method?: "witness" | "search";
  /** The check is unknown because it used up its budget, so a larger one may decide it. */
  readonly isOutOfSteps?: boolean;
  /** Stale reads violate the check, and its other calls could not be decided. They can hide a worse violation. */
  readonly isPartlyUndecided?: true;
  /** Number of operations or events that were checked. 0: the check could not have failed, and `detail` says why. */
  readonly judged: number;
  /** The names of its parts that had evidence, such as assertions. A run lists the others as not tested. */
  readonly parts?: readonly string[];
  /** Its row in the table of checks says so. Read it with {@link findsHangs}. */
  readonly findsHangs?: true;
  /** The check is unknown only because the run tested too little. It hides no violation. */
  readonly lacksEvidence?: true;
  /** The check has judged nothing, because the run had no fault that tests it. That is no gap, even if it is required. */
  readonly wasNotTried?: true;
  /** With `lacksEvidence` or `needs`: the user asked for the check, or a store promises it. */
  readonly isRequired?: true;
  /** The check is unknown because it needs what that other check verifies. */
  readonly needs?: string;
  /**
   * For a check that must fail (expected-violation.ts): whether it failed, and the number of seeds of which at least
   * one must fail.
   */
  readonly meant?: { readonly wasSeen: boolean; readonly withinSeeds: number };
  /** For "unknown": the part of `detail` that all runs with this cause share. */
  readonly obstacle?: string | undefined;
}

/** Limits of a check. They count steps and not time, so that a history has the same verdict on every machine. */
export interface CheckBudget {
  readonly steps: number;
}

/** Decides from a history alone whether one guarantee held. */
export interface Check {
  readonly name: string;
  /** The guarantee that it checks, in one sentence. */
  readonly meaning: string;
  check(history: readonly HistoryEvent[], budget: CheckBudget): CheckResult;
}

/** Returns the worst verdict: violated, then unknown, then holds. Without any verdict, nothing was checked: unknown. */
export function worstVerdict(words: readonly VerdictWord[]): VerdictWord {
  if (words.includes("violated")) return "violated";
  return words.length === 0 || words.includes("unknown") ? "unknown" : "holds";
}

/** The verdict of a run, and those of its checks. */
export interface Verdicts {
  readonly verdict: VerdictWord;
  readonly checks: readonly CheckResult[];
}

/** Whether the check is violated, as its scenario expects. */
export const isExpected = ({ meant }: CheckResult): boolean => meant?.wasSeen === true;

/** The verdict of a run without its expected violation. It decides the exit code. */
export const verdictForCommand = ({ verdict, checks }: Verdicts): VerdictWord =>
  checks.some(isExpected)
    ? worstVerdict(checks.map((check) => (isExpected(check) ? "holds" : check.verdict)))
    : verdict;

/** The first violated check and its rule, for example `linearizable: real-time`. Undefined if no check is violated. */
export function firstRuleOf({ checks }: { readonly checks: readonly CheckResult[] }): string | undefined {
  const check = checks.find(({ verdict }) => verdict === "violated");
  return check === undefined ? undefined : `${check.name}: ${check.violations[0]?.rule ?? "violated"}`;
}

/** Removes the paths, keys, names and numbers in which two messages of the same kind differ. */
export const withoutValues = (text: string): string =>
  text
    .replace(/\S*\/\S+/g, "PATH")
    .replace(/\b\w*\d\w*\b/g, "N")
    .replace(/\s+/g, " ");

/** A violation whose only evidence is these calls. */
export function violationBy(rule: string, text: string, ...calls: readonly { readonly id: number }[]): Violation {
  return { rule, text, calls: calls.map(({ id }) => id), watches: [] };
}

/** A result lists at most this many violations of each rule, so that a frequent bug hides no other. */
export const violationsMax = 10;

/**
 * Returns the first {@link violationsMax} violations of each rule, in their order. Those with another identity, message,
 * place or missed event count separately, because they have another cause.
 */
export function firstOfEachRule(violations: readonly Violation[]): Violation[] {
  const counts = new Map<string, number>();
  return violations.filter(({ rule, message = "", identity = withoutValues(message), place, missed }) => {
    const kind = [rule, identity, place, missed?.type, missed?.beforeProgress].join("\n");
    const count = (counts.get(kind) ?? 0) + 1;
    counts.set(kind, count);
    return count <= violationsMax;
  });
}

/** Returns "holds", or "violated" with the first violations of each rule. */
export function resultOf(
  name: string,
  violations: readonly Violation[],
  judged: number,
  holdsDetail: string,
): CheckResult {
  const first = violations[0];
  if (first === undefined) return { name, verdict: "holds", detail: holdsDetail, violations: [], judged };
  const more = violations.length > 1 ? ` (and ${violations.length - 1} more)` : "";
  return {
    name,
    verdict: "violated",
    detail: first.text + more,
    violations: firstOfEachRule(violations),
    judged,
  };
}

/** The result of a workload's check. */
export function resultOfJudgement(name: string, judgement: Judgement): CheckResult {
  const { anomalies, judged, detail, isUndecided, ...further } = judgement;
  const violations = anomalies.map((anomaly) => ({ ...anomaly, watches: [] }));
  const isUnknown = isUndecided && anomalies.length === 0;
  return {
    ...(isUnknown ? unknownResult(name, judged, detail) : resultOf(name, violations, judged, detail)),
    ...further,
  };
}

/** The result of a check that looks into the members instead of the history, and ends at the first broken rule. */
export const resultOfRule = (name: string, broken: BrokenRule | undefined, judged: number, holdsDetail: string) =>
  resultOf(name, broken === undefined ? [] : [{ ...broken, calls: [], watches: [] }], judged, holdsDetail);

export function unknownResult(name: string, judged: number, detail: string): CheckResult {
  return { name, verdict: "unknown", detail, violations: [], judged };
}

/** The result of a check that could not have failed. @param lack what the run lacks */
export const untestedResult = (name: string, lack: string): CheckResult => resultOf(name, [], 0, lack);

/** The result of a check for which the run should have had evidence. @param lack what the run lacks */
export const lackingResult = (name: string, lack: string): CheckResult => ({
  ...unknownResult(name, 0, lack),
  lacksEvidence: true,
});

/** The result of a check that has found nothing, but needs the order of writes to judge its `subjects`. */
export const unorderedResult = (name: string, judged: number, subjects: string): CheckResult => ({
  ...unknownResult(name, judged, `there is no verified order of writes to compare the ${subjects} with`),
  needs: "linearizable",
});

/** The results of released versions, and those of histories and of the core's simulator, lack the field `findsHangs`. */
const unmarkedHangChecks = ["progress", "final-reads", "majority", "restarts"];

/** Whether the check fails if nodes stop working without a crash. */
export const findsHangs = (check: Pick<CheckResult, "name" | "findsHangs">): boolean =>
  check.findsHangs ?? unmarkedHangChecks.includes(check.name);

/** Whether the check has reached a verdict on something that could have broken it. */
export const hasEvidence = ({ verdict, judged, meant }: CheckResult): boolean =>
  verdict === "violated" || (verdict === "holds" && (judged > 0 || meant !== undefined));

/** The names of the checks and of their parts that had evidence. A command lists only the others as not tested. */
export const testedNamesOf = (checks: readonly CheckResult[]): string[] =>
  checks.flatMap((check) => [...(hasEvidence(check) ? [check.name] : []), ...(check.parts ?? [])]);

/** The check that is unknown if a run ends before its plan does. */
export const runCompleteCheck = "run-complete";

/** The detail of a history in which nothing was tested. */
export const noAnswerText = (calls: number): string =>
  calls === 0 ? "the history has no calls" : `no call was answered: all ${calls} failed or have an unknown outcome`;
