/*
 * A put that creates its key has no previous value, also if its transaction has deleted the key before.
 */
import { expect } from "vitest";
import { streamIdOf } from "../../../core/ids.ts";
import { TestHub } from "../../kit/hub.ts";
import { TestMachine } from "../../kit/member-kit.ts";
import { deleteOf, putOf, txnOf, watchFrom } from "../../kit/requests.ts";

export function reproduce(): void {
  const member = new TestMachine();
  member.answer(putOf("k", "old"));
  // A delete without an upper end may overlap a put.
  member.answer(txnOf({ success: [deleteOf("k", "\0"), putOf("k", "new")] }));
  const seen: [string, number | undefined][] = [];
  const hub = new TestHub({
    source: member.machine.store,
    config: member.config,
    emit: (_, { events }) => {
      for (const { type, prevKv } of events) seen.push([type, prevKv?.modRevision]);
    },
  });
  hub.open(streamIdOf(1));
  hub.request(streamIdOf(1), { ...watchFrom("k", undefined, 3), prevKv: true });
  hub.tick(1_000);
  expect(seen).toEqual([
    ["delete", 2],
    ["put", undefined],
  ]);
}
