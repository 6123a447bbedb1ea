/*
 * Joins the states that the nodes of a store show with the promise `raft` and the invariants of its file.
 */

import { type Plan, storeIn } from "../../../scenarios/plan/plan.ts";
import { type Conclusion, notTested } from "../../../scenarios/run/checks/conclusion.ts";
import type { InvariantGuard } from "../../../scenarios/run/invariants/guard.ts";
import { Invariants } from "../../../scenarios/run/invariants/invariants.ts";
import { Mistake } from "../../../scenarios/run/invariants/mistake.ts";
import type { WatchedRun } from "../../../scenarios/run/invariants/raft/raft-watch.ts";
import { isStateLine, StateLines } from "../../../scenarios/run/invariants/raft/state-lines.ts";
import type { Server } from "../../../scenarios/run/server.ts";
import { excepts } from "../../../scenarios/targets/store/contract.ts";
import type { Store } from "../../../scenarios/targets/store/store.ts";
import { errorOf, errorText, type StoreSource } from "../../../scenarios/targets/store/store-error.ts";
import { isTrial } from "../../../scenarios/targets/store/trial/trial.ts";
import { BuildError } from "../../go/compile/go/build-error.ts";
import type { Observation } from "../../node/in-process/observation.ts";
import type { Stage } from "../../world/stage.ts";
import type { GuestWorld } from "../../world/world.ts";

interface Surroundings {
  readonly stage: Stage;
  readonly file: StoreSource;
  /** Undefined until it is created. */
  readonly world: () => GuestWorld | undefined;
  /** Ends the command with this usage error. */
  readonly fail: (text: string) => void;
  readonly guard: InvariantGuard | undefined;
}

/** Where the states of the nodes of one run go. */
export interface NodeStates {
  readonly checks: Partial<Server["states"]>;
  started(name: string, times: { readonly isDamaged: boolean }): void;
  /** A process of that node has ended. */
  ended?(name: string): void;
  /** Returns whether that line of the node's output was a state. */
  takeLine(name: string, line: string): boolean;
}

/** For nodes with `inProcess`. Gives the observation its reader. @param store as this run has evaluated it */
export function observedStatesOf(
  store: Store,
  surroundings: Surroundings,
  observation: Pick<Observation, "reader">,
): NodeStates {
  const { stage, file, world, fail, guard } = surroundings;
  const invariants = new Invariants({
    ...watchedRunOf(store, stage),
    promisesRaft: store.promises.includes("raft"),
    invariants: store.invariants ?? {},
    guard,
    isPaused: (name) => world()?.server.nodes.find((node) => node.name === name)?.state === "paused",
  });
  observation.reader = {
    invariants,
    isOver: () => isOver(surroundings),
    fail: (mistake, place) => fail(place === undefined ? mistakeText(mistake, file) : `${place}: ${mistake.message}`),
  };
  return {
    checks: invariants.offers,
    started: (name, times) => invariants.started(name, times),
    takeLine: () => false,
  };
}

/** For a mistake in the store file. */
export const mistakeText = ({ message, cause }: Mistake, file: StoreSource): string =>
  errorText({ ...errorOf("", cause), message }, file);

/** For all other nodes. Returns undefined unless the store file asks for the check `raft`. */
export function printedStatesOf(store: Store, surroundings: Surroundings): NodeStates | undefined {
  const { stage, file, fail } = surroundings;
  const run = watchedRunOf(store, stage);
  if (!store.promises.includes("raft") || run.excepts("raft")) return undefined;
  const lines = new StateLines(run);
  const unlessMistaken = <Result>(work: () => Result): Result | undefined => {
    try {
      return work();
    } catch (thrown) {
      if (!(thrown instanceof Mistake)) throw thrown;
      return void fail(`${file.name}: ${thrown.message}`);
    }
  };
  return {
    checks: { raft: { conclude: () => unlessMistaken(() => lines.conclude()) ?? notTested("a state line is wrong") } },
    ended: (name) => lines.ended(name),
    started: (name, times) => lines.started(name, times),
    takeLine(name, line) {
      if (!isStateLine(line)) return false;
      if (!isOver(surroundings)) unlessMistaken(() => lines.read(name, line));
      return true;
    },
  };
}

/**
 * After a fallback to native guests, the checks of states that have seen none keep the run from holding. The user has
 * written them for nodes in the process, and has not agreed to their loss. The baseline run only tries the store file.
 */
export function withRequiredStates(store: Store, plan: Plan, states: NodeStates | undefined): NodeStates | undefined {
  const need = storeIn(plan)?.need;
  if (need === undefined || isTrial(plan)) return states;
  const lost: Conclusion = {
    type: "notTested",
    reason: `it needs nodes in the simulator's process, but ${need}; to test only the other promises, give --guest native to faultline sim, or guest: "native" to runScenario`,
    isRequired: true,
  };
  const printed = states?.checks?.raft;
  const raft = printed && {
    conclude(): Conclusion {
      const conclusion = "conclude" in printed ? printed.conclude() : lost;
      return conclusion.type === "notTested" ? lost : conclusion;
    },
  };
  const invariants = store.invariants && { conclude: () => lost };
  return {
    started: () => undefined,
    takeLine: () => false,
    ...states,
    checks: { ...(raft && { raft }), ...(invariants && { invariants }) },
  };
}

function watchedRunOf(store: Store, { plan, nowMs }: Stage): WatchedRun {
  return { names: plan.members.map(({ name }) => name), nowMs, excepts: (name) => excepts(store, name) };
}

const isOver = ({ world }: Surroundings): boolean => world()?.run.outcome !== undefined;

/** Call it after a complete run. @throws BuildError if its checks have had nothing to look at */
export function requireStates({ reader }: Pick<Observation, "reader">, file: StoreSource, remedy?: string): void {
  if (reader === undefined || reader.invariants.hasStates || !reader.invariants.needsStates) return;
  const { hasOwn, hasOffers } = reader.invariants;
  const [stated, state] = hasOwn
    ? ["has invariants", "state"]
    : ['promises "raft"', "({ id, term, vote, isLeader, commit, lastIndex, termAt })"];
  const problem = hasOffers
    ? "the function that its nodes give to observe never returns a state; write observe(() => ({ … }))"
    : (remedy?.replace("STATE", state) ??
      `no node calls observe; add globalThis.faultline?.observe(() => ${state}) to the node`);
  throw new BuildError(`${file.name} ${stated}, but ${problem}`);
}
