/*
 * Takes the rows of the table through the phases of one run, and collects one conclusion from each.
 */

import { assert } from "../../../core/index.ts";
import type { Untested } from "../../verdict/untested.ts";
import type { NodeEvent } from "../events.ts";
import { sumExcused } from "../excuses/ledger.ts";
import type { Work } from "../work.ts";
import { notApplicable, notTested, type Results, resultsOf } from "./conclusion.ts";
import type { CheckedRun, Means, NodeCheck, Observer, Offers, RunEnd } from "./row.ts";
import { nodeChecks } from "./table.ts";

/** What decides whether a row takes place. */
export interface Conditions {
  /** Default: the whole table. */
  readonly rows?: readonly NodeCheck[];
  readonly offers: Offers;
  /** The audits that the plan requests. */
  readonly audits: readonly string[];
  /** The checks and faults that the user has excluded. */
  readonly exceptions: readonly Untested[];
}

/** Has the methods of an `Observer`, for all rows together. */
export class RunChecks {
  readonly #observers: ReadonlyMap<NodeCheck, Observer>;
  readonly #exceptions: readonly Untested[];
  readonly #hasRounds: boolean;

  constructor(run: CheckedRun, conditions: Conditions) {
    this.#hasRounds = conditions.audits.includes("checkpoints");
    this.#exceptions = conditions.exceptions;
    this.#observers = new Map(
      (conditions.rows ?? nodeChecks)
        .filter((row) => row.alwaysFindsBugs || this.isWanted(row))
        .map((row) => [row, observerOf(row, run, conditions)]),
    );
  }

  /** False for a check that the user has excluded. */
  readonly isWanted = ({ name }: { readonly name: string }): boolean =>
    !this.#exceptions.some((entry) => entry.kind === "check" && entry.name === name);

  note(event: NodeEvent): void {
    for (const observer of this.#observers.values()) observer.note?.(event);
  }

  *enter(phase: "beforePlan" | "atCheckpoint" | "beforeRestarts"): Work {
    for (const observer of this.#observers.values()) if (observer[phase]) yield* observer[phase]();
  }

  *mayGoOn(): Work<boolean> {
    for (const observer of this.#observers.values()) if (observer.mayGoOn && !(yield* observer.mayGoOn())) return false;
    return true;
  }

  aroundFault(making: Work): Work {
    return [...this.#observers.values()].reduce((inner, observer) => observer.aroundFault?.(inner) ?? inner, making);
  }

  /** Returns whether the next round may begin. */
  *atCheckpoint(): Work<boolean> {
    yield* this.enter("atCheckpoint");
    return yield* this.mayGoOn();
  }

  beforeHealing(): void {
    for (const observer of this.#observers.values()) observer.beforeHealing?.();
  }

  *afterFinalReads(): Work<readonly string[]> {
    for (const observer of this.#observers.values()) {
      if (yield* this.#isStuck()) break;
      const restarted = observer.afterFinalReads ? yield* observer.afterFinalReads() : [];
      if (restarted.length > 0) return restarted;
    }
    return [];
  }

  /** Ends with the first violation, because the later rows would measure its effects. */
  *afterPlan(end: RunEnd): Work {
    if (yield* this.#isStuck()) return;
    for (const observer of this.#observers.values()) {
      if (observer.afterPlan === undefined) continue;
      yield* observer.afterPlan(end);
      if (observer.conclude(end).type === "violated") return;
    }
  }

  /**
   * Restarts would destroy the evidence of a stuck cluster, and `idle` would report its loop as a second bug. A plan without
   * rounds still gets them, as when it was recorded.
   */
  *#isStuck(): Work<boolean> {
    return this.#hasRounds && !(yield* this.mayGoOn());
  }

  /** Returns a result for each check of nodes, or the reason why it was not tested. */
  results(end: RunEnd): Results {
    const all = [...this.#observers].map(([{ name, findsHangs }, observer]) => {
      const conclusion = observer.conclude(end);
      const { checks, untested, excused } = resultsOf(name, conclusion);
      if (!this.isWanted({ name }) && conclusion.type !== "violated")
        return { checks: [], untested: conclusion.gaps ?? [], excused };
      return { untested, excused, checks: findsHangs ? checks.map((check) => ({ ...check, findsHangs })) : checks };
    });
    return {
      checks: all.flatMap(({ checks }) => checks),
      excused: sumExcused(all.map(({ excused }) => excused)),
      untested: [...this.#exceptions, ...all.flatMap(({ untested }) => untested)],
    };
  }
}

function observerOf<Needed extends keyof Means>(
  { name, needs, isAudit, begin }: NodeCheck<Needed>,
  run: CheckedRun,
  { offers, audits }: Conditions,
): Observer {
  const absent = (reason: string): Observer => ({ conclude: () => notTested(reason) });
  if (!hasAll(offers, needs)) {
    const [lack] = lacksOf(offers, needs);
    assert(lack !== undefined, "a world gives the reason for each of the means that it lacks");
    return lack.doesNotApply ? { conclude: () => notApplicable(lack.lack) } : absent(lack.lack);
  }
  if (isAudit && !audits.includes(name)) return absent("only some runs of a search have this check");
  return begin({ ...run, ...offers });
}

const lacksOf = (offers: Offers, needs: readonly (keyof Means)[]) =>
  needs.map((name) => offers[name]).flatMap((offer) => ("lack" in offer ? offer : []));

const hasAll = <Needed extends keyof Means>(
  offers: Offers,
  needs: readonly Needed[],
): offers is Offers & Pick<Means, Needed> => lacksOf(offers, needs).length === 0;
