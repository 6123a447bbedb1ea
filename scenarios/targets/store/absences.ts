/*
 * Records what the machines of nodes with `inProcess` have lacked, and decides whether a failure of the run still counts.
 *
 * No run can show what a node would have done with the missing thing. So an absence makes each failure unknown, unless
 * there is evidence that the node does without it. That evidence is void if the node ends with the error, or hands it to
 * a client.
 */

import { type CheckResult, runCompleteCheck, unknownResult } from "../../check/verdict.ts";
import type { HistoryEvent } from "../../history/history.ts";
import { storeIn } from "../../plan/plan.ts";
import type { RunResult } from "../../verdict/run-result.ts";
import { verdictOfRun } from "../../verdict/run-verdict.ts";
import type { UnmetNeed } from "../../verdict/unmet-need.ts";
import { missingMax, type Untested } from "../../verdict/untested.ts";
import { nativeRemedy } from "./node-script.ts";
import { isTrial } from "./trial/trial.ts";

/** One use of something that the machine of a node lacks. */
export interface Absence {
  readonly kind: UnmetNeed["kind"];
  /** A path, or the name of a package or a program, as the field `absent` of a store file has it. */
  readonly subject: string;
  /** For example "reads /etc/hosts". */
  readonly action: string;
  /** The text by which a log or an answer shows its error. */
  readonly mark: string;
  /** The call would have changed something, so a later step can miss its effect. */
  readonly hasEffect?: boolean;
}

interface Met extends Absence {
  readonly place: string | undefined;
  /** The last node that has met it. */
  node: string;
  /** When the nodes have met it: before all of them served for the first time, or after that. */
  isOfFirstStart: boolean;
  isLater: boolean;
  /** A node has ended with its error. */
  isFatal: boolean;
  /** A node has given up in the callback in which it has met it. */
  precedesExit: boolean;
}

type Judged = Pick<
  RunResult,
  "scenario" | "plan" | "history" | "checks" | "verdict" | "untested" | "baseline" | "unmetNeed"
>;

/** Most real machines lack these too. */
const containerMarks = /^\/(?:\.dockerenv|\.dockerinit|run\/\.containerenv)$/;
const systemFacts = /^\/(?:(?:proc|sys)(?:\/|$)|(?:etc|usr\/lib)\/[\w-]+-release$)/;
/** A place costs a stack, so a call that repeats gets one only this often. */
const placesMax = 30;
/** A message proposes at most so many names for the field `absent`. */
const declaredMax = 5;

/** The absences of one run. */
export class Absences {
  /** All nodes have served once. */
  hasStarted = false;
  readonly #declared: readonly string[];
  /** The one that was met last is the last. */
  readonly #met = new Map<string, Met>();
  readonly #repeats = new Map<string, { count: number; place: string | undefined }>();

  /** @param declared the field `absent` of the store file */
  constructor(declared: readonly string[] = []) {
    this.#declared = declared.map((it) => it.replace(/\/$/, ""));
  }

  note(node: string, absence: Absence, placeOf: () => string | undefined): void {
    if (this.#declared.some((it) => `${absence.subject}/`.startsWith(`${it}/`))) return;
    const repeats = this.#repeats.get(absence.action) ?? { count: 0, place: undefined };
    // One more entry stands for all that the list cannot take, and no evidence clears it.
    if (repeats.count === 0 && this.#repeats.size > missingMax) return;
    const isBeyond = repeats.count === 0 && this.#repeats.size === missingMax;
    if (++repeats.count <= placesMax) repeats.place = placeOf();
    this.#repeats.set(absence.action, repeats);
    const key = `${absence.action}\n${repeats.place}`;
    const met = this.#met.get(key) ?? {
      ...{ ...absence, ...(isBeyond && { hasEffect: true }), place: repeats.place },
      ...{ node, isOfFirstStart: false, isLater: false, isFatal: false, precedesExit: false },
    };
    met.node = node;
    met[this.hasStarted ? "isLater" : "isOfFirstStart"] = true;
    this.#met.delete(key);
    this.#met.set(key, met);
  }

  /**
   * A process has ended by itself.
   *
   * @param text its uncaught error, or what it has printed just before
   * @param actions what it has missed just before it has called `process.exit` with a failure
   */
  noteExit(text: string, actions: ReadonlySet<string> | undefined): void {
    for (const met of this.#met.values()) {
      met.isFatal ||= mentions(text, met.mark);
      met.precedesExit ||= actions?.has(met.action) === true;
    }
  }

  /** Lists the absences as not tested, and makes a failure unknown that one of them may have caused. */
  judge<Run extends Judged>(run: Run, obstacle: string | undefined): Run {
    const all = [...this.#met.values()];
    if (all.length === 0) return run;
    const errors = errorsIn(run.history);
    const shown = all.filter(({ isFatal, mark }) => isFatal || errors.some((text) => mentions(text, mark)));
    const tolerated = storeIn(run.plan)?.baseline?.doesWithout ?? [];
    const isTolerated = (it: Met): boolean => tolerated.includes(it.action) && !it.hasEffect && !it.precedesExit;
    const suspects = all.filter((it) => !this.#isProbe(it) && !isTolerated(it));
    const cause = likeliestOf(shown) ?? likeliestOf(suspects);
    const isViolated = run.verdict === "violated";
    const hasNotStarted = !this.hasStarted && obstacle !== undefined && run.unmetNeed === undefined;
    const hasFailed = isViolated || hasNotStarted || (isTrial(run) && shown.length > 0);
    const isExcused = hasFailed && cause !== undefined;
    const listed = all.map((it) => entryOf(it, isViolated && !isExcused && !isOrdinary(it)));
    const untested = [...(run.untested ?? []), ...listed];
    if (isExcused) return withoutViolations({ ...run, untested }, cause, shown, suspects);
    const doesWithout = isTrial(run) && !hasFailed && obstacle === undefined ? toleratedAmong(suspects) : [];
    return { ...run, untested, ...(doesWithout.length > 0 && { baseline: { ...run.baseline, doesWithout } }) };
  }

  #isProbe(met: Met): boolean {
    const asksForFacts = met.kind === "package" || met.kind === "part" || systemFacts.test(met.subject);
    return isOrdinary(met) || (asksForFacts && !met.hasEffect && met.isOfFirstStart && this.hasStarted);
  }
}

/** A package has the same experience on most real machines. */
function isOrdinary({ kind, subject, place = "", hasEffect }: Met): boolean {
  const isOfPackage = /^[^,]*node_modules/.test(place);
  return !hasEffect && (containerMarks.test(subject) || (isOfPackage && (kind === "package" || kind === "part")));
}

/** A program that runs while the node serves, such as `sync`, is no probe. */
function toleratedAmong(all: readonly Met[]): string[] {
  const needed = all.filter((it) => it.hasEffect || (it.kind === "program" && it.isLater)).map(({ action }) => action);
  return [...new Set(all.map(({ action }) => action))].filter((action) => !needed.includes(action));
}

/** A real process would miss a package too, so any other absence promises more of a run with native guests. */
const likeliestOf = (all: readonly Met[]): Met | undefined =>
  all.findLast(({ hasEffect }) => hasEffect) ?? all.findLast(({ kind }) => kind !== "package") ?? all.at(-1);

const errorsIn = (history: readonly HistoryEvent[]): string[] => [
  ...new Set(history.flatMap((event) => (event.type === "return" && event.outcome !== "ok" ? event.error : []))),
];

/** A path must not count as a part of a longer one. */
const mentions = (text: string, mark: string): boolean =>
  text
    .split(mark)
    .some((after, at, parts) => at > 0 && !/^\.?[\w/-]/.test(after) && !/[\w.]$/.test(parts[at - 1] ?? ""));

const phraseOf = ({ action, place }: Met): string => (place === undefined ? action : `${action} at ${place}`);

const isRefusedChange = ({ kind, hasEffect }: Met): boolean => kind === "file" && hasEffect === true;

const lackOf = (met: Met): string =>
  met.kind === "package"
    ? "which is not installed"
    : `which the simulated machine ${isRefusedChange(met) ? "does not allow" : "lacks"}`;

/** A real machine also lacks a file that a node is about to create, but it allows that change. */
const verbOf = (met: Met): string => (isRefusedChange(met) ? "refuse" : "lack");

function entryOf(met: Met, isWarning: boolean): Untested {
  return {
    kind: "missing",
    name: met.subject,
    reason: `a node ${phraseOf(met)}, ${lackOf(met)}; if your real machines ${verbOf(met)} it too, add it to "absent" in the store file`,
    isLasting: true,
    ...(isWarning && { isWarning }),
  };
}

/** @param shown the absences whose errors are part of the failure. They or the suspects include the cause */
function withoutViolations<Run extends Judged>(
  run: Run,
  cause: Met,
  shown: readonly Met[],
  suspects: readonly Met[],
): Run {
  const { node, kind, subject } = cause;
  const phrase = phraseOf(cause);
  const subjects = [...new Set([cause, ...shown, ...suspects].map((it) => JSON.stringify(it.subject)))];
  const declaration = `absent: [${subjects.slice(0, declaredMax).join(", ")}]`;
  const reason = [
    `${node} ${phrase}, ${lackOf(cause)}, and ${shown.length > 0 ? "fails with that error" : "that may be why the run fails"}`,
    `if your real machines ${verbOf(cause)} ${subjects.length > 1 ? "these" : "it"} too, add ${declaration} to the store file`,
    kind === "package" ? "otherwise install it" : nativeRemedy,
  ].join("; ");
  const earlier = run.checks.find(({ name }) => name === runCompleteCheck);
  // A failed trial shows only this check. In a search, equal texts keep the list of gaps short.
  const told = run.checks.filter((it) => it === earlier || (isTrial(run) && it.verdict === "violated"));
  const doubted = (check: CheckResult): CheckResult =>
    check.verdict === "violated"
      ? unknownResult(check.name, check.judged, `it fails, but the lack of ${subject} may be the cause`)
      : check;
  const checks = [
    unknownResult(runCompleteCheck, 0, [reason, ...told.map(({ detail }) => detail)].join("\n")),
    ...run.checks.filter((check) => check !== earlier).map(doubted),
  ];
  const need: UnmetNeed = { node, kind, phrase, ...(shown.length === 0 && { isUnproven: true }) };
  const untested = run.untested?.filter(({ name }) => name !== runCompleteCheck);
  return { ...run, ...verdictOfRun({ ...run, checks, untested }), unmetNeed: run.unmetNeed ?? need };
}
