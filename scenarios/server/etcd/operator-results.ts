/*
 * The result of a fault that is a request to a member. It must be the same in every world, because the causes of
 * failures are read from it.
 */
import { type FaultResult, skipped } from "../../drive/fault-effect.ts";
import type { BytesResult } from "../../drive/member-client.ts";

/** With these codes, the member may have worked on the request. */
const undecidedCodes = ["DEADLINE_EXCEEDED", "CANCELLED", "UNAVAILABLE", "UNKNOWN", "INTERNAL"];

/**
 * A defragmentation that a crash, a failing disk or the time limit interrupts has begun, so it counts as made.
 *
 * @param answer undefined: none came in time
 */
export function defragmentResultOf(member: string, answer: BytesResult | undefined): FaultResult {
  const members = [member];
  if (answer?.type === "bytes") return { members, detail: "defragmented" };
  if (answer?.type === "connectionRefused") return skipped("it accepts no connection", members);
  if (answer?.type === "status" && !undecidedCodes.includes(answer.code)) {
    return skipped(`it refused: ${answer.text}`, members);
  }
  return { members, detail: "it did not report the end" };
}
