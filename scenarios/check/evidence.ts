/*
 * Turns "holds" into "unknown" where a history tried to test a guarantee and got no answer. A check whose operations the
 * workload never calls still holds, with `judged` 0: the run did not set out to test it.
 *
 * A simulated run is one short sample of a campaign, and a fault may well refuse its only lease or watch. It therefore
 * needs only an answered call, and not even that if it ended early at a limit of the simulator. The same holds for the
 * leases and watches of a user's program, which may come just before the end of its run.
 */
import type { HistoryEvent } from "../history/history.ts";
import type { CompactHistory, Op } from "../history/operations.ts";
import { type CheckResult, noAnswerText, unknownResult } from "./verdict.ts";

/** Fewer calls of one kind may all have met a fault. */
const attemptsMin = 10;

export function requireEvidence(result: CheckResult, history: CompactHistory): CheckResult {
  const lack = result.verdict === "holds" ? lackOf(result, history) : undefined;
  return lack === undefined ? result : { ...result, ...unknownResult(result.name, result.judged, lack) };
}

/** True if the history has the phases of a run, but not the last one, in which clients read all keys. */
export function endsEarly(events: CompactHistory["events"]): boolean {
  const last = events.findLast((event) => event.type === "phase");
  return last !== undefined && last.phase !== "final";
}

function lackOf({ name, judged }: CheckResult, history: CompactHistory): string | undefined {
  const { ops, meta, watches, events } = history;
  const isSimulated = meta?.world === "sim";
  if (name === "linearizable") {
    return ops.some(isAnswered) || (isSimulated && endsEarly(events)) ? undefined : noAnswerText(ops.length);
  }
  if (isSimulated || (name !== "replicas" && events.some(isOfProgram))) return undefined;
  const unanswered = (what: string, isOfKind: (op: Op) => boolean): string | undefined => {
    const attempts = ops.some((op) => isOfKind(op) && isAnswered(op)) ? 0 : ops.filter(isOfKind).length;
    return attempts < attemptsMin ? undefined : `none of ${attempts} ${what} was answered`;
  };
  if (name === "leases") return unanswered("grants of a lease", (op) => op.step.kind === "grant");
  if (name === "serializable") return unanswered("serializable reads", (op) => op.role === "read");
  if (name === "durable") return unanswered("puts", (op) => op.step.kind === "put");
  if (name === "watch" && watches.length > 0 && watches.every(({ replies }) => replies.length === 0)) {
    return `none of ${watches.length} watches received a reply`;
  }
  // A store without revisions has no hashes either.
  const isCluster =
    history.revisioned && (meta?.members?.length ?? 0) > 1 && events.some((event) => event.type === "phase");
  return name === "replicas" && isCluster && judged < 2 ? "fewer than two members reported a hash" : undefined;
}

const isOfProgram = (event: HistoryEvent): boolean =>
  (event.type === "call" || event.type === "watchOpen") && event.caller !== undefined;

const isAnswered = ({ outcome }: Op): boolean => outcome === "ok";
