/*
 * The events that one watch must receive: every change of its keys from its start revision on, once, in order, and in
 * whole revisions. Source: etcd v3 API, Watch.
 */

import type { WatchEvent } from "../../../../core/index.ts";
import { firstDifference } from "../../../../scenarios/first-difference.ts";
import { contents, isInside, type KvChange, mayBeCompactedAway } from "../../../../scenarios/history/etcd-model/kv.ts";
import type { HistoryKeyValue } from "../../../../scenarios/history/history.ts";
import { act } from "../../recording/recorder.ts";
import { type MemberView, replyOf } from "../context.ts";
import type { WatchOptions } from "../plan.ts";
import { expectSame, fail, show } from "./expect.ts";

export class Watch {
  readonly name: string;
  readonly options: WatchOptions;
  /** 0: from the next change on. */
  readonly startRevision: number;
  isCompacted = false;
  /** The number of replies with events, and of periodic progress notices. */
  replies = 0;
  readonly #member: MemberView;
  readonly #startsCompacted: boolean;
  /** The first revision that the watch has not received. */
  #next: number;

  constructor(member: MemberView, name: string, options: WatchOptions, startRevision: number) {
    const { revision, compactRevision } = member.state.kv;
    this.#member = member;
    this.name = name;
    this.options = options;
    this.startRevision = startRevision;
    this.#next = startRevision || revision + 1;
    this.#startsCompacted = this.#next < compactRevision;
  }

  receive(events: readonly WatchEvent[]): void {
    const { run, state } = this.#member;
    const { changes, compactRevision } = state.kv;
    const actual = events.map(({ type, keyValue, prevKv }) => ({
      type,
      kv: run.keyValues.of(keyValue),
      prevKv: prevKv && run.keyValues.of(prevKv),
    }));
    const eventText = ({ type, kv }: (typeof actual)[number]): string => `${type} ${show(kv.key)} @${kv.modRevision}`;
    run.trace?.(
      ...act(
        this.#member.name,
        `sends to ${this.name}: ${show(actual)}`,
        replyOf(this.#member, "watches", `${this.name}: ${actual.map(eventText).join(", ")}`),
      ),
    );
    const expected: typeof actual = [];
    for (const change of this.#advanceTo(actual.at(-1)?.kv.modRevision ?? 0)) {
      const { key, revision } = change;
      const kv = change.kv ?? tombstoneOf(change);
      const received = actual[expected.length];
      if (mayBeCompactedAway(state.kv, change) && firstDifference(kv, received?.kv) !== undefined) continue;
      // A put that creates its key has no previous value. Any other may lack it once its revision is compacted.
      const hasPrevious =
        this.options.prevKv === true &&
        kv.createRevision !== revision &&
        (revision > compactRevision || received?.prevKv !== undefined);
      const prevKv = hasPrevious ? contents({ changes, revision: revision - 1 }, { key })[0] : undefined;
      expected.push({ type: change.kv === undefined ? "delete" : "put", kv, prevKv });
    }
    expectSame(this.#member, "wrong-event", { of: `the events of ${this.name}`, expected, actual });
    if (actual.length > 1) this.#checkSize(actual.map(({ kv }) => kv));
  }

  /** The last revision of a reply may exceed the size, because a revision is never split. */
  #checkSize(kvs: readonly HistoryKeyValue[]): void {
    const { watchRevisionsPerReplyMax, watchBytesPerReplyMax } = this.#member.config;
    const earlier = kvs.filter(({ modRevision }) => modRevision !== kvs.at(-1)?.modRevision);
    const revisions = new Set(earlier.map(({ modRevision }) => modRevision)).size;
    const bytes = earlier.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
    if (revisions < watchRevisionsPerReplyMax && bytes < watchBytesPerReplyMax) return;
    fail(
      this.#member,
      "watch-limit-exceeded",
      `a reply to ${this.name} continues after ${revisions} revisions with ${bytes} bytes`,
    );
  }

  /** The watch must have received all its events up to that revision. */
  expectComplete(revision: number, rule: "wrong-event" | "watch-waits", reason: string): void {
    if (this.isCompacted) return;
    const next = this.#next;
    const missed = this.#advanceTo(revision).find((change) => !mayBeCompactedAway(this.#member.state.kv, change));
    // A watch that lacks no event may still be behind.
    if (rule === "watch-waits") this.#next = next;
    if (missed === undefined) return;
    const event = `${missed.kv === undefined ? "deletion" : "put"} of ${show(missed.key)} at revision ${missed.revision}`;
    fail(this.#member, rule, `${this.name} has not received the ${event}, although ${reason}`);
  }

  cancelAsCompacted(compactRevision: number): void {
    const expected = this.#member.state.kv.compactRevision;
    expectSame(this.#member, "wrong-watch-reply", {
      of: `the compact revision that ends ${this.name}`,
      expected,
      actual: compactRevision,
    });
    if (this.#next >= compactRevision) {
      fail(
        this.#member,
        "wrong-watch-reply",
        `${this.name} is cancelled, although its next revision ${this.#next} is not compacted`,
      );
    }
    this.isCompacted = true;
  }

  /** Returns the changes that the watch wants, from its next revision up to that one. */
  #advanceTo(last: number): KvChange[] {
    if (this.#startsCompacted) {
      fail(
        this.#member,
        "wrong-watch-reply",
        `${this.name} starts at the compacted revision ${this.#next}, but is not cancelled`,
      );
    }
    const { changes } = this.#member.state.kv;
    const { options } = this;
    const first = changes.findLastIndex(({ revision }) => revision < this.#next) + 1;
    this.#next = Math.max(this.#next, last + 1);
    return changes
      .slice(first)
      .filter(
        ({ revision, key, kv }) =>
          revision <= last && isInside(key, options) && !(kv === undefined ? options.noDelete : options.noPut),
      );
  }
}

const tombstoneOf = ({ key, revision }: KvChange): HistoryKeyValue => ({
  key,
  value: "",
  createRevision: 0,
  modRevision: revision,
  version: 0,
  lease: "0",
});
