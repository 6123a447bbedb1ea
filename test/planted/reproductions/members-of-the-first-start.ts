/*
 * The initial members in a member's options count only at the first start. A member with data belongs to the cluster
 * that its data names, however outdated its options are.
 */
import { expect } from "vitest";
import { StateMachine } from "../../../core/apply/state-machine.ts";
import { defaultMemberConfig } from "../../../core/config.ts";
import { memberIdOf } from "../../../core/ids.ts";
import { memberRecord, TestMachine } from "../../kit/member-kit.ts";

export function reproduce(): void {
  const member = new TestMachine();
  const peerUrls = ["http://127.0.0.1:2"];
  member.answer({ type: "memberAdd", memberId: memberIdOf(2n), peerUrls, isLearner: false, learnersMax: 1 });
  member.backend.synced(member.backend.commit());
  const bootstrapMembers = [memberRecord(1n), memberRecord(9n)];
  const again = new StateMachine({ backend: member.backend, config: defaultMemberConfig, bootstrapMembers });
  expect(again.membership.configuration.voters).toEqual([1n, 2n]);
}
