/*
 * Tells one halt from another. All halts break the same two rules, so their cause has the error that the clients get, and
 * what the nodes show.
 */
import type { Violation } from "../check/verdict.ts";
import type { HistoryEvent } from "../history/history.ts";
import { answerWrote, compareText } from "../history/operations.ts";
import { isOfNetwork } from "../log/end-reason.ts";
import { identityOf } from "../log/identity.ts";

export interface HaltEvidence {
  readonly circumstance: string;
  /** What the nodes show. The violations of one halt share it. */
  readonly signs: string | undefined;
  /** Every halt can show this. */
  readonly isVague: boolean;
}

/** The errors of a call to a server that hangs, or that is down. */
const isSilence = (message: string): boolean =>
  isOfNetwork({ message }) || /no answer|time limit|timeout|ECONN|fetch failed|socket hang up/i.test(message);

/** For a lack of progress, or a final read without an answer. The symptom of the second has its error already. */
export function haltEvidenceOf(history: readonly HistoryEvent[], violation: Violation): HaltEvidence {
  const { message } = violation;
  const signs = signsOf(history, violation);
  const error = message ?? lastingErrorIn(history);
  const isSilent = error === undefined || isSilence(error);
  const ofClients = message === undefined && !isSilent ? [`writes fail with: ${error}`] : [];
  const words = [...ofClients, ...(signs === undefined ? [] : [signs])].join("; ");
  return { circumstance: words && `(${words})`, signs, isVague: isSilent && signs === undefined };
}

function signsOf(history: readonly HistoryEvent[], { logged = [], blockedIn = [] }: Violation): string | undefined {
  const calls = new Map(history.flatMap((event) => (event.type === "call" ? [[event.id, event]] : [])));
  const wroteMs = new Map<string | undefined, number>();
  for (const event of history) {
    if (event.type !== "return" || event.outcome !== "ok") continue;
    const call = calls.get(event.id);
    if (call !== undefined && (event.answer.op === "append" || answerWrote(event.answer)))
      wroteMs.set(call.member, call.atMs);
  }
  // A member that has taken a write after an error has not halted because of it.
  const errors = logged.filter(({ member, atMs = Number.POSITIVE_INFINITY }) => atMs > (wroteMs.get(member) ?? 0));
  const words = [...new Set(errors.map(({ text }) => identityOf(text)))].sort(compareText);
  const parts = [
    ...(words.length === 0 ? [] : [`the log says: ${words.join("; ")}`]),
    ...(blockedIn.length === 0 ? [] : [`blocked in ${blockedIn.join(", ")}`]),
  ];
  return parts.length === 0 ? undefined : parts.join("; ");
}

/** The most frequent error of the calls after the healing. The first half is left out, because nodes still start then. */
function lastingErrorIn(history: readonly HistoryEvent[]): string | undefined {
  const positionOf = (phase: string): number => history.findIndex((it) => it.type === "phase" && it.phase === phase);
  const [healed, final] = [positionOf("liveness"), positionOf("final")];
  const errors = history
    .slice(Math.max(0, healed), final < 0 ? undefined : final)
    .flatMap((event) => (event.type === "return" && event.outcome !== "ok" ? [event.error] : []));
  const counts = new Map<string, number>();
  for (const error of errors.slice(errors.length >> 1).map(identityOf)) counts.set(error, (counts.get(error) ?? 0) + 1);
  // A client with a short time limit never sees a slow refusal.
  const rankOf = ([error, count]: [string, number]): number => (isSilence(error) ? 0 : count);
  return [...counts].sort((a, b) => rankOf(b) - rankOf(a) || compareText(a[0], b[0]))[0]?.[0];
}
