/*
 * The run without faults that precedes the drills of a store. If it breaks a check, the file is wrong: its client, or
 * its promises. Every later run would repeat that failure, and blame the faults for it.
 */
import { assert } from "../../../../core/index.ts";
import { checkRun } from "../../../../scenarios/check/check-run.ts";
import { generatePlan } from "../../../../scenarios/generate/generate-plan.ts";
import type { HistoryEvent } from "../../../../scenarios/history/history.ts";
import type { Scenario } from "../../../../scenarios/plan/scenario.ts";
import { seededRandom } from "../../../member/random.ts";
import type { Trial } from "../target.ts";
import type { LoadedStore } from "./store-cluster.ts";
import { planOnStore } from "./store-plan.ts";
import { failoverMsOf, storeLoad, storeScenario } from "./store-scenario.ts";

export function trialOf(store: LoadedStore): Trial {
  const scenario: Scenario = {
    ...storeScenario(store),
    name: "store-trial",
    variant: () => ({}),
    workload: storeLoad(200),
    durationMs: { sim: 0, real: 1_500 },
  };
  const fitted = planOnStore(generatePlan(scenario, { seed: 1, random: seededRandom("1"), world: "real" }), store);
  assert(!("problem" in fitted), "a plan without faults fits each store");
  const plan = { ...fitted, phases: { ...fitted.phases, progressBoundMs: 4_000 + 2 * failoverMsOf(store) } };
  const { name } = store.file;
  return {
    plan,
    judge({ checks, history }) {
      const [broken, ...others] = checks.filter(({ verdict }) => verdict === "violated");
      if (broken === undefined) return undefined;
      // A sole node has no replica that could lag. There, an old value shows a lost write or a cache of the client.
      const isOfReads =
        store.nodes > 1 &&
        broken.name === "linearizable" &&
        others.length === 0 &&
        checkRun(history.map(withStaleReads), { ...plan, checks: ["linearizable", "serializable"] }).every(
          ({ verdict }) => verdict === "holds",
        );
      // Faults make stale reads more frequent and easier to understand, so the drill goes on.
      if (isOfReads)
        return {
          warning: `${name} has stale reads even without faults; correct its read, or remove "linearizable-reads" from its promises`,
        };
      return {
        problem: `${name} breaks the check ${broken.name} without any fault; correct its calls or its promises\n  ${broken.detail}`,
      };
    },
  };
}

const withStaleReads = (event: HistoryEvent): HistoryEvent =>
  event.type === "call" && event.operation.op === "range"
    ? { ...event, operation: { ...event.operation, serializable: true } }
    : event;
