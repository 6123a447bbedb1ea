/*
 * Which appends without entries wait for the next append, and for how long.
 */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { CommitNotices } from "../../../chaos/member/peers/commit-notices.ts";
import { type Entry, emptyBytes, indexOf, memberIdOf, type PeerMessage, termOf } from "../../../core/index.ts";

const [leader, n2, n3] = [memberIdOf(1n), memberIdOf(2n), memberIdOf(3n)];
const term = termOf(1);
const entry: Entry = { index: indexOf(1), term, kind: "command", data: emptyBytes };

function appendOf(to: typeof n2, entries: readonly Entry[]): PeerMessage {
  const index = indexOf(0);
  const place = { prevIndex: index, prevTerm: term, commitIndex: index };
  return { type: "append", from: leader, to, term, entries, toIncarnation: 1, ...place };
}
const [append, notice] = [appendOf(n2, [entry]), appendOf(n2, [])];

let sent: PeerMessage[] = [];
let notices: CommitNotices;

/** Returns what left while these messages were sent. */
function send(...messages: PeerMessage[]): PeerMessage[] {
  for (const message of messages) notices.send(message);
  return sent.splice(0);
}

beforeEach(() => {
  vi.useFakeTimers();
  sent = [];
  notices = new CommitNotices((message) => sent.push(message), Date.now);
});
afterEach(() => vi.useRealTimers());

test("notices leave at once while there are pauses between the writes", () => {
  for (let write = 0; write < 3; write++) {
    expect(send(append, notice)).toEqual([append, notice]);
    vi.advanceTimersByTime(2);
  }
});

test("when writes follow each other closely, the next append replaces the notice, and the last one leaves after 1 ms", () => {
  send(append, notice);
  expect(send(append, notice, append, notice)).toEqual([append, append]);
  vi.advanceTimersByTime(1);
  expect(send()).toEqual([notice]);
  vi.advanceTimersByTime(100);
  expect(send(append, notice)).toEqual([append, notice]);
});

test("a second notice replaces a waiting one and leaves, so that a series of notices cannot wait for ever", () => {
  send(append, notice, append);
  expect(send(notice, notice)).toEqual([notice]);
  vi.advanceTimersByTime(100);
  expect(send()).toEqual([]);
});

test("another message to the follower leaves behind the notice; a message to another member does not release it", () => {
  send(append, notice, append, notice);
  const other = (to: typeof n2): PeerMessage => ({ type: "memberRemoved", from: leader, to });
  expect(send(other(n3), appendOf(n3, [entry]))).toEqual([other(n3), appendOf(n3, [entry])]);
  expect(send(other(n2))).toEqual([notice, other(n2)]);
});

test.each(["propose", "proposeConfiguration", "readIndex"])(
  "a follower that sent %s gets its notices at once",
  (type) => {
    send(append, notice, append, notice);
    notices.noteReceived({ type, from: n2, to: leader } as PeerMessage);
    expect(send()).toEqual([notice]);
    expect(send(append, notice)).toEqual([append, notice]);
    vi.advanceTimersByTime(1_000);
    expect(send(append, notice, append, notice)).toEqual([append, notice, append]);
  },
);
