/*
 * Connects scenarios/run/impact/ to the cluster of a drill.
 */

import type { CheckResult } from "../../../scenarios/check/verdict.ts";
import type { Fault } from "../../../scenarios/plan/faults/faults.ts";
import { type Attempt, attemptsIn, lengthMsOf } from "../../../scenarios/run/impact/attempts.ts";
import { checkFailoverLimit, type FailoverLimit, type Period } from "../../../scenarios/run/impact/failover-limit.ts";
import { measureFaults, type ObservedFault, type ObservedOutage } from "../../../scenarios/run/impact/impacts.ts";
import { Probes, type ProbeWorld } from "../../../scenarios/run/impact/probes.ts";
import type { Run } from "../../../scenarios/run/run.ts";
import type { Server } from "../../../scenarios/run/server.ts";
import { start, type Work } from "../../../scenarios/run/work.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { workOf } from "../load/work-promises.ts";
import type { Cluster } from "../members/cluster.ts";

/** What a target has seen of its nodes. All times are those of `performance.now()`. */
export interface NodeObservations {
  readonly reads: readonly Attempt[];
  readonly faults: readonly ObservedFault[];
  /** Only during an operator's own command. */
  readonly outages?: readonly ObservedOutage[];
  /** When the faults or the command left the cluster unable to take writes. */
  readonly excused: readonly Period[];
  /** When the first node went away against the plan. Infinite if none did. */
  readonly hitMs: number;
}

interface MeteredDrill extends Pick<ProbeWorld, "nowMs" | "later" | "slowness"> {
  readonly cluster: Cluster;
  readonly server: Server;
  readonly startsMembers: boolean;
  readonly failoverLimit?: FailoverLimit | undefined;
  readonly observed: (() => NodeObservations) | undefined;
  /** The time 0 of the history, on the clock of those observations. */
  readonly zeroMs: number;
  readonly broken: (error: unknown) => void;
}

const readMs = 1_000;

export class ImpactMeter {
  readonly #run: Run;
  readonly #drill: MeteredDrill;
  readonly #probes: Probes | undefined;

  constructor(run: Run, drill: MeteredDrill) {
    this.#run = run;
    this.#drill = drill;
    // The plans of a search have audits. They look for stuck nodes, which a further call could cure.
    if (run.plan.audits === undefined || drill.failoverLimit !== undefined) this.#probes = probesOf(run, drill);
  }

  aroundFault(fault: Fault, making: Work): Work {
    return this.#probes?.aroundFault(fault, making) ?? making;
  }

  /** Those of the load and of the probes, on the clock of `performance.now()`. */
  writes(): Attempt[] {
    const { zeroMs } = this.#drill;
    return [...attemptsIn(this.#run.recorder.history), ...(this.#probes?.attempts ?? [])]
      .filter(({ kind }) => kind === "write")
      .map((it) => ({ ...it, beganMs: it.beganMs + zeroMs, endedMs: it.endedMs + zeroMs }));
  }

  result(): {
    readonly figures: Pick<RunResult, "impacts" | "unavailableMs">;
    readonly checks: readonly CheckResult[];
  } {
    const [{ recorder, log, isComplete }, limit] = [this.#run, this.#drill.failoverLimit];
    const { history } = recorder;
    const { reads, faults: observed, outages = [], excused, hitMs } = observationsOf(this.#drill);
    const probes = [...(this.#probes?.attempts ?? []), ...reads];
    const measured = measureFaults({ history, outcomes: log.outcomes, probes, observed, outages });
    const { faults, longestGap } = measured;
    return {
      figures: {
        impacts: faults.map(({ impact }) => impact),
        ...(longestGap && { unavailableMs: Math.round(lengthMsOf(longestGap)) }),
      },
      checks:
        limit === undefined ? [] : [checkFailoverLimit(measured, { ...limit, excused, isComplete, history, hitMs })],
    };
  }
}

/** Returns them on the clock of the history. */
function observationsOf({ observed, zeroMs }: MeteredDrill): NodeObservations {
  const { reads = [], faults = [], outages = [], excused = [], hitMs = Infinity } = observed?.() ?? {};
  return {
    reads: reads.map((it) => ({ ...it, beganMs: it.beganMs - zeroMs, endedMs: it.endedMs - zeroMs })),
    faults: faults.map((it) => ({
      ...it,
      commandMs: it.commandMs - zeroMs,
      fromMs: it.fromMs - zeroMs,
      toMs: it.toMs - zeroMs,
    })),
    outages: outages.map((it) => ({ ...it, fromMs: it.fromMs - zeroMs, toMs: it.toMs - zeroMs })),
    excused: excused.map((it) => ({ fromMs: it.fromMs - zeroMs, toMs: it.toMs - zeroMs })),
    hitMs: hitMs - zeroMs,
  };
}

function probesOf({ recorder }: Run, drill: MeteredDrill): Probes {
  const { cluster, server, nowMs, later, broken } = drill;
  const { names } = cluster;
  // A server that only imitates etcd's API may refuse the write of a probe.
  const audited = server.audited ?? (drill.startsMembers ? undefined : cluster.auditedBy(server.clientsOf(undefined)));
  const called = audited === undefined || audited.whyNoWrite !== undefined ? [] : (server.calledNames ?? names);
  return new Probes({
    ...{
      nowMs,
      later,
      history: recorder.history,
      fillsPauses: drill.failoverLimit !== undefined,
    },
    slowness: drill.slowness,
    hasOwnReads: drill.observed !== undefined,
    launch: (work) => start(work, () => undefined, broken),
    writers() {
      const voters = called.filter((name) => cluster.servesClients(names.indexOf(name)));
      const running = voters.filter((name) => cluster.stateOf(name) === "running");
      return running.length > 0 ? running : voters;
    },
    *call(kind, name) {
      const node = names.indexOf(name);
      if (kind === "write")
        return audited !== undefined && (yield* audited.putAt?.(node) ?? audited.writeAt(node)) === undefined;
      // A learner refuses linearizable reads, and so do the followers of some stores.
      const mayRefuse = cluster.isLearner(name) || server.finalReads?.readsAt === "leader";
      if (mayRefuse && audited !== undefined) return (yield* audited.whyNotReady(node)) === undefined;
      return yield* server.serves?.(node, readMs) ?? workOf(() => cluster.serves(node, readMs));
    },
  });
}
