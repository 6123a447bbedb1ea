/*
 * Each event from history has the previous value that its own change replaced.
 */
import { expect } from "vitest";
import { streamIdOf } from "../../../core/ids.ts";
import { TestHub } from "../../kit/hub.ts";
import { TestMachine } from "../../kit/member-kit.ts";
import { putOf, watchFrom } from "../../kit/requests.ts";

export function reproduce(): void {
  const member = new TestMachine();
  for (const value of "123") member.answer(putOf("k", value));
  const previous: (number | undefined)[] = [];
  const hub = new TestHub({
    source: member.machine.store,
    config: member.config,
    emit: (_, { events }) => previous.push(...events.map(({ prevKv }) => prevKv?.modRevision)),
  });
  const stream = streamIdOf(1);
  hub.open(stream);
  hub.request(stream, { ...watchFrom("k", undefined, 2), prevKv: true });
  hub.tick(1_000);
  expect(previous).toEqual([undefined, 2, 3]);
}
