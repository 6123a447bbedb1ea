/*
 * Two watches whose ranges have the same end are far behind at the same revision. Each receives the events of its own
 * range.
 */
import { expect } from "vitest";
import { streamIdOf } from "../../../core/ids.ts";
import { TestHub } from "../../kit/hub.ts";
import { TestMachine } from "../../kit/member-kit.ts";
import { putOf, watchFrom } from "../../kit/requests.ts";

export function reproduce(): void {
  const member = new TestMachine({ watchRevisionsPerReplyMax: 4 });
  for (const key of "abcdefgh") member.answer(putOf(key));
  const seen: number[] = [];
  const hub = new TestHub({
    source: member.machine.store,
    config: member.config,
    emit: (_id, { events }) => seen.push(...events.map(({ keyValue }) => keyValue.modRevision)),
  });
  const stream = streamIdOf(1);
  hub.open(stream);
  for (const key of "ba") hub.request(stream, watchFrom(key, "c", 2));
  hub.tick(1_000);
  expect(seen.sort((a, b) => a - b)).toEqual([2, 3, 3]);
}
