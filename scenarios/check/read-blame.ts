/*
 * Decides which read a report blames for a contradiction on one key. A read is blamed alone only if it contradicts the
 * writes and comparisons, whatever the other reads show. For example, puts of A and B overlap, n3 then returns A, and n2
 * returns B. Either read can be wrong, unless a failed comparison with A shows that B is the newer value.
 */
import { opText } from "../history/operation-text.ts";
import { mayWrite, type Op } from "../history/operations.ts";
import { foundText } from "../workloads/texts.ts";
import type { Decision } from "./order/linearizable.ts";
import type { Proof, ReplacedRead } from "./replaced-reads.ts";
import type { Violation } from "./verdict.ts";

/** Decides the calls on the key of the contradiction. Of its reads, only the chosen ones take part. */
export type DecideKey = (isChosen: (read: Op) => boolean) => Decision;

/** The calls of the violation end with the blamed read, or with the last of the reads that disagree. */
export function violationOfReplacedRead(found: ReplacedRead, decide: DecideKey): Violation {
  const violation = blamingReads(found, decide);
  const { read, writer } = found;
  if (writer === undefined || writer.outcome === "ok" || !violation.suspects?.includes(read.id)) return violation;
  const twice = `it is also possible that call ${writer.id}, whose outcome is unknown, took effect twice`;
  return { ...violation, text: `${violation.text}; ${twice}` };
}

function blamingReads(found: ReplacedRead, decide: DecideKey): Violation {
  const { read, witness, replacing, overwrite } = found;
  if (overwrite !== undefined) return ofOverwrittenValue(found, overwrite);
  const calls = [witness ?? [], replacing.op, read].flat();
  // If the writes contradict each other, then each read seems to contradict them.
  const candidates = decide(() => false).verdict === "holds" ? calls.filter(isRead) : [];
  for (const suspect of candidates.toReversed()) {
    const [proof] = decide((it) => it === suspect).violations;
    if (proof === undefined) continue;
    const violation = violationOf(`${resultText(suspect)}, but ${proof.text}`, [...proof.calls, suspect.id], [suspect]);
    return proof.wrongAnswer?.call === suspect.id ? { ...violation, wrongAnswer: proof.wrongAnswer } : violation;
  }
  return ofDisagreement(found, calls, decide);
}

function ofOverwrittenValue({ read, value, writer, newest }: ReplacedRead, overwrite: Proof): Violation {
  const written =
    writer === undefined
      ? ""
      : `, which call ${writer.id} wrote${timeText(writer.outcome === "ok" ? writer.retMs : writer.callMs, read)}`;
  const change = overwrite.value === undefined ? "deleted the key" : value === undefined ? "created it" : "replaced it";
  const proof = `${opText(overwrite.op)} had ${change}, and was acknowledged${timeText(overwrite.op.retMs, read)}`;
  return {
    ...violationOf(`${resultText(read)}${written}; ${proof}`, idsOf([writer, overwrite.op, newest.op, read]), [read]),
    wrongAnswer: {
      call: read.id,
      expected: `${foundText(newest.value)}, or a newer value`,
      received: foundText(value),
    },
  };
}

function ofDisagreement(
  { read, value, writer, newest }: ReplacedRead,
  calls: readonly Op[],
  decide: DecideKey,
): Violation {
  const reads = calls.filter(isRead);
  const [odd, other] = reads.filter((suspect) => decide((it) => it !== suspect).verdict === "holds");
  const isOddKnown = odd !== undefined && other === undefined;
  const remark = isOddKnown
    ? `without call ${odd.id}, the calls on this key fit one order`
    : "the history does not show which read is wrong";
  const text = `${calls.map(resultText).join(", then ")}; no order explains all of these; ${remark}`;
  const violation = violationOf(text, idsOf([writer, ...calls, newest.op, read]), reads);
  if (isOddKnown && odd !== read) return violation;
  const expected = `${foundText(newest.value)}, or a newer value, if the earlier reads are right`;
  return {
    ...violation,
    wrongAnswer: { call: read.id, expected, received: `${foundText(value)}, in call ${read.id}` },
  };
}

/** A call that occurs twice keeps its last position, because a cause names the faults between the last two calls. */
const violationOf = (text: string, calls: readonly number[], suspects: readonly Op[]): Violation => ({
  rule: "stale-read",
  text,
  calls: calls.filter((id, position) => calls.lastIndexOf(id) === position),
  watches: [],
  suspects: idsOf(suspects),
});

const isRead = ({ step }: Op): boolean => !mayWrite(step);
const idsOf = (ops: readonly (Op | undefined)[]): number[] => ops.flatMap((op) => op?.id ?? []);

/** It names no node, because only a recorded run knows which one has answered. */
function resultText(op: Op): string {
  const when = timeText(op.retMs, op);
  if (op.answer?.op !== "range") return `${opText(op)} was acknowledged${when}`;
  const [found] = op.answer.kvs;
  return `${opText(op)} returned ${foundText(found?.value)}${when}`;
}

/** Some formats record no times. */
const timeText = (ms: number, answered: Op): string =>
  answered.retMs > 0 ? ` at ${(Math.floor(ms) / 1_000).toFixed(3)} s` : "";
