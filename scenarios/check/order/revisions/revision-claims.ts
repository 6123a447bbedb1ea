/*
 * Collects what answers and watches reveal about writes: which operation claims which revision, when each revision was
 * first observed, and what is known about revisions that no answered write claims. The search uses this as hints; only
 * `verifyOrder` decides.
 */

import { unreachable } from "../../../../core/index.ts";
import { firstIndex } from "../../../binary-search.ts";
import { ColumnBuffer } from "../../../history/columns.ts";
import { keyInterval } from "../../../history/compile-history.ts";
import { type HistoryKeyValue, isKv, type OperationAnswer } from "../../../history/history.ts";
import { type CompactHistory, effects, never, type Op, type Step, type Watch } from "../../../history/operations.ts";
import { stateOf } from "../../stale-reads.ts";

/**
 * An observation of a revision without a known writers: the key got this key-value there (undefined: it was deleted).
 */
export interface Fact {
  readonly key: number;
  readonly kv: HistoryKeyValue | undefined;
  /** True if it comes from an answer that must be linearizable itself, and not from a watch or a serializable read. */
  readonly firm: boolean;
  /** The call or watch that observed it. */
  readonly source: string;
}

/**
 * The keys that a watch reported for a revision without a known writers. No other matching key in its range changed
 * there. A watch may be wrong, so this is a hint.
 */
export interface Scope {
  readonly low: number;
  readonly high: number;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  readonly keys: readonly number[];
}

export interface RevisionClaims {
  /** The highest revision that was observed. */
  readonly maxRevision: number;
  /** Position of the operation that claims to have written the revision; −1: none; −2: another client. */
  readonly writers: Int32Array;
  /** Answered revokes. Only the state tells whether they wrote. */
  readonly revokes: readonly Op[];
  /** See verifyOrder. */
  readonly seenAt: Int32Array;
  /** deadline[m]: the earliest return of all operations that come after write m. */
  readonly deadline: Int32Array;
  readonly facts: ReadonlyMap<number, readonly Fact[]>;
  readonly scopes: ReadonlyMap<number, readonly Scope[]>;
  readonly unclaimed: number;
}
export interface ClaimFault {
  readonly rule: "claimed-twice" | "revision-beyond-writes" | "revision-before-start";
  readonly op: Op | undefined;
  readonly other: Op | undefined;
  readonly revision: number;
  readonly limit: number;
}

/** The last revision up to which the observations of the serializable reads, and of each watch, are used. */
export interface Trust {
  readonly readsUpTo: number;
  readonly watchUpTo: (watch: Watch) => number;
}
const fullTrust: Trust = { readsUpTo: never, watchUpTo: () => never };

const otherWriter = -2;

export function collectClaims(history: CompactHistory): RevisionClaims | ClaimFault {
  const { ops, startRevision } = history;
  const { effect, ret, revision: revisions } = history.columns;
  let maxRevision = startRevision;
  let top: Op | undefined;
  for (let index = 0; index < revisions.length; index++) {
    const revision = revisions[index] as number;
    if (revision <= maxRevision) continue;
    maxRevision = revision;
    top = ops[index];
  }
  for (const watch of history.watches) {
    for (const { reply } of watch.replies) if (reply.revision > maxRevision) maxRevision = reply.revision;
  }
  for (const { revision } of history.lateHeaders) maxRevision = Math.max(maxRevision, revision);
  const limit = startRevision + history.writesMax;
  if (maxRevision > limit) {
    return { rule: "revision-beyond-writes", op: top, other: undefined, revision: maxRevision, limit };
  }
  const buffer = new ColumnBuffer({ rows: maxRevision + 2, rowBytes: 3 * 4 });
  const writers = buffer.take(Int32Array).fill(-1);
  const seenAt = buffer.take(Int32Array).fill(never);
  const deadline = buffer.take(Int32Array).fill(never);
  const revokes: Op[] = [];
  let claimed = startRevision;
  for (const revision of history.otherRevisions) {
    if (!(revision > startRevision && revision <= maxRevision)) continue;
    writers[revision] = otherWriter;
    claimed++;
  }
  for (let index = 0; index < effect.length; index++) {
    const kind = effect[index] as number;
    if (kind < effects.unchanged) continue;
    const revision = revisions[index] as number;
    const returned = ret[index] as number;
    if (kind === effects.unordered) {
      // A header proves that the revision existed when the answer arrived.
      if (revision > startRevision && returned < (seenAt[revision] as number)) seenAt[revision] = returned;
      continue;
    }
    if (revision < startRevision) return claimFault("revision-before-start", ops[index], undefined, startRevision);
    if (kind === effects.revoked) revokes.push(ops[index] as Op);
    else if (kind === effects.wrote) {
      const other = writers[revision] as number;
      if (other !== -1) return claimFault("claimed-twice", ops[index], ops[other], startRevision);
      if (revision === startRevision) {
        return claimFault("revision-before-start", ops[index], undefined, startRevision + 1);
      }
      writers[revision] = index;
      claimed++;
    }
    // An unchanged operation at revision R comes after write R. A write of revision R comes after write R − 1.
    const behind = kind === effects.unchanged ? revision : revision - 1;
    if (behind > 0 && returned < (deadline[behind] as number)) deadline[behind] = returned;
  }
  for (const watch of history.watches) {
    for (const { at, reply } of watch.replies) {
      if (reply.revision > 0 && at < (seenAt[reply.revision] as number)) seenAt[reply.revision] = at;
      for (const event of reply.events) {
        const revision = event.kv.modRevision;
        if (revision <= maxRevision && revision > 0 && at < (seenAt[revision] as number)) seenAt[revision] = at;
      }
    }
  }
  for (const { revision, at } of history.lateHeaders) seenAt[revision] = Math.min(seenAt[revision] as number, at);
  let earliest = never;
  for (let revision = maxRevision; revision >= 0; revision--) {
    earliest = Math.min(earliest, deadline[revision] as number, seenAt[revision] as number);
    deadline[revision] = earliest;
  }
  const unclaimed = maxRevision - claimed;
  const facts = unclaimed > 0 ? collectFacts(history, { writers, maxRevision }, fullTrust) : new Map<number, Fact[]>();
  const scopes =
    unclaimed > 0 ? collectScopes(history, { writers, maxRevision }, fullTrust) : new Map<number, Scope[]>();
  return {
    maxRevision,
    writers: writers,
    revokes,
    seenAt,
    deadline,
    facts,
    scopes,
    unclaimed,
  };
}

/** Returns the claims with only those facts and scopes that come from trusted observations. */
export function trustedClaims(history: CompactHistory, claims: RevisionClaims, trust: Trust): RevisionClaims {
  return { ...claims, facts: collectFacts(history, claims, trust), scopes: collectScopes(history, claims, trust) };
}

const claimFault = (
  rule: ClaimFault["rule"],
  op: Op | undefined,
  other: Op | undefined,
  limit: number,
): ClaimFault => ({
  rule,
  op,
  other,
  revision: op?.revision ?? 0,
  limit,
});

export const isClaimFault = (value: RevisionClaims | ClaimFault): value is ClaimFault => "rule" in value;

type Writers = Pick<RevisionClaims, "writers" | "maxRevision">;

function collectFacts(history: CompactHistory, { writers, maxRevision }: Writers, trust: Trust): Map<number, Fact[]> {
  const { startRevision } = history;
  const facts = new Map<number, Fact[]>();
  const add = (revision: number, key: string, fact: Omit<Fact, "key">): void => {
    if (revision <= startRevision || revision > maxRevision || writers[revision] !== -1) return;
    const number = history.keyNumbers.get(key);
    const list = facts.get(revision);
    const full = { key: number ?? -1, ...fact };
    if (list === undefined) facts.set(revision, [full]);
    else if (!list.some((other) => other.key === full.key && other.firm === full.firm)) list.push(full);
  };
  const learn = (kv: HistoryKeyValue | undefined, firm: boolean, seen: Op | Watch): void => {
    if (kv === undefined || writers[kv.modRevision] !== -1) return;
    add(kv.modRevision, kv.key, { kv, firm, source: sourceText(seen) });
  };
  const learnAnswer = (answer: OperationAnswer, step: Step, firm: boolean, source: Op): void => {
    if (!isKv(answer)) return;
    switch (answer.op) {
      case "range":
        if (step.source.op === "range" && step.source.keysOnly === true) return;
        for (const kv of answer.kvs) learn(kv, firm, source);
        return;
      case "put":
        learn(answer.prevKv, firm, source);
        return;
      case "deleteRange":
        for (const kv of answer.prevKvs ?? []) learn(kv, firm, source);
        return;
      case "txn": {
        const branch = answer.succeeded ? step.txn?.success : step.txn?.failure;
        answer.responses.forEach((response, position) => {
          const inner = branch?.[position];
          if (inner !== undefined) learnAnswer(response, inner, firm, source);
        });
        return;
      }
      default:
        unreachable(answer);
    }
  };
  for (const op of history.ops) {
    const firm = op.role === "ordered";
    if (op.answer !== undefined && (firm || stateOf(op) <= trust.readsUpTo)) learnAnswer(op.answer, op.step, firm, op);
  }
  for (const watch of history.watches) {
    const upTo = trust.watchUpTo(watch);
    for (const { reply } of watch.replies) {
      for (const event of reply.events) {
        const { modRevision, key } = event.kv;
        if (modRevision > upTo) continue;
        if (event.type === "put") learn(event.kv, false, watch);
        else if (writers[modRevision] === -1) {
          add(modRevision, key, { kv: undefined, firm: false, source: sourceText(watch) });
        }
        learn(event.prevKv, false, watch);
      }
    }
  }
  return facts;
}

const sourceText = (seen: Op | Watch): string => ("open" in seen ? `watch ${seen.open.watch}` : `call ${seen.id}`);

/**
 * An event or a progress notification at a later revision also shows which changes a watch did not report before it.
 */
function collectScopes(history: CompactHistory, { writers, maxRevision }: Writers, trust: Trust): Map<number, Scope[]> {
  const scopes = new Map<number, Scope[]>();
  const unclaimed: number[] = [];
  for (let revision = history.startRevision + 1; revision <= maxRevision; revision++) {
    if (writers[revision] === -1) unclaimed.push(revision);
  }
  for (const watch of history.watches) {
    const { open } = watch;
    const { low, high } = keyInterval(history.keys, open.key, open.rangeEnd);
    const brought = new Map<number, number[]>();
    let start = open.startRevision ?? 0;
    let covered = 0;
    for (const { reply } of watch.replies) {
      if (reply.created && start <= 0) start = reply.revision + 1;
      if (reply.progress) covered = Math.max(covered, reply.revision);
      // A repeated revision is a violation by itself. Its keys would count twice, and no writer would fit any more.
      const repeated = new Set(reply.events.map(({ kv }) => kv.modRevision).filter((each) => brought.has(each)));
      for (const event of reply.events) {
        const revision = event.kv.modRevision;
        covered = Math.max(covered, revision);
        if (writers[revision] !== -1 || repeated.has(revision)) continue;
        const keys = brought.get(revision) ?? [];
        keys.push(history.keyNumbers.get(event.kv.key) ?? -1);
        brought.set(revision, keys);
      }
    }
    if (start <= 0) continue;
    covered = Math.min(covered, trust.watchUpTo(watch));
    for (let at = firstIndex(unclaimed, (each) => each >= start); at < unclaimed.length; at++) {
      const revision = unclaimed[at] as number;
      if (revision > covered) break;
      const list = scopes.get(revision) ?? [];
      const { noPut, noDelete } = open;
      const known = list.some(
        (other) => other.low === low && other.high === high && other.noPut === noPut && other.noDelete === noDelete,
      );
      if (!known) list.push({ low, high, noPut, noDelete, keys: brought.get(revision) ?? [] });
      scopes.set(revision, list);
    }
  }
  return scopes;
}
