/*
 * A call waits for the entry that has created its token, and continues once its member has applied that entry.
 */
import { expect } from "vitest";
import { Authenticator } from "../../../core/server/requests/authentication.ts";
import { TestMachine } from "../../kit/member-kit.ts";
import { putOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const member = new TestMachine();
  const authenticator = new Authenticator(member);
  const outcomes: string[] = [];
  authenticator.addPending({
    index: member.machine.appliedIndex + 1,
    startedMs: 0,
    resume: () => outcomes.push("resumed"),
    refuse: (refusal) => outcomes.push(refusal),
  });
  member.answer(putOf("k"));
  authenticator.applied();
  authenticator.tick(member.config.requestTimeoutMs);
  expect(outcomes).toEqual(["resumed"]);
}
