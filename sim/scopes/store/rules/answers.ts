/*
 * Compares the answers to writes and to reads of keys with those of the model.
 */

import { type Answer, type RefusalName, textOfBytes } from "../../../../core/index.ts";
import type { Applied } from "../../../../core/store-only.ts";
import { applyKv, type KvResult, type KvState } from "../../../../scenarios/history/etcd-model/kv.ts";
import type { HistoryKeyValue, Operation, OperationAnswer } from "../../../../scenarios/history/history.ts";
import { answerText } from "../../../../scenarios/history/operation-text.ts";
import { answerOf, type UnaryOperation } from "../../../../scenarios/run/session/convert.ts";
import { act } from "../../recording/recorder.ts";
import type { Committed } from "../committed-log.ts";
import { type MemberView, replyOf } from "../context.ts";
import { LeaseGrant } from "../model/lease-grant.ts";
import { isDataCommand, type ModelState } from "../model/state.ts";
import { type Command, type FilteredRange, isPage, type KeyRead } from "../operations.ts";
import { idOfMember, recordOf } from "../requests.ts";
import { storeOperationText } from "../story.ts";
import { checkAnswerFits, isRefusedForSize, lacksCaller } from "./answer-limit.ts";
import { expectSame, expectSameHash, show } from "./expect.ts";

export type Result =
  | { readonly ok: true; readonly revision: number; readonly answer: Answer }
  | { readonly ok: false; readonly refusal: RefusalName };

/** Call it when `member.state` is the state after the entry. */
export function checkApplied(member: MemberView, { entry, command, outcome }: Committed, applied: Applied): void {
  const { result } = applied;
  const isTooLarge = isRefusedForSize(member, result, { ...outcome, hasChanges: applied.changes.length > 0 });
  const refusal = result?.ok === false && !isTooLarge ? result.refusal : undefined;
  const revision = member.machine.store.currentRevision;
  member.run.trace?.(
    ...act(
      member.name,
      `applies entry ${entry.index}, ${command === undefined ? `the start of term ${entry.term}` : show(command)}: ${refusal ?? `revision ${revision}`}`,
      {
        kind: "state",
        label: `applies ${entry.index}: ${command === undefined ? "new term" : storeOperationText(command)} → ${refusal ?? `revision ${revision}`}`,
        summary: [`applied ${entry.index}`, `revision ${revision}`],
      },
    ),
  );
  const { appliedIndex, appliedTerm } = member.machine;
  expectSame(member, "wrong-state", {
    of: "the applied index and term",
    expected: [entry.index, entry.term],
    actual: [appliedIndex, appliedTerm],
  });
  if (command === undefined) return;
  const reconfigured = entry.kind === "configuration" && outcome.refusal === undefined;
  expectSame(member, "wrong-answer", {
    of: command,
    expected: { refusal: outcome.refusal, revision: outcome.state.kv.revision, reconfigured },
    actual: { refusal, revision, reconfigured: applied.reconfigured },
  });
  const before = member.cluster.log.stateAt(entry.index - 1);
  expectSame(member, "wrong-event", {
    of: command,
    expected: { changedKeys: outcome.state.kv.changes.slice(before.kv.changes.length).map(({ key }) => key) },
    actual: { changedKeys: applied.changes.map(({ keyValue }) => textOfBytes(keyValue.key)) },
  });
  if (isTooLarge) return;
  if (outcome.answer !== undefined && lacksCaller(member, entry.index, command)) {
    expectSame(member, "wrong-answer", { of: command, expected: undefined, actual: result });
  } else if (outcome.answer !== undefined && isDataCommand(command)) {
    checkAnswerFits(member, result);
    const answer = withGrantedTime(outcome.answer, outcome.state, result);
    compare(member, command, { ok: true, state: outcome.state.kv, answer }, result);
  } else if (result?.ok === true) {
    const expected = {
      ...result.answer,
      ...fieldsOfAnswer(command, before, outcome.state),
    };
    expectSame(member, "wrong-answer", { of: command, expected, actual: result.answer });
  }
}

/** The member chooses the time of a lease, within the limits of {@link LeaseGrant}. */
function withGrantedTime(answer: OperationAnswer, state: ModelState, result: Result | undefined): OperationAnswer {
  if (answer.op !== "leaseGrant" || result?.ok !== true || result.answer.type !== "leaseGrant") return answer;
  const grant = state.leases.get(answer.lease)?.grant;
  LeaseGrant.learn([grant], result.answer.ttlSeconds);
  return { ...answer, ttlSeconds: grant?.ttlSeconds ?? answer.ttlSeconds };
}

/** The fields of an operator's answer that depend on the state. */
export function fieldsOfAnswer(command: Command, before: ModelState, after: ModelState): object {
  switch (command.op) {
    case "login":
      return { user: command.user, authRevision: after.auth.revision };
    case "alarm": {
      const isNamed = command.action === "activate" || after.alarms.length < before.alarms.length;
      return { alarms: isNamed ? [{ memberId: idOfMember(command.id), alarm: command.alarm }] : [] };
    }
    case "changeMembers":
    case "moveMember":
      return { members: after.cluster.members.map(recordOf) };
    case "downgrade":
      return { version: `3.${after.cluster.version}` };
    default:
      // All other answers only confirm the command.
      return {};
  }
}

/** @param kv the model at the time when the read began */
export function checkRead(member: MemberView, read: KeyRead, kv: KvState, result: Result): void {
  if (read.op === "hashKv") checkHash(member, read.revision, kv, result);
  else {
    const model = read.op === "filteredRange" ? readFiltered(kv, read) : applyKv(kv, read);
    if (model.ok && isRefusedForSize(member, result, { state: { kv }, answer: model.answer, hasChanges: false }))
      return;
    compare(member, read.op === "filteredRange" ? { ...read.range, ...read.filter } : read, model, result);
  }
}

function compare(member: MemberView, operation: UnaryOperation, model: KvResult, result: Result | undefined): void {
  const expected = model.ok
    ? { revision: model.state.revision, answer: withoutUnreadLeases(operation, model.answer) }
    : model.refusal;
  const actual = result?.ok
    ? {
        revision: result.revision,
        answer: answerOf(operation, result.answer, member.run.keyValues) ?? "responses that do not fit the request",
      }
    : result?.refusal;
  member.run.trace?.(...act(member.name, `answers ${show(actual)}`, replyOf(member, "client", labelOf(actual))));
  expectSame(member, "wrong-answer", { of: operation, expected, actual });
}

/** An answer in a few words, for a diagram. */
function labelOf(actual: { revision: number; answer: OperationAnswer | string } | string | undefined): string {
  if (typeof actual !== "object") return actual === undefined ? "no answer" : `refused: ${actual}`;
  return `${typeof actual.answer === "string" ? actual.answer : answerText(actual.answer)} · revision ${actual.revision}`;
}

/** As in etcd 3.7, a read of keys only omits their leases, unless it sorts by value. */
export function withoutUnreadLeases<Body extends OperationAnswer>(
  operation: Operation | undefined,
  answer: Body,
): Body {
  if (operation?.op === "txn" && answer.op === "txn") {
    const branch = answer.succeeded ? operation.success : operation.failure;
    return { ...answer, responses: answer.responses.map((inner, at) => withoutUnreadLeases(branch[at], inner)) };
  }
  const omits = operation?.op === "range" && operation.keysOnly === true && operation.sortTarget !== "value";
  return omits && answer.op === "range" ? { ...answer, kvs: answer.kvs.map((kv) => ({ ...kv, lease: "0" })) } : answer;
}

/** The filter applies before the limit, and does not change the count. */
export function readFiltered(kv: KvState, read: FilteredRange): KvResult {
  const { range, filter } = read;
  if (isPage(read)) return firstPage(applyKv(kv, range), read.pageBytesMax);
  if (Object.values(filter).every((bound) => bound === 0)) return applyKv(kv, range);
  const all = applyKv(kv, { ...range, limit: 0 });
  if (!all.ok || all.answer.op !== "range") return all;
  const isWithin = (revision: number, min = 0, max = 0): boolean => revision >= min && (max === 0 || revision <= max);
  const passes = ({ modRevision, createRevision }: HistoryKeyValue): boolean =>
    isWithin(modRevision, filter.minModRevision, filter.maxModRevision) &&
    isWithin(createRevision, filter.minCreateRevision, filter.maxCreateRevision);
  const kvs = all.answer.kvs.filter(passes);
  const limit = range.limit || kvs.length;
  return { ...all, answer: { ...all.answer, kvs: kvs.slice(0, limit), more: kvs.length > limit } };
}

/** A page ends after the key-value with which it reaches its size, and counts only its own keys. */
function firstPage(whole: KvResult, bytesMax: number): KvResult {
  if (!whole.ok || whole.answer.op !== "range") return whole;
  let bytes = 0;
  const kvs = whole.answer.kvs.filter(({ key, value }) => {
    const fits = bytes < bytesMax;
    bytes += key.length + value.length;
    return fits;
  });
  return { ...whole, answer: { ...whole.answer, kvs, count: kvs.length, more: kvs.length < whole.answer.count } };
}

function checkHash(member: MemberView, revision: number, kv: KvState, result: Result): void {
  const readable = applyKv(kv, { op: "range", key: "\0", revision });
  const subject = { hashRevision: revision || kv.revision, compactRevision: kv.compactRevision || -1 };
  const hash = result.ok && result.answer.type === "hashKv" ? result.answer.hash : undefined;
  const actual = result.ok ? result.answer : result.refusal;
  member.run.trace?.(...act(member.name, `answers ${show(actual)}`, replyOf(member)));
  const expected = readable.ok ? { type: "hashKv", hash, ...subject } : readable.refusal;
  expectSame(member, "wrong-answer", { of: { op: "hashKv", revision }, expected, actual });
  if (hash !== undefined)
    expectSameHash(member, `revision ${subject.hashRevision} with compact revision ${kv.compactRevision}`, hash);
}
