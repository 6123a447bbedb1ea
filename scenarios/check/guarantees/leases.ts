/*
 * Checks leases against the revision log and the clock of the recorder. A lease must not end before its time to live,
 * must not outlast it by more than leader changes allow, and must not be renewed after its end.
 *
 * Requires a verified order of operations. Without one, only renewals after a revoke are checked.
 */

import { counted } from "../../../core/text.ts";
import { firstIndex } from "../../binary-search.ts";
import { type LeaseEvent, leaseWindow } from "../../history/etcd-model/lease.ts";
import { mayWrite, never, type Op, type Step } from "../../history/operations.ts";
import { procedureStartMsOf } from "../../history/procedure.ts";
import type { CheckContext } from "../context.ts";
import { type CheckResult, resultOf, unorderedResult, type Violation, violationBy } from "../verdict.ts";
import {
  clockFaultOf,
  guaranteesAt,
  type LeaseOperations,
  operationsByLease,
  type Restart,
  restartsOf,
  type ShownKey,
  shownKeys,
  touchedRevisions,
  ttlMsOf,
} from "./lease-operations.ts";

export function checkLeases(context: CheckContext): CheckResult {
  const leases = operationsByLease(context.history);
  if (leases.length === 0) return resultOf("leases", [], 0, "no leases were used");
  const check = new LeaseCheck(context, leases.length === 1);
  const violations = leases.flatMap((operations) => [...check.check(operations)]);
  if (violations.length === 0 && !context.log.exact) return unorderedResult("leases", leases.length, "leases");
  return resultOf(
    "leases",
    violations,
    leases.length,
    `${counted(leases.length, "lease")} ended neither too early nor too late`,
  );
}

class LeaseCheck {
  readonly #context: CheckContext;
  /** True if the history contains only one lease. */
  readonly #isOnlyLease: boolean;
  /** Writes without a reply. Each of them may have written a revision that no answered write claims. */
  readonly #openWrites: readonly Op[];
  /** Revisions that no answered write claims and no client observed. */
  readonly #unseen: readonly number[];
  /** Leader changes, faults, starts and stops. */
  readonly #restarts: readonly Restart[];
  /** From the start of an operator's command until the healing after it, the history may lack any restart. */
  readonly #unrecorded: { readonly fromMs: number; readonly toMs: number };
  /** Time of the first clock fault. Early ends after it prove nothing. */
  readonly #clockFaultMs: number;
  /** For each revision, the answered operation there that was called last. */
  readonly #latestCall: readonly (Op | undefined)[];
  readonly #latestCallUpTo: readonly (Op | undefined)[];
  /** For each lease, the revisions that attach or detach one of its keys. */
  readonly #touched: ReadonlyMap<string, readonly number[]>;
  /** For each lease, the keys that answers show to be attached to it. */
  readonly #shown: ReadonlyMap<string, readonly ShownKey[]>;

  constructor(context: CheckContext, isOnlyLease: boolean) {
    this.#context = context;
    this.#isOnlyLease = isOnlyLease;
    this.#openWrites = context.history.ops.filter(
      (op) => op.role === "ordered" && op.outcome === "unknown" && mayWrite(op.step),
    );
    const { entries } = context.log;
    const facts = context.fit.claims?.facts;
    const unseen: number[] = [];
    entries.forEach((entry, revision) => {
      if (entry !== undefined && entry.op?.outcome !== "ok" && facts?.has(revision) !== true) unseen.push(revision);
    });
    this.#unseen = unseen;
    this.#restarts = restartsOf(context);
    this.#unrecorded = { fromMs: procedureStartMsOf(context.events), toMs: context.quietMs ?? Infinity };
    this.#clockFaultMs = clockFaultOf(context);
    const latest: (Op | undefined)[] = [];
    for (const op of context.history.ops) {
      if (op.role !== "ordered" || op.outcome !== "ok" || op.revision > context.log.maxRevision) continue;
      const other = latest[op.revision];
      if (other === undefined || op.callMs > other.callMs) latest[op.revision] = op;
    }
    this.#latestCall = latest;
    const upTo: (Op | undefined)[] = [];
    for (let revision = 0; revision <= context.log.maxRevision; revision++) {
      const before = upTo.at(-1);
      const here = latest[revision];
      upTo[revision] =
        before !== undefined && here !== undefined && here.callMs < before.callMs ? before : (here ?? before);
    }
    this.#latestCallUpTo = upTo;
    this.#touched = touchedRevisions(context.log);
    this.#shown = shownKeys(context.history.ops);
  }

  *check(operations: LeaseOperations): Generator<Violation> {
    const { entries, exact } = this.#context.log;
    for (const revoke of operations.revokes) {
      if (revoke.outcome === "ok")
        yield* this.#renewedAfter(operations, revoke.ret, `was revoked by call ${revoke.id}`);
    }
    yield* this.#timeLeft(operations);
    if (!exact) return;
    const attached = new Set<string>();
    let since = 0;
    for (const revision of this.#touched.get(operations.lease) ?? []) {
      const entry = entries[revision];
      if (entry === undefined) continue;
      const had = attached.size;
      for (const change of entry.changes) {
        attached.delete(change.key);
        if (change.kv?.lease === operations.lease) attached.add(change.key);
      }
      if (had === 0 && attached.size > 0) since = revision;
      if (had > 0 && attached.size === 0) yield* this.#late(operations, since, revision);
      if (entry.endedLease === operations.lease && entry.op === undefined && this.#isCertain(revision)) {
        yield* this.#early(operations, revision);
        const seen = this.#context.fit.claims?.deadline[revision] ?? never;
        yield* this.#renewedAfter(operations, seen, `ended at revision ${revision}`);
      }
    }
    if (attached.size > 0) yield* this.#late(operations, since, this.#context.log.maxRevision + 1);
    yield* this.#wronglyNotFound(operations);
  }

  /**
   * Returns true if the revision is certainly the end of this lease. Its changes must have been observed, or there is
   * no other lease, and no write without a reply can have made them. Otherwise the order only assumes this end, and
   * another change is equally possible.
   */
  #isCertain(revision: number): boolean {
    const { fit, history, log } = this.#context;
    const isSeen = fit.claims?.facts.has(revision) === true;
    if (!isSeen && !this.#isOnlyLease) return false;
    const deadline = fit.claims?.deadline[revision] ?? never;
    const keys = log.entries[revision]?.changes.map(({ key }) => history.keyNumbers.get(key) ?? -1) ?? [];
    return !this.#openWrites.some(
      (op) => op.call <= deadline && (!isSeen || keys.some((key) => deletes(op.step, key))),
    );
  }

  /**
   * Returns the last revision before `end` at which the lease certainly had a key, whichever legal order is the true
   * one. A client must have observed such a key, and no later change may have removed it or ended the lease. Returns
   * undefined if there is no such observation.
   */
  #certainUpTo(lease: string, since: number, end: number): number | undefined {
    const { entries } = this.#context.log;
    const shown = within(this.#shown.get(lease) ?? [], ({ at }) => at, since, end);
    const touched = within(this.#touched.get(lease) ?? [], (at) => at, since, end);
    const moments = [...new Set([...touched, ...shown.map(({ at }) => at)])].sort((a, b) => a - b);
    const keys = new Set<string>();
    let last: number | undefined;
    let next = 0;
    moments.forEach((moment, position) => {
      for (const change of entries[moment]?.changes ?? []) keys.delete(change.key);
      if (this.#mayEnd(moment, keys)) keys.clear();
      for (const { kv } of this.#context.fit.claims?.facts.get(moment) ?? []) if (kv?.lease === lease) keys.add(kv.key);
      for (; shown[next]?.at === moment; next++) keys.add((shown[next] as ShownKey).key);
      if (keys.size === 0) return;
      const unseen = this.#unseen[firstIndex(this.#unseen, (revision) => revision > moment)] ?? end;
      const until = moments[position + 1] ?? end;
      last = Math.min(until, unseen) - 1;
      if (unseen < until) keys.clear();
    });
    return last;
  }

  /**
   * Returns true if the revision may be the end of the lease to which these keys belong, although the keys still exist
   * in the order that was found.
   */
  #mayEnd(revision: number, keys: ReadonlySet<string>): boolean {
    const { fit, history, log } = this.#context;
    const entry = log.entries[revision];
    if (entry === undefined || entry.op?.outcome === "ok") return false;
    if (fit.claims?.facts.get(revision)?.some((fact) => fact.kv !== undefined) === true) return false;
    // It is not, if a watch covers one of the keys and would have reported its deletion.
    const scopes = fit.claims?.scopes.get(revision) ?? [];
    return ![...keys].some((key) => {
      const number = history.keyNumbers.get(key) ?? -1;
      return scopes.some(({ low, high, noDelete }) => !noDelete && low <= number && number < high);
    });
  }

  /** Finds an end that was observed before the time to live had passed since the last grant or renewal. */
  *#early(operations: LeaseOperations, revision: number): Generator<Violation> {
    const seen = this.#context.fit.claims?.deadline[revision] ?? never;
    const event = this.#context.events[seen];
    if (event === undefined || event.type === "meta") return;
    if (event.atMs >= this.#clockFaultMs) return;
    for (const renewal of guaranteesAt(operations, seen)) {
      if (renewal.call >= seen) continue;
      const early = renewal.callMs + ttlMsOf(renewal) - this.#context.options.leaseEarlySlackMs - event.atMs;
      if (early <= 0) continue;
      const text = `lease ${operations.lease} ended at revision ${revision}, observed at ${event.atMs} ms; expected it to last until ${event.atMs + early} ms, ${ttlMsOf(renewal)} ms after call ${renewal.id}`;
      yield violationBy("lease-early", text, renewal);
      return;
    }
  }

  /** Finds an operation that observed keys of the lease after the latest time at which it must have ended. */
  *#late(operations: LeaseOperations, since: number, end: number): Generator<Violation> {
    const last = this.#certainUpTo(operations.lease, since, end);
    if (last === undefined) return;
    let observer = this.#latestCallUpTo[last];
    if (observer !== undefined && observer.revision < since) observer = undefined;
    for (let revision = since; observer === undefined && revision <= last; revision++) {
      const op = this.#latestCall[revision];
      if (op !== undefined) observer = op;
    }
    if (observer === undefined) return;
    // The call may have waited for a quorum to return, and so may the end of the lease.
    const bound = this.#latestEnd(operations, { callsMs: observer.callMs, restartsMs: observer.retMs });
    if (bound === undefined || observer.callMs <= bound.latestEndMs + this.#context.options.leaseLateSlackMs) return;
    const text = `lease ${operations.lease} had to end by ${bound.latestEndMs} ms, but its keys still existed for call ${observer.id} at ${observer.callMs} ms`;
    yield violationBy("lease-late", text, ...bound.renewals.slice(-1), observer);
  }

  #mayLackRestartAt(timeMs: number): boolean {
    return timeMs >= this.#unrecorded.fromMs && timeMs < this.#unrecorded.toMs;
  }

  /**
   * Returns the latest time at which the lease must have ended, given the calls and restarts up to these times. Returns
   * undefined if that is not known.
   */
  #latestEnd(
    operations: LeaseOperations,
    by: { readonly callsMs: number; readonly restartsMs: number },
  ): { readonly latestEndMs: number; readonly renewals: readonly Op[] } | undefined {
    if (this.#mayLackRestartAt(by.restartsMs)) return undefined;
    if (operations.openRenewals.some((op) => op.callMs <= by.callsMs)) return undefined;
    if (operations.grants.some((op) => op.outcome !== "ok")) return undefined;
    const renewals = [...operations.grants, ...operations.renewals].filter((op) => op.callMs <= by.callsMs);
    const happened: LeaseEvent[] = renewals.map((op) => ({
      type: "renewed",
      calledMs: op.callMs,
      answeredMs: op.retMs,
      ttlMs: ttlMsOf(op),
    }));
    for (const restart of this.#restarts) if (restart.atMs <= by.restartsMs) happened.push(restart);
    const { electionTimeoutMs, leaseCheckpointMs: checkpointMs } = this.#context.options;
    const window = leaseWindow(happened, { electionTimeoutMs, checkpointMs });
    return window === undefined ? undefined : { latestEndMs: window.latestEndMs, renewals };
  }

  /**
   * Checks the remaining time that members report. It must be at least what the last grant or renewal guaranteed, and
   * at most what is allowed.
   */
  *#timeLeft(operations: LeaseOperations): Generator<Violation> {
    const { leaseEarlySlackMs, leaseLateSlackMs } = this.#context.options;
    for (const query of operations.queries) {
      const { answer } = query;
      if (answer?.op !== "leaseTimeToLive" || query.retMs >= this.#clockFaultMs) continue;
      // Members report whole seconds, rounded down.
      const reportedMs = (answer.ttlSeconds + 1) * 1_000;
      for (const renewal of guaranteesAt(operations, query.ret)) {
        if (renewal.ret > query.call) continue;
        const guaranteedMs = renewal.callMs + ttlMsOf(renewal) - leaseEarlySlackMs;
        if (query.retMs + reportedMs >= guaranteedMs) continue;
        const text = `call ${query.id} at ${query.retMs} ms returned that lease ${operations.lease} has ${answer.ttlSeconds} s left; call ${renewal.id} guaranteed it until ${guaranteedMs} ms`;
        yield violationBy("lease-time-left", text, renewal, query);
        return;
      }
      const bound = this.#latestEnd(operations, { callsMs: query.retMs, restartsMs: query.retMs });
      if (bound === undefined) continue;
      const endMs = query.callMs + answer.ttlSeconds * 1_000;
      if (endMs <= bound.latestEndMs + leaseLateSlackMs) continue;
      const text = `call ${query.id} at ${query.callMs} ms returned that lease ${operations.lease} has ${answer.ttlSeconds} s left; it must end by ${bound.latestEndMs} ms`;
      yield violationBy("lease-time-left", text, ...bound.renewals.slice(-1), query);
      return;
    }
  }

  *#renewedAfter(operations: LeaseOperations, endedAt: number, what: string): Generator<Violation> {
    for (const renewal of operations.renewals) {
      if (renewal.call <= endedAt) continue;
      const again = operations.grants.some((grant) => grant.ret > endedAt && grant.call < renewal.ret);
      if (again) continue;
      const text = `lease ${operations.lease} ${what}, but call ${renewal.id} renewed it afterwards`;
      yield violationBy("lease-renewed-after-end", text, renewal);
      return;
    }
  }

  /**
   * Finds answers "no such lease" for a lease that must still exist: it was not revoked, its time had not passed, and
   * there was no new leader.
   */
  *#wronglyNotFound(operations: LeaseOperations): Generator<Violation> {
    for (const missing of operations.notFound) {
      if (missing.retMs >= this.#clockFaultMs) return;
      if (operations.revokes.some((revoke) => revoke.call < missing.ret)) return;
      for (const renewal of [...operations.grants, ...operations.renewals]) {
        if (renewal.outcome !== "ok" || renewal.ret > missing.call) continue;
        const endMs = renewal.callMs + ttlMsOf(renewal) - this.#context.options.leaseEarlySlackMs;
        if (missing.retMs >= endMs || this.#mayLackRestartAt(missing.retMs)) continue;
        if (this.#restarts.some(({ atMs }) => atMs >= renewal.callMs && atMs <= missing.retMs)) continue;
        const text = `call ${missing.id} at ${missing.retMs} ms returned that lease ${operations.lease} does not exist; expected it to last until ${endMs} ms because of call ${renewal.id}`;
        yield violationBy("lease-early", text, renewal, missing);
        return;
      }
    }
  }
}

/** Returns the items with revisions in [from, end) from a sorted list. */
function within<Item>(sorted: readonly Item[], at: (item: Item) => number, from: number, end: number): readonly Item[] {
  return sorted.slice(
    firstIndex(sorted, (item) => at(item) >= from),
    firstIndex(sorted, (item) => at(item) >= end),
  );
}

function deletes(step: Step, key: number): boolean {
  if (step.kind === "delete") return step.low <= key && key < step.high;
  return [...(step.txn?.success ?? []), ...(step.txn?.failure ?? [])].some((inner) => deletes(inner, key));
}
