/*
 * Tells one halt from another. All halts break the same two rules, so their cause has the error that the clients get, and
 * what the nodes show.
 */

import type { Violation } from "../../check/verdict.ts";
import type { CallEvent, HistoryEvent, OperationAnswer } from "../../history/history.ts";
import { isOfNetwork } from "../../history/logs/end-reason.ts";
import { identityOf } from "../../history/logs/identity.ts";
import { answerWrote, compareText, hasUncountedDelete } from "../../history/operations.ts";
import { faultTable, isFaultName } from "../../plan/faults/faults.ts";
import { isStoreWrite, workloadMethods } from "../../workloads/index.ts";
import { faultPeriodsOf } from "../fault-periods.ts";
import type { Traits } from "./traits.ts";

export interface HaltEvidence {
  readonly circumstance: string;
  /** The part of the circumstance that the nodes show. */
  readonly shown: string | undefined;
  /** The same without routine errors. The violations of one halt share it. */
  readonly signs: string | undefined;
  /** Each error that is not routine, and each function in which any node is blocked. */
  readonly haltSigns: readonly string[];
  readonly traits: Traits;
  /** Nothing distinguishes this halt from others, so it cannot be accepted. */
  readonly isVague: boolean;
}

/** The errors of a call to a server that hangs, or that is down. */
const isSilence = (message: string): boolean =>
  isOfNetwork({ message }) || /no answer|time limit|timeout|ECONN|fetch failed|socket hang up/i.test(message);

type LoggedError = NonNullable<Violation["logged"]>[number];

/** A node reports the effects of a fault within about this time. */
const reactionMs = 1_000;

/**
 * For a lack of progress, or a final read without an answer. The symptom of the second has its error already. An error
 * that a fault explains is evidence only if there is no other, and shrinking need not keep it.
 */
export function haltEvidenceOf(history: readonly HistoryEvent[], violation: Violation): HaltEvidence {
  const whole = evidenceWithBlocked(history, violation);
  if (!isRefusedAtOnce(history, violation)) return whole;
  // No call waits for a blocked function then, so the error names the halt.
  const refused = evidenceWithBlocked(history, { ...violation, blockedIn: [], othersBlockedIn: [] });
  return refused.isVague || whole.isVague ? whole : refused;
}

/** A slower refusal may follow a wait inside the server. */
const refusalMsMax = 250;

/** Whether the server has answered each failed call of the halt at once. Nodes may still start during the first half. */
function isRefusedAtOnce(
  history: readonly HistoryEvent[],
  { rule, member, message = "", calls, atMs }: Violation,
): boolean {
  if (isSilence(message) || (rule === "final-reads" && calls.length > 0)) return false;
  const phaseMs = (name: string): number =>
    history.filter((it) => it.type === "phase").find(({ phase }) => phase === name)?.atMs ?? Infinity;
  const [fromMs, toMs] =
    rule === "no-progress"
      ? [phaseMs("liveness"), phaseMs("final")]
      : atMs === undefined
        ? [phaseMs("final"), Infinity]
        : [atMs - 2 * reactionMs, atMs];
  const returns = new Map(history.flatMap((event) => (event.type === "return" ? [[event.id, event]] : [])));
  const areRefused = history.flatMap((call) => {
    if (call.type !== "call" || call.atMs < fromMs || call.atMs >= toMs || (member ?? call.member) !== call.member)
      return [];
    const end = returns.get(call.id);
    if (end?.outcome === "ok") return [];
    return end !== undefined && end.atMs - call.atMs <= refusalMsMax && !isSilence(end.error);
  });
  return areRefused.length > 0 && areRefused.slice(areRefused.length >> 1).every(Boolean);
}

function evidenceWithBlocked(history: readonly HistoryEvent[], violation: Violation): HaltEvidence {
  const wroteMs = violation.rule === "no-progress" ? acknowledgedWritesOf(history).at(-1)?.atMs : undefined;
  // The whole cluster has not halted because of an error that is much older than its last write.
  const errors = errorsSinceWrites(history, violation).filter((it) => timeOf(it) > (wroteMs ?? 0) - reactionMs);
  const strong = evidenceWith(withoutReactions(errors, history), history, violation);
  return strong.isVague ? { ...evidenceWith(errors, history, violation), haltSigns: strong.haltSigns } : strong;
}

/** Returns the end of a cause that otherwise names faults. Signs replace those words, but routine errors only add to them. */
export function wordsWith({ shown, signs }: HaltEvidence, ofFaults: string): string {
  if (shown === undefined) return ofFaults;
  return signs === undefined ? `${ofFaults} (${shown})`.trim() : `(${shown})`;
}

/** What the nodes still show long after the healing. */
export function lastingEvidenceOf(history: readonly HistoryEvent[], violation: Violation): HaltEvidence {
  const healing = history.filter((it) => it.type === "phase").find(({ phase }) => phase === "liveness");
  const errors = violation.logged?.filter(({ atMs = 0 }) => atMs > (healing?.atMs ?? 0) + reactionMs) ?? [];
  // The check `restarts` kills nodes after the healing.
  return evidenceWith(withoutReactions(errors, history), history, violation);
}

/**
 * All halts of a server can share a routine error, so it is no evidence. It still stays in the words of the cause. A bug
 * can log its error long before it halts, and the excuse of one such bug must not cover another.
 */
function evidenceWith(
  logged: readonly LoggedError[],
  history: readonly HistoryEvent[],
  violation: Violation,
): HaltEvidence {
  const unusual = withoutRoutine(logged, history);
  const evidence = evidenceOfAll(unusual, history, violation);
  if (unusual.length === logged.length) return evidence;
  // The words must name all the evidence, which can include the blocked functions of other nodes.
  const { circumstance, shown } = evidenceOfAll(logged, history, { ...violation, blockedIn: evidence.traits.blocked });
  return { ...evidence, circumstance, shown };
}

/** Routine errors begin during the start of the cluster, or before both the first fault and the last write. */
function withoutRoutine(errors: readonly LoggedError[], history: readonly HistoryEvent[]): LoggedError[] {
  const faultMs = history.find((it) => it.type === "fault")?.atMs ?? Number.POSITIVE_INFINITY;
  const wroteMs = acknowledgedWritesOf(history).at(-1)?.atMs ?? 0;
  return errors.filter(({ firstMs }) => firstMs === undefined || firstMs > faultMs || firstMs > wroteMs);
}

function evidenceOfAll(
  logged: readonly LoggedError[],
  history: readonly HistoryEvent[],
  violation: Violation,
): HaltEvidence {
  const { message, blockedIn: own = [], othersBlockedIn: others = [] } = violation;
  const errors = [...new Set(logged.map(({ text }) => identityOf(text)))].sort(compareText);
  // A silent node that shows nothing itself may wait for a leader that hangs.
  const waitsForOthers = message !== undefined && isSilence(message) && errors.length + own.length === 0;
  const blockedIn = waitsForOthers ? others : own;
  const parts = [
    ...(errors.length === 0 ? [] : [`the log says: ${errors.join("; ")}`]),
    ...(blockedIn.length === 0 ? [] : [`blocked in ${blockedIn.join(", ")}`]),
  ];
  const signs = parts.length === 0 ? undefined : parts.join("; ");
  const error = message ?? (hasRecovered(history, violation) ? undefined : lastingErrorIn(history));
  const isSilent = error === undefined || isSilence(error);
  const ofClients = message === undefined && !isSilent ? [`writes fail with: ${error}`] : [];
  const words = [...ofClients, ...(signs === undefined ? [] : [signs])].join("; ");
  const haltSigns = [...new Set([...ofClients, ...errors, ...own, ...others])];
  const traits = traitsOfHalt(violation, { errors, blocked: blockedIn, refusal: isSilent ? undefined : error });
  return {
    circumstance: words && `(${words})`,
    shown: signs,
    signs,
    haltSigns,
    traits,
    isVague: isSilent && signs === undefined,
  };
}

/** The role of a silent node decides which of these rules it breaks. */
const rulesOfSilence = ["no-progress", "majority-stuck", "final-reads"];

/** The rule and the refusal count only if no function is blocked, because both vary between the runs of one deadlock. */
function traitsOfHalt(
  { rule }: Violation,
  { errors, blocked, refusal }: { errors: readonly string[]; blocked: readonly string[]; refusal: string | undefined },
): Traits {
  const of = (symptom: string): Traits => ({
    family: "halt",
    kind: [symptom, ...errors].join("; "),
    signs: errors,
    blocked,
  });
  if (blocked.length > 0) return of("halt");
  if (refusal !== undefined) return of(`${rule}: ${identityOf(refusal.replace(failedFunction, ""))}`);
  if (errors.length > 0) return of("halt");
  return of(rulesOfSilence.includes(rule) ? "no answer" : rule);
}

/** A retry loop can keep a node busy in one run and halt it in another, so both get the traits of its log line. */
export function traitsOfBusyLoop(violation: Violation): Traits {
  const errors = violation.isVague || violation.identity === undefined ? [] : [violation.identity];
  return traitsOfHalt(violation, { errors, blocked: [], refusal: undefined });
}

/**
 * Whether the second halt shares a sign with the first, and few of its signs are new. A lock mostly belongs to one object,
 * and chance decides which of its methods waits for it. So another method of the same type is no new sign.
 */
export function isSameHalt(first: readonly string[], second: readonly string[]): boolean {
  const ownerOf = (sign: string): string => /^\S+\.\(\*?\w+\)(?=\.\S+$)/.exec(sign)?.[0] ?? sign;
  const known = second.filter((sign) => first.map(ownerOf).includes(ownerOf(sign)));
  return second.some((sign) => first.includes(sign)) && 2 * known.length >= second.length;
}

/** The writes that have succeeded, in the order of their answers. */
export function acknowledgedWritesOf(history: readonly HistoryEvent[]): CallEvent[] {
  const calls = new Map(history.flatMap((event) => (event.type === "call" ? [[event.id, event]] : [])));
  return history.flatMap((event) => {
    const wrote = event.type === "return" && event.outcome === "ok" && isOfWrite(event.answer);
    return (wrote && calls.get(event.id)) || [];
  });
}

const isOfWrite = (answer: OperationAnswer): boolean =>
  hasUncountedDelete(answer) || isStoreWrite(answer) || answerWrote(answer) === true;

/** A drill does not know the time of a line, so the line may be the newest. */
const timeOf = ({ atMs = Number.POSITIVE_INFINITY }: LoggedError): number => atMs;

/** A member that has taken a write after an error has not halted because of it. */
function errorsSinceWrites(history: readonly HistoryEvent[], { logged = [] }: Violation): LoggedError[] {
  const wroteMs = new Map(acknowledgedWritesOf(history).map(({ member, atMs }) => [member, atMs]));
  return logged.filter((error) => timeOf(error) > (wroteMs.get(error.member) ?? 0));
}

/**
 * Leaves out the errors that have ended with an outage, a fault of the network or an operation. A correct server logs
 * those too. Disk faults are not among these, because many servers give up after the first disk error. The errors of a
 * node that has just restarted stay, because they may concern the files of that node.
 */
function withoutReactions(errors: readonly LoggedError[], history: readonly HistoryEvent[]): LoggedError[] {
  const operations = history.filter((it) => it.type === "fault").filter(({ fault }) => fault === "operation");
  const periods = faultPeriodsOf(history).flatMap(({ name, fromMs, toMs, members }) => {
    if (!isFaultName(name) || !Number.isFinite(toMs)) return [];
    const { repair } = faultTable[name];
    return repair === "mendDisk" ? [] : { fromMs, toMs, restarted: repair === "restart" ? members : [] };
  });
  // The history records an operation at its end.
  const spans = periods.concat(
    operations.map(({ atMs }) => ({ fromMs: atMs - reactionMs, toMs: atMs, restarted: [] })),
  );
  const isReaction = (error: LoggedError): boolean =>
    spans.some(
      ({ fromMs, toMs, restarted }) =>
        !restarted.includes(error.member) && fromMs <= timeOf(error) && timeOf(error) <= toMs + reactionMs,
    );
  return errors.filter((error) => !isReaction(error));
}

/** An audit can fail although clients write after the healing. Their errors then say nothing about the halt. */
function hasRecovered(history: readonly HistoryEvent[], { rule }: Violation): boolean {
  const healed = history.findIndex((it) => it.type === "phase" && it.phase === "liveness");
  return rule !== "no-progress" && healed >= 0 && acknowledgedWritesOf(history.slice(healed)).length > 0;
}

/** The error of a store's call begins with the function, but the load decides which one fails most often. */
const failedFunction = new RegExp(`^(?:${workloadMethods.join("|")}): `);

/** The most frequent error of the calls after the healing. The first half is left out, because nodes still start then. */
function lastingErrorIn(history: readonly HistoryEvent[]): string | undefined {
  const positionOf = (phase: string): number => history.findIndex((it) => it.type === "phase" && it.phase === phase);
  const [healed, final] = [positionOf("liveness"), positionOf("final")];
  const errors = history
    .slice(Math.max(0, healed), final < 0 ? undefined : final)
    .flatMap((event) =>
      event.type === "return" && event.outcome !== "ok" ? [event.error.replace(failedFunction, "")] : [],
    );
  const counts = new Map<string, number>();
  for (const error of errors.slice(errors.length >> 1).map(identityOf)) counts.set(error, (counts.get(error) ?? 0) + 1);
  // A client with a short time limit never sees a slow refusal.
  const rankOf = ([error, count]: [string, number]): number => (isSilence(error) ? 0 : count);
  return [...counts].sort((a, b) => rankOf(b) - rankOf(a) || compareText(a[0], b[0]))[0]?.[0];
}
