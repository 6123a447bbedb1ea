/*
 * The part of the check `durable` for lists.
 */
import { counted } from "../../../core/text.ts";
import { itemsText, quoteText } from "../texts.ts";
import type { FinalWrites } from "../workload.ts";
import { acknowledgedWithout, type ListHistory, listCallsOf } from "./calls.ts";

/** An item is lost if the last read of its list through each member lacks it. The final reads report a member that lags. */
export function finalItemsOf(history: ListHistory): FinalWrites {
  const { finalAt } = history;
  const lists = [...listCallsOf(history).values()].flatMap((list) => {
    const byMember = new Map(list.reads.filter(({ op }) => op.call > finalAt).map((read) => [read.op.member, read]));
    const [read] = byMember.values();
    if (read === undefined) return [];
    const shown = [...byMember.values()].flatMap(({ items }) => items);
    const lost = new Set(acknowledgedWithout(list, shown, finalAt));
    const received = lost.size === 0 ? "" : itemsText(read.items);
    const found = [...lost].map((write) => {
      const text = `${write.text()} to ${write.member} was acknowledged and is lost: the final ${read.op.text()} lacks it`;
      const expected = `a list with ${quoteText(write.request.op === "append" ? write.request.item : "")}`;
      const wrongAnswer = { call: read.op.id, expected, received };
      return { write, violation: { rule: "lost-item", text, calls: [write.id, read.op.id], wrongAnswer } };
    });
    return [{ found, kept: acknowledgedWithout(list, [], finalAt).filter((op) => !lost.has(op)) }];
  });
  const [found, kept] = [lists.flatMap((it) => it.found), lists.flatMap((it) => it.kept)];
  const judged = found.length + kept.length;
  return { found, kept, judged, text: counted(judged, "acknowledged item") };
}
