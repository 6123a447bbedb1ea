/*
 * Tells the goroutines of a halt from those that only wait for a moment. A node in an endless loop is at another step in each
 * run, so one look at its stacks would give one bug many signatures.
 */
import type { CheckResult, Violation } from "../../../scenarios/check/verdict.ts";
import type { Later } from "../../../scenarios/later.ts";

/** After a missed time limit. The gaps differ, so that no periodic work is at the same step each time. */
const sampleDelaysMs = [0, 7, 19, 37, 61, 97];

/** One for each run. */
export class BriefWaits {
  readonly #later: Later;
  readonly #blockedNow: () => readonly string[];
  /** By rule: the functions that were blocked in each sample. */
  readonly #lasting = new Map<string, readonly string[]>();

  /** @param blockedNow returns the blocked functions of all nodes */
  constructor(later: Later, blockedNow: () => readonly string[]) {
    this.#later = later;
    this.#blockedNow = blockedNow;
  }

  /** The run does not wait for the samples. */
  sampleFor(rule: string): void {
    const sample = (): void => {
      const blocked = this.#blockedNow();
      this.#lasting.set(rule, this.#lasting.get(rule)?.filter((name) => blocked.includes(name)) ?? blocked);
    };
    for (const delayMs of sampleDelaysMs) this.#later(delayMs, sample);
  }

  /** Adds `brieflyIn` to the violations that have samples. */
  readonly noteIn = (checks: readonly CheckResult[]): CheckResult[] =>
    checks.map((check) => ({ ...check, violations: check.violations.map((it) => this.#noted(it)) }));

  #noted(violation: Violation): Violation {
    const { rule, blockedIn = [], othersBlockedIn = [] } = violation;
    const lasting = this.#lasting.get(rule);
    const brieflyIn = [...blockedIn, ...othersBlockedIn].filter((name) => lasting?.includes(name) === false);
    return brieflyIn.length === 0 ? violation : { ...violation, brieflyIn };
  }
}
