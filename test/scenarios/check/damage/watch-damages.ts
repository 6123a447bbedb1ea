/*
 * Damages of what a watch receives.
 */
import type { HistoryWatchEvent, WatchReplyEvent } from "../../../../scenarios/history/history.ts";
import { hasWritten } from "./key-damages.ts";
import { type Damage, damage, type Edit, inventedValue } from "./subject.ts";

type Placed = readonly [position: number, reply: WatchReplyEvent];

/** A damage of a reply that a later reply with events follows. An answered write has caused its first event. */
const ofReply = (
  name: string,
  edits: (reply: Placed, first: HistoryWatchEvent, next: Placed) => readonly Edit[] | false | undefined,
): Damage =>
  damage(name, (subject) => {
    const answered = new Set(subject.ops.filter(hasWritten).map(({ revision }) => revision));
    const replies = subject.all("watchReply").filter(([, { events }]) => events.length > 0);
    const places = replies.map(([position, reply]) => {
      const next = replies.find(([later, { watch }]) => later > position && watch === reply.watch);
      const [first] = reply.events;
      return next && first && answered.has(first.kv.modRevision) && edits([position, reply], first, next);
    });
    return places.filter((place) => !!place);
  });

const ofEvent = (name: string, change: (event: HistoryWatchEvent) => HistoryWatchEvent | false | undefined): Damage =>
  ofReply(name, ([position, reply], first) => {
    const other = change(first);
    return other && [[position, { ...reply, events: reply.events.with(0, other) }]];
  });

export const watch: readonly Damage[] = [
  ofReply("a reply is lost", ([position]) => [[position]]),
  ofReply("a reply arrives twice", ([position, reply]) => [[position, reply, reply]]),
  ofReply("an event arrives twice in one reply", ([position, reply], first) => [
    [position, { ...reply, events: [first, ...reply.events] }],
  ]),
  ofReply("two replies change places", ([position, reply], _first, [later, next]) => [
    [position],
    [later, next, { ...reply, atMs: next.atMs }],
  ]),
  ofReply("a progress notification overtakes an event", ([position, reply], { kv }) => [
    [position, { ...reply, events: [], progress: true, revision: kv.modRevision }, reply],
  ]),
  ofReply("a revision arrives in two parts", ([position, reply], first) => {
    const rest = reply.events.slice(1);
    const isWide = rest[0]?.kv.modRevision === first.kv.modRevision;
    return isWide && [[position, { ...reply, events: [first] }, { ...reply, events: rest }]];
  }),
  ofReply("a revision lacks one of its events", ([position, reply], first) => {
    const rest = reply.events.slice(1);
    return rest[0]?.kv.modRevision === first.kv.modRevision && [[position, { ...reply, events: rest }]];
  }),
  ofReply("a watch goes on after its cancellation", ([position, reply]) => [
    [position, reply, { ...reply, events: [], canceled: true }],
  ]),
  ofEvent(
    "an event has another value",
    (event) => event.type === "put" && { ...event, kv: { ...event.kv, value: inventedValue } },
  ),
  ofEvent("an event has another key", (event) => ({ ...event, kv: { ...event.kv, key: `${event.kv.key}x` } })),
  ofEvent(
    "an event has a wrong version",
    (event) => event.type === "put" && { ...event, kv: { ...event.kv, version: 1_000 } },
  ),
  ofEvent("a put arrives as a delete", (event) => event.type === "put" && { ...event, type: "delete" }),
  ofEvent(
    "an event has a wrong previous value",
    (event) => event.prevKv && { ...event, prevKv: { ...event.prevKv, value: inventedValue } },
  ),
  damage("a watch falls silent, and stays open for another minute", (subject) => {
    const last = subject.events.at(-1);
    const answered = new Set(subject.ops.filter(hasWritten).map(({ revision }) => revision));
    if (last === undefined || last.type === "meta") return [];
    const end: Edit = [subject.events.length - 1, { ...last, atMs: last.atMs + 60_000 }];
    return subject.all("watchReply").flatMap(([from, { watch, events }]) => {
      if (!events.some(({ kv }) => answered.has(kv.modRevision))) return [];
      const rest = [...subject.all("watchReply"), ...subject.all("watchEnd")].filter(
        ([position, event]) => position >= from && event.watch === watch,
      );
      return [[end, ...rest.map(([position]): Edit => [position])]];
    });
  }),
];
