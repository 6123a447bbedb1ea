/*
 * Checks the limit on the memory of answers, and that a member builds none without a caller. answers.ts checks that a
 * write has its whole effect in both cases.
 */
import { type Answer, memoryOfAnswer, type RefusalName } from "../../../../core/index.ts";
import { memoryOfOne } from "../../../../core/store-only.ts";
import type { KvState } from "../../../../scenarios/history/etcd-model/kv.ts";
import type { OperationAnswer } from "../../../../scenarios/history/history.ts";
import type { MemberView } from "../context.ts";
import type { Command } from "../operations.ts";
import { expectSame, fail } from "./expect.ts";

type Reply = { readonly ok: true; readonly answer: Answer } | { readonly ok: false; readonly refusal: RefusalName };

/** A client waits for each entry at n1, and for every other entry at n2. */
export const hasCaller = ({ name }: MemberView, index: number): boolean => name === "n1" || index % 2 === 0;

/** Whether the member must leave out the answer to this write. */
export function lacksCaller(member: MemberView, index: number, command: Command): boolean {
  if (hasCaller(member, index)) return false;
  return command.op === "put" ? command.prevKv === true : ["deleteRange", "txn", "leaseRevoke"].includes(command.op);
}

export function checkAnswerFits(member: MemberView, reply: Reply | undefined): void {
  const bytes = reply?.ok === true ? memoryOfAnswer(reply.answer) : 0;
  if (bytes > member.config.answerBytesMax)
    fail(member, "wrong-answer", `an answer of ${bytes} bytes exceeds the limit`);
}

/**
 * Returns true if the member has refused an answer for its size. That is right only for one that can exceed a quarter of
 * the limit, because other answers may fill the rest. Only a call without an effect may get a definite refusal.
 */
export function isRefusedForSize(
  member: MemberView,
  reply: Reply | undefined,
  model: { readonly state: { readonly kv: KvState }; readonly answer?: OperationAnswer; readonly hasChanges: boolean },
): boolean {
  if (reply?.ok !== false || (reply.refusal !== "answerTooLarge" && reply.refusal !== "answerOfWriteTooLarge"))
    return false;
  const expected = model.hasChanges ? "answerOfWriteTooLarge" : "answerTooLarge";
  expectSame(member, "wrong-answer", { of: "the refusal of a large answer", expected, actual: reply.refusal });
  const largest = model.state.kv.changes.reduce((most, { kv }) => Math.max(most, kv ? memoryOfOne(kv) : 0), 0);
  const bytesMax = largest * keysReadFor(model.answer);
  if (bytesMax <= member.config.answerBytesMax / 4)
    fail(member, "wrong-answer", `an answer of at most ${bytesMax} bytes is refused for its size`);
  return true;
}

/** A sort holds more keys than it returns, but no more than it counts. */
function keysReadFor(answer: OperationAnswer | undefined): number {
  if (answer?.op === "txn") return answer.responses.reduce((sum, inner) => sum + keysReadFor(inner), 0);
  if (answer?.op === "range") return answer.count;
  return answer?.op === "deleteRange" ? answer.deleted : Number(answer?.op === "put");
}
