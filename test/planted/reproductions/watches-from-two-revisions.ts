/*
 * Two watches share one part of history. Each receives only the events from its own start revision on.
 */
import { expect } from "vitest";
import { streamIdOf } from "../../../core/ids.ts";
import { TestHub } from "../../kit/hub.ts";
import { TestMachine } from "../../kit/member-kit.ts";
import { putOf, watchFrom } from "../../kit/requests.ts";

export function reproduce(): void {
  const member = new TestMachine();
  for (const value of "123") member.answer(putOf("k", value));
  const seen = new Map<number, number[]>();
  const hub = new TestHub({
    source: member.machine.store,
    config: member.config,
    emit: (id, { events }) =>
      seen.set(id, [...(seen.get(id) ?? []), ...events.map(({ keyValue }) => keyValue.modRevision)]),
  });
  for (const revision of [2, 4]) {
    const stream = streamIdOf(revision);
    hub.open(stream);
    hub.request(stream, watchFrom("k", undefined, revision));
  }
  hub.tick(1_000);
  expect([...seen.values()]).toEqual([[2, 3, 4], [4]]);
}
