/*
 * The promise "causal-convergence" for keys. After the faults, all nodes give the same answer for a key, and no
 * acknowledged write had seen the source of that answer. So either of two concurrent writes may win.
 * Source: Perrin et al., "Causal Consistency: Beyond Memory", applied to the final state of each key.
 */
import { counted } from "../../../core/text.ts";
import { quoteValue } from "../texts.ts";
import type { Anomaly, Call, FinalRead, FinalWrites } from "../workload.ts";
import type { RegisterAnswer, RegisterRequest } from "./calls.ts";
import type { CausalOrder, Link, Loss } from "./causal-order.ts";
import { type LastRead, lastReadsOf, type RegisterHistory } from "./writes.ts";

/** Returns the `awaited` of a final read. The nodes are read again until they agree on an answer that loses no write. */
export function convergenceOf(
  order: CausalOrder,
  key: string,
): NonNullable<FinalRead<RegisterRequest, RegisterAnswer>["awaited"]> {
  /** The first answer of the current round. */
  let first: { readonly value: string | undefined } | undefined;
  return (answer) => {
    const value = answer.op === "range" ? answer.kvs[0]?.value : undefined;
    const fits = first === undefined ? order.lossBy(key, value) === undefined : first.value === value;
    first = fits ? { value } : undefined;
    return fits ? undefined : "agreement";
  };
}

/** A write is lost if the last read through each member rules it out. If only some do, the replicas differ. */
export function mergedValuesOf(history: RegisterHistory, order: CausalOrder): FinalWrites {
  const found: FinalWrites["found"][number][] = [];
  const wrong: Anomaly[] = [];
  const kept: Call[] = [];
  let judged = 0;
  for (const [key, reads] of lastReadsOf(history)) {
    if (order.writes.acknowledged(key).length > 0) judged++;
    const [read] = reads;
    if (read === undefined) continue;
    const other = reads.find(({ value }) => value !== read.value);
    const winner = read.value === undefined ? undefined : order.writes.writerOf(key, read.value);
    const loss = order.lossBy(key, read.value);
    if (loss !== undefined && reads.every(({ value }) => value === read.value || order.lossBy(key, value)))
      found.push({ write: loss.write, violation: lostWriteOf(loss, read) });
    else if (other !== undefined) wrong.push(differenceOf(order, key, [read, other]));
    else if (winner?.outcome === "ok") kept.push(winner);
  }
  const text = `the merged writes of ${counted(judged, "key")}`;
  return { found, kept, wrong, judged, text };
}

const answerText = ({ value }: LastRead): string => (value === undefined ? "no such key" : quoteValue(value));

function lostWriteOf({ write, proof }: Loss, read: LastRead): Anomaly {
  const harm = write.request.op === "deleteRange" ? ", but the deleted key has returned" : " and is lost";
  const reason =
    proof.length === 0
      ? "although no call has deleted it"
      : read.value === undefined
        ? `although ${write.member} had already seen the delete`
        : `which ${write.member} had already seen`;
  const text = `${write.text()} to ${write.member} was acknowledged${harm}: the final ${read.op.text()} shows ${answerText(read)}, ${reason}`;
  const steps = proof.flatMap(({ seen, sighting }) => [seen.id, sighting.id]);
  return {
    rule: "lost-write",
    text,
    calls: [write.id, ...new Set(steps), read.op.id],
    ...(proof.length > 0 && { argument: proof.map(linkText) }),
  };
}

function linkText({ seen, sighting, write }: Link): string {
  const answer =
    sighting === seen ? `acknowledged ${seen.text()}` : `answered ${sighting.text()} with the value of ${seen.text()}`;
  return `${write.member} ${answer}. It then took ${write.text()}, without a restart in between.`;
}

function differenceOf({ writes }: CausalOrder, key: string, [one, other]: readonly [LastRead, LastRead]): Anomaly {
  const sources = [one, other].flatMap(({ value }) => writes.writerOf(key, value) ?? []);
  return {
    rule: "replicas-differ",
    text: `at the end of the time limit after healing, ${one.op.text()} shows ${answerText(one)} at ${one.op.member}, but ${other.op.member} shows ${answerText(other)}`,
    calls: [...sources, one.op, other.op].sort((a, b) => a.call - b.call).map(({ id }) => id),
  };
}
