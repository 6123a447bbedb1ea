/*
 * Checks that every acknowledged write is in the last read of its key, unless a later write replaced it. The
 * linearizability check also detects a lost write; this one names it.
 */

import { assert } from "../../../core/index.ts";
import { counted } from "../../../core/text.ts";
import type { HistoryKeyValue, OperationAnswer } from "../../history/history.ts";
import { kvText, opText } from "../../history/operation-text.ts";
import {
  answerWrote,
  type CompactHistory,
  keepsLease,
  keepsValue,
  mayWrite,
  type Op,
  type Step,
} from "../../history/operations.ts";
import { ranOnNodes } from "../../history/tested.ts";
import { foundText, quoteKey, quoteValue } from "../../workloads/texts.ts";
import type { CheckContext } from "../context.ts";
import type { CheckResult, Violation } from "../verdict.ts";
import { resultOfLostWrites } from "./lost-writes.ts";
import { acknowledgedWritesOf, rolledBackWrites } from "./rollbacks.ts";

interface LastWrite {
  readonly op: Op;
  /** undefined: deleted. */
  readonly value: string | undefined;
  /** The put kept the previous value, so `value` has no meaning. */
  readonly keptValue?: boolean;
  readonly mayExpire: boolean;
}
interface FinalRead {
  readonly op: Op;
  readonly kv: HistoryKeyValue | undefined;
}

export function checkDurable(context: CheckContext): CheckResult {
  const { history } = context;
  const violations = replacedWrites(history);
  const writes = lastWrites(history);
  const views = [history.ops, ...finalOpsOfEachNode(history)].map((ops) => finalReads(history, ops));
  let judged = 0;
  for (let key = 0; key < history.keys.length; key++) {
    const write = writes[key];
    if (write === undefined) continue;
    // A read that was called before the write returned need not show it.
    const reads = views.flatMap((view) => view[key] ?? []).filter(({ op }) => op.call >= write.op.ret);
    if (reads.length > 0) judged++;
    const [lost] = reads.flatMap((read) => lostWrite(history, key, write, read) ?? []);
    if (lost !== undefined) violations.push(lost);
  }
  if (history.meta !== undefined && ranOnNodes(history.meta)) violations.push(...rolledBackWrites(history));
  const byId = new Map(violations.length === 0 ? [] : history.ops.map((op) => [op.id, op]));
  // The first call of each violation is its write.
  const found = violations.flatMap((violation) => {
    const write = byId.get(violation.calls[0] ?? 0);
    return write === undefined ? [] : { write, violation };
  });
  const named = new Set(found.map(({ write }) => write.id));
  const kept = [...byId.values()].filter(
    ({ id, answer }) => answer !== undefined && answerWrote(answer) === true && !named.has(id),
  );
  return resultOfLostWrites(
    history,
    [{ found, kept, judged, text: `the last acknowledged writes of ${counted(judged, "key")}` }],
    "the last read of each key, unless a later change replaced them",
  );
}

function lostWrite(history: CompactHistory, key: number, write: LastWrite, read: FinalRead): Violation | undefined {
  const { revision } = write.op;
  const shown = read.kv;
  const what = write.value === undefined ? "delete" : `value ${quoteValue(write.value)}`;
  const calls = [write.op.id, read.op.id];
  const name = quoteKey(history.keys[key] ?? "");
  const lost = (actual: string): Violation => ({
    rule: "lost-write",
    text: `the ${what} of ${name} by ${opText(write.op)} was acknowledged at revision ${revision} and is lost: ${opText(read.op)} at revision ${read.op.revision} shows ${actual}`,
    revision,
    calls,
    watches: [],
    wrongAnswer: {
      call: read.op.id,
      expected: `${write.keptValue ? "the change" : foundText(write.value)} of revision ${revision}, or a newer value`,
      received: `${kvText(shown)} at revision ${read.op.revision}`,
    },
  });
  if (read.op.revision < revision) return lost(`an older state with ${kvText(shown)}`);
  if (shown !== undefined) {
    if (shown.modRevision < revision) return lost(kvText(shown));
    if (shown.modRevision === revision && !write.keptValue && shown.value !== write.value) return lost(kvText(shown));
    return undefined;
  }
  if (write.value === undefined || write.mayExpire) return undefined;
  const remover = history.ops.some((op) => op.outcome === "unknown" && op.role === "ordered" && removes(op.step, key));
  return remover ? undefined : lost("no such key, although no operation can have deleted it");
}

/** A key-value that a read or a watch has returned. */
interface Sighting {
  readonly kv: HistoryKeyValue;
  /** The call, or the number of the watch. */
  readonly by: Op | number;
  /** The position of the answer in the history. */
  readonly at: number;
}

/** Finds acknowledged writes whose revision belongs to another change. Of the writers of one revision, one can be right. */
function replacedWrites(history: CompactHistory): Violation[] {
  // By revision. A list is several times faster than a map of a million numbers.
  const writers: [Op, ...Op[]][] = [];
  for (const op of acknowledgedWritesOf(history)) {
    const all = writers[op.revision];
    if (all === undefined) writers[op.revision] = [op];
    else all.push(op);
  }
  const contradicted: Violation[] = [];
  const lastSightings = new Map<readonly Op[], Sighting>();
  forEachSighting(history, (sighting) => {
    const all = writers[sighting.kv.modRevision];
    const last = all?.at(-1);
    // An earlier answer says nothing about the fate of that write.
    if (all === undefined || last === undefined || sighting.at < last.call) return;
    if (!all.some((op) => mayHaveWritten(op, sighting.kv))) contradicted.push(contradictionOf(last, sighting));
    else if (all.length > 1 && sighting.at > (lastSightings.get(all)?.at ?? -1)) lastSightings.set(all, sighting);
  });
  const shared = Object.values(writers)
    .filter((all) => all.length > 1)
    .sort(([a], [b]) => a.revision - b.revision)
    .flatMap((all) => losersAmong(all, lastSightings.get(all)));
  return [...shared, ...contradicted];
}

function forEachSighting({ ops, watches }: CompactHistory, visit: (sighting: Sighting) => void): void {
  for (const op of ops) {
    if (op.answer?.op !== "range" || (op.step.source.op === "range" && op.step.source.keysOnly === true)) continue;
    for (const kv of op.answer.kvs) visit({ kv, by: op, at: op.ret });
  }
  for (const { open, replies } of watches) {
    for (const { reply, at } of replies) {
      for (const { type, kv } of reply.events) if (type === "put") visit({ kv, by: open.watch, at });
    }
  }
}

const mayHaveWritten = ({ step }: Op, { key, value }: HistoryKeyValue): boolean =>
  step.kind !== "put" ||
  step.source.op !== "put" ||
  (step.source.key === key && (keepsValue(step) || step.source.value === value));

function contradictionOf(write: Op, { kv, by }: Sighting): Violation {
  const isWatch = typeof by === "number";
  return {
    rule: "lost-write",
    text: `${opText(write)} was acknowledged at revision ${write.revision}, where ${isWatch ? `watch ${by}` : opText(by)} shows ${kvText(kv)}`,
    revision: write.revision,
    calls: isWatch ? [write.id] : [write.id, by.id],
    watches: isWatch ? [by] : [],
  };
}

/** The write that was seen last keeps the revision. Without a sighting, the last writer does. */
function losersAmong(writers: readonly Op[], seen: Sighting | undefined): Violation[] {
  const kept = writers.findLast((op) => seen === undefined || mayHaveWritten(op, seen.kv));
  assert(kept !== undefined, "the sighting is that of a writer");
  return writers
    .filter((op) => op !== kept)
    .map((lost) => ({
      rule: "lost-write",
      text: `${opText(lost)} and ${opText(kept)} were both acknowledged at revision ${lost.revision}, so one of the two writes is lost`,
      revision: lost.revision,
      calls: [lost.id, kept.id],
      watches: [],
    }));
}

/** Returns for each key the acknowledged write with the highest revision, or undefined if there is none. */
function lastWrites(history: CompactHistory): (LastWrite | undefined)[] {
  const last: (LastWrite | undefined)[] = new Array(history.keys.length).fill(undefined);
  const note = (key: number, write: LastWrite): void => {
    const other = last[key];
    if (other === undefined || other.op.revision <= write.op.revision) last[key] = write;
  };
  const visit = (op: Op, step: Step, answer: OperationAnswer): void => {
    if (step.kind === "put") {
      const mayExpire = step.lease !== "0" || keepsLease(step);
      note(step.low, { op, value: step.value, keptValue: keepsValue(step), mayExpire });
    } else if (step.kind === "delete" && answerWrote(answer) === true) {
      // The answer does not say which keys of the range existed. Recording all of them is safe, because it only
      // explains why a key is absent.
      for (let key = step.low; key < step.high; key++) note(key, { op, value: undefined, mayExpire: false });
    } else if (answer.op === "txn" && step.txn !== undefined) {
      (answer.succeeded ? step.txn.success : step.txn.failure).forEach((inner, position) => {
        const response = answer.responses[position];
        if (response !== undefined) visit(op, inner, response);
      });
    }
  };
  for (const op of history.ops) {
    if (op.role === "ordered" && op.answer !== undefined && op.revision > 0) visit(op, op.step, op.answer);
  }
  return last;
}

/** An operator's cluster can split. Each part then has writes that another lacks, whichever part is read last. */
function finalOpsOfEachNode({ meta, clusterEvents, ops }: CompactHistory): Op[][] {
  const final = clusterEvents.find(({ event }) => event.type === "phase" && event.phase === "final");
  if (meta === undefined || final === undefined || !ranOnNodes(meta)) return [];
  return meta.members.map((name) => ops.filter(({ member, call }) => member === name && call > final.at));
}

/** Returns for each key the last linearizable read that covers it completely. */
function finalReads(history: CompactHistory, ops: readonly Op[]): (FinalRead | undefined)[] {
  const last: (FinalRead | undefined)[] = new Array(history.keys.length).fill(undefined);
  // Backwards, most reads replace nothing.
  for (const op of ops.toReversed()) {
    const { step, answer } = op;
    if (step.kind !== "range" || (step.high === step.low + 1 && (last[step.low]?.op.ret ?? -1) > op.ret)) continue;
    if (op.role !== "ordered" || answer?.op !== "range" || step.source.op !== "range") continue;
    if (step.revision > 0 || step.source.keysOnly === true || step.source.countOnly === true || answer.more) continue;
    if (step.high === step.low + 1) {
      last[step.low] = { op, kv: answer.kvs[0] };
      continue;
    }
    const shown = new Map(answer.kvs.map((kv) => [kv.key, kv]));
    for (let key = step.low; key < step.high; key++) {
      const other = last[key];
      if (other !== undefined && other.op.ret > op.ret) continue;
      last[key] = { op, kv: shown.get(history.keys[key] as string) };
    }
  }
  return last;
}

function removes(step: Step, key: number): boolean {
  if (!mayWrite(step)) return false;
  // The end of the lease deletes the key.
  if (step.kind === "put") return step.low === key && step.lease !== "0";
  if (step.kind === "delete") return step.low <= key && key < step.high;
  if (step.kind === "revoke") return true;
  const inner = step.txn === undefined ? [] : [...step.txn.success, ...step.txn.failure];
  return inner.some((other) => removes(other, key));
}
