/*
 * The findings of the checks of the stored data. Each violated check has findings of its own: a stale read, a lost write
 * and different replicas are different harms, and a user who accepts one has not accepted the others. If they show the
 * same damage, the later ones name the first as their origin.
 */

import type { CheckResult, Violation } from "../check/verdict.ts";
import { groupMap } from "../grouping.ts";
import type { HistoryEvent } from "../history/history.ts";
import { returnText } from "../history/operation-text.ts";
import { unreported } from "../history/operations.ts";
import { lossChecks } from "../plan/checks.ts";
import { conditions } from "../workload/conditions/conditions.ts";
import { storeWorkloads } from "../workload/index.ts";
import { type FailedRun, StoreOnset, type WatchCircumstance } from "./circumstances.ts";
import { disagreementEvidenceOf, isOfDeviatingNode } from "./disagreements.ts";
import { type Circumstances, circumstancesIn, FaultEvidence, type LossEvidence } from "./fault-evidence.ts";
import { refusedWriteOf, refusedWriteTraits } from "./refused-writes.ts";
import type { Traits } from "./traits.ts";

/** A violation, with what the history shows about its mechanism. */
export interface Evidence {
  readonly check: string;
  readonly violation: Violation;
  /** The end of the cause. May be empty. */
  readonly circumstance: string;
  /** The circumstance that version 3 of the recorded causes had. Absent: the same. */
  readonly earlierCircumstance?: string | undefined;
  /** Another circumstance that a record of version 4 or 5 can have for the same violation. */
  readonly formerCircumstance?: string | undefined;
  /** For a halt that refuses all calls: the circumstance with the blocked functions, which such a record can have too. */
  readonly blockedCircumstance?: string;
  /** What the run shows about a halt or a loss of all data. Findings with the same signs are reported together. */
  readonly signs?: string | undefined;
  /** Set for a halt: each error that is not routine, and each function in which a node is blocked. */
  readonly haltSigns?: readonly string[];
  /** Set if the circumstance only lists faults: the words for each. */
  readonly faults?: readonly string[] | undefined;
  /** Absent: `findingsOf` derives them from the rule. */
  readonly traits?: Traits | undefined;
  readonly watchTrigger?: WatchCircumstance["watchTrigger"];
  /** Other bugs can have the same cause, so no recorded cause excuses this one. */
  readonly isVague?: boolean;
  /** Another violation that proves the same damage. */
  readonly origin?: Evidence;
}

export interface StoreFinding extends Evidence {
  /**
   * The violations that earlier releases may have recorded for the same bug. They gave a run one cause for all three
   * checks, and took its circumstance from the {@link StoreOnset}.
   */
  readonly recordedAs: readonly { readonly check: string; readonly onset: StoreOnset }[];
  /** Absent for a store without revisions. */
  readonly onset?: StoreOnset;
  /** Set if the violation proves that stored data is wrong. A single wrong answer does not. */
  readonly damage?: StoreOnset;
}

export type CheckedRun = FailedRun & { readonly checks: readonly CheckResult[] };

export const storeChecks = ["linearizable", "durable", "convergence", "replicas"];
const damageRules = [
  ...["revision-claimed-twice", "revision-without-author", "revision-before-start"],
  ...["lost-write", "replica-hash"],
];

export function storeFindingsOf(run: CheckedRun): StoreFinding[] {
  if ([...storeChecks, ...storeWorkloads.map(({ name }) => name)].every((name) => violationsOf(run, name).length === 0))
    return [];
  const lacksRevisions = run.history.some(
    (it) => it.type === "return" && it.outcome === "ok" && it.revision === unreported,
  );
  return lacksRevisions ? findingsByTimes(run) : findingsByRevisions(run);
}

const violationsOf = ({ checks }: CheckedRun, name: string): readonly Violation[] =>
  checks.find((check) => check.name === name && check.verdict === "violated")?.violations ?? [];

/** The first lost write of each episode. The results of earlier releases mark none. */
function episodesOf(run: CheckedRun, check = "durable"): readonly Violation[] {
  const all = violationsOf(run, check).filter(({ rule }) => rule !== "unwritten-value" && rule !== "replicas-differ");
  const firsts = all.filter(({ losses }) => losses !== undefined);
  return firsts.length > 0 ? firsts : all.slice(0, 1);
}

/** Lost writes come first. */
function findingsByTimes(run: CheckedRun): StoreFinding[] {
  const ask = circumstancesWithWipeIn(run);
  const recorded = (check: string, violations: readonly Violation[]): StoreFinding["recordedAs"] =>
    violations.map((violation) => ({ check, onset: new StoreOnset(run, violation) }));
  const own = (check: string, violation: Violation, words: Circumstances): StoreFinding => {
    return { check, violation, ...words, recordedAs: recorded(check, [violation]) };
  };
  const wrong = violationsOf(run, "linearizable");
  const stale = wrong.filter(({ rule }) => rule === "stale-read");
  const staleAs = recorded(
    "linearizable",
    stale.map((violation) => ({ ...violation, rule: "no-order" })),
  );
  const circumstances = stale.map((violation) => ({ violation, ...ofLastCalls(ask, violation) }));
  // If reads are stale without a fault, then no fault is evidence for a mechanism.
  const needsFault = circumstances.every(followsFault);
  const lost = lossChecks.flatMap((check) =>
    episodesOf(run, check).map((violation) =>
      own(
        check,
        violation,
        ask((faults) => faultsOfLoss(run, violation, faults.ofLosses(violation))),
      ),
    ),
  );
  const answers = [
    ...wrong
      .filter((violation) => !stale.includes(violation))
      .map((it) =>
        own(
          "linearizable",
          it,
          ask((faults) => faults.ofAnswer({ right: it.calls[0], wrong: it.calls.at(-1) })),
        ),
      )
      // Lost writes cause wrong answers too. Their excuse must not cover a store that only gives wrong answers.
      .map((it) =>
        episodesOf(run).length === 0
          ? it
          : {
              ...it,
              circumstance: besideLosses(it.circumstance),
              formerCircumstance: besideLosses(it.formerCircumstance ?? it.circumstance),
              faults: undefined,
            },
      )
      .map((it) => (refusedWriteOf(run.history, it.violation) ? withoutFaults(it, "of a refused write") : it))
      // An earlier release may have recorded one of the stale reads under the same rule.
      .map((finding) => (stale.length === 0 ? finding : { ...finding, recordedAs: [] })),
    ...circumstances
      .filter((it) => needsFault || !followsFault(it))
      .map((evidence) => ({ check: "linearizable", ...evidence, recordedAs: staleAs })),
  ];
  const reads = answers.map((finding): StoreFinding => {
    const origin = lossShownBy(run, finding.violation, lost);
    return origin === undefined ? finding : { ...finding, origin };
  });
  return [
    ...lost,
    ...reads,
    ...violationsOf(run, "convergence")
      .filter(({ rule }) => rule === "replicas-differ")
      .slice(0, 1)
      .map((violation) => own("convergence", violation, ofDifference(run, violation))),
    ...violationsOf(run, "replicas")
      .slice(0, 1)
      .map((violation) => own("replicas", violation, { circumstance: "" })),
    ...storeWorkloads.flatMap(({ name }) => findingsOfWorkload(run, name, ask)).map((it) => afterReads(run, it, reads)),
  ];
}

/**
 * Without a crash, a write gives way to a value that it had seen because of a wrong clock. That clock stays wrong, so the faults
 * at the time of the write say nothing.
 */
function faultsOfLoss({ history }: CheckedRun, { argument, calls }: Violation, loss: LossEvidence | undefined) {
  const writeAt = history.findIndex((it) => it.type === "return" && it.id === calls[0]);
  const isJump = (it: HistoryEvent): boolean => it.type === "fault" && it.fault === "clockJump" && it.result === "done";
  const isOfClock = argument !== undefined && loss?.crashes.length === 0 && history.slice(0, writeAt).some(isJump);
  return isOfClock ? ["after a clock jump"] : (loss?.faults ?? []);
}

/** The reads come long after the harm, so only a restart separates the bugs of recovery from those of replication. */
function ofDifference({ history }: CheckedRun, { calls }: Violation): Circumstances {
  const members = history.flatMap((it) => (it.type === "call" && calls.includes(it.id) ? it.member : []));
  const hasRestarted = history.some((it) => it.type === "life" && it.event === "ended" && members.includes(it.member));
  return hasRestarted
    ? { circumstance: "after a restart", faults: ["after a restart"] }
    : { circumstance: "", faults: [] };
}

/** A disagreement without signs says less about a bug than a wrong answer of the same node. */
function afterReads({ history }: CheckedRun, finding: StoreFinding, reads: readonly StoreFinding[]): StoreFinding {
  if (finding.violation.rule !== "nodes-disagree" || finding.signs !== undefined) return finding;
  const read = reads.find(({ violation }) => isOfDeviatingNode(history, finding.violation, violation));
  return read === undefined ? finding : { ...finding, origin: read };
}

/** A refusal is wrong whichever fault has led to it, and the read that reveals it can come many faults later. */
const withoutFaults = (finding: StoreFinding, circumstance = ""): StoreFinding => ({
  ...finding,
  circumstance,
  faults: undefined,
  signs: undefined,
  traits: refusedWriteTraits,
});

/** A slowdown counts here, so that its stale reads do not hide those after other faults. */
const followsFault = ({ formerCircumstance }: Circumstances): boolean => formerCircumstance !== "";

const besideLosses = (circumstance: string): string => `${circumstance} beside lost writes`.trim();

/** Returns the loss that explains a wrong read. That read has the same key and answer as the final read of a lost write. */
function lossShownBy(run: CheckedRun, { calls }: Violation, episodes: readonly StoreFinding[]) {
  if (episodes.length === 0) return undefined;
  const returnOf = (id: number | undefined): number =>
    run.history.findIndex((event) => event.type === "return" && event.id === id);
  const read = keyAndAnswerOf(run, calls.at(-1));
  const [write] =
    violationsOf(run, "durable").find((lost) => keyAndAnswerOf(run, lost.calls.at(-1)) === read)?.calls ?? [];
  if (write === undefined) return undefined;
  return episodes.findLast(({ violation }) => returnOf(violation.calls[0]) <= returnOf(write));
}

/** Equal for two reads that show the same value of one key, even in different runs. */
export const keyAndAnswerOf = ({ history }: FailedRun, id: number | undefined): string =>
  history
    .flatMap((event) => {
      if (event.type === "call" && event.id === id) return "key" in event.operation ? event.operation.key : [];
      return event.type === "return" && event.id === id ? returnText(event) : [];
    })
    .join(" ");

/**
 * A wrong item stays in its list and shows again after other faults, so only the first violation of a rule is evidence.
 * Its fault lies between the last of its other calls and its read.
 */
function findingsOfWorkload(run: CheckedRun, check: string, ask: Ask): StoreFinding[] {
  const kinds = groupMap(violationsOf(run, check), ({ rule, place }) => `${rule} ${place}`);
  return [...kinds.values()].map(([violation]) => {
    // Concurrency alone causes an anomaly that a weaker level allows, so a fault near it is no evidence.
    const words: Circumstances = violation.levels?.meets.length ? { circumstance: "" } : ofLastCalls(ask, violation);
    const finding = { check, violation, ...words, recordedAs: [] };
    if (violation.rule === "refused-item") return withoutFaults(finding);
    if (check !== conditions.name) return finding;
    return {
      ...finding,
      ...disagreementEvidenceOf(run.history, violation),
      formerCircumstance: words.formerCircumstance ?? words.circumstance,
    };
  });
}

type Ask = ReturnType<typeof circumstancesIn>;

/** The findings whose first fault is the kind of crash that has emptied the store get the same signs. */
function circumstancesWithWipeIn({ history }: CheckedRun): Ask {
  const [ask, { wipe }] = [circumstancesIn(history), new FaultEvidence(history)];
  return (question): Circumstances & Pick<Evidence, "signs"> => {
    const answer = ask(question);
    return wipe !== undefined && answer.faults?.[0] === wipe
      ? { ...answer, signs: `all data is lost ${wipe}` }
      : answer;
  };
}

const ofLastCalls = (ask: Ask, { calls, formerCalls = calls }: Violation): Circumstances =>
  ask((faults) => {
    const named = faults.isOfRecords ? formerCalls : calls;
    return faults.ofAnswer({ right: named.at(-2), wrong: named.at(-1) });
  });

const wordsOf = (circumstance: string, recorded: string): Circumstances => ({
  circumstance,
  formerCircumstance: recorded,
  earlierCircumstance: recorded,
});

function findingsByRevisions(run: CheckedRun): StoreFinding[] {
  const own = (check: string, violation: Violation): StoreFinding => {
    const onset = new StoreOnset(run, violation);
    const damage = damageRules.includes(violation.rule) && { damage: onset };
    const words = wordsOf(onset.circumstance, onset.circumstanceWith(onset.formerMechanism));
    return { check, violation, ...words, onset, recordedAs: [{ check, onset }], ...damage };
  };
  const wrong = violationsOf(run, "linearizable").map((violation) => own("linearizable", violation));
  const replicas = violationsOf(run, "replicas");
  const diverged = replicas.find(({ rule }) => rule === "replica-hash");
  const ask = circumstancesIn(run.history);
  // Members that differ until the end contradict each other again and again, whatever faults follow.
  const lost = episodesOf(run)
    .slice(0, diverged === undefined ? undefined : 1)
    .map((violation) => {
      const finding = own("durable", violation);
      const same = wrong.find(
        (other) => isSameLoss(finding, other) || (diverged !== undefined && other.damage !== undefined),
      );
      if (same !== undefined) return showing(finding, same, diverged !== undefined);
      const words = ask((evidence) => {
        const { during = [], faults = [] } = evidence.ofLosses(violation) ?? {};
        if (during.length > 0 && diverged === undefined) return faults;
        const { circumstance, formerCircumstance = circumstance } = finding;
        return [evidence.isOfRecords ? formerCircumstance : circumstance];
      });
      return { ...finding, ...words };
    });
  const damaged = [...wrong, ...lost].find(({ damage }) => damage !== undefined);
  const different = [diverged ?? replicas[0]].flatMap((violation) => (violation ? own("replicas", violation) : []));
  return [
    ...wrong,
    ...lost,
    ...different.map((finding) => (damaged ? showing(finding, damaged, diverged !== undefined) : finding)),
  ];
}

/** Both name the same revision or call, or both prove damage with the same mechanism. */
function isSameLoss(lost: StoreFinding, other: StoreFinding): boolean {
  const { revision, calls } = lost.violation;
  if (revision !== undefined && revision === other.violation.revision) return true;
  if (calls.slice(0, 1).some((write) => other.violation.calls.includes(write))) return true;
  return other.damage !== undefined && other.damage.mechanism === lost.damage?.mechanism;
}

/**
 * The finding takes the circumstance of an earlier one, whose evidence lies closer to the mechanism. That one is also its
 * origin if it proves damage at the same time. A loss at another time may come from a second bug.
 *
 * @param lasts the members differ until the end
 */
function showing(finding: StoreFinding, origin: StoreFinding, lasts: boolean): StoreFinding {
  const { mechanism = "", formerMechanism = "" } = origin.recordedAs[0]?.onset ?? {};
  const { circumstance, earlierCircumstance, formerCircumstance } =
    origin.check === "linearizable" ? wordsOf(mechanism, formerMechanism) : origin;
  const { rule, calls } = finding.violation;
  const follows = origin.damage !== undefined && (rule === "replica-hash" || origin.damage.meets(calls, lasts));
  const recordedAs = [...finding.recordedAs, ...origin.recordedAs];
  return { ...finding, circumstance, earlierCircumstance, formerCircumstance, recordedAs, ...(follows && { origin }) };
}
