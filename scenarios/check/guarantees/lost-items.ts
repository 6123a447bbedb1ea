/*
 * The part of the check `durable` for lists.
 */
import { acknowledgedWithout, listCallsOf } from "../../history/list-calls.ts";
import { opText } from "../../history/operation-text.ts";
import { type CompactHistory, finalPositionOf } from "../../history/operations.ts";
import type { FinalWrites, LostWrite } from "./lost-writes.ts";

/** An item is lost if the last read of its list through each member lacks it. The final reads report a member that lags. */
export function finalItemsOf(history: CompactHistory): FinalWrites {
  const finalAt = finalPositionOf(history);
  const lists = [...listCallsOf(history).values()].flatMap((list): FinalWrites[] => {
    const byMember = new Map(list.reads.filter(({ op }) => op.call > finalAt).map((read) => [read.op.member, read]));
    const [read] = byMember.values();
    if (read === undefined) return [];
    const shown = [...byMember.values()].flatMap(({ items }) => items);
    const lost = new Set(acknowledgedWithout(list, shown, finalAt));
    const found = [...lost].map((write): LostWrite => {
      const text = `${opText(write)} was acknowledged by ${write.member} and is lost: the final ${opText(read.op)} lacks it`;
      return { write, violation: { rule: "lost-item", text, calls: [write.id, read.op.id], watches: [] } };
    });
    return [{ found, kept: acknowledgedWithout(list, [], finalAt).filter((op) => !lost.has(op)) }];
  });
  return { found: lists.flatMap(({ found }) => found), kept: lists.flatMap(({ kept }) => kept) };
}
