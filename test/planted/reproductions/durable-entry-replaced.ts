/*
 * An entry that replaces a durable one is not durable until its own write is complete.
 */
import { expect } from "vitest";
import { emptyBytes } from "../../../core/bytes/bytes.ts";
import { indexOf, termOf } from "../../../core/ids.ts";
import { RaftLog } from "../../../core/raft/log.ts";

export function reproduce(): void {
  const index = indexOf(1);
  const none = indexOf(0);
  const entryOf = (term: number) => ({ index, term: termOf(term), kind: "empty", data: emptyBytes }) as const;
  const log = new RaftLog({
    baseIndex: none,
    baseTerm: termOf(0),
    entries: [entryOf(1)],
    commitIndex: none,
    appliedIndex: none,
  });
  log.merge([entryOf(2)]);
  log.takeUnwritten(termOf(2));
  expect(log.stableIndex).toBe(0);
  log.persisted(index, termOf(2));
  expect(log.stableIndex).toBe(1);
}
