/*
 * When a sync of the log may block the event loop.
 */
import { expect, test } from "vitest";
import { SyncPolicy } from "../../../chaos/member/disk/sync-policy.ts";
import type { Input } from "../../../core/index.ts";

const request = { type: "clientRequest" } as Input;
const fromPeer = (message: object): Input => ({ type: "peerMessage", message }) as Input;
const appendOf = (entries: number): Input => fromPeer({ type: "append", entries: new Array(entries) });

function policyAfter(syncsMs: readonly number[], isCommitDue = true): SyncPolicy {
  const policy = new SyncPolicy(() => isCommitDue);
  for (const ms of syncsMs) policy.noteSync(ms);
  return policy;
}
const fast = new Array<number>(20).fill(0.3);

test.each<[string, Input[], string]>([
  ["one request", [request, fromPeer({ type: "appendAccepted" })], "block"],
  ["a forwarded request and its entry", [request, appendOf(0), appendOf(1)], "block"],
  ["two requests", [request, request], "thread"],
  ["a request and a keep-alive", [request, { type: "streamRequest" } as Input], "thread"],
  ["a request and a read of a follower", [request, fromPeer({ type: "readIndex" })], "thread"],
  ["two forwarded requests", [fromPeer({ type: "propose", commands: new Array(2) })], "thread"],
  ["an append of two entries", [appendOf(2)], "thread"],
])("the sync after %s", (_name, inputs, expected) => {
  const policy = policyAfter(fast);
  policy.noteInputs(inputs);
  expect(policy.choose(300)).toBe(expected);
  policy.noteInputs([request]);
  expect(policy.choose(300)).toBe("block");
});

test("a disk blocks the loop only while it proves to be fast", () => {
  expect(policyAfter([]).choose(300)).toBe("thread");
  expect(policyAfter(new Array(20).fill(3)).choose(300)).toBe("thread");
  expect(policyAfter([...fast, 17]).choose(300)).toBe("thread");
  expect(policyAfter([...fast, 17, ...fast]).choose(300)).toBe("block");
});

test("a large write, and a write that no commit of the backend follows, are synced on a thread", () => {
  expect(policyAfter(fast).choose(100_000)).toBe("thread");
  expect(policyAfter(fast, false).choose(300)).toBe("thread");
});
