/*
 * Names the rules, compares a result of core with that of the model, and describes the first difference.
 */

import { firstDifference } from "../../../scenarios/model/first-difference.ts";
import { RuleError } from "../../steps/small-scope.ts";
import type { MemberView } from "../context.ts";
import type { Command } from "../operations.ts";
import type { StepOperation } from "../plan.ts";
import { storeOperationText } from "../story.ts";

/** README.md explains each rule. */
export type Rule =
  | "wrong-answer"
  | "wrong-validation"
  | "wrong-permission"
  | "wrong-identity"
  | "wrong-state"
  | "wrong-quota"
  | "hashes-differ"
  | "wrong-event"
  | "wrong-watch-reply"
  | "watch-limit-exceeded"
  | "watch-waits"
  | "lease-ends-early"
  | "lease-ends-late"
  | "checkpoint-missing"
  | "damaged-entry-accepted"
  | "work-never-ends";

export function fail({ name, machine }: MemberView, rule: Rule, text: string): never {
  throw new RuleError(rule, `${name} at index ${machine.appliedIndex}: ${text}`, name);
}

interface Comparison {
  /** What is compared: a text, or the operation whose result it is. */
  readonly of: string | StepOperation | Command;
  readonly expected: unknown;
  readonly actual: unknown;
}

/** Compares plain data. An absent field equals an undefined one. */
export function expectSame(member: MemberView, rule: Rule, { of, expected, actual }: Comparison): void {
  const difference = firstDifference(expected, actual);
  if (difference === undefined) return;
  const subject = typeof of === "string" ? of : storeOperationText(of);
  const values = `expected ${show(difference.expected)}, got ${show(difference.actual)}`;
  if (difference.path === "") fail(member, rule, `${subject}: ${values}`);
  const whole = `\n  expected ${show(expected)}\n  got      ${show(actual)}`;
  fail(member, rule, `${subject}: ${difference.path.replace(/^\./, "")}: ${values}${whole}`);
}

const shownLengthMax = 400;

/** Returns JSON on one line, without quotes around field names. Long values are cut. */
export function show(value: unknown): string {
  if (value === undefined) return "nothing";
  const text = JSON.stringify(value, shortened).replace(
    /([{,])"(\w+)":/g,
    (_all, before, field) => `${before === "," ? ", " : before}${field}: `,
  );
  return text.length > shownLengthMax ? `${text.slice(0, shownLengthMax)}…` : text;
}

function shortened(_field: string, value: unknown): unknown {
  if (typeof value === "bigint") return String(value);
  return typeof value === "string" && value.length > 60 ? `${value.slice(0, 8)}… (${value.length} bytes)` : value;
}

/** All members must report the same hash for the same subject, at any time. */
export function expectSameHash(member: MemberView, subject: string, hash: number): void {
  const first = member.cluster.hashes.get(subject) ?? hash;
  member.cluster.hashes.set(subject, first);
  member.run.digest.add(hash);
  if (first !== hash) fail(member, "hashes-differ", `the hash of ${subject} is ${hash}, but was ${first} before`);
}
