/*
 * Tells one halt from another. All halts break the same two rules, so their cause has the error that the clients get, and
 * what the nodes show.
 */

import type { Violation } from "../check/verdict.ts";
import type { CallEvent, HistoryEvent } from "../history/history.ts";
import { answerWrote, compareText } from "../history/operations.ts";
import { isOfNetwork } from "../log/end-reason.ts";
import { identityOf } from "../log/identity.ts";
import { isStoreWrite, workloadMethods } from "../workload/index.ts";

export interface HaltEvidence {
  readonly circumstance: string;
  /** What the nodes show. The violations of one halt share it. */
  readonly signs: string | undefined;
  /** Each error and each blocked function among them. */
  readonly haltSigns: readonly string[];
  /** Every halt can show this. */
  readonly isVague: boolean;
}

/** The errors of a call to a server that hangs, or that is down. */
const isSilence = (message: string): boolean =>
  isOfNetwork({ message }) || /no answer|time limit|timeout|ECONN|fetch failed|socket hang up/i.test(message);

/** For a lack of progress, or a final read without an answer. The symptom of the second has its error already. */
export function haltEvidenceOf(history: readonly HistoryEvent[], violation: Violation): HaltEvidence {
  const { message } = violation;
  const [errors, { blockedIn = [] }] = [loggedErrorsOf(history, violation), violation];
  const parts = [
    ...(errors.length === 0 ? [] : [`the log says: ${errors.join("; ")}`]),
    ...(blockedIn.length === 0 ? [] : [`blocked in ${blockedIn.join(", ")}`]),
  ];
  const signs = parts.length === 0 ? undefined : parts.join("; ");
  const error = message ?? lastingErrorIn(history);
  const isSilent = error === undefined || isSilence(error);
  const ofClients = message === undefined && !isSilent ? [`writes fail with: ${error}`] : [];
  const words = [...ofClients, ...(signs === undefined ? [] : [signs])].join("; ");
  const haltSigns = [...ofClients, ...errors, ...blockedIn];
  return { circumstance: words && `(${words})`, signs, haltSigns, isVague: isSilent && signs === undefined };
}

/** The writes that have succeeded, in the order of their answers. */
export function acknowledgedWritesOf(history: readonly HistoryEvent[]): CallEvent[] {
  const calls = new Map(history.flatMap((event) => (event.type === "call" ? [[event.id, event]] : [])));
  return history.flatMap((event) => {
    const wrote =
      event.type === "return" && event.outcome === "ok" && (isStoreWrite(event.answer) || answerWrote(event.answer));
    return (wrote && calls.get(event.id)) || [];
  });
}

function loggedErrorsOf(history: readonly HistoryEvent[], { logged = [] }: Violation): string[] {
  const wroteMs = new Map(acknowledgedWritesOf(history).map(({ member, atMs }) => [member, atMs]));
  // A member that has taken a write after an error has not halted because of it.
  const errors = logged.filter(({ member, atMs = Number.POSITIVE_INFINITY }) => atMs > (wroteMs.get(member) ?? 0));
  return [...new Set(errors.map(({ text }) => identityOf(text)))].sort(compareText);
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
