/*
 * Many watches on one stream, with ids of the client and of the member, with filters, previous values and fragments. Each
 * must get exactly its part of what a single plain watch at another member gets.
 */
import type { MessageInitShape } from "../../../../core/wire/any-message.ts";
import {
  WatchCreateRequest_FilterType as Filter,
  KV,
  Watch,
  type WatchRequestSchema,
  type WatchResponse,
} from "../../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { type Event, Event_EventType } from "../../../../core/wire/gen/mvccpb/kv_pb.ts";
import { oneOf } from "../../../random-values.ts";
import { readUntil, type Work } from "../../../run/work.ts";
import { hasRecentRules } from "./calls.ts";
import { anyValue, putOf } from "./keys.ts";
import type { CallOptions } from "./story/member-api.ts";
import { CallFailed, lostRevision, Mismatch, Unsettled } from "./story/outcomes.ts";
import {
  bytesOf,
  catchUp,
  type Exercise,
  expectEqual,
  plainOf,
  prefixRange,
  retryMs,
  revisionOf,
  type Story,
  textOf,
} from "./story/story.ts";

type Request = MessageInitShape<typeof WatchRequestSchema>;

interface Watcher {
  readonly key: string;
  /** "": one key. */
  readonly rangeEnd: string;
  readonly filters: Filter[];
  readonly prevKv: boolean;
  readonly fragment: boolean;
  /** 0: the member chooses it. */
  readonly watchId: bigint;
}

/** The events of a watch are compared up to `last`. */
interface Span {
  readonly prefix: string;
  readonly first: bigint;
  readonly last: bigint;
  /** For the streams that read these events. */
  readonly options: CallOptions;
}

export const watches: Exercise = function* (story) {
  // The keys of the load are k00, k01 and so on.
  const prefix = story.stage.mayWrite ? `x/${story.name}/` : "k0";
  const first = 1n + (yield* story.read(catchUp));
  const { mayWrite, isCalm, isOwn } = story.stage;
  const isLarge = isCalm && story.affords(30);
  const last = mayWrite ? yield* writeEvents(story, prefix, isLarge) : yield* lastChange(story, prefix);
  if (last < first) return;
  // With large values, each watcher receives megabytes, and the gateway of an old etcd limits a response to 4 MiB.
  const span = { prefix, first, last, options: isLarge ? { timeoutMs: retryMs, isGrpc: !isOwn } : {} };
  const all = yield* referenceEvents(story, span);
  const watchers = Array.from({ length: story.upTo(isLarge ? 4 : mayWrite ? 32 : 8, 2) }, (_none, number) =>
    anyWatcher(story, prefix, number),
  );
  yield* compareOnOneStream(story, span, watchers, all);
  if (isCalm && (yield* hasRecentRules(story))) yield* progress(story, prefix);
};

/** A watch without events gets a notification when it asks for one, and otherwise after the member's interval. */
function* progress(story: Story, prefix: string): Work {
  const { watchProgressMs } = story.stage.config;
  const progressNotify = watchProgressMs <= 1_000 && story.chance(50);
  const requests: Request[] = [
    { requestUnion: { case: "createRequest", value: { key: bytesOf(`${prefix}idle`), progressNotify } } },
    ...(progressNotify ? [] : [{ requestUnion: { case: "progressRequest", value: {} } } as const]),
  ];
  const responses = story.anyMember().stream(Watch.method.watch, requests, { isGrpc: true });
  const isNotified = yield* readUntil(responses, ({ created, canceled }) => !created && !canceled);
  expectEqual("watch-ends", "whether an idle watch gets a progress notification", isNotified, true);
}

function* lastChange(story: Story, prefix: string): Work<bigint> {
  yield* story.pause(story.upTo(100, 10));
  const { kvs } = yield* story.read((member) =>
    member.call(KV.method.range, { ...prefixRange(prefix), keysOnly: true }),
  );
  return kvs.reduce((last, { modRevision }) => (modRevision > last ? modRevision : last), 0n);
}

/** Returns the revision of the last write. */
function* writeEvents(story: Story, prefix: string, isLarge: boolean): Work<bigint> {
  const anyKey = (): string => prefix + story.random.below(6);
  for (let steps = story.upTo(12, 3); steps > 0; steps--) {
    if (story.chance(25)) yield* story.write(KV.method.deleteRange, { key: bytesOf(anyKey()) });
    else
      yield* story.write(KV.method.txn, {
        success: [...new Set([anyKey(), anyKey()])].map((key) => putOf(key, anyValue(story, 5_000))),
      });
  }
  // The last delete then exceeds the size of a request, and must be sent in fragments.
  const large = isLarge ? "L".repeat(story.stage.config.requestBytesMax >> 1) : "";
  for (const name of large === "" ? "0" : "01234")
    yield* story.write(KV.method.put, { key: bytesOf(prefix + name), value: bytesOf(large) });
  return revisionOf(yield* story.write(KV.method.deleteRange, prefixRange(prefix)));
}

function anyWatcher(story: Story, prefix: string, number: number): Watcher {
  const from = story.random.below(5);
  const all = { key: prefix, rangeEnd: textOf(prefixRange(prefix).rangeEnd) };
  const some = { key: prefix + from, rangeEnd: story.chance(50) ? "" : prefix + (from + story.upTo(4)) };
  return {
    ...(number === 0 ? all : some),
    filters: number === 0 ? [] : oneOf<Filter[]>(story.random, [[], [], [Filter.NOPUT], [Filter.NODELETE]]),
    prevKv: number === 0 || story.chance(40),
    fragment: number === 0 || story.chance(50),
    // The ids that the member chooses grow into those of the client, and must skip them.
    watchId: story.chance(40) ? BigInt(number + 1) + oneOf(story.random, [0n, 2n ** 60n]) : 0n,
  };
}

function createRequestOf({ key, rangeEnd, ...options }: Watcher, startRevision: bigint): Request {
  return {
    requestUnion: {
      case: "createRequest",
      value: { ...options, key: bytesOf(key), rangeEnd: bytesOf(rangeEnd), startRevision },
    },
  };
}

function* referenceEvents(story: Story, { prefix, first, last, options }: Span): Work<Event[]> {
  const value = { ...prefixRange(prefix), startRevision: first, prevKv: true };
  const events: Event[] = [];
  const request: Request = { requestUnion: { case: "createRequest", value } };
  const responses = story.anyMember().stream(Watch.method.watch, [request], { ...options, isGrpc: true });
  const isComplete = (): boolean => events.some((event) => modRevisionOf(event) >= last);
  yield* readUntil(responses, (response) => {
    if (response.compactRevision > 0n) throw new Unsettled(lostRevision, `revision ${first} was compacted`);
    if (!response.canceled) events.push(...response.events);
    return response.canceled || isComplete();
  });
  if (isComplete()) return events.filter((event) => modRevisionOf(event) <= last);
  throw new Unsettled("watch-ends", `a watch from revision ${first} ended before revision ${last}`);
}

const modRevisionOf = ({ kv }: Event): bigint => kv?.modRevision ?? 0n;

function isSeenBy({ key, rangeEnd, filters }: Watcher, event: Event): boolean {
  const changed = textOf(event.kv?.key ?? new Uint8Array());
  const isInRange = rangeEnd === "" ? changed === key : changed >= key && changed < rangeEnd;
  return isInRange && !filters.includes(event.type === Event_EventType.PUT ? Filter.NOPUT : Filter.NODELETE);
}

function* compareOnOneStream(story: Story, span: Span, watchers: readonly Watcher[], all: readonly Event[]): Work {
  const member = story.anyMember();
  // One more watch is cancelled at once, and its id is requested a second time before that.
  const doomed = { ...anyWatcher(story, span.prefix, 1), watchId: 1_000n };
  const requests: Request[] = [
    ...[...watchers, doomed, doomed].map((watcher) => createRequestOf(watcher, span.first)),
    { requestUnion: { case: "cancelRequest", value: { watchId: doomed.watchId } } },
  ];
  const open = new Map<bigint, { readonly watcher: Watcher; readonly missing: Event[]; isInFragments: boolean }>();
  let created = 0;
  let isCancelled = false;
  const take = (response: WatchResponse): void => {
    const what = `watch ${response.watchId} of ${watchers.length} on a stream at ${member.name}`;
    if (response.created) {
      const watcher = watchers[created++];
      if (created === watchers.length + 2)
        expectEqual("watch-id", `whether a second watch ${doomed.watchId} is refused`, response.canceled, true);
      if (watcher === undefined) return;
      if (response.canceled) throw new CallFailed(what, response.cancelReason);
      expectEqual("watch-id", `whether the id of ${what} is in use`, open.has(response.watchId), false);
      if (watcher.watchId !== 0n) expectEqual("watch-id", `the id of ${what}`, response.watchId, watcher.watchId);
      open.set(response.watchId, {
        watcher,
        missing: all.filter((event) => isSeenBy(watcher, event)),
        isInFragments: false,
      });
    } else if (response.compactRevision > 0n) throw new Unsettled(lostRevision, `${what} was compacted`);
    else if (response.watchId === doomed.watchId) isCancelled ||= response.canceled;
    else {
      const state = open.get(response.watchId);
      if (state === undefined) throw new Mismatch("watch-id", `${what} got a response before its creation`);
      for (const event of response.events.filter((each) => modRevisionOf(each) <= span.last)) {
        expectSameEvent(what, { event, expected: state.missing.shift(), watcher: state.watcher, story });
      }
      const isSplit =
        state.missing[0] !== undefined &&
        response.events.some((event) => state.missing[0] && modRevisionOf(event) === modRevisionOf(state.missing[0]));
      if (isSplit)
        expectEqual("watch-fragments", `"fragment" of a part of a revision for ${what}`, response.fragment, true);
      if (response.fragment)
        expectEqual("watch-fragments", `whether ${what} asked for its fragments`, state.watcher.fragment, true);
      state.isInFragments = response.fragment;
    }
  };
  const isComplete = yield* readUntil(member.stream(Watch.method.watch, requests, span.options), (response) => {
    take(response);
    return isCancelled && [...open.values()].every((each) => each.missing.length === 0 && !each.isInFragments);
  });
  if (!isComplete) throw new Unsettled("watch-ends", `a watch stream at ${member.name} ended before its events`);
}

function expectSameEvent(
  what: string,
  seen: { event: Event; expected: Event | undefined; watcher: Watcher; story: Story },
): void {
  const { event, expected, watcher, story } = seen;
  const formOf = (each: Event | undefined) => each && [each.type, each.kv && plainOf(each.kv)];
  expectEqual("watch-differs", `the next event of ${what}`, formOf(event), formOf(expected));
  const previous = watcher.prevKv ? expected?.prevKv : undefined;
  // A compaction removes previous values.
  const mayLack = watcher.prevKv && (!story.stage.isCalm || story.stage.config.autoCompactionPeriodMs > 0);
  if (mayLack && (previous === undefined || event.prevKv === undefined)) return;
  expectEqual(
    "watch-differs",
    `the previous value in an event of ${what}`,
    event.prevKv && plainOf(event.prevKv),
    previous && plainOf(previous),
  );
}
