/*
 * The two ways in which a run ends early: a member breaks a rule, or the faults exceed what core tolerates.
 */

import { RuleError } from "../steps/small-scope.ts";

export interface Named {
  readonly name: string;
}

/** @param text continues a sentence that begins with the member's name */
export function fail(rule: string, member: Named, text: string): never {
  throw new RuleError(rule, `${member.name} ${text}`, member.name);
}

/** The run has reached a documented limit of recovery, so only the rules of the ledger apply to the rest of it. */
export class LimitReached extends Error {}

/** A limit at which the cluster makes no progress. All steps were checked, and some disk holds every committed entry. */
export class Blocked extends LimitReached {}
