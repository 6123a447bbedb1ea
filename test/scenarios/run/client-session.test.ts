import { describe, expect, test } from "vitest";
import type { Answer, KeyValue, Reply } from "../../../core/index.ts";
import { bytesOfText, clusterIdOf, leaseIdOf, memberIdOf, refusals, revisionOf, termOf } from "../../../core/index.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { PlannedCall, PlannedClient, PlannedOperation } from "../../../scenarios/plan/plan.ts";
import { type ClientInput, type ClientOutput, ClientSession } from "../../../scenarios/run/session/client.ts";
import { requestOf } from "../../../scenarios/run/session/convert.ts";
import { Recorder } from "../../../scenarios/run/session/recorder.ts";

const members = ["n1", "n2", "n3"];
const put: PlannedOperation = { op: "put", key: "k", value: "v" };
const get: PlannedOperation = { op: "range", key: "k" };
const callsOf = (...operations: PlannedOperation[]): PlannedCall[] =>
  operations.map((operation, position) => ({ id: position + 1, atMs: 100 * position, operation }));

/** One session and a script of its inputs. `outputs` are those of the last input, `history` contains all events. */
class Conversation {
  readonly recorder: Recorder;
  readonly session: ClientSession;
  outputs: readonly ClientOutput[] = [];

  constructor(calls: readonly PlannedCall[], options: Partial<PlannedClient> = {}) {
    const client = { client: 4, home: 0, timeoutMs: 1_000, failover: true, calls, ...options };
    this.recorder = new Recorder({ plan: { clients: [client], watches: [] } });
    this.session = new ClientSession({ client, members, recorder: this.recorder });
  }

  /** Passes one input to the session and returns its outputs without wakes. */
  feed(input: ClientInput): readonly ClientOutput[] {
    this.outputs = this.session.step(input);
    return this.outputs.filter((output) => output.type !== "wakeAt");
  }

  wake(nowMs: number): readonly ClientOutput[] {
    return this.feed({ type: "wake", nowMs });
  }

  get wakeAt(): number | undefined {
    const wakes = this.outputs.flatMap((output) => (output.type === "wakeAt" ? [output.atMs] : []));
    expect(wakes.length).toBeLessThan(2);
    return wakes[0];
  }

  returns(): readonly HistoryEvent[] {
    return this.recorder.history.filter((event) => event.type === "return");
  }
}

const header = (revision: number) => ({
  clusterId: clusterIdOf(1n),
  memberId: memberIdOf(1n),
  revision: revisionOf(revision),
  raftTerm: termOf(3),
});
const ok = (answer: Answer, revision: number): Reply => ({ ok: true, header: header(revision), answer });
const pair = (key: string, value: string, modRevision: number, version = 1): KeyValue => ({
  key: bytesOfText(key),
  value: bytesOfText(value),
  createRevision: revisionOf(2),
  modRevision: revisionOf(modRevision),
  version,
  lease: leaseIdOf(0n),
});
const found = (revision: number, ...keyValues: KeyValue[]): Reply =>
  ok({ type: "range", keyValues, more: false, count: keyValues.length }, revision);
const putDone = (revision: number): Reply => ok({ type: "put", prevKv: undefined }, revision);

describe("calling", () => {
  test("a client that follows writes calls only after another client has seen a newer revision", () => {
    const talk = new Conversation(callsOf(get), { followsWrites: true });
    expect(talk.wake(0)).toEqual([]);
    expect(talk.wake(talk.wakeAt ?? 0)).toEqual([]);
    talk.recorder.revisions.newest = 2;
    expect(talk.wake(talk.wakeAt ?? 0)).toMatchObject([{ callId: 1 }]);
  });

  test("a client that follows a log makes one call for each news of its member after the call's time", () => {
    const talk = new Conversation(callsOf(get, get), { home: 1, followsLog: true });
    expect([talk.wake(0), talk.session.noticeNews(0, 1), talk.wake(1)]).toEqual([[], false, []]);
    expect([talk.session.noticeNews(1, 2), talk.wake(2)]).toMatchObject([true, [{ callId: 1, member: 1 }]]);
    expect([talk.session.noticeNews(1, 99), talk.session.noticeNews(1, 100)]).toEqual([false, true]);
    expect(talk.feed({ type: "connectionRefused", nowMs: 101, callId: 1 })).toMatchObject([{ callId: 2 }]);
  });

  test("each call is made at its time, to its home member, and recorded before it is sent", () => {
    const talk = new Conversation(callsOf(put, get), { home: 1 });
    const sent = talk.wake(0);
    expect(sent).toMatchObject([{ type: "call", callId: 1, member: 1, operation: { op: "put" } }]);
    expect(talk.recorder.history).toEqual([{ type: "call", id: 1, client: 4, atMs: 0, member: "n2", operation: put }]);
    expect(talk.feed({ type: "reply", nowMs: 7, callId: 1, reply: putDone(2) })).toEqual([]);
    expect(talk.wakeAt).toBe(100);
    expect(talk.wake(99.5)).toEqual([]);
    expect(talk.wake(100)).toMatchObject([{ type: "call", callId: 2, member: 1, operation: { op: "range" } }]);
    expect(talk.returns()).toEqual([
      { type: "return", id: 1, client: 4, atMs: 7, outcome: "ok", revision: 2, raftTerm: 3, answer: { op: "put" } },
    ]);
  });

  test("a busy client calls as soon as it is free, with one call in flight at a time", () => {
    const talk = new Conversation(callsOf(put, put));
    talk.wake(0);
    expect(talk.wake(150)).toEqual([]);
    expect(talk.feed({ type: "reply", nowMs: 300, callId: 1, reply: putDone(2) })).toMatchObject([{ callId: 2 }]);
  });

  test("early, late, repeated and unrequested wakes change nothing", () => {
    const talk = new Conversation(callsOf(put, put));
    for (const nowMs of [0, 0, 0, 1, 50]) talk.wake(nowMs);
    expect(talk.recorder.history).toHaveLength(1);
    talk.feed({ type: "reply", nowMs: 60, callId: 1, reply: putDone(2) });
    // The deadline of the first call passes while the second is in flight. It does not apply to the second.
    talk.wake(100);
    talk.wake(1_000);
    expect(talk.returns()).toHaveLength(1);
  });

  test("a wake that comes slightly early is requested again", () => {
    const talk = new Conversation([{ id: 1, atMs: 500, operation: put }]);
    talk.wake(0);
    expect(talk.wakeAt).toBe(500);
    expect(talk.wake(499)).toEqual([]);
    expect(talk.wakeAt).toBe(500);
  });

  test("the number of pending wakes does not grow with the number of calls", () => {
    const talk = new Conversation(callsOf(...Array.from({ length: 200 }, () => put)), { timeoutMs: 60_000 });
    const queue: number[] = [0];
    let woken = 0;
    let nowMs = 0;
    while (queue.length > 0 && talk.recorder.history.length < 400) {
      queue.sort((a, b) => a - b);
      nowMs = queue.shift() ?? nowMs;
      woken += 1;
      let outputs = talk.session.step({ type: "wake", nowMs });
      while (outputs.length > 0) {
        queue.push(...outputs.flatMap((output) => (output.type === "wakeAt" ? [output.atMs] : [])));
        const call = outputs.find((output) => output.type === "call");
        if (call?.type !== "call") break;
        outputs = talk.session.step({ type: "reply", nowMs: nowMs + 1, callId: call.callId, reply: putDone(2) });
      }
    }
    expect(talk.returns()).toHaveLength(200);
    expect(woken).toBeLessThan(450);
  });

  test("after stop there are no new calls, but the call in flight may still return", () => {
    const talk = new Conversation(callsOf(put, put, put));
    talk.wake(0);
    talk.feed({ type: "stop", nowMs: 10 });
    expect(talk.session.finished).toBe(false);
    expect(talk.feed({ type: "reply", nowMs: 200, callId: 1, reply: putDone(2) })).toEqual([]);
    expect(talk.wakeAt).toBeUndefined();
    expect(talk.session.finished).toBe(true);
  });
});

describe("the meaning of an outcome", () => {
  test("a timeout is unknown, abandons the call and ends the use of the client number", () => {
    const talk = new Conversation(callsOf(put, put));
    talk.wake(0);
    expect(talk.wakeAt).toBe(1_000);
    expect(talk.wake(1_000)).toEqual([{ type: "abandon", callId: 1, member: 0 }]);
    expect(talk.returns()).toMatchObject([{ id: 1, client: 4, atMs: 1_000, outcome: "unknown" }]);
    talk.wake(1_050);
    expect(talk.recorder.history[2]).toMatchObject({ type: "call", id: 2, client: 5, member: "n2" });
    // The late reply belongs to no call.
    const length = talk.recorder.history.length;
    talk.feed({ type: "reply", nowMs: 1_060, callId: 1, reply: putDone(9) });
    expect(talk.recorder.history).toHaveLength(length);
  });

  test("a refusal is failed if it is definite, otherwise unknown; only an unknown one ends the use of the client number", () => {
    for (const [name, refusal] of Object.entries(refusals)) {
      for (const asStatus of [false, true]) {
        const talk = new Conversation(callsOf(put, put));
        talk.wake(0);
        talk.feed(
          asStatus
            ? { type: "status", nowMs: 5, callId: 1, code: refusal.code, text: refusal.text }
            : { type: "reply", nowMs: 5, callId: 1, reply: { ok: false, refusal: name as keyof typeof refusals } },
        );
        const outcome = refusal.definite ? "failed" : "unknown";
        expect(talk.returns()).toMatchObject([{ id: 1, client: 4, outcome, error: refusal.text }]);
        talk.wake(500);
        expect(talk.recorder.history[2]).toMatchObject({ type: "call", client: refusal.definite ? 4 : 5 });
      }
    }
  });

  test("a status that is not in the table is unknown, whatever its code", () => {
    const talk = new Conversation(callsOf(put, put));
    talk.wake(0);
    talk.feed({ type: "status", nowMs: 5, callId: 1, code: "INVALID_ARGUMENT", text: "something else" });
    expect(talk.returns()).toMatchObject([{ outcome: "unknown", error: "INVALID_ARGUMENT: something else" }]);
  });

  test("a refused connection is failed, a lost one is unknown", () => {
    const talk = new Conversation(callsOf(put, put));
    talk.wake(0);
    talk.feed({ type: "connectionRefused", nowMs: 1, callId: 1 });
    talk.wake(100);
    talk.feed({ type: "connectionLost", nowMs: 120, callId: 2 });
    expect(talk.returns()).toMatchObject([
      { id: 1, outcome: "failed", error: "connection refused" },
      { id: 2, outcome: "unknown", error: "connection lost" },
    ]);
  });

  test("an answer of another kind than the call is unknown", () => {
    const talk = new Conversation(callsOf(put));
    talk.wake(0);
    talk.feed({ type: "reply", nowMs: 5, callId: 1, reply: found(2) });
    expect(talk.returns()).toMatchObject([{ outcome: "unknown" }]);
  });
});

describe("failover", () => {
  const memberAfter = (result: ClientInput, options: Partial<PlannedClient> = {}): string => {
    const talk = new Conversation(callsOf(put, put), options);
    talk.wake(0);
    talk.feed(result);
    talk.wake(2_000);
    const event = talk.recorder.history.findLast((last) => last.type === "call");
    return event?.type === "call" ? event.member : "none";
  };

  test("a client leaves a member that cannot serve it for the next one, in a circle", () => {
    expect(memberAfter({ type: "connectionRefused", nowMs: 5, callId: 1 })).toBe("n2");
    expect(memberAfter({ type: "connectionRefused", nowMs: 5, callId: 1 }, { home: 2 })).toBe("n1");
    expect(memberAfter({ type: "reply", nowMs: 5, callId: 1, reply: { ok: false, refusal: "noLeader" } })).toBe("n2");
    expect(memberAfter({ type: "wake", nowMs: 1_000 })).toBe("n2");
  });

  test("a client stays if its request itself was refused", () => {
    for (const refusal of ["compacted", "leaseNotFound", "noSpace", "duplicateKey"] as const) {
      expect(memberAfter({ type: "reply", nowMs: 5, callId: 1, reply: { ok: false, refusal } })).toBe("n1");
    }
  });

  test("a client without failover always stays", () => {
    expect(memberAfter({ type: "connectionLost", nowMs: 5, callId: 1 }, { failover: false })).toBe("n1");
  });

  test("a client waits for a moment after a failure instead of using up its calls", () => {
    const talk = new Conversation(callsOf(put, put, put));
    talk.wake(500);
    expect(talk.feed({ type: "connectionRefused", nowMs: 500, callId: 1 })).toEqual([]);
    expect(talk.wakeAt).toBe(550);
  });
});

describe("placeholders", () => {
  /** Answers the calls in turn and returns the operation of the last one. */
  const asked = (calls: readonly PlannedCall[], replies: readonly Reply[]): unknown => {
    const talk = new Conversation(calls);
    for (const [position, call] of calls.entries()) {
      talk.wake(call.atMs);
      const reply = replies[position];
      if (reply !== undefined) talk.feed({ type: "reply", nowMs: call.atMs + 1, callId: call.id, reply });
    }
    const event = talk.recorder.history.findLast((last) => last.type === "call");
    return event?.type === "call" ? event.operation : undefined;
  };
  const casOn = (target: "mod" | "version" | "value"): PlannedOperation => ({
    op: "txn",
    compares: [{ target, result: "equal", key: "k", operand: { lastSeen: target } }],
    success: [put],
    failure: [],
  });
  const operandOf = (operation: unknown): unknown =>
    (operation as { compares: { operand: unknown }[] }).compares[0]?.operand;

  test("a key that was never seen counts as revision 0, version 0 and empty value, as etcd compares an absent key", () => {
    expect(operandOf(asked(callsOf(casOn("mod")), []))).toBe(0);
    expect(operandOf(asked(callsOf(casOn("version")), []))).toBe(0);
    expect(operandOf(asked(callsOf(casOn("value")), []))).toBe("");
  });

  test("a read records modRevision, version and value, or that the key is absent", () => {
    const seen = found(9, pair("k", "x", 7, 3));
    expect(operandOf(asked(callsOf(get, casOn("mod")), [seen]))).toBe(7);
    expect(operandOf(asked(callsOf(get, casOn("version")), [seen]))).toBe(3);
    expect(operandOf(asked(callsOf(get, casOn("value")), [seen]))).toBe("x");
    expect(operandOf(asked(callsOf(get, get, casOn("mod")), [seen, found(12)]))).toBe(0);
  });

  test("a put records its revision, its value and the next version", () => {
    const replies = [found(9, pair("k", "x", 7, 3)), putDone(11)];
    expect(operandOf(asked(callsOf(get, put, casOn("mod")), replies))).toBe(11);
    expect(operandOf(asked(callsOf(get, put, casOn("version")), replies))).toBe(4);
    expect(operandOf(asked(callsOf(get, put, casOn("value")), replies))).toBe("v");
  });

  test("a transaction records only the branch that was executed", () => {
    const taken = (succeeded: boolean): Reply =>
      ok(
        {
          type: "txn",
          succeeded,
          responses: succeeded ? [{ revision: revisionOf(20), answer: { type: "put", prevKv: undefined } }] : [],
        },
        20,
      );
    expect(operandOf(asked(callsOf(casOn("mod"), casOn("mod")), [taken(true)]))).toBe(20);
    expect(operandOf(asked(callsOf(casOn("mod"), casOn("mod")), [taken(false)]))).toBe(0);
  });

  test("an older state from a lagging member does not replace a newer one", () => {
    const serializable: PlannedOperation = { op: "range", key: "k", serializable: true };
    const replies = [putDone(11), found(8, pair("k", "x", 7, 3))];
    expect(operandOf(asked(callsOf(put, serializable, casOn("mod")), replies))).toBe(11);
  });

  test("revisionBack counts from the newest revision of any answer, and never goes below 1", () => {
    const old: PlannedOperation = { op: "range", key: "k", limit: 2, revisionBack: 4 };
    expect(asked(callsOf(get, old), [found(30)])).toEqual({ op: "range", key: "k", limit: 2, revision: 26 });
    expect(asked(callsOf(old), [])).toEqual({ op: "range", key: "k", limit: 2, revision: 1 });
    expect(asked(callsOf(get, { op: "compact", revisionBack: 10 }), [found(30)])).toEqual({
      op: "compact",
      revision: 20,
    });
    expect(asked(callsOf(get, { op: "compact", revisionBack: 50 }), [found(30)])).toEqual({
      op: "compact",
      revision: 1,
    });
  });
});

describe("requests and history", () => {
  test("a keep-alive is sent as a stream request and recorded with its time to live", () => {
    const talk = new Conversation(callsOf({ op: "leaseKeepAlive", lease: "77" }));
    expect(talk.wake(0)).toEqual([{ type: "keepAlive", callId: 1, member: 0, leaseId: 77n }]);
    const reply = { type: "leaseKeepAlive", header: header(5), leaseId: leaseIdOf(77n), ttlSeconds: 9 } as const;
    talk.feed({ type: "reply", nowMs: 3, callId: 1, reply });
    expect(talk.returns()).toMatchObject([
      { outcome: "ok", revision: 5, answer: { op: "leaseKeepAlive", ttlSeconds: 9 } },
    ]);
  });

  test("bytes are recorded unchanged as one character each, ids as decimal strings", () => {
    const bytes = String.fromCharCode(...Array.from({ length: 256 }, (_, byte) => byte));
    const talk = new Conversation(
      callsOf({ op: "put", key: bytes, value: bytes, lease: "9223372036854775807", prevKv: true }),
    );
    const [sent] = talk.wake(0);
    expect(sent?.type === "call" && sent.operation.op === "put" && requestOf(sent.operation)).toMatchObject({
      key: Uint8Array.from({ length: 256 }, (_, byte) => byte),
      lease: 9223372036854775807n,
      prevKv: true,
    });
    const prevKv = { ...pair(bytes, bytes, 3), lease: leaseIdOf(9223372036854775807n) };
    talk.feed({ type: "reply", nowMs: 1, callId: 1, reply: ok({ type: "put", prevKv }, 4) });
    expect(talk.returns()).toMatchObject([
      { answer: { op: "put", prevKv: { key: bytes, value: bytes, modRevision: 3, lease: "9223372036854775807" } } },
    ]);
  });

  test("events are passed to the sink when they happen, in order", () => {
    const sunk: HistoryEvent[] = [];
    const recorder = new Recorder({ plan: { clients: [], watches: [] }, sink: (event) => sunk.push(event) });
    recorder.record({ type: "phase", atMs: 0, phase: "safety" });
    expect(sunk).toEqual(recorder.history);
    expect([recorder.freshClient(), recorder.freshClient(), recorder.freshCall(), recorder.freshWatch()]).toEqual([
      1, 2, 1, 1,
    ]);
  });
});

describe("a client that looks for the leader", () => {
  const claim = ({ recorder }: Conversation, member: string, role: "leader" | "follower"): void =>
    recorder.record({ type: "role", atMs: 0, member, role, term: 0 });

  test("begins at the newest claim that still stands, and otherwise at home", () => {
    const informed = new Conversation(callsOf(get), { firstAt: "leader" });
    claim(informed, "n2", "leader");
    claim(informed, "n3", "leader");
    claim(informed, "n3", "follower");
    expect(informed.wake(0)).toMatchObject([{ type: "call", member: 1 }]);
    expect(new Conversation(callsOf(get), { firstAt: "leader" }).wake(0)).toMatchObject([{ type: "call", member: 0 }]);
  });

  test("can wait for the next claim", () => {
    const conversation = new Conversation(callsOf(get), { firstAt: "nextLeader" });
    claim(conversation, "n2", "leader");
    expect([...conversation.wake(0), ...conversation.wake(5)]).toEqual([]);
    claim(conversation, "n3", "leader");
    expect(conversation.wake(10)).toMatchObject([{ type: "call", member: 2 }]);
  });
});
