/*
 * What all runs of one `faultline run` or `simulate` have tested together, as `judge` needs it.
 */

import { kindsNamed } from "../../plan/faults/fault-names.ts";
import type { CountedKind } from "../../plan/faults/kinds.ts";
import { assertionsCheck } from "../../run/assertions.ts";
import type { Work } from "../../verdict/command-verdict.ts";
import type { RunResult } from "../../verdict/run-result.ts";
import type { Untested } from "../../verdict/untested.ts";
import type { Lessons } from "./aim/lessons.ts";
import { isPairName } from "./aim/pairs.ts";
import type { SituationResult } from "./aim/situation-maker.ts";
import { type SituationName, situationNames } from "./aim/situations.ts";
import { type AimedRunName, allSituations, calmRun, type ProgramChecks, storeCheckNames } from "./program-checks.ts";
import { isProgramRule, type ProgramRule, programRuleNames } from "./rules/concern.ts";
import { lackOf } from "./rules/judged-rules.ts";
import type { Observation } from "./run-observer.ts";
import type { PlanSettings } from "./seeds/seed-plans.ts";

interface Demands extends Pick<Work, "possibleFaults" | "noFaultRemedy"> {
  readonly needsFaults: boolean;
  readonly needsRules: boolean;
  /** The user has named a pair, so it must be reached. */
  readonly needsPair?: boolean;
}

/** For a command that a failure or a signal has ended. */
export const noDemands: Demands = { needsFaults: false, needsRules: false };

/** These faults hit only a process of the program. */
const processKinds: readonly CountedKind[] = ["killProcess", "pauseProcess", "stallProcess", "clockAhead", "clockBack"];

/** A user's own fault may wait in vain by design, and the repeat of a run without faults can test no rule. */
export function demandsOf({
  kinds,
  selected,
  aimed,
}: PlanSettings & { readonly aimed?: AimedRunName | undefined }): Demands {
  const needsRules = selected?.length !== 0 && aimed !== calmRun;
  const possible = kinds.flatMap((name) => kindsNamed(name, "program"));
  return {
    needsFaults: needsRules && kinds.length > 0 && aimed === undefined,
    needsRules,
    // The JSON of a program counts a lost reply under the name of its fault.
    possibleFaults: possible.map((it) => (it === "lostReply" ? "loseReply" : it)),
    noFaultRemedy: possible.every((kind) => processKinds.includes(kind))
      ? "these faults need a process that runs long enough; in simulate, start it with spawn()"
      : "the program must run longer",
    needsPair: isPairName(aimed ?? ""),
  };
}

export class ProgramTally {
  /** Undefined until a calm run has passed. */
  lessons: Lessons | undefined;
  readonly situations: SituationResult[] = [];
  /** The number of pairs that could be made. */
  possiblePairs = 0;
  readonly #pairs: SituationResult[] = [];
  /** The faults that the program can have noticed, in the runs that count. */
  faultsMet = 0;
  readonly #checks: ProgramChecks;
  readonly #listed = new Set<string>();
  readonly #judged = new Set<ProgramRule>();

  constructor(checks: ProgramChecks) {
    this.#checks = checks;
  }

  /** @param counts false: the verdict does not need the run */
  add(
    { judged, faultsMet, situation }: Observation,
    { counts, run }: { readonly counts: boolean; readonly run: RunResult },
  ): void {
    for (const { kind, name } of (counts && run.untested) || []) if (kind === "situation") this.#listed.add(name);
    for (const rule of judged) this.#judged.add(rule);
    if (counts) this.faultsMet += faultsMet.kinds.length;
    if (situation !== undefined) (isPairName(situation.situation) ? this.#pairs : this.situations).push(situation);
  }

  /** The names of the situations, and the number of pairs. */
  get reached(): readonly string[] {
    const names = this.situations.flatMap(({ situation, miss }) => (miss === undefined ? situation : []));
    const { length } = this.#pairs.filter(({ miss }) => miss === undefined);
    return length === 0 ? names : [...names, length === 1 ? "1 pair" : `${length} pairs`];
  }

  /** What a user should read last: weaknesses that break no rule, and what to add for a better test. */
  get remarks(): { readonly warnings: readonly string[]; readonly advice: readonly string[] } {
    const { ignored } = this.#checks;
    return {
      warnings: this.situations.flatMap(({ warning }) => warning ?? []),
      advice: (this.lessons?.advice ?? []).flatMap(({ situation, text }) => (ignored.includes(situation) ? [] : text)),
    };
  }

  workOf({
    needsFaults,
    needsRules,
    needsPair = false,
    ...ofFaults
  }: Demands): Pick<Work, "faultsMade" | "noFaultRemedy" | "untested" | "possibleFaults"> {
    const untested = [
      ...this.#ofRules(needsRules),
      ...this.#ofSituations(),
      ...this.#ofPairs(needsPair),
      ...this.#ofIgnoredChecks(),
    ];
    return { untested, ...(needsFaults && { faultsMade: this.faultsMet, ...ofFaults }) };
  }

  #ofRules(needsRules: boolean): Untested[] {
    const { enforced, areNamed, ignored } = this.#checks;
    const wanted = programRuleNames.filter((rule) => !ignored.includes(rule));
    const idle = wanted.filter((rule) => !this.#judged.has(rule));
    const entries = idle.map(
      (name): Untested => ({
        kind: "check",
        name,
        reason: lackOf(name),
        ...(needsRules && areNamed && enforced.includes(name) && { isRequired: true }),
      }),
    );
    if (!needsRules || areNamed || enforced.length === 0 || idle.length < wanted.length) return entries;
    const reason =
      "no rule had anything to judge; the program must use the store during a fault, and reach the healing";
    return [{ kind: "check", name: "all", reason, isRequired: true }, ...entries];
  }

  /** An unknown run lists its missed situation itself. */
  #ofSituations(): Untested[] {
    const { enforced, ignored } = this.#checks;
    const { lessons } = this;
    const entryOf = (name: string, reason: string): Untested => ({ kind: "situation", name, reason });
    if (lessons === undefined) {
      const unasked = enforced.length === 0 ? ", because no rule was asked for" : "";
      return [entryOf("all", ignored.includes(allSituations) ? "ignored" : `not tried${unasked}`)];
    }
    return situationNames.flatMap((name) => {
      const result = this.situations.find(({ situation }) => situation === name);
      if (result !== undefined)
        return result.miss === undefined || this.#listed.has(name) ? [] : missedSituation(name, result.miss);
      const lack = lessons.leftOut.find(({ situation }) => situation === name)?.reason;
      return entryOf(name, lack !== undefined ? `left out: ${lack}` : ignored.includes(name) ? "ignored" : "not tried");
    });
  }

  #ofPairs(isRequired: boolean): Untested[] {
    const missed = this.#pairs.filter(({ miss }) => miss !== undefined);
    const [first] = missed.toSorted((a, b) => (a.situation < b.situation ? -1 : 1));
    const untried = this.possiblePairs - this.#pairs.length;
    const reasons = [
      ...(untried > 0 ? [`${untried} of ${this.possiblePairs} not tried, after a failure or beyond --pairs`] : []),
      ...(first === undefined ? [] : [`${missed.length} not reached, such as ${first.situation}: ${first.miss}`]),
    ];
    if (reasons.length === 0) return [];
    return [{ kind: "situation", name: "pairs", reason: reasons.join("; "), ...(isRequired && { isRequired }) }];
  }

  #ofIgnoredChecks(): Untested[] {
    return [...new Set(this.#checks.ignored)]
      .filter((name) => isProgramRule(name) || name === assertionsCheck || storeCheckNames.includes(name))
      .map((name) => ({ kind: "setting", name, reason: `the check ${name} is ignored` }));
  }
}

export const missedSituation = (name: SituationName, miss: string): Untested => ({
  kind: "situation",
  name,
  reason: `not reached: ${miss}`,
});
