import { RuleError } from "../../steps/small-scope.ts";

/** README.md explains each rule. */
export type Rule =
  | "wrong-reply"
  | "entry-without-call"
  | "answered-too-early"
  | "wrong-event"
  | "lease-ends-early"
  | "never-answered"
  | "wrong-state";

export function fail(member: string, rule: Rule, text: string): never {
  throw new RuleError(rule, `${member}: ${text}`);
}
