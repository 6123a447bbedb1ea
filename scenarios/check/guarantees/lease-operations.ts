/*
 * What a history contains about each lease: its operations, the revisions that attach or detach its keys, the keys that
 * answers show to be attached, and the events that may have stopped its clock. leases.ts checks the rules.
 */

import type { LeaseEvent } from "../../history/etcd-model/lease.ts";
import type { OperationAnswer } from "../../history/history.ts";
import { answerWrote, compareText, type Op, type Step } from "../../history/operations.ts";
import { isOwnTarget } from "../../history/tested.ts";
import { harmOfFault } from "../../plan/faults/faults.ts";
import type { CheckContext } from "../context.ts";
import type { RevisionLog } from "../revision-log.ts";

/** The calls of a history that concern one lease. */
export interface LeaseOperations {
  readonly lease: string;
  readonly grants: Op[];
  /** Renewals that returned a time to live. */
  readonly renewals: Op[];
  /** Renewals with an unknown outcome. They may have renewed the lease. */
  readonly openRenewals: Op[];
  readonly revokes: Op[];
  /** Calls to which the server answered that the lease does not exist. */
  readonly notFound: Op[];
  /** Queries that returned the remaining time. */
  readonly queries: Op[];
}

export function operationsByLease({ ops, meta }: CheckContext["history"]): LeaseOperations[] {
  const leases = new Map<string, LeaseOperations>();
  const operations = (lease: string): LeaseOperations => {
    let found = leases.get(lease);
    if (found === undefined) {
      found = { lease, grants: [], renewals: [], openRenewals: [], revokes: [], notFound: [], queries: [] };
      leases.set(lease, found);
    }
    return found;
  };
  for (const op of ops) {
    const { kind, source } = op.step;
    if (op.outcome === "failed" || (kind !== "grant" && kind !== "revoke" && kind !== "other")) continue;
    const answer = op.answer;
    if (source.op === "leaseGrant") {
      const lease = answer?.op === "leaseGrant" ? answer.lease : source.lease;
      if (lease !== "0") operations(lease).grants.push(op);
    } else if (source.op === "leaseRevoke") operations(source.lease).revokes.push(op);
    else if (source.op === "leaseKeepAlive") {
      if (answer?.op !== "leaseKeepAlive") operations(source.lease).openRenewals.push(op);
      else if (answer.ttlSeconds > 0) operations(source.lease).renewals.push(op);
      else operations(source.lease).notFound.push(op);
    } else if (source.op === "leaseTimeToLive" && answer?.op === "leaseTimeToLive") {
      if (answer.ttlSeconds >= 0) operations(source.lease).queries.push(op);
      // A deposed leader of etcd answers this query from its own state, which may lack the lease.
      else if (isOwnTarget(meta?.target)) operations(source.lease).notFound.push(op);
    }
  }
  return [...leases.values()].sort((a, b) => compareText(a.lease, b.lease));
}

/**
 * Returns the answered grants and renewals that still guarantee their time at this position of the history. An id can be
 * revoked and granted again for a shorter time, which ends the earlier guarantees.
 */
export function guaranteesAt({ grants, renewals, revokes }: LeaseOperations, position: number): readonly Op[] {
  const ends = grants.length > 1 ? revokes.filter(({ call }) => call < position) : [];
  return [...grants, ...renewals].filter(
    ({ outcome, call }) => outcome === "ok" && ends.every(({ ret }) => ret < call),
  );
}

export function touchedRevisions(log: RevisionLog): Map<string, number[]> {
  const touched = new Map<string, number[]>();
  const note = (lease: string | undefined, revision: number): void => {
    if (lease === undefined || lease === "0") return;
    const list = touched.get(lease);
    if (list === undefined) touched.set(lease, [revision]);
    else if (list.at(-1) !== revision) list.push(revision);
  };
  for (const entry of log.entries) {
    for (const change of entry?.changes ?? []) {
      note(change.before?.lease, entry?.revision ?? 0);
      note(change.kv?.lease, entry?.revision ?? 0);
    }
  }
  return touched;
}

/** The key existed right after the revision `at`. */
export interface ShownKey {
  readonly at: number;
  readonly key: string;
}

export function shownKeys(ops: readonly Op[]): Map<string, ShownKey[]> {
  const shown = new Map<string, ShownKey[]>();
  const add = (lease: string, key: string, at: number): void => {
    if (lease === "0" || lease === "") return;
    const known = shown.get(lease);
    if (known === undefined) shown.set(lease, [{ at, key }]);
    else known.push({ at, key });
  };
  const note = (step: Step, answer: OperationAnswer | undefined, revision: number, before: number): void => {
    if (answer?.op === "txn") {
      const branch = answer.succeeded ? step.txn?.success : step.txn?.failure;
      branch?.forEach((inner, position) => {
        note(inner, answer.responses[position], revision, before);
      });
    } else if (answer?.op === "range") {
      // A read of a past revision shows the keys that existed then.
      for (const { lease, key } of answer.kvs) add(lease, key, step.revision > 0 ? step.revision : before);
    } else if (answer?.op === "put") {
      if (answer.prevKv !== undefined) add(answer.prevKv.lease, answer.prevKv.key, before);
      // An expired lease accepts no keys, so the put proves that the lease existed.
      if (step.source.op === "put") add(step.lease, step.source.key, revision);
    } else if (answer?.op === "deleteRange") {
      for (const { lease, key } of answer.prevKvs ?? []) add(lease, key, before);
    }
  };
  for (const { role, outcome, step, answer, revision } of ops) {
    if (role !== "ordered" || outcome !== "ok" || answer === undefined) continue;
    note(step, answer, revision, answerWrote(answer) === true ? revision - 1 : revision);
  }
  for (const found of shown.values()) found.sort((a, b) => a.at - b.at);
  return shown;
}

export function ttlMsOf(op: Op): number {
  const answer = op.answer;
  if (answer?.op === "leaseGrant" || answer?.op === "leaseKeepAlive") return answer.ttlSeconds * 1_000;
  return 0;
}

export type Restart = Extract<LeaseEvent, { type: "restarted" }>;

/**
 * Returns leader changes, faults, starts and stops. `outageMs` of a leader change is the time since the first
 * disturbance after the previous one, during which there may have been no leader. The start of a member does not stop a
 * leader.
 */
export function restartsOf(context: CheckContext): Restart[] {
  const restarts: Restart[] = [];
  let disturbedMs: number | undefined = 0;
  const down = new Set<string>();
  for (const { event } of context.history.clusterEvents) {
    if (event.type === "role" && event.role === "leader") {
      restarts.push({
        type: "restarted",
        atMs: event.atMs,
        outageMs: disturbedMs === undefined ? 0 : event.atMs - disturbedMs,
      });
      disturbedMs = undefined;
    } else if (event.type === "fault" || event.type === "life") {
      if (event.type === "life") {
        if (event.event === "ended") down.add(event.member);
        else down.delete(event.member);
      }
      const mayStall =
        event.type === "life"
          ? down.size > 1
          : event.result === "done" && (harmOfFault(event.fault)?.mayStallLeader ?? true);
      restarts.push({ type: "restarted", atMs: event.atMs, mayStall });
      const isStart = event.type === "fault" ? event.fault === "restart" : event.event === "started";
      if (!isStart) disturbedMs ??= event.atMs;
    }
  }
  return restarts;
}

/**
 * Returns the time of the first clock fault, because it prevents the check of early ends. A drift does not count if
 * the options give slack for it.
 */
export function clockFaultOf(context: CheckContext): number {
  for (const { event } of context.history.clusterEvents) {
    if (event.type !== "fault" || event.result !== "done") continue;
    const isAllowedFor = event.fault === "clockDrift" && context.options.leaseEarlySlackMs !== 0;
    if (harmOfFault(event.fault)?.clock && !isAllowedFor) return event.atMs;
  }
  return Number.POSITIVE_INFINITY;
}
