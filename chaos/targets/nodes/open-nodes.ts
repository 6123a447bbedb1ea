/*
 * The part of a run on an operator's nodes that is the same for each server. It arms the nodes, gives the run their
 * machines, and at the end repairs them and states what is left. A node that stays away is a result, and no error.
 */
import { type CheckResult, resultOf, unknownResult } from "../../../scenarios/check/verdict.ts";
import type { ClusterState } from "../../../scenarios/verdict/run-result.ts";
import type { ClusterOptions } from "../../drill/members/cluster-options.ts";
import { withoutMissedLimits } from "../../drill/observe/busy-machine.ts";
import { type ClusterTests, healthyWithinMs } from "./cluster-state/cluster-tests.ts";
import { type Comparison, compareWithStart, wellText } from "./cluster-state/comparison.ts";
import { repairCommandOf } from "./control/node-commands.ts";
import { NodeCycle } from "./cycle/fault-cycle.ts";
import { nodeMachines } from "./cycle/node-machines.ts";
import { NodeProcesses } from "./cycle/node-processes.ts";
import { damages } from "./file/damages.ts";
import type { NodeFault } from "./file/node-fault.ts";
import { apparentFaultOf } from "./observe/last-state.ts";
import { NodeObserver } from "./observe/node-observer.ts";
import type { Nodes, OpenNodes } from "./observe/node-service.ts";
import { openProcedure } from "./procedure/open-procedure.ts";

/** @throws ClusterError if a node cannot be armed; the others are disarmed then */
export async function openNodes(nodes: Nodes, options: ClusterOptions): Promise<OpenNodes> {
  if (options.procedure !== undefined) return openProcedure(nodes, options.procedure, options);
  const { file, control } = nodes;
  const processes = new NodeProcesses(file, options);
  try {
    await control.make(
      file.nodes.flatMap((node) => (node.supervisor === undefined ? [] : { node, damage: "arm" as const })),
    );
    await processes.opened();
  } catch (error) {
    // A node that cannot be disarmed has its timer, and no fault.
    await Promise.all([processes.close(), control.close()]);
    throw error;
  }
  const observer = new NodeObserver(file.nodes, nodes.service);
  const cycle = new NodeCycle(nodes, processes, observer);
  const { recovery, health, lengths } = cycle;
  return {
    stateOf: (name) => cycle.stateOf(name),
    foreign: {
      machines: nodeMachines(nodes, cycle),
      hasLogs: processes.hasLogs,
      endOf: (name) => cycle.endOf(name),
      observed: () => ({
        reads: observer.reads,
        faults: lengths.observed,
        excused: health.excused,
        hitMs: Math.min(...health.hitMs.values()),
      }),
      restored: () => (recovery.restored === undefined ? [] : [recovery.restored.node.name]),
    },
    async close() {
      const wasAway = recovery.away.size > 0 || health.hitMs.size > 0;
      await cycle.close().finally(() => observer.close());
      const untested = [...(await processes.close()), ...recovery.gaps];
      const repaired = await repairAndDescribe(nodes, cycle, await apparentFaultsOf(cycle, observer));
      const { tests } = nodes.service;
      const comparison = tests && (await compareAtEnd(tests, repaired.problem === undefined ? healthyWithinMs : 0));
      const ofHealth = checksOfHealth(repaired, comparison, cycle.made.length);
      const problem = repaired.problem ?? ofHealth[0]?.violations[0]?.text;
      const cluster = {
        ...repaired,
        notes: [...repaired.notes, ...(comparison?.notes ?? [])],
        ...(problem && { problem }),
      };
      const revise = (checks: readonly CheckResult[]): CheckResult[] => [
        ...(wasAway ? checks.map(withoutMissedLimits) : checks),
        ...cycle.faultsWithoutEffect.slice(0, 1).map((detail) => unknownResult("faults-take-effect", 0, detail)),
        ...ofHealth,
      ];
      return { cluster, untested: [...untested, ...(comparison?.untested ?? [])], revise };
    },
  };
}

/** The faults that explain why nodes do not serve. If all their servers run, a partition may have outlasted its repair. */
async function apparentFaultsOf({ recovery: { away }, made }: NodeCycle, observer: NodeObserver): Promise<NodeFault[]> {
  const found = await Promise.all([...away].map((node) => apparentFaultOf(node, observer.of(node))));
  const stops = found.filter((fault) => fault !== undefined);
  return stops.length > 0 ? stops : made.filter(({ node, peer }) => peer && (away.has(node) || away.has(peer)));
}

async function repairAndDescribe(
  { file, control, service }: Nodes,
  cycle: NodeCycle,
  apparent: readonly NodeFault[],
): Promise<ClusterState> {
  const { problems, commands, notes } = await control.close();
  // The node's timer may have ended a fault whose repair has failed. The operator's own repair may do more than that.
  const isOver = (it: NodeFault): boolean =>
    it.peer === undefined && !(damages[it.damage].repair in it.node.commands) && cycle.lengths.isOver(it);
  const needless = control.due.filter(isOver).map((fault) => repairCommandOf(file, fault)?.line);
  const leader = await service.cluster.leader();
  const nodes = file.nodes.map((node) => {
    const { name, endpoint } = node;
    const serves = !cycle.isAway(name);
    const due = new Set(
      control.due.flatMap((it) => (it.node === node && it.damage !== "arm" && !isOver(it) ? it.damage : [])),
    );
    const service = serves ? `serves${name === leader ? " as the leader" : ""}` : "does not serve";
    return {
      name,
      endpoint,
      serves,
      state: due.size === 0 ? service : `${service}; not repaired: ${[...due].join(", ")}`,
    };
  });
  const copies = cycle.made
    .filter(({ damage, node }) => damage === "copy" && "copy" in node.commands && !("discard" in node.commands))
    .map(({ node, copy }) => `the copy ${copy} of ${node.name} remains, because ${file.path} has no command discard`);
  const problem = [...new Set([...cycle.problems, ...problems])].join("; ");
  const further = apparent.flatMap((fault) => repairCommandOf(file, fault)?.line ?? []);
  return {
    nodes,
    commands: [...new Set([...commands.filter((line) => !needless.includes(line)), ...further])],
    notes: [...cycle.lengths.notes, ...cycle.health.notes, ...cycle.recovery.notes, ...copies, ...notes],
    ...(problem && { problem }),
  };
}

async function compareAtEnd(tests: ClusterTests, withinMs: number): Promise<Comparison> {
  const endMs = performance.now() + withinMs;
  return compareWithStart(tests.start, await tests.end(await tests.untilVotersServe(() => performance.now() < endMs)));
}

/** A wrong command and a broken server both keep a node away, so the drill cannot blame the server for that. */
function checksOfHealth({ problem }: ClusterState, comparison: Comparison | undefined, faults: number): CheckResult[] {
  const name = "cluster-health";
  const { damages: found = [], absences = [], doubts = [] } = comparison ?? {};
  const violations = problem === undefined ? [...found, ...absences] : found;
  const doubt = problem ?? doubts.join("; ");
  if (violations.length === 0 && doubt !== "") return [unknownResult(name, faults, doubt)];
  if (comparison !== undefined) return [resultOf(name, violations, Math.max(1, faults), wellText)];
  return faults === 0 ? [] : [resultOf(name, [], faults, "each node served again after its repair")];
}
