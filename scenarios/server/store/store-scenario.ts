/*
 * The load that a store gets, and the scenario of its search. The search of etcd is tuned to elections of a fraction of
 * a second and to calls that stores lack, so this one takes its times from the store's `failoverMs`.
 */
import { storeFaults } from "../../catalog/search/index.ts";
import { times } from "../../catalog/search/search-scenario.ts";
import { slowLinks } from "../../generate/row-faults.ts";
import { type FaultClass, inSuccession } from "../../generate/sequence.ts";
import * as swarm from "../../generate/swarm.ts";
import { grouped } from "../../generate/workload/groups.ts";
import { gets } from "../../generate/workload/register.ts";
import { type OperationSource, uniqueValue } from "../../generate/workload/source.ts";
import type { Ability } from "../../plan/abilities.ts";
import type { PlannedCompare, PlannedTxn } from "../../plan/plan.ts";
import type { Scenario, Workload } from "../../plan/scenario.ts";
import { at } from "../../plan/timeline.ts";
import { oneOf } from "../../random-values.ts";
import type { StoreFacts } from "./facts.ts";
import type { StoreFault } from "./store.ts";

export const failoverMsOf = ({ failoverMs = 1_000 }: StoreFacts): number => failoverMs;
/** Time limit for progress after healing, and for each node's final reads. */
export const recoveryMsOf = (store: StoreFacts): number => Math.max(20_000, 15 * failoverMsOf(store));

/** A power loss is a kill too. */
export const survives = ({ exceptFaults = [] }: StoreFacts, kind: StoreFault): boolean =>
  !exceptFaults.includes(kind) && (kind !== "powerLoss" || !exceptFaults.includes("kill"));

/** @param expected "absent": the key must not exist. "last-seen": it must be as its client last saw it */
export function compareAndSet(key: string, expected: "absent" | "last-seen", value: string): PlannedTxn {
  const compare: PlannedCompare =
    expected === "absent"
      ? { target: "version", result: "equal", key, operand: 0 }
      : { target: "value", result: "equal", key, operand: { lastSeen: "value" } };
  return { op: "txn", compares: [compare], success: [{ op: "put", key, value }], failure: [] };
}

const writes: OperationSource = {
  name: "writes",
  weight: 2,
  begin:
    ({ keys }) =>
    (call) => ({ op: "put", key: oneOf(call.random, keys), value: uniqueValue(call) }),
};

/** No later write hides the loss of such a key. */
const newKeys: OperationSource = {
  name: "newKeys",
  weight: 2,
  begin: () => (call) => ({ op: "put", key: `w${call.callId}`, value: uniqueValue(call) }),
};

/** Reads a key, and then replaces the value that it has read. */
const updates: OperationSource = {
  name: "updates",
  weight: 8,
  begin({ keys }) {
    let read: string | undefined;
    return (call) => {
      const key = read ?? oneOf(call.random, keys);
      read = read === undefined ? key : undefined;
      return read === undefined ? compareAndSet(key, "last-seen", uniqueValue(call)) : { op: "range", key };
    };
  },
};

/**
 * Two clients stay at each node, so that they see what it answers while it is cut off. One of them only reads, because a
 * write would block it. Calls come in bursts, so that they overlap.
 */
export const storeLoad =
  (callsPerSecond: number): Workload =>
  (context) => {
    const sources = [gets(1), writes, newKeys, updates];
    const moving = { clients: 3, callsPerSecond: callsPerSecond / 3, sources, burstEveryMs: 50, timeoutMs: 2_000 };
    const staying = { ...moving, clients: context.members.length, stays: true };
    const load = grouped({ keys: 3, groups: [staying, { ...staying, sources: [gets(1)] }, moving], isWatched: false });
    return load({ ...context, pace: { ...context.pace, probesPerSecond: 10 } });
  };

/** Low enough that the nodes and the drill mostly wait. */
export const callsPerSecond = 60;

const allLosePower: FaultClass = {
  name: "allLosePower",
  generate: ({ fromMs }) => [at(fromMs).powerLossOfAll(), at(fromMs + 100).restart("all")],
};

/** The other nodes need no election and keep writing, so the isolated follower has stale data at once. */
const isolatedFollower: FaultClass = {
  name: "isolatedFollower",
  generate: ({ fromMs, untilMs }) => [at(fromMs).isolate("follower"), at(untilMs).healNetwork()],
};

interface ClassRow {
  readonly kind: StoreFault;
  readonly faults: FaultClass;
  readonly needs: Ability;
  readonly weight: number;
}

const classes: readonly ClassRow[] = [
  { kind: "kill", faults: swarm.kills, needs: "processes", weight: 2 },
  { kind: "powerLoss", faults: swarm.powerLosses, needs: "powerLoss", weight: 2 },
  { kind: "powerLoss", faults: allLosePower, needs: "powerLoss", weight: 3 },
  { kind: "pause", faults: swarm.pauses, needs: "processes", weight: 2 },
  { kind: "partition", faults: swarm.isolation, needs: "cut", weight: 4 },
  { kind: "partition", faults: isolatedFollower, needs: "cut", weight: 5 },
  { kind: "partition", faults: swarm.partitions, needs: "cut", weight: 1 },
  { kind: "partition", faults: swarm.oneWayCuts, needs: "cut", weight: 1 },
  { kind: "slowLinks", faults: slowLinks, needs: "slowLinks", weight: 1 },
  { kind: "slowLinks", faults: swarm.badLinks, needs: "loss", weight: 1 },
  { kind: "slowLinks", faults: swarm.clogs, needs: "clog", weight: 1 },
  { kind: "slowDisk", faults: swarm.slowDisks, needs: "slowSync", weight: 1 },
  { kind: "failingDisk", faults: swarm.failedSyncs, needs: "failingSync", weight: 1 },
  { kind: "failingDisk", faults: swarm.fullDisks, needs: "fullDisk", weight: 1 },
  { kind: "clockJump", faults: swarm.clockJumps, needs: "clockJump", weight: 1 },
];

/** @param Refusal thrown by the generation of a plan if the world can make none of the store's faults */
export function storeScenario(store: StoreFacts, Refusal: new (problem: string) => Error = Error): Scenario {
  const failoverMs = failoverMsOf(store);
  const rhythm = {
    quietMs: { min: 500 + (failoverMs >> 1), max: 1_000 + failoverMs },
    lengthMs: { min: failoverMs, max: 3 * failoverMs },
  };
  return {
    ...storeFaults,
    cluster: { voters: store.nodes, swarm: false },
    workload: (context) =>
      storeLoad(callsPerSecond)({ ...context, callsUntilMs: context.safetyMs + recoveryMsOf(store) }),
    faults: [],
    variant(_random, { abilities }) {
      const [first, ...others] = classes
        .filter(({ kind, needs }) => survives(store, kind) && abilities.has(needs))
        .flatMap(({ faults, weight }) => times(weight, () => faults));
      if (first !== undefined) return { faults: inSuccession([first, ...others], rhythm) };
      throw new Refusal("the store's exceptFaults leaves no fault that this machine supports; remove one from it");
    },
    durationMs: { sim: 0, real: Math.max(5_000, 12 * failoverMs) },
    healAllAtOnce: true,
    awaitsRestarts: true,
    checks: [],
  };
}
