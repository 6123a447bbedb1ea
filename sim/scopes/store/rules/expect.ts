/*
 * Names the rules, compares a result of core with that of the model, and describes the first difference.
 */

import { firstDifference } from "../../../../scenarios/first-difference.ts";
import { valueBeside } from "../../../../scenarios/workloads/texts.ts";
import { RuleError } from "../../steps/small-scope.ts";
import type { MemberView } from "../context.ts";
import type { Command } from "../operations.ts";
import type { StepOperation } from "../plan.ts";
import { storeOperationText } from "../story.ts";

/** Each comment says when the rule is broken. */
export type Rule =
  // An answer, a refusal or a revision differs from the model; a long read must show the state at its begin.
  | "wrong-answer"
  // A request is wrongly accepted or refused for its form: empty or duplicate keys, conflicting options, too many
  // operations.
  | "wrong-validation"
  // A call is wrongly accepted or refused.
  | "wrong-permission"
  // A login or a token is wrongly accepted or refused.
  | "wrong-identity"
  // Keys, leases, users, alarms, members, versions or the stored history differ from the model.
  | "wrong-state"
  // The quota wrongly admits or refuses a write, or a member without space proposes no alarm.
  | "wrong-quota"
  // The same history has two hashes.
  | "hashes-differ"
  // A change is missing, repeated, out of order or has the wrong content.
  | "wrong-event"
  // A watch is wrongly created, refused, cancelled or notified.
  | "wrong-watch-reply"
  // A reply is too large, or goes to a full stream.
  | "watch-limit-exceeded"
  // Events or a progress reply are delayed although no limit is reached.
  | "watch-waits"
  // The time of a lease is shorter than any leader promised.
  | "lease-ends-early"
  // The time of a lease is too long.
  | "lease-ends-late"
  // The leader does not record the remaining time of a lease.
  | "checkpoint-missing"
  // A member continues after an entry that it cannot decode.
  | "damaged-entry-accepted"
  // One step does more than its budget allows.
  | "step-too-large"
  // A read, a catch-up, a compaction or a snapshot does not finish.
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
  const beside = (value: unknown, other: unknown): string =>
    typeof value === "string" && typeof other === "string" ? valueBeside(value, other, show) : show(value);
  const values = `expected ${beside(difference.expected, difference.actual)}, got ${beside(difference.actual, difference.expected)}`;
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
