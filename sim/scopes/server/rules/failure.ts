import { RuleError } from "../../steps/small-scope.ts";

/** Each comment says when the rule is broken. */
export type Rule =
  // A write does not have the outcome of its entry, or a read, a refusal or a keep-alive fits no state that the member
  // had meanwhile. Or a refusal names a cause that did not exist, such as a timeout in a calm cluster.
  | "wrong-reply"
  // The log has a write that no client sent, that was sent less often, or that was refused for good.
  | "entry-without-call"
  // A physical compaction or a leadership transfer is acknowledged before it is complete.
  | "answered-too-early"
  // A watch misses a change or gets a wrong one.
  | "wrong-event"
  // The leader revokes a lease within the time that it has promised. It may grant more time than was requested.
  | "lease-ends-early"
  // A member does not catch up after the faults, or a call gets no reply, or twelve attempts of it get no decision.
  | "never-answered"
  // Without faults and calls, a member keeps work open, or its log or its history exceeds a setting.
  | "never-rests"
  // An automatic compaction removes history that its retention protects.
  | "compacted-too-early"
  // The members compare their hashes, but miss a flipped bit, or blame another member for it.
  | "corruption-missed"
  // The members accept puts far beyond their quota.
  | "quota-ignored"
  // Force-new-cluster leaves other members in the list.
  | "wrong-state";

export function fail(member: string, rule: Rule, text: string): never {
  throw new RuleError(rule, `${member}: ${text}`);
}
