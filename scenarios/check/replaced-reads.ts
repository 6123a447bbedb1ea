/*
 * Finds the stale reads of a history without revisions: linearizable reads of a value that had been replaced before their
 * call. No value is written twice, so a replaced value can never be right again. Only a delete makes a key absent again.
 */
import { opText, quoteBytes } from "../history/operation-text.ts";
import {
  type CompactHistory,
  keepsLease,
  keepsValue,
  mayWrite,
  never,
  type Op,
  type Step,
} from "../history/operations.ts";
import type { Violation } from "./verdict.ts";

/** A call that proves that a key had this value at some moment between the call and its return. */
interface Proof {
  readonly op: Op;
  /** Undefined: the key was absent. */
  readonly value: string | undefined;
  /** The value that a compare-and-set has replaced. */
  readonly expected?: string | undefined;
}

export interface ReplacedRead {
  readonly read: Op;
  readonly value: string | undefined;
  /** Undefined if the read shows no key. */
  readonly writer: Op | undefined;
  /** The first and the last proof of a newer value before the read. */
  readonly replacing: Proof;
  readonly newest: Proof;
}

interface Register {
  readonly writers: Map<string | undefined, Op>;
  readonly proofs: Proof[];
  readonly deletes: Op[];
}

export interface ValueReads {
  /** The linearizable reads that show no key, or a value that an earlier call can have written. */
  readonly ofWrittenValues: readonly Op[];
  /** Those of them that are certainly stale, in the order of their returns. */
  readonly replaced: readonly ReplacedRead[];
}

/** Finds no reads if a value is written twice, or if a call changes several keys. */
export function valueReadsOf(history: CompactHistory): ValueReads {
  const registers = [...(registersOf(history)?.values() ?? [])].map(({ writers, proofs, deletes }) => {
    // A value that no call has written is a worse violation.
    const isWritten = ({ op, value }: Proof): boolean =>
      value === undefined || (writers.get(value)?.call ?? never) < op.ret;
    return { writers, deletes, proofs: proofs.filter(isWritten) };
  });
  return {
    ofWrittenValues: registers.flatMap(({ proofs }) => proofs.flatMap(({ op }) => (op.step.plain ? op : []))),
    replaced: registers.flatMap(replacedReadsOfKey).sort((a, b) => a.read.ret - b.read.ret),
  };
}

/** Undefined if a call can write more than one new value without a lease. */
function registersOf({ ops }: CompactHistory): Map<number, Register> | undefined {
  const registers = new Map<number, Register>();
  const registerOf = ({ low }: Step): Register => {
    const register = registers.get(low) ?? { writers: new Map(), proofs: [], deletes: [] };
    registers.set(low, register);
    return register;
  };
  for (const op of ops) {
    const { step, answer } = op;
    if (op.role !== "ordered" || op.outcome === "failed") continue;
    if (step.plain && answer?.op === "range") registerOf(step).proofs.push({ op, value: answer.kvs[0]?.value });
    if (!mayWrite(step)) continue;
    if (step.source.op === "deleteRange" && step.source.rangeEnd === undefined) {
      registerOf(step).deletes.push(op);
      if (answer !== undefined) registerOf(step).proofs.push({ op, value: undefined });
      continue;
    }
    const put = solePutOf(step);
    if (put === undefined || registerOf(put).writers.has(put.value)) return undefined;
    if (answer?.op === "txn" && !answer.succeeded) continue;
    registerOf(put).writers.set(put.value, op);
    const compare = step.txn?.compares.find(
      ({ low, source }) => low === put.low && source.target === "value" && source.result === "equal",
    );
    const expected = compare && String(compare.source.operand);
    if (answer !== undefined) registerOf(put).proofs.push({ op, value: put.value, expected });
  }
  return registers;
}

function solePutOf(step: Step): Step | undefined {
  if (step.txn?.failure.some(mayWrite)) return undefined;
  const [put, other] = step.txn?.success.filter(mayWrite) ?? [step];
  const isPlain = put?.kind === "put" && put.lease === "0" && !keepsValue(put) && !keepsLease(put);
  return isPlain && other === undefined ? put : undefined;
}

function replacedReadsOfKey({ writers, proofs, deletes }: Register): ReplacedRead[] {
  /** The values that can be the newest, each with the position by which it had been stored. */
  const possible = new Map<string | undefined, number>([[undefined, -1]]);
  const replacedBy = new Map<string | undefined, Proof>();
  const accepted: Proof[] = [];
  const found: ReplacedRead[] = [];
  /** The first proof of a value that follows each delete which the read can have seen. */
  const creationBefore = (read: Op): Proof | undefined => {
    const deletedAt = deletes.reduce((last, { call, ret }) => (call < read.ret ? Math.max(last, ret) : last), -1);
    return accepted.find(({ op, value }) => value !== undefined && op.call > deletedAt);
  };
  for (const proof of proofs.toSorted((a, b) => a.op.ret - b.op.ret)) {
    const { op, value, expected } = proof;
    const writer = writers.get(value);
    const replacing = value === undefined && deletes.length > 0 ? creationBefore(op) : replacedBy.get(value);
    if (!mayWrite(op.step) && replacing !== undefined && replacing.op.ret < op.call) {
      const newest = accepted.findLast((it) => it.op.ret < op.call && it.value !== value) ?? replacing;
      found.push({ read: op, value, writer, replacing, newest });
      continue;
    }
    for (const [old, storedAt] of possible) {
      if (old === value || (storedAt > op.call && old !== expected)) continue;
      possible.delete(old);
      replacedBy.set(old, proof);
    }
    if (replacing === undefined && !possible.has(value)) possible.set(value, op.ret);
    accepted.push(proof);
  }
  return found;
}

/** Its calls end with the newest proof before the read, and the read. */
export function violationOfReplacedRead({ read, value, writer, replacing, newest }: ReplacedRead): Violation {
  const place = read.member === "" ? "" : ` at ${read.member}`;
  const written =
    writer &&
    `, which call ${writer.id} wrote${timeText(writer.outcome === "ok" ? writer.retMs : writer.callMs, read)}`;
  const shown = value === undefined ? "no such key" : quoteBytes(value);
  const change = replacing.value === undefined ? "deleted the key" : value === undefined ? "created it" : "replaced it";
  const newer = replacing.value === undefined ? "no such key" : `the newer value ${quoteBytes(replacing.value)}`;
  const proof = mayWrite(replacing.op.step)
    ? `${opText(replacing.op)} had ${change}, and was acknowledged`
    : `${opText(replacing.op)} had returned ${newer}`;
  return {
    rule: "stale-read",
    text: `${opText(read)}${place} returned ${shown}${timeText(read.retMs, read)}${written ?? ""}; ${proof}${timeText(replacing.op.retMs, read)}`,
    calls: [...new Set([writer, replacing.op, newest.op, read])].flatMap((op) => op?.id ?? []),
    watches: [],
  };
}

/** Some formats record no times. */
const timeText = (ms: number, read: Op): string =>
  read.retMs > 0 ? ` at ${(Math.floor(ms) / 1_000).toFixed(3)} s` : "";
