/*
 * Damages of leases, and of the locks that are built on them.
 */
import type { Op } from "../../../../scenarios/history/operations.ts";
import { hasWritten } from "./key-damages.ts";
import { type Damage, type Edit, ofCall, type Subject } from "./subject.ts";

/** A damage of a lease, after whose grant no leader changes before the healing: that would extend its time. `calls` name the lease. */
const ofLease = (
  name: string,
  edits: (grant: Op, calls: readonly Op[], subject: Subject) => readonly Edit[] | false | undefined,
): Damage =>
  ofCall(name, (op, subject) => {
    if (op.answer?.op !== "leaseGrant" || subject.ops.some(({ outcome }) => outcome === "unknown")) return undefined;
    const { lease } = op.answer;
    const calls = subject.ops.filter(
      ({ step: { source }, answer }) => answer && "lease" in source && source.lease === lease,
    );
    const changes = [...subject.all("role"), ...subject.all("fault")].filter(([position]) => position > op.call);
    return changes.every(([position]) => position > subject.positionOf("liveness")) && edits(op, calls, subject);
  });

/** Gives the grant and all renewals another time to live. */
const withTime = (subject: Subject, calls: readonly Op[], ttlSeconds: number): Edit[] =>
  calls.flatMap((op) => {
    const { answer } = op;
    const grants = (answer?.op === "leaseGrant" || answer?.op === "leaseKeepAlive") && answer.ttlSeconds > 0;
    return grants ? [subject.answer(op, { ...answer, ttlSeconds })] : [];
  });

/** Hides the queries of the remaining time, so that only the end of the lease shows a damage. */
const withoutQueries = (subject: Subject, calls: readonly Op[]): Edit[] =>
  calls.filter(({ answer }) => answer?.op === "leaseTimeToLive").map((op) => subject.refuse(op));

/** The time and the revision at which a watch has seen the lease expire. */
function expiryOf(subject: Subject, calls: readonly Op[]) {
  if (calls.some(({ step }) => step.kind === "revoke")) return undefined;
  const keys = calls.flatMap(({ step: { source } }) => (source.op === "put" ? source.key : []));
  const deletes = subject
    .all("watchReply")
    .flatMap(([, { atMs, events }]) =>
      events
        .filter(({ type, kv }) => type === "delete" && keys.includes(kv.key))
        .map(({ kv }) => ({ atMs, revision: kv.modRevision })),
    );
  return deletes.find(({ revision }) => !subject.ops.some((op) => hasWritten(op) && op.revision === revision));
}

/** A query or a renewal that finds the lease with seconds left. */
const livingCall = (calls: readonly Op[], op: "leaseTimeToLive" | "leaseKeepAlive"): Op | undefined =>
  calls.find(({ answer, retMs }) => {
    const grant = calls[0]?.answer;
    const isEarly = grant?.op === "leaseGrant" && retMs + 1_500 < (calls[0]?.callMs ?? 0) + 1_000 * grant.ttlSeconds;
    return isEarly && answer?.op === op && answer.ttlSeconds > 0;
  });

const withTimeLeft = (name: string, ttlSeconds: number): Damage =>
  ofLease(name, (_grant, calls, subject) => {
    const query = livingCall(calls, "leaseTimeToLive");
    return query?.answer?.op === "leaseTimeToLive" && [subject.answer(query, { ...query.answer, ttlSeconds })];
  });

export const leases: readonly Damage[] = [
  ofLease(
    "a lease expires before its time",
    (_grant, calls, subject) =>
      expiryOf(subject, calls) && [...withTime(subject, calls, 60), ...withoutQueries(subject, calls)],
  ),
  ofLease("a lease outlasts its time by seconds", (_grant, calls, subject) => {
    const renewedMs = Math.max(...calls.filter(({ step }) => step.kind !== "put").map(({ retMs }) => retMs));
    const revision = expiryOf(subject, calls)?.revision ?? 0;
    const healedAt = subject.positionOf("liveness");
    const isSeenLate = subject.ops.some(
      (op) => hasWritten(op) && op.revision < revision && op.callMs > renewedMs + 5_000 && op.ret < healedAt,
    );
    return isSeenLate && [...withTime(subject, calls, 1), ...withoutQueries(subject, calls)];
  }),
  ofLease("a lease is renewed after its revoke", (_grant, calls, subject) => {
    const revoke = calls.find(({ step }) => step.kind === "revoke");
    const [returned, lease] = [subject.events[revoke?.ret ?? -1], revoke?.step.lease ?? ""];
    if (returned?.type !== "return" || returned.outcome !== "ok") return undefined;
    const own = { id: 1_000_000, client: 1_000_000, atMs: returned.atMs };
    const call = { ...own, type: "call", member: "n1", operation: { op: "leaseKeepAlive", lease } } as const;
    const answer = { op: "leaseKeepAlive", ttlSeconds: 2 } as const;
    return [[revoke?.ret ?? -1, returned, call, { ...returned, ...own, answer }]];
  }),
  ofLease("a renewal does not find a living lease", (_grant, calls, subject) => {
    const renewal = livingCall(calls, "leaseKeepAlive");
    return renewal && [subject.answer(renewal, { op: "leaseKeepAlive", ttlSeconds: 0 })];
  }),
  withTimeLeft("a query does not find a living lease", -1),
  withTimeLeft("a query returns too little time", 0),
  withTimeLeft("a query returns too much time", 600),
];

/** The key with the lowest revision of creation in an answer about all waiters of a lock. */
function holderOf({ step: { source }, answer }: Op) {
  const [asked, found] =
    source.op === "txn" && answer?.op === "txn"
      ? [(answer.succeeded ? source.success : source.failure).at(-1), answer.responses.at(-1)]
      : [source, answer];
  if (asked?.op !== "range" || asked.rangeEnd === undefined || found?.op !== "range") return undefined;
  return found.kvs.toSorted((a, b) => a.createRevision - b.createRevision)[0];
}

export const locks: readonly Damage[] = [
  ofCall("a waiter is told that it holds a lock which an older key keeps", (op, subject) => {
    const holder = holderOf(op);
    const isKept = subject.ops.some((it) => it.revision > op.revision && holderOf(it)?.key === holder?.key);
    const { answer } = op;
    if (holder === undefined || !isKept || answer === undefined) return undefined;
    const waiter = { ...holder, key: `${holder.key}x`, createRevision: holder.createRevision + 1 };
    const range = { op: "range", kvs: [waiter], count: 1, more: false, revision: op.revision } as const;
    return [
      subject.answer(op, answer.op === "txn" ? { ...answer, responses: answer.responses.with(-1, range) } : range),
    ];
  }),
];
