import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { WatchReply } from "../../../core/index.ts";
import { watchIdOf } from "../../../core/index.ts";
import type { PlannedWatch } from "../../../scenarios/plan/plan.ts";
import { Recorder } from "../../../scenarios/run/session/recorder.ts";
import { type WatchInput, type WatchOutput, WatchSession } from "../../../scenarios/run/session/watch.ts";
import { forAll } from "../../kit/for-all.ts";
import { eventsOf, plannedWatch, replyOf } from "../../kit/watch-replies.ts";

class Conversation {
  readonly recorder = new Recorder({ plan: { clients: [], watches: [plannedWatch] } });
  readonly session: WatchSession;
  outputs: readonly WatchOutput[] = [];

  constructor(options: Partial<PlannedWatch> = {}) {
    const members = ["n1", "n2", "n3"];
    this.session = new WatchSession({ watch: { ...plannedWatch, ...options }, members, recorder: this.recorder });
  }

  feed(input: WatchInput): readonly WatchOutput[] {
    this.outputs = this.session.step(input);
    return this.outputs.filter((output) => output.type !== "wakeAt");
  }

  wake(nowMs: number): readonly WatchOutput[] {
    return this.feed({ type: "wake", nowMs });
  }

  reply(nowMs: number, reply: WatchReply, watch = 1): readonly WatchOutput[] {
    return this.feed({ type: "reply", nowMs, watch, reply });
  }

  get wakeAt(): number | undefined {
    return this.outputs.flatMap((output) => (output.type === "wakeAt" ? [output.atMs] : []))[0];
  }

  /** Start revisions of all opened streams; undefined: from now. */
  starts(): (number | undefined)[] {
    return this.recorder.history.flatMap((event) => (event.type === "watchOpen" ? [event.startRevision] : []));
  }

  revisionsSeen(): number[] {
    return this.recorder.history.flatMap((event) =>
      event.type === "watchReply" ? event.events.map(({ kv }) => kv.modRevision) : [],
    );
  }
}

test("a watcher reads the replies of its neighbours on the stream, and records only its own", () => {
  const talk = new Conversation({ neighbours: 3 });
  const requests = talk.wake(0).flatMap((output) => (output.type === "request" ? [output.request] : []));
  expect(requests.map(({ type }) => type)).toEqual(["watchCreate", "watchCreate", "watchCreate", "watchCancel"]);
  talk.reply(1, replyOf(1, { created: true }));
  for (const request of requests) {
    if (request.type === "watchProgress") continue;
    const reply = { ...eventsOf(9), watchId: request.watchId, canceled: request.type === "watchCancel" };
    expect(talk.reply(2, reply)).toEqual([{ type: "drained", watch: 1, member: 0, replies: 1 }]);
  }
  talk.reply(3, eventsOf(2));
  expect(talk.revisionsSeen()).toEqual([2]);
});

describe("cancelling", () => {
  test("a watcher that drops its stream sends no cancellation, and watches again", () => {
    const talk = new Conversation({ cancelAfterMs: 300, dropsStream: true });
    talk.wake(0);
    expect(talk.wake(300)).toEqual([{ type: "close", watch: 1, member: 0 }]);
    expect(talk.wake(400)).toMatchObject([{ type: "open", watch: 2 }]);
  });

  test("a watch that starts now names no revision, also after it has received events", () => {
    const talk = new Conversation({ cancelAfterMs: 300, startsNow: true, startRevision: 1 });
    talk.wake(0);
    talk.reply(5, replyOf(1, { created: true }));
    talk.reply(6, eventsOf(2, 3));
    talk.wake(300);
    talk.reply(305, replyOf(3, { canceled: true }));
    talk.wake(talk.wakeAt ?? 0);
    expect(talk.starts()).toEqual([undefined, undefined]);
  });

  test("a watch is cancelled at its time, and starts again after its member has confirmed it", () => {
    const talk = new Conversation({ cancelAfterMs: 300 });
    talk.wake(0);
    talk.reply(5, replyOf(9, { created: true }));
    talk.reply(6, eventsOf(2, 3));
    expect(talk.wake(299)).toEqual([]);
    expect(talk.wake(300)).toEqual([
      { type: "request", watch: 1, member: 0, request: { type: "watchCancel", watchId: watchIdOf(0n) } },
    ]);
    // Replies in flight are read as before.
    talk.reply(310, eventsOf(4));
    expect(talk.wake(900)).toEqual([]);
    talk.reply(901, replyOf(4, { canceled: true }));
    expect(talk.wake(1_100)).toMatchObject([{ type: "open", watch: 2, request: { startRevision: 5 } }]);
    expect(talk.revisionsSeen()).toEqual([2, 3, 4]);
  });

  test("no watch is cancelled after the faults are over", () => {
    const talk = new Conversation({ cancelAfterMs: 300 });
    talk.wake(0);
    talk.feed({ type: "hurry", nowMs: 100 });
    expect(talk.wake(300)).toEqual([]);
    talk.feed({ type: "ended", nowMs: 400, watch: 1, reason: "connection lost" });
    talk.wake(600);
    expect(talk.wake(2_000)).toEqual([]);
  });
});

describe("opening and resuming", () => {
  test("a watch opens at its time and member, and is recorded before it is sent", () => {
    const talk = new Conversation({ atMs: 40, home: 2 });
    expect(talk.wake(0)).toEqual([]);
    expect(talk.wakeAt).toBe(40);
    expect(talk.wake(40)).toMatchObject([
      { type: "open", watch: 1, member: 2, request: { type: "watchCreate", startRevision: 1, fragment: false } },
    ]);
    expect(talk.recorder.history).toEqual([
      {
        type: "watchOpen",
        watch: 1,
        client: 6,
        atMs: 40,
        member: "n3",
        key: "\0",
        rangeEnd: "\0",
        startRevision: 1,
        prevKv: false,
        noPut: false,
        noDelete: false,
        progressNotify: false,
      },
    ]);
  });

  test("after the end of its stream a watch resumes after the last event, on the next member, with a new number", () => {
    const talk = new Conversation();
    talk.wake(0);
    talk.reply(5, replyOf(9, { created: true }));
    talk.reply(6, eventsOf(2, 3, 4));
    expect(talk.feed({ type: "ended", nowMs: 10, watch: 1, reason: "connection lost" })).toEqual([]);
    const wakeAt = talk.wakeAt ?? 0;
    expect(wakeAt).toBeGreaterThan(10);
    expect(talk.wake(wakeAt)).toMatchObject([{ type: "open", watch: 2, member: 1, request: { startRevision: 5 } }]);
    expect(talk.recorder.history.slice(-2)).toMatchObject([
      { type: "watchEnd", watch: 1, reason: "connection lost" },
      { type: "watchOpen", watch: 2, member: "n2", startRevision: 5, resumes: 1 },
    ]);
  });

  test("a header that is ahead of the events proves nothing: a watch with a start revision resumes from there until it saw an event", () => {
    const talk = new Conversation({ startRevision: 3 });
    talk.wake(0);
    talk.reply(5, replyOf(90, { created: true }));
    talk.feed({ type: "ended", nowMs: 10, watch: 1, reason: "x" });
    talk.wake(500);
    expect(talk.starts()).toEqual([3, 3]);
  });

  test("a watch from now resumes after the revision at which it was created; if it was not created, from now", () => {
    const { startRevision: _, ...fromNow } = plannedWatch;
    for (const created of [false, true]) {
      const recorder = new Recorder({ plan: { clients: [], watches: [] } });
      const session = new WatchSession({ watch: fromNow, members: ["n1"], recorder });
      session.step({ type: "wake", nowMs: 0 });
      if (created) session.step({ type: "reply", nowMs: 1, watch: 1, reply: replyOf(7, { created: true }) });
      session.step({ type: "ended", nowMs: 2, watch: 1, reason: "x" });
      const [open] = session.step({ type: "wake", nowMs: 500 });
      expect(open).toMatchObject({ type: "open", request: { startRevision: created ? 8 : 0 } });
    }
  });

  test("a progress notification proves that all earlier events were seen", () => {
    const talk = new Conversation();
    talk.wake(0);
    talk.reply(1, eventsOf(2));
    talk.reply(2, replyOf(8));
    talk.feed({ type: "ended", nowMs: 3, watch: 1, reason: "x" });
    talk.wake(500);
    expect(talk.starts()).toEqual([1, 9]);
    expect(talk.recorder.history[2]).toMatchObject({ type: "watchReply", progress: true, revision: 8 });
  });

  test("a watch that a compaction canceled continues at the compact revision, on the same member", () => {
    const talk = new Conversation();
    talk.wake(0);
    expect(talk.reply(5, replyOf(60, { canceled: true, compactRevision: 50, cancelReason: "compacted" }))).toEqual([
      { type: "drained", watch: 1, member: 0, replies: 1 },
      { type: "close", watch: 1, member: 0 },
    ]);
    expect(talk.wake(500)).toMatchObject([{ type: "open", watch: 2, member: 0, request: { startRevision: 50 } }]);
  });

  test("replies and ends of an earlier stream are ignored", () => {
    const talk = new Conversation();
    talk.wake(0);
    talk.feed({ type: "ended", nowMs: 1, watch: 1, reason: "x" });
    talk.wake(500);
    expect(talk.reply(501, eventsOf(2), 1)).toEqual([]);
    expect(talk.feed({ type: "ended", nowMs: 502, watch: 1, reason: "x" })).toEqual([]);
    expect(talk.revisionsSeen()).toEqual([]);
  });
});

describe("reading replies", () => {
  test("every reply is reported as read once, in order", () => {
    const talk = new Conversation();
    talk.wake(0);
    expect(talk.reply(1, eventsOf(2, 3))).toEqual([{ type: "drained", watch: 1, member: 0, replies: 1 }]);
    talk.reply(2, eventsOf(4));
    expect(talk.revisionsSeen()).toEqual([2, 3, 4]);
  });

  test("a slow watcher reads one reply every slowByMs, and reports none earlier", () => {
    const talk = new Conversation({ slowByMs: 100 });
    talk.wake(0);
    for (const [position, revision] of [2, 3, 4].entries()) {
      expect(talk.reply(10 + position, eventsOf(revision))).toEqual([]);
    }
    const taken: number[] = [];
    for (const nowMs of [109, 110, 200, 210, 310]) {
      taken.push(talk.wake(nowMs).length);
    }
    expect(taken).toEqual([0, 1, 0, 1, 1]);
    expect(talk.revisionsSeen()).toEqual([2, 3, 4]);
  });

  test("replies that arrived before the end of a stream are read before the watch moves on", () => {
    const talk = new Conversation({ slowByMs: 1_000 });
    talk.wake(0);
    talk.reply(1, eventsOf(2));
    talk.reply(2, eventsOf(3));
    talk.feed({ type: "ended", nowMs: 3, watch: 1, reason: "x" });
    talk.wake(500);
    expect(talk.revisionsSeen()).toEqual([2, 3]);
    expect(talk.starts()).toEqual([1, 4]);
  });

  test("after hurry a slow watcher reads all replies at once", () => {
    const talk = new Conversation({ slowByMs: 10_000 });
    talk.wake(0);
    for (const revision of [2, 3, 4]) talk.reply(1, eventsOf(revision));
    expect(talk.feed({ type: "hurry", nowMs: 50 })).toHaveLength(3);
    expect(talk.reply(60, eventsOf(5))).toHaveLength(1);
  });

  test("closing reads the waiting replies, ends the stream and opens no other", () => {
    const talk = new Conversation({ slowByMs: 10_000, progressRequestMs: 100 });
    talk.wake(0);
    talk.reply(1, eventsOf(2));
    const out = talk.feed({ type: "close", nowMs: 5 });
    expect(out.map((output) => output.type)).toEqual(["drained", "close"]);
    expect(talk.wakeAt).toBeUndefined();
    expect(talk.wake(10_000)).toEqual([]);
    expect(talk.recorder.history.at(-1)).toMatchObject({ type: "watchEnd", watch: 1 });
  });

  test("progress is requested at its interval, only on the open stream", () => {
    const talk = new Conversation({ progressRequestMs: 200 });
    talk.wake(0);
    expect(talk.wake(200)).toEqual([{ type: "request", watch: 1, member: 0, request: { type: "watchProgress" } }]);
    expect(talk.wake(399)).toEqual([]);
    talk.feed({ type: "ended", nowMs: 400, watch: 1, reason: "x" });
    expect(talk.wake(401)).toEqual([]);
  });
});

// A fake cluster of three members with one log of revisions. Each stream sends the log in batches of random size from
// its start revision, and breaks at random. The watcher must still see each revision once, in order, and all of them in
// the end.
forAll(
  [
    fc.integer({ min: 1, max: 60 }),
    fc.array(fc.record({ batch: fc.integer({ min: 1, max: 9 }), ends: fc.boolean(), progress: fc.boolean() }), {
      minLength: 1,
      maxLength: 60,
    }),
    fc.constantFrom(0, 30),
  ],
  { numRuns: 200 },
)("a watcher sees every revision once and in order, whatever streams break", (last, turns, slowByMs) => {
  const talk = new Conversation({ slowByMs });
  let nowMs = 0;
  let watch = 0;
  let sent = 1;
  const open = (outputs: readonly WatchOutput[]): void => {
    for (const output of outputs) {
      if (output.type !== "open") continue;
      watch = output.watch;
      sent = output.request.startRevision - 1;
    }
  };
  const send = (count: number): void => {
    const upTo = Math.min(last, sent + count);
    const revisions = Array.from({ length: upTo - sent }, (_, position) => sent + 1 + position).filter((r) => r > 1);
    sent = upTo;
    if (revisions.length > 0) talk.reply(nowMs, eventsOf(...revisions), watch);
  };
  open(talk.wake(nowMs));
  for (const turn of turns) {
    nowMs += 20;
    open(talk.wake(nowMs));
    send(turn.batch);
    if (turn.progress) talk.reply(nowMs, replyOf(Math.max(1, sent)), watch);
    if (turn.ends) {
      talk.feed({ type: "ended", nowMs, watch, reason: "x" });
      nowMs += 200;
      open(talk.wake(nowMs));
    }
  }
  send(last);
  talk.feed({ type: "close", nowMs });
  expect(talk.revisionsSeen()).toEqual(Array.from({ length: last - 1 }, (_, position) => position + 2));
});
