/*
 * Joins the states that the nodes of a store show with the promise `raft` and the invariants of its file.
 */

import { Invariants } from "../../../../scenarios/invariants/invariants.ts";
import { contractOf, excepts } from "../../../../scenarios/store/contract.ts";
import type { Store } from "../../../../scenarios/store/store.ts";
import { errorOf, errorText, type StoreSource } from "../../../../scenarios/store/store-error.ts";
import { BuildError } from "../../compile/go/build-error.ts";
import type { Observation, StateReader } from "../../script/observation.ts";
import type { Stage } from "../../world/stage.ts";
import type { GuestWorld } from "../../world/world.ts";

interface Surroundings {
  readonly stage: Stage;
  readonly file: StoreSource;
  /** Undefined until it is created. */
  readonly world: () => GuestWorld | undefined;
  /** Ends the command with this usage error. */
  readonly fail: (text: string) => void;
}

/** @param store as this run has evaluated it */
export function stateReaderOf(store: Store, { stage, file, world, fail }: Surroundings): StateReader {
  const contract = contractOf(store);
  return {
    invariants: new Invariants({
      names: stage.plan.members.map(({ name }) => name),
      nowMs: stage.nowMs,
      excepts: (name) => excepts(contract, name),
      promisesRaft: store.promises.includes("raft"),
      invariants: store.invariants ?? {},
      isPaused: (name) => world()?.server.nodes.find((node) => node.name === name)?.state === "paused",
    }),
    isOver: () => world()?.run.outcome !== undefined,
    fail: ({ message, cause }, place) =>
      fail(place === undefined ? errorText({ ...errorOf("", cause), message }, file) : `${place}: ${message}`),
  };
}

/** Call it after a complete run. @throws BuildError if its checks have had nothing to look at */
export function requireStates({ reader }: Observation, file: StoreSource): void {
  if (reader === undefined || reader.invariants.hasStates || !reader.invariants.needsStates) return;
  const { hasOwn, hasOffers } = reader.invariants;
  const [stated, state] = hasOwn
    ? ["has invariants", "state"]
    : ['promises "raft"', "({ id, term, vote, isLeader, commit, lastIndex, termAt })"];
  const problem = hasOffers
    ? "the function that its nodes give to observe never returns a state; write observe(() => ({ … }))"
    : `no node calls observe; add globalThis.faultline?.observe(() => ${state}) to the node`;
  throw new BuildError(`${file.name} ${stated}, but ${problem}`);
}
