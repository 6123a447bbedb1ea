/*
 * Collects the facts about each key that answers, watches and serializable reads contain (key-constraints.ts uses them).
 */
import { unreachable } from "../../../../core/index.ts";
import { type HistoryKeyValue, isKv, type OperationAnswer } from "../../../history/history.ts";
import { answerWrote, type CompactHistory, type Op, type Step, unreported } from "../../../history/operations.ts";

/** A certain fact about one key in the state right after `revision`. */
export interface Constraint {
  readonly revision: number;
  /** "write": an answered write that replaces everything before it. */
  readonly kind: "write" | "present" | "absent";
  /** Revision of the last change; {@link unreported} if unknown. */
  readonly modRevision: number;
  /** undefined: unknown. */
  readonly value: string | undefined;
  /** The operation whose answer contains the fact. */
  readonly op: Op;
}

/** The revisions and the version of an observed key-value. The version is the number of puts since its creation. */
export interface KeyValueNumbers {
  readonly modRevision: number;
  readonly createRevision: number;
  readonly version: number;
}

/** Observed in the answer of an ordered operation, in the state right after the revision `at`. */
interface Observation extends KeyValueNumbers {
  readonly at: number;
  readonly op: Op;
}

/** Observed by a watch or a serializable read, in the state right after the revision `at`. */
interface Hint extends KeyValueNumbers {
  readonly at: number;
}

export interface KeyFacts {
  readonly constraints: Constraint[];
  readonly observations: Observation[];
  readonly hints: Hint[];
  /** Revisions at which a serializable read did not find the key. */
  readonly hintedAbsences: number[];
  /** Revisions of answered or observed puts, and of answered deletes. */
  readonly puts: number[];
  readonly deletes: number[];
}

/** Returns the facts about each key, sorted by revision. */
export function collectKeyFacts(history: CompactHistory): readonly KeyFacts[] {
  const keys = history.keys.map(
    (): KeyFacts => ({ constraints: [], observations: [], hints: [], hintedAbsences: [], puts: [], deletes: [] }),
  );
  for (const op of history.ops) {
    if (op.role !== "ordered" || op.outcome !== "ok" || op.answer === undefined || op.revision < 0) continue;
    collect(keys, op, op.step, op.answer, op.revision, answerWrote(op.answer) === true);
  }
  collectCompleteReads(keys, history);
  collectWatches(keys, history);
  collectSerializableReads(keys, history);
  for (const facts of keys) {
    facts.hints.sort((a, b) => a.at - b.at);
    facts.hintedAbsences.sort(ascending);
    facts.constraints.sort(constraintOrder);
    facts.observations.sort((a, b) => a.modRevision - b.modRevision);
    // Every observed key-value had been put, even if the operation is unknown.
    for (const observation of facts.observations) facts.puts.push(observation.modRevision);
    sortUnique(facts.puts);
    facts.deletes.sort(ascending);
  }
  return keys;
}

function sortUnique(values: number[]): void {
  values.sort(ascending);
  let kept = 0;
  for (const value of values) {
    if (kept > 0 && values[kept - 1] === value) continue;
    values[kept++] = value;
  }
  values.length = kept;
}

const ascending = (a: number, b: number): number => a - b;

/** At equal revisions the write comes first, because the other facts describe the state after it. */
const constraintOrder = (a: Constraint, b: Constraint): number =>
  a.revision - b.revision || (a.kind === "write" ? 0 : 1) - (b.kind === "write" ? 0 : 1);

/**
 * A complete read of several keys gives a fact about each key in its range, including absent ones. The latest reads are
 * used first, up to a limit on the number of keys, because most of these facts are repeated.
 */
function collectCompleteReads(keys: readonly KeyFacts[], { ops, keys: names }: CompactHistory): void {
  let keysLeft = listedKeysMax;
  for (let position = ops.length - 1; position >= 0; position--) {
    const op = ops[position] as Op;
    if (op.role !== "ordered" || op.outcome !== "ok" || op.revision < 0) continue;
    for (const { step, answer, revision } of statesShown(op)) {
      if (step.high <= step.low + 1 || !isWholeListing(step)) continue;
      keysLeft -= step.high - step.low;
      if (keysLeft < 0) return;
      eachListed(step, answer, names, (key, row) => addObservation(keys[key] as KeyFacts, op, revision, row, true));
    }
  }
}

const listedKeysMax = 1_000_000;

function collectWatches(keys: readonly KeyFacts[], { watches, keyNumbers }: CompactHistory): void {
  for (const { replies } of watches) {
    for (const { reply } of replies) {
      for (const { kv, prevKv } of reply.events) {
        const facts = keys[keyNumbers.get(kv.key) ?? -1];
        addHint(facts, kv, kv.modRevision);
        if (prevKv !== undefined) addHint(facts, prevKv, kv.modRevision - 1);
      }
    }
  }
}

/** Uses complete reads of the current revision, up to the same limit. */
function collectSerializableReads(keys: readonly KeyFacts[], { ops, keys: names }: CompactHistory): void {
  let keysLeft = listedKeysMax;
  for (const { role, outcome, revision, step, answer } of ops) {
    if (role !== "read" || outcome !== "ok" || revision < 0 || answer?.op !== "range") continue;
    if (!isWholeListing(step)) continue;
    keysLeft -= step.high - step.low;
    if (keysLeft < 0) return;
    eachListed(step, answer, names, (key, row) => {
      if (row === undefined) keys[key]?.hintedAbsences.push(revision);
      else addHint(keys[key], row, revision);
    });
  }
}

/** Visits each key in the range of a complete read with its key-value, or undefined if it is absent. */
function eachListed(
  { low, high }: Step,
  { kvs }: OperationAnswer & { readonly op: "range" },
  names: readonly string[],
  visit: (key: number, row: HistoryKeyValue | undefined) => void,
): void {
  const shown = new Map(kvs.map((row) => [row.key, row]));
  for (let key = low; key < high; key++) visit(key, shown.get(names[key] as string));
}

/** Returns true for a read of the current revision that returns all key-values of its range with all fields. */
function isWholeListing({ source, revision }: Step): boolean {
  if (source.op !== "range" || revision > 0) return false;
  return !source.limit && source.countOnly !== true && source.keysOnly !== true;
}

function addHint(facts: KeyFacts | undefined, kv: HistoryKeyValue, at: number): void {
  if (kv.version <= 0 || kv.modRevision <= 0 || kv.createRevision <= 0) return;
  const { modRevision, createRevision, version } = kv;
  facts?.hints.push({ modRevision, createRevision, version, at });
}

/**
 * @param revision header revision of the operation; its reads show the state at this revision
 * @param wrote whether the operation wrote that revision
 */
function collect(
  keys: readonly KeyFacts[],
  op: Op,
  step: Step,
  answer: OperationAnswer,
  revision: number,
  wrote: boolean,
): void {
  if (!isKv(answer)) return;
  const facts = step.high === step.low + 1 ? keys[step.low] : undefined;
  switch (answer.op) {
    case "range":
      if (facts === undefined || step.source.op !== "range" || step.source.countOnly === true) return;
      if (step.revision > revision || answer.kvs.length > 1) return;
      addObservation(
        facts,
        op,
        step.revision > 0 ? step.revision : revision,
        answer.kvs[0],
        step.source.keysOnly !== true,
      );
      return;
    case "put":
      if (facts === undefined) return;
      if (step.source.op === "put" && step.source.prevKv === true)
        addObservation(facts, op, revision - 1, answer.prevKv, true);
      overwrite(facts, op, revision, true);
      return;
    case "deleteRange":
      if (facts === undefined) return;
      if (answer.deleted === 0) {
        addObservation(facts, op, revision, undefined, true);
        return;
      }
      if (answer.prevKvs?.[0] !== undefined) addObservation(facts, op, revision - 1, answer.prevKvs[0], true);
      else addConstraint(facts, op, revision - 1, "present");
      overwrite(facts, op, revision, false);
      return;
    case "txn":
      if (step.txn === undefined || step.txn.nested) return;
      if (answer.succeeded) collectCompares(keys, op, step.txn, wrote ? revision - 1 : revision);
      collectBranch(keys, op, answer.succeeded ? step.txn.success : step.txn.failure, answer, revision);
      return;
    default:
      unreachable(answer);
  }
}

function collectCompares(keys: readonly KeyFacts[], op: Op, txn: NonNullable<Step["txn"]>, before: number): void {
  for (const { low, high, source } of txn.compares) {
    const facts = high === low + 1 ? keys[low] : undefined;
    if (facts === undefined || source.result !== "equal" || source.target === "lease") continue;
    if (source.target === "value") addConstraint(facts, op, before, "present", unreported, String(source.operand));
    else if (Number(source.operand) === 0) addConstraint(facts, op, before, "absent");
    else if (source.target === "mod") addConstraint(facts, op, before, "present", Number(source.operand));
  }
}

/** A state that an operation read: at its own revision or the one before. */
interface StateShown {
  readonly step: Step;
  readonly answer: OperationAnswer & { readonly op: "range" };
  readonly revision: number;
}

function statesShown({ step, answer, revision }: Op): readonly StateShown[] {
  if (answer?.op === "range") return [{ step, answer, revision }];
  if (answer?.op !== "txn" || step.txn === undefined) return [];
  return statesOfBranch(answer.succeeded ? step.txn.success : step.txn.failure, answer, revision);
}

/**
 * Returns the reads of a branch that come before all its writes or after all of them. Only for these the state is
 * known.
 */
function statesOfBranch(
  branch: readonly Step[],
  answer: OperationAnswer & { readonly op: "txn" },
  revision: number,
): StateShown[] {
  const first = branch.findIndex(({ kind }) => kind !== "range");
  const last = branch.findLastIndex(({ kind }) => kind !== "range");
  const before = answerWrote(answer) === true ? revision - 1 : revision;
  const shown: StateShown[] = [];
  for (let position = 0; position < branch.length; position++) {
    const response = answer.responses[position];
    if (response?.op !== "range" || (first <= position && position <= last)) continue;
    const isBefore = first < 0 || position < first;
    shown.push({ step: branch[position] as Step, answer: response, revision: isBefore ? before : revision });
  }
  return shown;
}

function collectBranch(
  keys: readonly KeyFacts[],
  op: Op,
  branch: readonly Step[],
  answer: OperationAnswer & { readonly op: "txn" },
  revision: number,
): void {
  for (const shown of statesOfBranch(branch, answer, revision))
    collect(keys, op, shown.step, shown.answer, shown.revision, false);
  for (let position = 0; position < branch.length; position++) {
    const inner = branch[position] as Step;
    const response = answer.responses[position];
    const facts = inner.high === inner.low + 1 ? keys[inner.low] : undefined;
    if (response === undefined || facts === undefined) continue;
    if (inner.kind === "put") overwrite(facts, op, revision, true);
    if (inner.kind === "delete" && response.op === "deleteRange" && response.deleted > 0) {
      overwrite(facts, op, revision, false);
    }
  }
}

function addObservation(
  facts: KeyFacts,
  op: Op,
  revision: number,
  kv: HistoryKeyValue | undefined,
  whole: boolean,
): void {
  if (kv === undefined) {
    addConstraint(facts, op, revision, "absent");
    return;
  }
  addConstraint(facts, op, revision, "present", kv.modRevision, whole ? kv.value : undefined);
  if (kv.version <= 0 || kv.modRevision <= 0 || kv.createRevision <= 0) return;
  const { modRevision, createRevision, version } = kv;
  facts.observations.push({ modRevision, createRevision, version, at: revision, op });
}

function overwrite(facts: KeyFacts, op: Op, revision: number, put: boolean): void {
  addConstraint(facts, op, revision, "write");
  (put ? facts.puts : facts.deletes).push(revision);
}

function addConstraint(
  facts: KeyFacts,
  op: Op,
  revision: number,
  kind: Constraint["kind"],
  modRevision: number = unreported,
  value?: string,
): void {
  facts.constraints.push({ revision, kind, modRevision, value, op });
}
