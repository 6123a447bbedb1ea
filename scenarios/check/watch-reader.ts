/*
 * Compares the replies of watches with a revision log. etcd guarantees that events are
 *
 * - ordered, unique, and atomic: a revision is never split;
 * - reliable: there is no gap between delivered events;
 * - resumable from a start revision, and bookmarkable: a progress revision covers all earlier events;
 * - filtered as requested, with correct previous values, within the requested range and not before the start revision.
 *
 * Source: etcd v3 API, Watch; etcd's API guarantees page.
 */

import {
  allowsEarlyProgress,
  type HistoryEvent,
  type HistoryKeyValue,
  type HistoryWatchEvent,
} from "../history/history.ts";
import { kvText } from "../history/operation-text.ts";
import { type CompactHistory, never, type Watch, type WatchReplyAt } from "../history/operations.ts";
import { isOwnTarget } from "../history/tested.ts";
import { quoteKey } from "../workloads/texts.ts";
import { sameKv } from "./order/key-values.ts";
import { isInside, type LogChange, type LogEntry, type RevisionLog } from "./revision-log.ts";
import { firstOfEachRule, type Violation } from "./verdict.ts";

/** The part of `CheckContext` that does not depend on the order of writes. */
export interface WatchContext {
  readonly events: readonly HistoryEvent[];
  readonly history: CompactHistory;
  readonly options: { readonly watchDelayMs: number };
  readonly quietMs: number | undefined;
  readonly compactions: readonly { readonly revision: number; readonly at: number }[];
}

/** A revision log that is known to be exact only up to a revision. */
export interface WatchLog extends Pick<RevisionLog, "entries"> {
  readonly exactUpTo: number;
}

export interface WatchFindings {
  readonly violations: readonly Violation[];
  /** Number of events that were read. */
  readonly events: number;
}

export function readWatches(context: WatchContext, logOf: (watch: Watch) => WatchLog): WatchFindings {
  const violations: Violation[] = [];
  let events = 0;
  for (const watch of context.history.watches) {
    const reader = new WatchReader(context, watch, logOf(watch));
    reader.read();
    events += reader.events;
    violations.push(...firstOfEachRule(reader.violations));
  }
  return { violations, events };
}

/**
 * Returns the time up to which the watch must deliver all acknowledged writes, or undefined if it did not stay open for
 * long enough after healing.
 */
export function dueMsOf({ events, options, quietMs }: WatchContext, watch: Watch): number | undefined {
  const { open, endAt, closedMs } = watch;
  const last = events.at(-1);
  if (quietMs === undefined || last === undefined || last.type === "meta") return undefined;
  if (endAt !== never && closedMs === undefined) return undefined;
  const dueMs = (closedMs ?? last.atMs) - options.watchDelayMs;
  return dueMs < quietMs || dueMs < open.atMs ? undefined : dueMs;
}

/** Ignores `changeMembers`, because only Faultline's members have that fault. */
function isRemoved(events: WatchContext["history"]["clusterEvents"], member: string): boolean {
  const changes = events.flatMap(({ event }) =>
    event.type === "fault" && event.result === "done" && event.members.includes(member) ? event.fault : [],
  );
  return changes.lastIndexOf("removeMember") > changes.lastIndexOf("addMember");
}

/** Returns true if the previous values of a revision may be compacted at this position of the history. */
export const mayBeCompacted = ({ compactions }: WatchContext, where: { revision: number; at: number }): boolean =>
  compactions.some((asking) => asking.revision >= where.revision && asking.at < where.at);

/** Returns true if the change is in the range of the watch, and no filter excludes it. */
export const mustDeliver = (
  request: Pick<Watch["open"], "key" | "rangeEnd" | "noPut" | "noDelete">,
  { key, kv }: LogChange,
): boolean => isInside(key, request) && !(kv === undefined ? request.noDelete : request.noPut);

/** Returns true if the event claims that its key existed, although the change created it. */
export const hidesCreation = (event: HistoryWatchEvent, { kv }: LogChange): boolean =>
  event.isUpdate === true && kv?.version === 1;

class WatchReader {
  readonly violations: Violation[] = [];
  events = 0;
  readonly #context: WatchContext;
  readonly #watch: Watch;
  /** A copy of what the watch requested. Unlike the event, it has the same fields for all watches, and is faster to read. */
  readonly #request: Pick<Watch["open"], "key" | "noPut" | "noDelete" | "prevKv"> & { readonly rangeEnd: string };
  readonly #log: WatchLog;
  /** The first revision that the watch must deliver; undefined until known. */
  #start: number | undefined;
  /** All revisions below this were compared with the log. */
  #checked = 0;
  /** Revision of the last event. */
  #last = 0;
  /** Revision up to which a progress notification covers all events. */
  #coveredUpTo = 0;
  #canceled = false;
  /** The revision that is being read. A violation is about it, unless it names a missed one. */
  #current = 0;
  /** The position of the reply that is being read; -1 after the last. */
  #reply = -1;
  readonly #delivered = new Set<number>();

  constructor(context: WatchContext, watch: Watch, log: WatchLog) {
    this.#context = context;
    this.#watch = watch;
    const { key, rangeEnd = "", noPut, noDelete, prevKv } = watch.open;
    this.#request = { key, rangeEnd, noPut, noDelete, prevKv };
    this.#log = log;
    const start = watch.open.startRevision ?? 0;
    if (start > 0) this.#begin(start);
  }

  read(): void {
    for (const { at, reply } of this.#watch.replies) {
      this.#reply += 1;
      this.#current = reply.revision;
      if (at > this.#watch.endAt) this.#wrong("watch-after-end", `received a reply at position ${at} after its end`);
      if (this.#canceled) {
        this.#wrong("watch-after-cancel", `received a reply of revision ${reply.revision} after it was canceled`);
        return;
      }
      if (reply.created && this.#start === undefined) this.#begin(reply.revision + 1);
      if (reply.events.length > 0) this.#readEvents(reply.events, reply.revision, at);
      if (reply.progress) this.#readProgress(reply.revision);
      if (reply.canceled) {
        this.#canceled = true;
        if (reply.compactRevision > 0) this.#readCompaction(reply.compactRevision, at);
      }
    }
    this.#reply = -1;
    if (!this.#canceled) this.#checkTail();
  }

  #begin(start: number): void {
    this.#start = start;
    this.#checked = start;
  }

  #readEvents(events: readonly HistoryWatchEvent[], header: number, at: number): void {
    const start = this.#start ?? 0;
    if (this.#start === undefined) this.#wrong("watch-before-created", "received events before it was created");
    for (let position = 0; position < events.length;) {
      const revision = (events[position] as HistoryWatchEvent).kv.modRevision;
      let end = position;
      while (end < events.length && events[end]?.kv.modRevision === revision) end++;
      const group = end - position === events.length ? events : events.slice(position, end);
      this.events += group.length;
      position = end;
      this.#current = revision;
      if (revision < start) {
        this.#wrong(
          "watch-before-start",
          `requested events from revision ${start} on and received revision ${revision}`,
        );
      } else if (revision === this.#last) {
        const again = this.#delivered.has(revision) && this.#isRepeat(group, revision);
        if (again) this.#wrong("watch-repeat", `received revision ${revision} twice`);
        else this.#wrong("watch-split", `received revision ${revision} in two parts`);
      } else if (revision < this.#last) {
        const rule = this.#delivered.has(revision) ? "watch-repeat" : "watch-order";
        this.#wrong(rule, `received revision ${revision} after revision ${this.#last}`);
      } else if (revision <= this.#coveredUpTo) {
        this.#wrong(
          "watch-after-progress",
          `received revision ${revision} after a progress notification that covered revision ${this.#coveredUpTo}`,
        );
      } else if (revision > header) {
        this.#wrong(
          "watch-header",
          `received revision ${revision} in a reply whose header has the older revision ${header}`,
        );
      } else {
        if (this.#checked < revision) this.#checkGap(revision - 1, `received revision ${revision}`);
        this.#checkGroup(group, revision, at);
        this.#checked = revision + 1;
      }
      this.#delivered.add(revision);
      this.#last = Math.max(this.#last, revision);
    }
  }

  /** The first delivery was already complete, so this is a repetition and not the second part. */
  #isRepeat(group: readonly HistoryWatchEvent[], revision: number): boolean {
    const entry = this.#log.entries[revision];
    return entry === undefined || this.#wanted(entry).length <= group.length;
  }

  #readProgress(revision: number): void {
    // A client resumes after the notified revision, and would then receive events from before its start revision.
    const requested = this.#watch.open.startRevision ?? 0;
    if (revision < requested - 1 && !allowsEarlyProgress(this.#context.history.meta)) {
      this.#wrong(
        "watch-progress-early",
        `requested events from revision ${requested} on and received a progress notification of revision ${revision}`,
      );
    }
    if (revision < this.#last) {
      this.#wrong(
        "watch-progress-back",
        `received a progress notification of revision ${revision} after revision ${this.#last}`,
      );
    }
    this.#coveredUpTo = Math.max(this.#coveredUpTo, revision);
    this.#checkGap(revision, `received a progress notification of revision ${revision}`, true);
    this.#checked = Math.max(this.#checked, revision + 1);
  }

  #readCompaction(compacted: number, at: number): void {
    const asked = this.#context.compactions.some((asking) => asking.revision === compacted && asking.at < at);
    if (!asked)
      this.#wrong(
        "watch-compaction",
        `was canceled because of a compaction to ${compacted}, which neither a client nor a member requested`,
      );
    const next = Math.max(this.#start ?? 0, this.#last + 1);
    if (next >= compacted) {
      this.#wrong(
        "watch-compaction",
        `was canceled because of a compaction to ${compacted}, although its next revision is ${next}`,
      );
    }
  }

  /** Reports a matching change between the last compared revision and `upTo`. */
  #checkGap(upTo: number, because: string, beforeProgress?: true): void {
    if (this.#start === undefined) return;
    const { entries } = this.#log;
    for (let revision = this.#checked; revision <= upTo && revision < entries.length; revision++) {
      const entry = entries[revision];
      if (entry === undefined || this.#delivered.has(revision)) continue;
      const missing = this.#firstWanted(entry);
      if (missing === undefined) continue;
      this.#wrong("watch-gap", `missed revision ${revision} (${changeText(missing)}), but ${because}`, entry, {
        revision,
        missed: { ...missedOf(missing), ...(beforeProgress && { beforeProgress }) },
      });
      return;
    }
  }

  #checkGroup(group: readonly HistoryWatchEvent[], revision: number, at: number): void {
    const entry = this.#log.entries[revision];
    for (const event of group) {
      if (!isInside(event.kv.key, this.#request)) {
        this.#wrong("watch-range", `received key ${quoteKey(event.kv.key)}, which is outside its range`, entry);
      }
      const { noPut, noDelete } = this.#request;
      if ((noPut && event.type === "put") || (noDelete && event.type === "delete")) {
        this.#wrong(
          "watch-filter",
          `received a ${event.type} of revision ${revision}, which its filter excludes`,
          entry,
        );
      }
      const { kv } = event;
      if (event.type === "delete" && (kv.value !== "" || kv.version > 0 || kv.createRevision > 0)) {
        this.#wrong(
          "watch-content",
          `received a delete that contains ${kvText(kv)}; expected only key and revision`,
          entry,
        );
      }
    }
    if (entry === undefined) {
      if (revision <= this.#log.exactUpTo)
        this.#wrong("watch-ghost", `received revision ${revision}, at which nothing changed`);
      return;
    }
    if (entry.op !== undefined && entry.op.call > at) {
      this.#wrong("watch-future", `received revision ${revision} before its write was called`, entry);
    }
    const wanted = this.#wanted(entry);
    for (let position = 0; position < Math.max(wanted.length, group.length); position++) {
      const change = wanted[position];
      const event = group[position];
      if (change === undefined) {
        if (!entry.complete) return;
        this.#wrong("watch-repeat", `received one event too many at revision ${revision}`, entry);
        return;
      }
      if (event === undefined) {
        this.#wrong("watch-incomplete", `missed ${changeText(change)} of revision ${revision}`, entry, {
          missed: missedOf(change),
        });
        return;
      }
      if (!entry.complete) continue;
      this.#compare(change, event, revision, at, entry);
    }
  }

  #compare(change: LogChange, event: HistoryWatchEvent, revision: number, at: number, entry: LogEntry): void {
    const same =
      change.kv === undefined
        ? event.type === "delete" && event.kv.key === change.key
        : event.type === "put" && sameKv(event.kv, change.kv);
    if (!same) {
      const put = event.type === "put" ? event.kv : undefined;
      const actual = put === undefined ? `delete ${quoteKey(event.kv.key)}` : kvText(put, change.kv);
      this.#wrong(
        "watch-content",
        `received ${actual} at revision ${revision}; expected ${changeText(change, put)}`,
        entry,
        // If the first of several events of a revision is missing, the others are taken for wrong ones.
        change.kv === undefined ? { missed: missedOf(change) } : {},
      );
      return;
    }
    if (revision > this.#log.exactUpTo) return;
    if (hidesCreation(event, change)) {
      this.#wrong("watch-content", `received ${kvText(event.kv)} as an update, but that put created the key`, entry);
    }
    if (!this.#request.prevKv) {
      if (event.prevKv !== undefined)
        this.#wrong("watch-previous", "received a previous value that it had not requested", entry);
      return;
    }
    this.#comparePrevious(change.before, event.prevKv, { revision, at, entry });
  }

  /** A previous value may be missing once its revision is compacted. */
  #comparePrevious(
    before: HistoryKeyValue | undefined,
    shown: HistoryKeyValue | undefined,
    where: { readonly revision: number; readonly at: number; readonly entry: LogEntry },
  ): void {
    if (before === undefined ? shown === undefined : shown !== undefined && sameKv(before, shown)) return;
    if (shown === undefined && mayBeCompacted(this.#context, where)) return;
    this.#wrong(
      "watch-previous",
      `received the previous value ${kvText(shown, before)} at revision ${where.revision}; expected ${kvText(before, shown)}`,
      where.entry,
    );
  }

  /**
   * Checks the end of the watch. A watch that stays open after healing must catch up. A progress request must be
   * answered at once, or when the watch has caught up, unless the watch starts in the future. etcd drops a request
   * from a watch that has not caught up, so only Faultline's members are checked for that.
   */
  #checkTail(): void {
    const { events, history, quietMs } = this.#context;
    const last = events.at(-1);
    if (last === undefined || last.type === "meta") return;
    const { asked, replies } = this.#watch;
    const dueMs = dueMsOf(this.#context, this.#watch);
    if (dueMs === undefined || quietMs === undefined || this.#start === undefined) return;
    const endMs = this.#watch.closedMs ?? last.atMs;
    const question = asked.findLast(({ atMs }) => atMs <= dueMs);
    const isOurs = isOwnTarget(history.meta?.target);
    // A removed etcd applies nothing more, but its streams stay open until its background tasks have timed out.
    if (!isOurs && isRemoved(history.clusterEvents, this.#watch.open.member)) return;
    const isOpen = question !== undefined && !replies.some(({ at, reply }) => reply.progress && at > question.at);
    if (isOurs && isOpen && this.#hasStartedBefore(question.at)) {
      const waitedMs = Math.round(endMs - question.atMs);
      this.#wrong("watch-unanswered", `requested progress and received no answer within ${waitedMs} ms`);
    }
    const { entries } = this.#log;
    for (let revision = this.#checked; revision < entries.length; revision++) {
      const entry = entries[revision];
      if (entry?.op === undefined || entry.op.outcome !== "ok" || entry.op.retMs > dueMs) continue;
      const missing = this.#firstWanted(entry);
      if (missing === undefined || this.#delivered.has(revision)) continue;
      const what = `did not receive revision ${revision} (${changeText(missing)})`;
      const waitedMs = Math.round(endMs - quietMs);
      this.#wrong("watch-behind", `${what} within ${waitedMs} ms after healing`, entry, { revision });
      return;
    }
  }

  /** Returns true if a reply before that position shows that the start revision is not in the future of the member. */
  #hasStartedBefore(position: number): boolean {
    const before = (this.#watch.open.startRevision ?? 0) - 1;
    if (before <= this.#context.history.startRevision) return true;
    const shows = ({ at, reply }: WatchReplyAt): boolean =>
      (reply.created || at < position) && reply.revision >= before;
    return this.#watch.replies.some(shows);
  }

  #wanted(entry: LogEntry): readonly LogChange[] {
    const { changes } = entry;
    if (changes.length === 1) return this.#wants(changes[0] as LogChange) ? changes : [];
    return changes.filter((change) => this.#wants(change));
  }

  #firstWanted(entry: LogEntry): LogChange | undefined {
    for (const change of entry.changes) if (this.#wants(change)) return change;
    return undefined;
  }

  #wants(change: LogChange): boolean {
    return mustDeliver(this.#request, change);
  }

  #wrong(rule: string, what: string, entry?: LogEntry, facts: Pick<Violation, "revision" | "missed"> = {}): void {
    const { watch, member } = this.#watch.open;
    const calls = entry?.op === undefined ? [] : [entry.op.id];
    const text = `watch ${watch} at ${member} ${what}`;
    const reply = this.#reply >= 0 && { reply: this.#reply };
    this.violations.push({ rule, text, calls, watches: [watch], member, revision: this.#current, ...reply, ...facts });
  }
}

const missedOf = ({ kv }: LogChange) => ({ type: kv === undefined ? "delete" : "put" }) as const;

const changeText = (change: LogChange, other?: HistoryKeyValue): string =>
  change.kv === undefined ? `delete ${quoteKey(change.key)}` : kvText(change.kv, other);
