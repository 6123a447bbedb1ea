/*
 * The plan of a run around an operator's command: a light load, and no fault. The command is no part of it, so a plan file
 * never runs a program.
 */

import { procedureEvent } from "../../../../scenarios/history/procedure.ts";
import type { Scenario, Workload } from "../../../../scenarios/plan/scenario.ts";
import { scenario } from "../../../../scenarios/search/authoring/define-scenario.ts";
import { leases } from "../../../../scenarios/search/generate/workload/lease.ts";
import { mix } from "../../../../scenarios/search/generate/workload/mix.ts";
import { rangeDeletes } from "../../../../scenarios/search/generate/workload/range.ts";
import { deletes, gets, puts, serializableGets } from "../../../../scenarios/search/generate/workload/register.ts";
import { compareAndSets, wideTxns } from "../../../../scenarios/search/generate/workload/txn.ts";

/** The run ends with the command. If that takes longer than this, the steady clients and the watches go on. */
const plannedLoadMs = 3_600_000;

/** No call reads an old revision, because a procedure or an API server of Kubernetes may compact the store. */
const calls = mix({
  clients: 5,
  operationsPerSecond: 15,
  keys: 10,
  watchers: 0,
  swarm: false,
  sources: [
    puts(30),
    gets(24),
    compareAndSets(18),
    wideTxns(3),
    serializableGets(8),
    deletes(6),
    rangeDeletes(1),
    leases({ weight: 7, ttlSeconds: { min: 2, max: 8 } }),
  ],
});

/** Older releases of etcd send wrong progress notifications without any fault, which says nothing about a procedure. */
const workload: Workload = (context) => {
  const { clients, watches } = calls(context);
  return { clients, watches: watches.map((watch) => ({ ...watch, progressNotify: false, progressRequestMs: 0 })) };
};

/** Each of so many nodes gets a watch of all keys. */
export const procedureScenarioOf = (nodes: number): Scenario =>
  scenario({
    name: procedureEvent,
    why: "Every guarantee of the API holds during the operator's command, and each node serves afterwards.",
    worlds: ["real"],
    cluster: { voters: nodes, swarm: false },
    workload,
    healAllAtOnce: true,
    durationMs: plannedLoadMs,
  });
