/*
 * A progress request that arrives while a watch is catching up is answered once the watch has caught up.
 */
import { expect } from "vitest";
import { defaultMemberConfig } from "../../../core/config.ts";
import { streamIdOf } from "../../../core/ids.ts";
import { TestHub } from "../../kit/hub.ts";
import { TestMachine } from "../../kit/member-kit.ts";
import { putOf, watchFrom } from "../../kit/requests.ts";

export function reproduce(): void {
  const member = new TestMachine();
  for (const value of ["1", "2", "3"]) member.answer(putOf("k", value));
  const seen: string[] = [];
  const hub = new TestHub({
    source: member.machine.store,
    config: { ...defaultMemberConfig, watchProgressMs: 1_000_000 },
    emit: (_, reply) => seen.push(reply.created ? "created" : reply.events.length > 0 ? "events" : "progress"),
  });
  const stream = streamIdOf(1);
  hub.open(stream);
  hub.request(stream, watchFrom("k", undefined, 2));
  hub.request(stream, { type: "watchProgress" });
  expect(seen).toEqual(["created"]);
  for (let nowMs = 1_000; nowMs < 3_000; nowMs += 100) hub.tick(nowMs);
  expect(seen).toEqual(["created", "events", "progress"]);
}
