/*
 * A promoted learner is still a voter when the member list is read from the backend again.
 */
import { expect } from "vitest";
import { memberIdOf } from "../../../core/ids.ts";
import { TestMachine } from "../../kit/member-kit.ts";

export function reproduce(): void {
  const member = new TestMachine();
  const memberId = memberIdOf(2n);
  member.answer({ type: "memberAdd", memberId, peerUrls: ["http://127.0.0.1:2"], isLearner: true, learnersMax: 1 });
  member.answer({ type: "memberPromote", memberId });
  member.machine.reload();
  expect(member.machine.membership.configuration).toMatchObject({ voters: [1n, 2n], learners: [] });
}
