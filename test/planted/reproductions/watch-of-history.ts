/*
 * A watch never misses events unnoticed: progress is reported after the events of its history, and a compaction of that
 * history cancels it. No progress is reported before its start revision.
 */
import { expect } from "vitest";
import { streamIdOf } from "../../../core/ids.ts";
import { TestHub } from "../../kit/hub.ts";
import { TestMachine } from "../../kit/member-kit.ts";
import { putOf, watchFrom } from "../../kit/requests.ts";

export function reproduce(): void {
  const member = new TestMachine();
  for (const value of "123") member.answer(putOf("k", value));
  member.answer({ type: "compact", revision: 3, physical: false });
  const repliesFrom = (revision: number): readonly unknown[] => {
    const replies: unknown[] = [];
    const hub = new TestHub({
      source: member.machine.store,
      config: member.config,
      emit: (_, reply) => replies.push(reply),
    });
    const stream = streamIdOf(1);
    hub.open(stream);
    hub.request(stream, watchFrom("k", undefined, revision));
    hub.request(stream, { type: "watchProgress" });
    hub.tick(1_000);
    return replies;
  };
  expect(repliesFrom(4)).toMatchObject([{ created: true }, { events: [{ type: "put" }] }, { watchId: -1n }]);
  expect(repliesFrom(2)).toMatchObject([{ created: true }, { canceled: true, compactRevision: 3 }]);
  expect(repliesFrom(5)).toMatchObject([{ created: true }, { watchId: -1n }]);
  expect(repliesFrom(6)).toMatchObject([{ created: true }]);
}
