/*
 * Damages of the answers about keys, in a history with revisions. Each put of a workload has a value of its own.
 */
import type { HistoryKeyValue, OperationAnswer } from "../../../../scenarios/history/history.ts";
import { answerWrote, type Op, type Role } from "../../../../scenarios/history/operations.ts";
import { type Damage, damage, inventedValue, ofCall, type Subject } from "./subject.ts";

export const hasWritten = ({ answer }: Op): boolean => answer !== undefined && answerWrote(answer) === true;

/** The key-values of a read of the present, if it returns all of them with their values. */
function shownBy({ step: { source }, answer }: Op): readonly HistoryKeyValue[] {
  if (source.op !== "range" || answer?.op !== "range") return [];
  return source.revision || source.keysOnly || source.limit ? [] : answer.kvs;
}

/** Replaces or removes one key-value of a range. */
function withKv(op: Op, old: HistoryKeyValue, kv: HistoryKeyValue | "absent"): OperationAnswer {
  const kvs = shownBy(op).flatMap((each) => (each.key !== old.key ? each : kv === "absent" ? [] : kv));
  return { op: "range", kvs, count: kvs.length, more: false };
}

/** No unanswered write and no expiry can explain another state: answered writes have all revisions since the put. */
const isCertain = ({ ops }: Subject, { modRevision }: HistoryKeyValue, revision: number): boolean =>
  ops.filter((op) => hasWritten(op) && op.revision >= modRevision && op.revision <= revision).length >
  revision - modRevision;

/** An earlier version of the key that some read has returned. */
const earlierThan = ({ ops }: Subject, { key, modRevision }: HistoryKeyValue): HistoryKeyValue | undefined =>
  ops.flatMap(shownBy).findLast((kv) => kv.key === key && kv.modRevision < modRevision);

/** Returns what a read shows in place of a key-value; "absent": nothing; undefined: the change does not apply. */
type Change = (kv: HistoryKeyValue, subject: Subject) => HistoryKeyValue | "absent" | undefined;

const losses: readonly (readonly [string, Change])[] = [
  ["a value that no call has written", (kv) => ({ ...kv, value: inventedValue })],
  ["an earlier value", (kv, subject) => earlierThan(subject, kv)],
  ["no key where one exists", () => "absent"],
];
const changes: readonly (readonly [string, Change])[] = [
  ...losses,
  ["a wrong version", (kv) => ({ ...kv, version: kv.version + 1_000 })],
  ["a wrong revision of creation", (kv) => ({ ...kv, createRevision: kv.modRevision + 1 })],
  ["a wrong lease", (kv) => ({ ...kv, lease: "1" })],
];

const wrongReads = (role: Role): Damage[] =>
  changes.map(([what, change]) =>
    ofCall(`a read returns ${what}`, (op, subject) => {
      const kv = op.role === role ? shownBy(op).at(-1) : undefined;
      const other = kv && isCertain(subject, kv, op.revision) && change(kv, subject);
      return other && [subject.answer(op, withKv(op, kv, other))];
    }),
  );

const lastWriteBefore = ({ ops }: Subject, { call }: Op, member?: string): Op | undefined =>
  ops.findLast((op) => hasWritten(op) && op.ret < call && op.member === (member ?? op.member));

export const linearizable: readonly Damage[] = [
  ...wrongReads("ordered"),
  ofCall("a read is served from the state before an acknowledged put", (op, subject) => {
    const [kv, ...others] = op.role === "ordered" ? shownBy(op) : [];
    const earlier = kv && others.length === 0 ? earlierThan(subject, kv) : undefined;
    const isAcknowledged = subject.ops.some(
      (it) => hasWritten(it) && it.revision === kv?.modRevision && it.ret < op.call,
    );
    return kv && earlier && isAcknowledged && [subject.answer(op, withKv(op, kv, earlier), earlier.modRevision)];
  }),
  ofCall("a serializable read reports a revision whose write is called later", (op, subject) => {
    const write = subject.ops.find((it) => hasWritten(it) && it.call > op.ret);
    return op.role === "read" && op.answer && write && [subject.answer(op, op.answer, write.revision)];
  }),
  ofCall("two writes report one revision", (op, subject) => {
    const other = hasWritten(op) ? lastWriteBefore(subject, op) : undefined;
    return other && [subject.answer(op, op.answer, other.revision)];
  }),
  ofCall("two puts take effect against the order of real time", (op, subject) => {
    const other = op.answer?.op === "put" ? lastWriteBefore(subject, op) : undefined;
    return other && [subject.answer(op, op.answer, other.revision), subject.answer(other, other.answer, op.revision)];
  }),
  ofCall("a refused put takes effect", (op, subject) => {
    const isRead = (it: Op) => it.role === "ordered" && shownBy(it).some((kv) => kv.modRevision === op.revision);
    const { source } = op.step;
    return (
      source.op === "put" && hasWritten(op) && !source.ignoreValue && subject.ops.some(isRead) && [subject.refuse(op)]
    );
  }),
  ofCall("a range counts one key too many", (op, subject) => {
    const { answer } = op;
    const isWhole = op.role === "ordered" && shownBy(op).length > 0;
    return isWhole && answer?.op === "range" && [subject.answer(op, { ...answer, count: answer.count + 1 })];
  }),
  ofCall("a put returns a wrong previous value", (op, subject) => {
    const prevKv = op.answer?.op === "put" ? op.answer.prevKv : undefined;
    return prevKv && [subject.answer(op, { op: "put", prevKv: { ...prevKv, value: inventedValue } })];
  }),
  ofCall("a delete of one key reports two", (op, subject) => {
    const { source } = op.step;
    const isSingle = source.op === "deleteRange" && source.rangeEnd === undefined;
    return isSingle && hasWritten(op) && [subject.answer(op, { op: "deleteRange", deleted: 2 })];
  }),
  ofCall("a transaction writes although its compare fails", (op, subject) => {
    const call = subject.events[op.call];
    if (call?.type !== "call" || call.operation.op !== "txn" || op.answer?.op !== "txn") return undefined;
    const compares = [{ target: "value", result: "equal", key: "k00", operand: inventedValue } as const];
    return op.answer.succeeded && [[op.call, { ...call, operation: { ...call.operation, compares } }]];
  }),
];

export const serializable: readonly Damage[] = [
  ...wrongReads("read"),
  ofCall("a member goes back to an older revision", (op, subject) => {
    const write = op.role === "read" && op.answer ? lastWriteBefore(subject, op, op.member) : undefined;
    const hasRestarted = subject.all("life").some(([position]) => position > (write?.call ?? 0) && position < op.ret);
    return write && !hasRestarted && [subject.answer(op, op.answer, write.revision - 1)];
  }),
];

export const durable: readonly Damage[] = losses.map(([what, change]) =>
  damage(`the final reads show ${what}`, (subject) => {
    // An unanswered call or the end of a lease may have removed a key.
    if (subject.ops.some(({ outcome }) => outcome === "unknown")) return [];
    const finals = subject.ops.filter((op) => op.call > subject.positionOf("final") && shownBy(op).length > 0);
    return finals
      .slice(-1)
      .flatMap(shownBy)
      .flatMap((kv) => {
        const other = kv.lease === "0" ? change(kv, subject) : undefined;
        return other === undefined ? [] : [finals.map((op) => subject.answer(op, withKv(op, kv, other)))];
      });
  }),
);
