/*
 * Names what a user suffers from a violation. Very different bugs break the same rule about the stored data, so for those
 * rules the history decides: a write was lost, a member went back, or members disagree.
 *
 * - Acknowledged writes were lost: the final reads lack them.
 * - Stale read: a linearizable read returns an old revision, or a value that another write had replaced.
 * - Lost in a restart: a member came back behind an acknowledged revision, and no other member showed that it kept it.
 * - A member went back: the same happened, but the other members kept that revision.
 * - Members disagree: two members showed different changes for one revision, or have different hashes.
 */

import { lostWritesText } from "../../scenarios/check/guarantees/lost-writes.ts";
import type { CheckResult, Violation } from "../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../scenarios/history/history.ts";
import { printable } from "../../scenarios/history/logs/identity.ts";
import { unreported } from "../../scenarios/history/operations.ts";
import { isRepairName } from "../../scenarios/plan/faults/faults.ts";
import { testMachine } from "../../scenarios/plan/folder-plan.ts";
import { testNameText } from "../../scenarios/verdict/excused-failures.ts";
import { diskReplacements } from "../../scenarios/verdict/fault-periods.ts";
import { refusedWriteOf } from "../../scenarios/verdict/signature/refused-writes.ts";
import { amountText } from "../host/html.ts";
import { type Divergence, divergenceOf } from "./divergence.ts";
import { harmOfRule } from "./rule-names.ts";
import { firstNames } from "./screen.ts";

export interface Harm {
  /** The headline, for example "members disagree". */
  readonly name: string;
  readonly divergence?: Divergence;
}

/** Any damage to a member's data can break these. */
const storeRules = [
  ...["revision-claimed-twice", "revision-without-author", "revision-before-start", "lost-write", "replica-hash"],
  ...["real-time", "seen-too-early", "wrong-answer", "wrong-revision", "no-order", "serializable-state"],
];

export function harmOf(violation: Violation, history: readonly HistoryEvent[], checks: readonly CheckResult[]): Harm {
  const { rule, calls } = violation;
  if (rule === "always" || rule === "unreachable")
    return { name: `broken assertion: ${violation.identity ?? printable(violation.message ?? "")}` };
  if (rule === "broken" && violation.changes) return { name: `broken invariant: ${violation.identity}` };
  if (rule === "command-failed") return { name: failureUnderFaults(violation, history) ?? harmOfRule(rule) };
  // A node that gives no answer has no call as evidence.
  if (rule === "final-reads" && calls.length > 0) return { name: "a replica never gets an acknowledged write" };
  if (violation.suspects !== undefined && violation.suspects.length > 1) return { name: "reads disagree" };
  const lost = violation.losses && lostWritesText(violation.losses.total);
  if (lost !== undefined && violation.revision === undefined) return { name: lost };
  const isOfStore = storeRules.includes(rule);
  if ((isOfStore || rule === "unwritten-value") && refusedWriteOf(history, violation))
    return { name: "a refused write took effect" };
  if (!isOfStore) return { name: harmOfRule(rule) };
  const end = history.findLastIndex((event) => event.type === "return" && calls.includes(event.id));
  const loss = lossIn(history, end < 0 ? history.length : end);
  if (loss !== undefined) return { name: loss };
  const divergence = divergenceOf(history);
  if (divergence !== undefined) return { name: "members disagree", divergence };
  const hashesDiffer = checks.some(({ violations }) => violations.some((other) => other.rule === "replica-hash"));
  if (hashesDiffer) return { name: "members disagree" };
  const late = history.findLast((event) => event.type === "call" && calls.includes(event.id));
  const isRead = late?.type === "call" && late.operation.op === "range";
  return {
    name: isRead && (rule === "real-time" || rule === "seen-too-early") ? "stale read" : (lost ?? harmOfRule(rule)),
  };
}

/** For example "the test order fails after a lost reply at db". Undefined if no fault has hit a service. */
function failureUnderFaults(
  { test, command, trigger }: Violation,
  history: readonly HistoryEvent[],
): string | undefined {
  const faults = history
    .filter((event) => event.type === "fault")
    .filter((it) => it.result === "done" && !isRepairName(it.fault));
  // The fault of a connection lists its sender, and then its receiver.
  const hit = faults.flatMap(({ fault, members }) =>
    fault === "dropReply" ? members.slice(0, 1) : fault === "delayRequest" ? members.slice(1) : members,
  );
  const services = [...new Set(hit)].filter((name) => name !== testMachine);
  if (services.length === 0 || trigger === undefined || command === undefined) return undefined;
  return `${test === undefined ? command : `the test ${testNameText(test)}`} fails ${trigger} at ${firstNames(services, 3)}`;
}

/** An answer that proves the revision of a member: to a put, or to a read that asked a quorum. */
interface Proof {
  readonly member: string;
  /** Positions of the call and of its return in the history. */
  readonly called: number;
  readonly returned: number;
  /** The revision that the call found, and the one that it left. */
  readonly before: number;
  readonly after: number;
}

/**
 * Describes the first member that came back from a restart behind a revision that had been acknowledged. If no
 * other member kept that revision, the cluster has lost writes.
 *
 * @param end position of the last evidence in the history; a later loss cannot explain it
 */
function lossIn(history: readonly HistoryEvent[], end: number): string | undefined {
  const proofs = proofsOf(history);
  const late = firstLateProof(proofs);
  if (late === undefined || late.proof.returned > end) return undefined;
  const { proof, missed } = late;
  // Other members can go on while this one is down, so the time counts from its own last answer.
  const since = proofs.findLast((it) => it.member === proof.member && it.returned < proof.called)?.returned ?? 0;
  const hasEnded = (member: string, until: number): boolean =>
    history
      .slice(Math.min(since, missed.returned), until)
      .some((it) => it.type === "life" && it.event === "ended" && it.member === member);
  if (!hasEnded(proof.member, proof.called)) return undefined;
  const later = proofs.filter(({ called }) => called >= proof.called);
  // The others have kept the data if one of them ran all the time, or if they are still ahead of that member.
  const others = [...Map.groupBy(later, ({ member }) => member)].filter(([member]) => member !== proof.member);
  const isKept =
    others.some(([member, [first]]) => first.before >= missed.after && !hasEnded(member, first.called)) ||
    firstLateProof(later)?.proof.member === proof.member;
  const revisions = missed.after - proof.before;
  if (isKept) return `a member went back: ${proof.member} serves ${amountText(revisions, "revision")} behind`;
  const isReplaced = history
    .slice(missed.returned, proof.called)
    .some(
      (it) =>
        it.type === "fault" &&
        it.result === "done" &&
        diskReplacements.includes(it.fault) &&
        it.members.includes(proof.member),
    );
  return `${revisions === 1 ? "an acknowledged write was" : "acknowledged writes were"} lost ${isReplaced ? "with a replaced disk" : "in a restart"}`;
}

/** In the order of their returns. */
function proofsOf(history: readonly HistoryEvent[]): Proof[] {
  const open = new Map<number, { readonly member: string; readonly called: number; readonly writes: number }>();
  return history.flatMap((event, position) => {
    if (event.type === "call") {
      const { id, operation, member } = event;
      const isRead = operation.op === "range" && !operation.serializable;
      if (isRead || operation.op === "put") open.set(id, { member, called: position, writes: isRead ? 0 : 1 });
    }
    if (event.type !== "return" || event.outcome !== "ok" || event.revision === unreported) return [];
    const call = open.get(event.id);
    return call ? { ...call, returned: position, before: event.revision - call.writes, after: event.revision } : [];
  });
}

/** The first answer that lacks a revision which had been reported before its call. */
function firstLateProof(proofs: readonly Proof[]): { readonly proof: Proof; readonly missed: Proof } | undefined {
  const rising: Proof[] = [];
  for (const proof of proofs) {
    const missed = rising.findLast(({ returned }) => returned < proof.called);
    if (missed !== undefined && proof.before < missed.after) return { proof, missed };
    if (proof.after > (rising.at(-1)?.after ?? 0)) rising.push(proof);
  }
  return undefined;
}
