/*
 * A run around an operator's command (entry/manual/procedures.md). Its machines refuse each fault, and it has no connection
 * to any node but that of a client. So neither the drill nor a timer can start a node that the command has stopped.
 */
import { join } from "node:path";
import { assert } from "../../../../../core/index.ts";
import { type CheckResult, resultOf, unknownResult, type Violation } from "../../../../../scenarios/check/verdict.ts";
import { foreignMachines } from "../../../../../scenarios/drive/foreign-machines.ts";
import { commandLog, procedureEvent } from "../../../../../scenarios/history/procedure.ts";
import type { ClusterState } from "../../../../../scenarios/run.ts";
import type { ClusterOptions, Words } from "../../../members/cluster-options.ts";
import { withoutMissedLimits } from "../../../observe/busy-machine.ts";
import type { NodesFile } from "../file/nodes-file.ts";
import { NodeObserver } from "../observe/node-observer.ts";
import type { Nodes, OpenNodes } from "../observe/node-service.ts";
import { secondsText } from "../observe/track.ts";
import { type CommandEnd, lineOf, runCommand } from "./command.ts";
import { notesOfMembers, readMembers } from "./members.ts";
import { msWithoutMajority, outagesOf } from "./outages.ts";
import { endText, ProcedureCycle } from "./procedure-cycle.ts";
import { noLimitText } from "./procedure-target.ts";

export async function openProcedure(
  { file, service }: Pick<Nodes, "file" | "service">,
  words: Words,
  { directory, signal }: ClusterOptions,
): Promise<OpenNodes> {
  assert(directory !== undefined, "a procedure has a run directory");
  const logFile = join(directory, commandLog);
  const before = await readMembers(service.clients);
  const observer = new NodeObserver(file.nodes, service);
  const announceAndRun = (): Promise<CommandEnd> => {
    process.stderr.write(`command  ${lineOf(words)}\n`);
    return runCommand(words, logFile);
  };
  const cycle = new ProcedureCycle(file, { observer, signal, runCommand: announceAndRun });
  const names = file.nodes.map(({ name }) => name);
  return {
    stateOf: () => "running",
    foreign: {
      machines: { ...foreignMachines(names, "the drill only observes during a command"), cycle },
      observed: () => ({
        reads: observer.reads,
        faults: [],
        hitMs: Infinity,
        outages: file.nodes.flatMap((node) => outagesOf(node.name, observer.of(node), observer.reads)),
      }),
    },
    async close() {
      await cycle.close().finally(() => observer.close());
      const [after, leader] = await Promise.all([readMembers(service.clients), service.cluster.leader()]);
      const { end, problem } = cycle;
      const cluster: ClusterState = {
        nodes: file.nodes.map(({ name, endpoint }) => {
          const serves = !cycle.isAway(name);
          const state = serves ? `serves${name === leader ? " as the leader" : ""}` : "does not serve";
          return { name, endpoint, serves, state };
        }),
        commands: [],
        notes: [
          ...(end ? [`the command ${endText(end)} after ${secondsText(end.ms)}; its output is in ${logFile}`] : []),
          ...notesOfMembers(file, { before, after }),
          ...notesOfAvailability(file, observer),
        ],
        ...(end && { procedure: { command: lineOf(words), exitCode: end.exitCode, signal: end.signal } }),
        ...(problem && { problem }),
      };
      const revise = (checks: readonly CheckResult[]): CheckResult[] => [
        ...(cycle.away.length > 0 ? checks.map(withoutMissedLimits) : checks),
        checkProcedure(file, cycle),
      ];
      return { cluster, untested: [], revise };
    },
  };
}

/** Only `failover-limit` judges these facts, so a run can hold despite them. */
function notesOfAvailability({ path, nodes, failoverLimitMs }: NodesFile, observer: NodeObserver): string[] {
  const ms = msWithoutMajority(nodes.map((node) => observer.of(node)));
  return [
    ...(ms > 0 ? [`no majority of the nodes answered for at least ${secondsText(ms)}`] : []),
    ...(failoverLimitMs === undefined ? [noLimitText(path)] : []),
  ];
}

function checkProcedure({ commandSeconds }: NodesFile, cycle: ProcedureCycle): CheckResult {
  const { end, problem, unsteady, away, isComplete } = cycle;
  // The signal that has interrupted the drill has also reached the command.
  if (end === undefined || !isComplete)
    return unknownResult(procedureEvent, 0, problem ?? "the run was interrupted before the nodes served again");
  const violation = (rule: string, text: string): Violation => ({ rule, text, calls: [], watches: [] });
  const violations = [
    ...(end.exitCode === 0 ? [] : [violation("procedure-failed", `the command ${endText(end)}; read ${commandLog}`)]),
    ...away.map(({ name }) => ({
      ...violation(
        "node-stays-away",
        `${name} does not serve ${commandSeconds} s after the end of the command; read its log, or raise command-timeout`,
      ),
      member: name,
    })),
    ...(unsteady === undefined ? [] : [violation("steady-failed", unsteady)]),
  ];
  return resultOf(procedureEvent, violations, 1, "the command succeeded, and each node served afterwards");
}
