/*
 * The promise "monotonic-reads" of a store file: a connection that has read a value of a key never reads an older one.
 * A client connects again after each error, and may then reach a node that lags.
 * Source: Terry et al., "Session Guarantees for Weakly Consistent Replicated Data", section 3.2.
 */
import { opText } from "../../history/operation-text.ts";
import type { CompactHistory, Op } from "../../history/operations.ts";
import type { RegisterWrites } from "../../workloads/registers/writes.ts";
import { foundText } from "../../workloads/texts.ts";
import type { Violation } from "../verdict.ts";

interface Read {
  readonly op: Op;
  /** Undefined: the key was absent. */
  readonly value: string | undefined;
}

/** Judges the reads that are marked as monotonic. */
export function readsGoingBack({ ops }: CompactHistory, writes: RegisterWrites): Violation[] {
  /** By client, and then by node and key: the first read of each value. */
  const connections = new Map<number, Map<string, Read[]>>();
  return ops.flatMap((op) => {
    const { source } = op.step;
    if (op.outcome !== "ok") connections.delete(op.client);
    if (source.op !== "range" || source.monotonic !== true || op.answer?.op !== "range") return [];
    const [place, value] = [`${op.member} ${source.key}`, op.answer.kvs[0]?.value];
    const byPlace = connections.get(op.client) ?? new Map<string, Read[]>();
    const earlier = byPlace.get(place) ?? [];
    connections.set(op.client, byPlace.set(place, earlier));
    const last = earlier.at(-1);
    if (last !== undefined && last.value === value) return [];
    // No value is written twice, so a value that returns is older than the one between. A key can be deleted twice.
    const newer =
      value !== undefined && earlier.some((read) => read.value === value)
        ? last
        : earlier.findLast((read) => writes.precedes(source.key, value, read.value, op.ret));
    if (newer === undefined) {
      earlier.push({ op, value });
      return [];
    }
    const text = `${opText(op)} returns an older value than ${opText(newer.op)} before it, on the same connection`;
    const written = [value, newer.value].flatMap((each) => (each && writes.writerOf(source.key, each)?.id) || []);
    const wrongAnswer = {
      call: op.id,
      expected: `${foundText(newer.value)}, or a newer value`,
      received: foundText(value),
    };
    return [{ rule: "read-goes-back", text, calls: [...written, newer.op.id, op.id], watches: [], wrongAnswer }];
  });
}
