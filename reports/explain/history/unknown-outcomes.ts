/*
 * Finds the writes that took effect although their client got an error or no answer.
 */

import type { HistoryEvent, HistoryKeyValue, OperationAnswer } from "../../../scenarios/history/history.ts";
import { operationsIn } from "../../../scenarios/verdict/signature/circumstances.ts";
import type { OperationPair } from "./pairs.ts";

/**
 * Returns a remark by the id of each such call. A write has taken effect if a client has seen its value, and no other call
 * has written the same.
 */
export function effectsOfUnknownCalls(
  history: readonly HistoryEvent[],
  pairs: readonly OperationPair[],
): Map<number, string> {
  const writes = pairs.flatMap(({ call, returned }) =>
    returned?.outcome === "failed"
      ? []
      : operationsIn(call.operation).flatMap((it) => {
          const written = it.op === "put" ? [it.key, it.value] : it.op === "append" ? [it.item] : undefined;
          return written ? { id: call.id, written: written.join("\0"), isUnknown: returned?.outcome !== "ok" } : [];
        }),
  );
  const doubtful = new Map(
    [...Map.groupBy(writes, ({ written }) => written)].flatMap(([written, [write, other]]) =>
      write.isUnknown && other === undefined ? [[written, write.id] as const] : [],
    ),
  );
  const effects = new Map<number, string>();
  const note = (written: string, text: string): void => {
    const id = doubtful.get(written);
    if (id !== undefined && !effects.has(id)) effects.set(id, text);
  };
  const noteValues = (kvs: readonly HistoryKeyValue[], reader: string): void => {
    for (const { key, value, modRevision } of kvs) {
      note(
        `${key}\0${value}`,
        modRevision > 0 ? effectText(modRevision) : `but it took effect: ${reader} saw its value`,
      );
    }
  };
  const noteAnswer = (answer: OperationAnswer, reader: string): void => {
    if (answer.op === "range") noteValues(answer.kvs, reader);
    if (answer.op === "txn") for (const inner of answer.responses) noteAnswer(inner, reader);
    if (answer.op === "readAll")
      for (const item of answer.items) note(item, `but it took effect: ${reader} saw its item`);
  };
  for (const event of doubtful.size === 0 ? [] : history) {
    if (event.type === "return" && event.outcome === "ok") noteAnswer(event.answer, `call ${event.id}`);
    if (event.type === "watchReply")
      noteValues(
        event.events.map(({ kv }) => kv),
        `watch ${event.watch}`,
      );
  }
  return effects;
}

export const effectText = (revision: number): string => `but it took effect at revision ${revision}`;
