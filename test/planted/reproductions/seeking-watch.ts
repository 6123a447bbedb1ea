/*
 * A watch that finds no event in one part of history reads the next part at once. It sends nothing in this case, so no
 * acknowledgement of a client would wake it.
 * Source: etcd v3 API, Watch.
 */
import { expect } from "vitest";
import { create, stageOf, stream } from "../../core/watch/hub-kit.ts";

export function reproduce(): void {
  const { hub, write, tick, taken } = stageOf({ watchRevisionsPerReplyMax: 2 });
  for (let number = 0; number < 100; number++) write(["a", "1"], ["b", "1"], ["c", "1"], ["d", "1"]);
  write(["a", undefined]);
  hub.request(stream, create("", "\0", { startRevision: 1, noPut: true }));
  tick();
  expect(taken()).toEqual(["#0 @102 created", "#0 @102 a deleted@102"]);
}
