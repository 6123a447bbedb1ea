/*
 * Plans for tests of drills whose result does not depend on the speed of the machine. Their calls and their limit for
 * progress last as long as a test may wait, and no lease of theirs expires.
 */
import { generateDrill } from "../../../chaos/drill/record/drill-plans.ts";
import type { PlannedFault } from "../../../scenarios/plan/faults/faults.ts";
import type { Plan, PlannedCall, PlannedMember } from "../../../scenarios/plan/plan.ts";
import { scenario } from "../../../scenarios/search/authoring/define-scenario.ts";
import { workload } from "../../../scenarios/search/authoring/workload.ts";
import { waitMsMax } from "../../kit/wait-until.ts";

/**
 * The load `keys` cannot meet the known bugs of etcd 3.4, which need a compaction (etcd#18089), a lease at a deposed
 * leader (etcd#15247), or a progress notification (etcd#15220, etcd#20221). No watch of these plans asks for progress.
 */
const keys = { put: 3, get: 2, delete: 1, compareAndSet: 1, serializableGet: 1 };
const loads = { keys, leases: { ...keys, lease: 3 }, all: { ...keys, lease: 3, txn: 1, compact: 1 } };

export interface PatientOptions {
  /** Default: 3. */
  readonly voters?: number;
  /** Members that a fault can add. Default: none. */
  readonly spares?: number;
  readonly config?: PlannedMember["config"];
  readonly flags?: readonly string[];
  /** Default: `keys`. */
  readonly load?: keyof typeof loads;
  /** A drill makes each of them, however late. They should name members, because there may be no leader at their time. */
  readonly faults?: readonly PlannedFault[];
  /** Default: until the test ends the faults or the drill. */
  readonly safetyMs?: number;
  /** The members that are healed first. Cuts of the others last until these have acknowledged a write. Default: all. */
  readonly core?: readonly string[];
}

const withLastingLease = (call: PlannedCall): PlannedCall =>
  call.operation.op === "leaseGrant" ? { ...call, operation: { ...call.operation, ttlSeconds: 3_600 } } : call;

/** Its run directory begins with `steady-11`. */
export function patientPlanOf(options: PatientOptions = {}): Plan {
  const { voters = 3, spares = 0, config = {}, flags = [], load = "keys", faults = [], safetyMs = waitMsMax } = options;
  const steady = scenario({
    name: "steady",
    // A change of members does not wait until they have been connected for 5 s.
    cluster: { voters, spares, flags, swarm: false, config: { strictReconfig: false, ...config } },
    workload: workload({ operations: loads[load], operationsPerSecond: 40, watchers: 0 }),
    durationMs: waitMsMax,
    healAllAtOnce: true,
  });
  const plan = generateDrill(steady, 11);
  return {
    ...plan,
    faults,
    clients: plan.clients.map((client) => ({ ...client, calls: client.calls.map(withLastingLease) })),
    watches: plan.watches.map(({ asksAtOnce: _, ...watch }) => ({
      ...watch,
      progressNotify: false,
      progressRequestMs: 0,
    })),
    checks: plan.checks.filter((name) => name !== "leases" || load !== "keys"),
    phases: { safetyMs, progressBoundMs: waitMsMax, settleMs: 0, ...(options.core && { core: options.core }) },
  };
}
