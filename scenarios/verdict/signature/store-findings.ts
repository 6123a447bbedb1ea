/*
 * The findings of the checks of the stored data. Each violated check has findings of its own: a stale read, a lost write
 * and different replicas are different harms, and a user who accepts one has not accepted the others. If they show the
 * same damage, the later ones name the first as their origin.
 */

import type { CheckResult, Violation } from "../../check/verdict.ts";
import type { HistoryEvent } from "../../history/history.ts";
import { returnText } from "../../history/operation-text.ts";
import { unreported } from "../../history/operations.ts";
import { lossChecks } from "../../plan/checks.ts";
import { isClockJump } from "../../plan/faults/clock.ts";
import { conditions } from "../../workloads/conditions/conditions.ts";
import { storeWorkloads } from "../../workloads/index.ts";
import { type FailedRun, StoreOnset, type WatchCircumstance } from "./circumstances.ts";
import { disagreementEvidenceOf, isOfDeviatingNode } from "./disagreements.ts";
import { type Circumstances, circumstancesOf, FaultEvidence, type LossEvidence } from "./fault-evidence.ts";
import { refusedWriteOf, refusedWriteTraits } from "./refused-writes.ts";
import type { Traits } from "./traits.ts";

/** A violation, with what the history shows about its mechanism. */
export interface Evidence {
  readonly check: string;
  readonly violation: Violation;
  /** The end of the cause. May be empty. */
  readonly circumstance: string;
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
  const evidence = new FaultEvidence(run.history);
  const own = (check: string, violation: Violation, faults: readonly string[]): StoreFinding => {
    return { check, violation, ...circumstancesWithWipe(evidence, faults) };
  };
  const wrong = violationsOf(run, "linearizable");
  const stale = wrong.filter(({ rule }) => rule === "stale-read");
  // If reads are stale without a fault, then no fault is evidence for a mechanism.
  const withoutFault = stale.filter((it) => !evidence.followsFault(lastCallsOf(it)));
  const lost = lossChecks.flatMap((check) =>
    episodesOf(run, check).map((it) => own(check, it, faultsOfLoss(run, it, evidence.ofLosses(it)))),
  );
  const answers = [
    ...wrong
      .filter((violation) => !stale.includes(violation))
      .map((it) => own("linearizable", it, evidence.ofAnswer({ right: it.calls[0], wrong: it.calls.at(-1) })))
      // Lost writes cause wrong answers too. Their excuse must not cover a store that only gives wrong answers.
      .map((it) =>
        episodesOf(run).length === 0 ? it : { ...it, circumstance: besideLosses(it.circumstance), faults: undefined },
      )
      .map((it) => (refusedWriteOf(run.history, it.violation) ? withoutFaults(it, "of a refused write") : it)),
    ...(withoutFault.length > 0 ? withoutFault : stale).map((it) =>
      own("linearizable", it, evidence.ofAnswer(lastCallsOf(it))),
    ),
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
      .map((violation) => ({ check: "convergence", violation, ...ofDifference(run, violation) })),
    ...violationsOf(run, "replicas")
      .slice(0, 1)
      .map((violation) => ({ check: "replicas", violation, circumstance: "" })),
    ...storeWorkloads
      .flatMap(({ name }) => findingsOfWorkload(run, name, evidence))
      .map((it) => afterReads(run, it, reads)),
  ];
}

/**
 * Without a crash, a write gives way to a value that it had seen because of a wrong clock. That clock stays wrong, so the faults
 * at the time of the write say nothing.
 */
function faultsOfLoss({ history }: CheckedRun, { argument, calls }: Violation, loss: LossEvidence | undefined) {
  const writeAt = history.findIndex((it) => it.type === "return" && it.id === calls[0]);
  const isJump = (it: HistoryEvent): boolean => it.type === "fault" && isClockJump(it.fault) && it.result === "done";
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
function findingsOfWorkload(run: CheckedRun, check: string, evidence: FaultEvidence): StoreFinding[] {
  const kinds = Map.groupBy(violationsOf(run, check), ({ rule, place }) => `${rule} ${place}`);
  return [...kinds.values()].map(([violation]) => {
    // Concurrency alone causes an anomaly that a weaker level allows, so a fault near it is no evidence.
    const words = violation.levels?.meets.length
      ? { circumstance: "" }
      : circumstancesWithWipe(evidence, evidence.ofAnswer(lastCallsOf(violation)));
    const finding = { check, violation, ...words };
    if (violation.rule === "refused-item") return withoutFaults(finding);
    return check === conditions.name ? { ...finding, ...disagreementEvidenceOf(run.history, violation) } : finding;
  });
}

/** The findings whose first fault is the kind of crash that has emptied the store get the same signs. */
const circumstancesWithWipe = ({ wipe }: FaultEvidence, faults: readonly string[]) => ({
  ...circumstancesOf(faults),
  ...(wipe !== undefined && faults[0] === wipe && { signs: `all data is lost ${wipe}` }),
});

const lastCallsOf = ({ calls }: Violation) => ({ right: calls.at(-2), wrong: calls.at(-1) });

function findingsByRevisions(run: CheckedRun): StoreFinding[] {
  const own = (check: string, violation: Violation): StoreFinding => {
    const onset = new StoreOnset(run, violation);
    const damage = damageRules.includes(violation.rule) && { damage: onset };
    return { check, violation, circumstance: onset.circumstance, onset, ...damage };
  };
  const wrong = violationsOf(run, "linearizable").map((violation) => own("linearizable", violation));
  const replicas = violationsOf(run, "replicas");
  const diverged = replicas.find(({ rule }) => rule === "replica-hash");
  const evidence = new FaultEvidence(run.history);
  // Members that differ until the end contradict each other again and again, whatever faults follow.
  const lost = episodesOf(run)
    .slice(0, diverged === undefined ? undefined : 1)
    .map((violation) => {
      const finding = own("durable", violation);
      const same = wrong.find(
        (other) => isSameLoss(finding, other) || (diverged !== undefined && other.damage !== undefined),
      );
      if (same !== undefined) return showing(finding, same, diverged !== undefined);
      const { during = [], faults = [] } = evidence.ofLosses(violation) ?? {};
      const words = during.length > 0 && diverged === undefined ? faults : [finding.circumstance];
      return { ...finding, ...circumstancesOf(words) };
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
  const circumstance = origin.check === "linearizable" ? (origin.onset?.mechanism ?? "") : origin.circumstance;
  const { rule, calls } = finding.violation;
  const follows = origin.damage !== undefined && (rule === "replica-hash" || origin.damage.meets(calls, lasts));
  return { ...finding, circumstance, ...(follows && { origin }) };
}
