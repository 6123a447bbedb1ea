/*
 * The run without faults that precedes all other runs of a store. If it breaks a check or has a doubt, that is the first
 * finding of the command. But the trial must show that each call has its effect, or else the file is wrong: no check can
 * fail on a store whose reads never see a write.
 *
 * - `read`, or else `compareAndSet`, sees a value of each function that writes, and sees a key's value change.
 * - `compareAndSet` returns `true` at least once, and `false` or "stale" at least once.
 * - `readAll` sees an appended item.
 * A trial that shows too little is repeated once, for longer.
 */

import { assert } from "../../../../core/index.ts";
import { checkRun } from "../../../check/check-run.ts";
import { callsOf } from "../../../check/workload-calls.ts";
import { compileHistory } from "../../../history/compile-history.ts";
import type { HistoryEvent } from "../../../history/history.ts";
import type { Plan, PlannedClient, PlannedOperation } from "../../../plan/plan.ts";
import type { Scenario } from "../../../plan/scenario.ts";
import { budgetsCheck } from "../../../run/budget/excess.ts";
import { checkNamed } from "../../../run/checks/table.ts";
import { callMsOf } from "../../../run/session/final.ts";
import { generatePlan } from "../../../search/generate/generate-plan.ts";
import type { RunResult } from "../../../verdict/run-result.ts";
import { doubtsCheck } from "../../../verdict/run-verdict.ts";
import { workloadsOf } from "../../../workloads/index.ts";
import { largestValueBytesOf, withPlainData } from "../data-limits.ts";
import type { StoreFacts } from "../facts.ts";
import { slownessMsOf } from "../limits.ts";
import { compareAndSet, storeLoad } from "../search/store-load.ts";
import { failoverMsOf, storeScenario } from "../search/store-scenario.ts";
import { builtInStores } from "../store-name.ts";
import { planOnStore, type RandomOf } from "../store-plan.ts";
import { wrongTypeRule } from "../wrong-results.ts";

export interface Trial {
  /** The second is longer. It runs only if the first has shown too little. */
  readonly plans: readonly [Plan, Plan];
  /** Returns a notice if the run has replaced a default limit. The trial must then be repeated with the new one. */
  measuredIn(run: Pick<RunResult, "baseline">): string | undefined;
  /** Returns undefined if the run is as expected. */
  judge(run: Pick<RunResult, "plan" | "history" | "checks" | "baseline">): TrialFinding | undefined;
}

/** The command goes on only after a warning: its violation or doubt, if any, counts as a finding. `needsTime`: a longer run may not have the problem. */
export type TrialFinding =
  | { readonly problem: string; readonly needsTime?: true }
  | { readonly undecided: string }
  | { readonly warning: string };

/**
 * @param store.target the file with its settings, which may decide whether the server has a bug
 * @param isLight the runs get few calls, because each is costly
 */
export function trialOf(
  store: StoreFacts & { readonly file: { readonly name: string }; readonly target?: string },
  randomOf: RandomOf,
  isLight = false,
): Trial {
  const { name } = store.file;
  const { target = name } = store;
  return {
    // The second leaves time for reads that lag, and for a slow machine.
    plans: [
      planOf(store, randomOf, isLight, 1_500),
      planOf(store, randomOf, isLight, Math.max(3_000 + 2 * failoverMsOf(store), 3 * callMsOf(store.limits) + 1_000)),
    ],
    measuredIn({ baseline }) {
      const raised = measuredLimits.flatMap((it) =>
        baseline?.[it] && !store.limits?.[it] ? `${it}: ${baseline[it]}` : [],
      );
      const limits = `limits: { ${raised.join(", ")} }`;
      return raised.length === 0
        ? undefined
        : `${name} is slow, but not stuck, so its runs get ${limits}; a drill needs that in the file`;
    },
    judge({ checks, history, plan, baseline }) {
      const wrongResult = checks.flatMap(({ violations }) => violations).find(({ rule }) => rule === wrongTypeRule);
      if (wrongResult !== undefined) return { problem: `${name}: ${wrongResult.message}` };
      if (hasCrashed({ checks, history })) return { warning: `a node of ${target} crashes even without faults` };
      const excess = checks.find((it) => it.name === budgetsCheck && it.verdict === "unknown");
      if (excess !== undefined) return { problem: `${name} is undecided without any fault: ${excess.detail}` };
      const tooShort = measuredLimits.find((it) => baseline?.[it] && store.limits?.[it]);
      if (tooShort !== undefined) {
        const remedy = `raise it to ${baseline?.[tooShort]}, or remove it so that the simulator measures it`;
        return {
          problem: `${name} is slow, but not stuck: it needs more than its ${tooShort} of ${store.limits?.[tooShort]}; ${remedy}`,
        };
      }
      const violated = checks.filter(({ verdict }) => verdict === "violated");
      const details = violated.map((check) => `\n  ${check.name}: ${check.detail}`).join("");
      if (violated.some((check) => check.name === "members-stay-up"))
        return {
          problem: `a node of ${target} ends before it has served the load; correct start, or repair the server${details}`,
        };
      const calls = compileHistory(history);
      const [missing] = workloadsOf(store).flatMap((it) => it.missingEffectOf?.(callsOf(calls, it), store) ?? []);
      // The checks of the nodes do not depend on the calls of the file.
      if (missing !== undefined && !violated.some((check) => checkNamed(check.name)?.isOfServer))
        return { problem: `${name}: ${missing}${details}`, ...(violated.length === 0 && { needsTime: true }) };
      if (promisesUnseenOrder(store)) {
        return {
          problem: `${name} promises "linearizable-writes", but none of its answers shows their order; add compareAndSet, also promise "linearizable-reads", or remove that promise`,
        };
      }
      const [broken] = violated;
      const unknown = checks.filter(({ verdict }) => verdict === "unknown");
      const open = unknown.find((check) => check.name !== doubtsCheck);
      if (broken === undefined && open !== undefined) {
        return { undecided: `the check ${open.name} of ${name} is undecided without any fault\n  ${open.detail}` };
      }
      // A sole node has no replica that could lag. There, an old value shows a lost write or a cache of the client.
      const isOfReads =
        store.nodes > 1 &&
        broken?.name === "linearizable" &&
        checkRun(history.map(withStaleReads), { ...plan, checks: ["linearizable", "serializable"] }).every(
          ({ verdict }) => verdict === "holds",
        );
      const isBuiltIn = builtInStores.includes(name.replace(/[:@].*/s, ""));
      const remedy = isOfReads
        ? '; correct its read, or remove "linearizable-reads" from its promises'
        : "; if the steps show no bug of the server, correct the calls or the promises of the file";
      const isOfFile = !isBuiltIn && broken !== undefined && !checkNamed(broken.name)?.isOfServer;
      const deed = isOfReads ? "has stale reads" : broken ? `breaks the check ${broken.name}` : "has a doubt";
      const ofChecks =
        broken || unknown.length > 0 ? `${target} ${deed} even without faults${isOfFile ? remedy : ""}` : undefined;
      // The search keeps its sizes, because smaller values would hide a server that hangs on a large one.
      const ofSize =
        baseline?.refusedValue &&
        `${name} takes short values, but a write of ${largestValueBytesOf(store)} bytes fails with ${baseline.refusedValue}. A search writes such values, and may then report no progress; set limits.valueBytesMax to the largest size that the server accepts`;
      const warnings = [ofChecks, ofSize].filter((text) => text !== undefined);
      return warnings.length === 0 ? undefined : { warning: warnings.join("\n") };
    },
  };
}

const measuredLimits = ["callMs", "startMs"] as const;
const trialScenario = "store-trial";

/** Whether this is the run of a trial, which has no faults. */
export const isTrial = ({ scenario }: Pick<RunResult, "scenario">): boolean => scenario === trialScenario;

/**
 * Whether a node has ended with a panic or a runtime error, or after the load has got answers. Other ends may come from a
 * wrong command in the file.
 */
export function hasCrashed({ checks, history }: Pick<RunResult, "checks" | "history">): boolean {
  const answer = history.find((it) => it.type === "return" && it.outcome === "ok");
  const isUnderLoad = (endedAtMs = -Infinity): boolean => answer?.type === "return" && answer.atMs < endedAtMs;
  const ends = checks.flatMap(({ name, violations }) => (name === "members-stay-up" ? violations : []));
  return ends.some(({ showsBug, endedAtMs }) => showsBug || isUnderLoad(endedAtMs));
}

/** Each order of plain writes explains their answers, and those of reads that may be stale. */
const promisesUnseenOrder = ({ promises, has }: StoreFacts): boolean =>
  promises.includes("linearizable-writes") &&
  !promises.includes("linearizable-reads") &&
  !has.includes("compareAndSet");

function planOf(store: StoreFacts, randomOf: RandomOf, isLight: boolean, durationMs: number): Plan {
  const scenario: Scenario = {
    ...storeScenario(store),
    name: trialScenario,
    variant: () => ({}),
    workload: (context) => {
      const load = storeLoad(isLight ? 20 : 200)(context);
      return {
        ...load,
        clients: [...load.clients, ...soleWriter(load.clients, { durationMs, stepMs: isLight ? 150 : 30 })],
      };
    },
    durationMs: { sim: 0, real: durationMs },
  };
  const fitted = planOnStore(
    generatePlan(scenario, { seed: 1, random: randomOf("1"), world: "real" }),
    withPlainData(store),
    randomOf,
  );
  assert(!("problem" in fitted), "a plan without faults fits each store");
  return {
    ...fitted,
    phases: { ...fitted.phases, progressBoundMs: 4_000 + 2 * failoverMsOf(store) + slownessMsOf(store) },
  };
}

/**
 * The only writer of one key, and its reader. The writer knows the key's value, so on a correct store one of its
 * compare-and-sets always succeeds and the other always fails.
 */
function soleWriter(
  others: readonly PlannedClient[],
  { durationMs, stepMs }: { readonly durationMs: number; readonly stepMs: number },
): PlannedClient[] {
  const key = "trial";
  const writes = (value: string): PlannedOperation[] => [
    { op: "put", key, value: `${value}a` },
    compareAndSet(key, "last-seen", `${value}b`),
    compareAndSet(key, "absent", `${value}c`),
  ];
  const steps = [...Array(Math.floor(durationMs / stepMs / 3)).keys()].flatMap((round) => writes(`t${round}`));
  let lastId = others.reduce((sum, { calls }) => sum + calls.length, 0);
  return [steps, steps.map((): PlannedOperation => ({ op: "range", key }))].map((operations, number) => ({
    ...{ client: others.length + 1 + number, home: 0, timeoutMs: 2_000, failover: true },
    calls: operations.map((operation, step) => ({ id: ++lastId, atMs: (step + number / 2) * stepMs, operation })),
  }));
}

const withStaleReads = (event: HistoryEvent): HistoryEvent =>
  event.type === "call" && event.operation.op === "range"
    ? { ...event, operation: { ...event.operation, serializable: true } }
    : event;
