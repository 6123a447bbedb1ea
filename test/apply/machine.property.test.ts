/*
 * Compares the state machine with the slow one. The same commands, with restarts, crashes and compaction steps in
 * between, must give the same answers, changes and, at any moment, history.
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { decodeCommand, encodeCommand } from "../../core/apply/command.ts";
import type { LongRead, LongRequest } from "../../core/apply/long-read.ts";
import { isReadOnly } from "../../core/apply/quota-cost.ts";
import { StateMachine } from "../../core/apply/state-machine.ts";
import { equalBytes, textOfBytes } from "../../core/bytes/bytes.ts";
import { defaultMemberConfig, type MemberConfig } from "../../core/config.ts";
import { indexOf, memberIdOf, revisionOf, termOf } from "../../core/ids.ts";
import { isTombstone, mainRevisionOf, subRevisionOf } from "../../core/mvcc/revision.ts";
import type { Entry } from "../../core/raft/message.ts";
import type { RangeRequest, TxnRequest } from "../../core/request.ts";
import { refusalOfRequest } from "../../core/server/requests/validate.ts";
import { finish } from "../../core/sliced.ts";
import { readAtOnce } from "../kit/member-kit.ts";
import { MemoryBackend } from "../kit/memory-backend.ts";
import { plain } from "../kit/plain.ts";
import { commandRequests, keys, ranges, txns } from "../kit/request-arbitraries.ts";
import { Refused, SlowMachine } from "./slow-machine.ts";

const config: MemberConfig = { ...defaultMemberConfig, compactionEntriesPerTickMax: 3, readEntriesPerStepMax: 1 };
const members = [
  { memberId: memberIdOf(1n), name: "", peerUrls: ["http://a:1"], clientUrls: [], isLearner: false },
  { memberId: memberIdOf(0xffff_ffff_ffff_fff0n), name: "", peerUrls: ["http://b:1"], clientUrls: [], isLearner: true },
];

const openMachine = (backend: MemoryBackend): StateMachine =>
  new StateMachine({ backend, config, bootstrapMembers: members });

type Step =
  | { readonly do: "command"; readonly request: Parameters<typeof encodeCommand>[0]["request"] }
  | { readonly do: "read"; readonly request: RangeRequest }
  | { readonly do: "readTxn"; readonly request: TxnRequest }
  /** A read that gets a slice of one entry after each later step. */
  | { readonly do: "longRead"; readonly request: LongRequest }
  | { readonly do: "history"; readonly from: number; readonly revisionsMax: number; readonly key: Uint8Array }
  | { readonly do: "compactBack"; readonly revisions: number }
  | { readonly do: "readBack"; readonly revisions: number; readonly request: RangeRequest }
  | { readonly do: "hash" | "tick" | "commit" | "sync" | "reload" }
  | { readonly do: "crash"; readonly kept: number };

const steps: fc.Arbitrary<Step> = fc.oneof(
  { weight: 12, arbitrary: commandRequests.map((request) => ({ do: "command" as const, request })) },
  { weight: 4, arbitrary: ranges.map((request) => ({ do: "read" as const, request })) },
  // Counted back from the current revision, which exists more often than a random revision.
  { weight: 1, arbitrary: fc.nat(6).map((revisions) => ({ do: "compactBack" as const, revisions })) },
  {
    weight: 3,
    arbitrary: fc.record({ do: fc.constant("readBack" as const), revisions: fc.nat(8), request: ranges }),
  },
  { weight: 1, arbitrary: txns(0).map((request) => ({ do: "readTxn" as const, request })) },
  {
    weight: 3,
    arbitrary: fc
      .oneof(
        ranges,
        txns(0),
        fc.nat(12).map((revision) => ({ type: "hashKv" as const, revision })),
      )
      .map((request) => ({ do: "longRead" as const, request })),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      do: fc.constant("history" as const),
      // Starts at the compact revision, where the special cases are.
      from: fc.oneof(fc.nat(3), fc.nat(20)),
      revisionsMax: fc.integer({ min: 1, max: 6 }),
      key: keys,
    }),
  },
  {
    weight: 5,
    arbitrary: fc
      .constantFrom("hash", "hash", "tick", "commit", "sync", "reload")
      .map((word) => ({ do: word as "tick" })),
  },
  { weight: 1, arbitrary: fc.record({ do: fc.constant("crash" as const), kept: fc.nat(5) }) },
);

/** A state machine that restarts and crashes, its slow counterpart, and a second one that never restarts. */
class Trio {
  readonly backend = new MemoryBackend();
  readonly through = openMachine(new MemoryBackend({ crashes: false }));
  readonly slow = new SlowMachine(1);
  readonly log: Entry[] = [];
  machine = openMachine(this.backend);
  longReads: { readonly read: LongRead; readonly expected: string }[] = [];

  step(step: Step): void {
    switch (step.do) {
      case "command":
        this.command(step.request);
        return;
      case "read":
        expectSame(
          () => this.machine.range(step.request),
          () => this.slow.range(step.request),
        );
        return;
      case "compactBack":
        this.command({ type: "compact", revision: this.slow.current - step.revisions, physical: false });
        return;
      case "readBack":
        this.step({ do: "read", request: { ...step.request, revision: this.slow.current - step.revisions } });
        return;
      case "readTxn":
        if (!isReadOnly(step.request) || refusalOfRequest(step.request, config) !== undefined) return;
        expectSame(
          () => readAtOnce(this.machine, step.request),
          () => this.slow.txn(step.request),
        );
        return;
      case "longRead":
        this.beginLongRead(step.request);
        return;
      case "history":
        this.history(step);
        return;
      case "hash":
        expect({ ok: true, ...this.machine.runningHash() }).toEqual(this.machine.hashKv(0));
        return;
      case "tick":
        this.machine.tick();
        return;
      case "commit":
        this.backend.commit();
        return;
      case "sync":
        this.backend.sync();
        return;
      case "reload":
        this.machine.reload();
        return;
      case "crash":
        this.longReads = [];
        this.backend.crash(step.kept);
        this.machine = openMachine(this.backend);
        for (const entry of this.log.slice(this.machine.appliedIndex)) this.machine.apply(entry, 0);
    }
  }

  private beginLongRead(request: LongRequest): void {
    if (request.type === "txn" && !isReadOnly(request)) return;
    if (request.type !== "hashKv" && refusalOfRequest(request, config) !== undefined) return;
    const expected = plain(readAtOnce(this.machine, request));
    const begun = this.machine.beginRead(request);
    if (begun.ok) this.longReads.push({ read: begun.read, expected });
    else expect(plain(begun)).toBe(expected);
  }

  /** Each answer must be the one that the state had when the read began. */
  advanceLongReads(costMax: number): void {
    this.longReads = this.longReads.filter(({ read, expected }) => {
      if (!read.isCurrent) return false;
      const { outcome } = read.advance(costMax);
      if (outcome === undefined) return true;
      expect(plain(outcome.ok ? { ...outcome, revision: read.revision } : outcome)).toBe(expected);
      return false;
    });
  }

  private command(request: Parameters<typeof encodeCommand>[0]["request"]): void {
    switch (request.type) {
      case "publishMember":
      case "leaseCheckpoint":
      case "memberVersion":
      case "clusterVersion":
      case "downgradeInfo":
      case "auth":
      case "leaveJoint":
        break;
      default:
        if (refusalOfRequest(request, config) !== undefined) return;
    }
    const id = { origin: memberIdOf(7n), incarnation: 3, sequence: this.log.length };
    const data = encodeCommand({ id, request });
    expect(plain(decodeCommand(data))).toBe(plain({ id, request }));
    const entry: Entry = { index: indexOf(this.log.length + 1), term: termOf(1), kind: "command", data };
    this.log.push(entry);
    const applied = this.machine.apply(entry, 0);
    this.through.apply(entry, 0);
    expect(applied.id).toEqual(id);
    let changes: readonly unknown[] = [];
    expectSame(
      () => applied.result,
      () => {
        const done = this.slow.apply(request);
        changes = done.changes;
        return done.answer;
      },
    );
    expect(plain(applied.changes)).toBe(plain(changes));
    if (applied.result?.ok) expect(applied.result.revision).toBe(this.slow.current);
    expect(this.machine.store.currentRevision).toBe(this.slow.current);
  }

  private history(step: Extract<Step, { do: "history" }>): void {
    const { store } = this.machine;
    const { revisionsMax, key } = step;
    const from = Math.max(0, this.slow.compacted - 1) + step.from;
    if (from >= Math.max(1, store.compactRevision) && from <= store.currentRevision + 1) {
      const found = store.changesFrom(revisionOf(from), revisionsMax);
      const mains = [...new Set(this.slow.history.map((change) => change.keyValue.modRevision as number))];
      const covered = mains.filter((main) => main >= from).slice(0, revisionsMax);
      // Of the changes at the compact revision only the last one of each key is left.
      const expected = this.slow.history.filter(
        (change, position) =>
          covered.includes(change.keyValue.modRevision) &&
          !(
            change.keyValue.modRevision === this.slow.compacted &&
            this.slow.history.some(
              (later, at) =>
                at > position &&
                later.keyValue.modRevision === change.keyValue.modRevision &&
                plain(later.keyValue.key) === plain(change.keyValue.key),
            )
          ),
      );
      expect(plain(found.changes)).toBe(plain(expected));
      const next = mains.find((main) => main > (covered.at(-1) ?? from - 1)) ?? this.slow.current + 1;
      if (covered.length > 0) expect(found.next).toBe(next);
    }
    if (from <= store.currentRevision) {
      const expected = from < this.slow.compacted ? undefined : this.slow.within({ key, rangeEnd: undefined }, from)[0];
      expect(plain(store.valueAt(key, revisionOf(from)) ?? null)).toBe(plain(expected ?? null));
    }
  }

  /** Everything that must be equal, regardless of restarts and compaction progress. */
  compareMachines(): void {
    for (let revision = 0; revision <= this.slow.current + 1; revision++) {
      expect(this.machine.hashKv(revision)).toEqual(this.through.hashKv(revision));
    }
    expect(this.machine.runningHash()).toEqual(this.through.runningHash());
    expect(this.machine.lessor.leaseIds).toEqual(this.through.lessor.leaseIds);
    for (const leaseId of this.machine.lessor.leaseIds) {
      expect(finish(this.machine.lessor.sortedKeysOf(leaseId))).toEqual(
        finish(this.through.lessor.sortedKeysOf(leaseId)),
      );
    }
    expect(this.machine.membership.records).toEqual(this.through.membership.records);
    expect(this.machine.alarms.records).toEqual(this.through.alarms.records);
    expect(this.machine.appliedIndex).toBe(this.log.length);
  }
}

/** Stored revisions after a completed compaction: the last of each key up to its revision, and all later ones. */
function survivorsOf(slow: SlowMachine): string[] {
  const { history, compacted } = slow;
  const survivors = history.filter((change, position) => {
    const { key, modRevision } = change.keyValue;
    if (modRevision > compacted) return true;
    const replaced = history.some(
      (later, at) => at > position && later.keyValue.modRevision <= compacted && equalBytes(later.keyValue.key, key),
    );
    return !replaced && (change.type === "put" || modRevision === compacted);
  });
  return survivors.map((change) => `${change.keyValue.modRevision}.${change.subRevision} ${change.type}`);
}

function storedRevisions(backend: MemoryBackend): string[] {
  const stored: string[] = [];
  backend.scan("key", { from: new Uint8Array(1), to: undefined }, (key) => {
    stored.push(`${mainRevisionOf(key)}.${subRevisionOf(key)} ${isTombstone(key) ? "delete" : "put"}`);
    return true;
  });
  return stored;
}

function expectSame(fast: () => unknown, slow: () => unknown): void {
  let expected: unknown;
  try {
    expected = slow();
  } catch (error) {
    if (!(error instanceof Refused)) throw error;
    expect(fast()).toEqual({ ok: false, refusal: error.refusal });
    return;
  }
  const result = fast();
  if (expected === undefined) expect(result).toBeUndefined();
  else
    expect(plain(result && typeof result === "object" && "answer" in result ? result.answer : result)).toBe(
      plain(expected),
    );
}

describe("the state machine", () => {
  test("returns the same answers, changes and history as a plain list of changes, through restarts and compactions", () => {
    fc.assert(
      fc.property(fc.array(steps, { minLength: 1, maxLength: 60, size: "max" }), (script) => {
        const trio = new Trio();
        for (const step of script) {
          trio.step(step);
          trio.advanceLongReads(1);
        }
        trio.advanceLongReads(Number.POSITIVE_INFINITY);
        trio.compareMachines();
        for (let tick = 0; tick < 40; tick++) trio.machine.tick();
        trio.compareMachines();
        expect(trio.machine.store.compactedPhysically).toBe(trio.slow.compacted);
        expect(storedRevisions(trio.backend)).toEqual(survivorsOf(trio.slow));
        trio.machine.reload();
        trio.compareMachines();
        for (const leaseId of trio.machine.lessor.leaseIds) {
          const attached = trio.slow.stateAt(trio.slow.current).filter(({ lease }) => lease === leaseId);
          expect(finish(trio.machine.lessor.sortedKeysOf(leaseId))).toEqual(
            attached.map(({ key }) => textOfBytes(key)),
          );
        }
      }),
      { numRuns: 300 },
    );
  });
});
