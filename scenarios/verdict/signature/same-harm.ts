/*
 * Recognizes the harm of a run in the run of a smaller plan. The cause of wrong data names the nearest fault, which the bug
 * may not need. Without that fault the cause names another one, but the same write is missed or the same value is wrong.
 */
import type { Violation } from "../../check/verdict.ts";
import { provesProgress } from "../../workloads/index.ts";
import { type CheckedRun, type Evidence, keyAndAnswerOf } from "./store-findings.ts";

/** A finding with its run. */
type Harm = Evidence & { readonly run: CheckedRun };

/** False unless the first cause takes its words from the faults near its calls. */
export function harmsSameData(first: Harm, second: Harm): boolean {
  const [one, other] = [first.violation, second.violation];
  if (first.faults === undefined && one.rule !== "no-order") return false;
  const shares = <Item>(itemsOf: (harm: Harm) => Item[]): boolean => {
    const known = new Set(itemsOf(first));
    return itemsOf(second).some((item) => known.has(item));
  };
  if (first.check === second.check && one.rule === other.rule && one.place === other.place)
    return shares(writesOf) || shares(wrongReadsOf);
  // An attempt may end before the later read that shows the item again.
  if (one.rule === "stale-list" && other.rule === "vanished-item")
    return shares(({ violation }) => [...violation.calls]);
  // A damaged value counts as a lost write only if no later read shows the right one.
  return one.rule === "lost-write" && other.rule === "no-order" && shares(wrongReadsOf);
}

/** The violation, and for the first loss of an episode also its further ones. */
function violationsOf({ run, check, violation }: Harm): readonly Violation[] {
  if (violation.losses === undefined) return [violation];
  const all = run.checks.filter(({ name }) => name === check).flatMap(({ violations }) => violations);
  const later = all.slice(all.indexOf(violation) + 1);
  const next = later.findIndex(({ losses }) => losses !== undefined);
  return [violation, ...later.slice(0, next < 0 ? undefined : next)];
}

function callsAmong(ids: readonly (number | undefined)[], { run }: Harm) {
  return run.history.filter((it) => it.type === "call").filter(({ id }) => ids.includes(id));
}

/** A planned call keeps its id in each smaller plan. */
function writesOf(harm: Harm): number[] {
  const ids = violationsOf(harm).flatMap(({ calls }) => calls);
  return callsAmong(ids, harm).flatMap(({ id, operation }) =>
    provesProgress(operation) || operation.op === "deleteRange" ? id : [],
  );
}

/** The reads of checkpoints and the final reads get other ids in each run. */
function wrongReadsOf(harm: Harm): string[] {
  const ids = violationsOf(harm).map(({ calls }) => calls.at(-1));
  return callsAmong(ids, harm).flatMap(({ id, operation }) =>
    operation.op === "range" ? keyAndAnswerOf(harm.run, id) : [],
  );
}
