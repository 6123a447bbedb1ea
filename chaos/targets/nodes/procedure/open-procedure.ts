/*
 * A run around an operator's command (docs/your-nodes.md). Its machines refuse each fault, and it has no connection
 * to any node but that of a client. So neither the drill nor a timer can start a node that the command has stopped.
 */

import { join } from "node:path";
import { assert } from "../../../../core/index.ts";
import { printNote } from "../../../../reports/host/print.ts";
import { type CheckResult, resultOf, unknownResult, violationBy } from "../../../../scenarios/check/verdict.ts";
import { commandLog, procedureEvent } from "../../../../scenarios/history/procedure.ts";
import { foreignMachines } from "../../../../scenarios/run/faults/foreign-machines.ts";
import type { Attempt } from "../../../../scenarios/run/impact/attempts.ts";
import type { ClusterState } from "../../../../scenarios/verdict/run-result.ts";
import type { ClusterOptions, Words } from "../../../drill/members/cluster-options.ts";
import { withoutMissedLimits } from "../../../drill/observe/busy-machine.ts";
import { type ClusterTests, healthyWithinMs } from "../cluster-state/cluster-tests.ts";
import { type Comparison, compareWithStart, wellText } from "../cluster-state/comparison.ts";
import { type End, isFailure } from "../cluster-state/survey.ts";
import type { Node, NodesFile } from "../file/nodes-file.ts";
import { serviceLimitMsOf } from "../observe/health.ts";
import { NodeObserver } from "../observe/node-observer.ts";
import type { Nodes, OpenNodes } from "../observe/node-service.ts";
import { type Period, secondsText } from "../observe/track.ts";
import { watchMembers, watchPorts } from "./absence-log.ts";
import { type CommandEnd, lineOf, runCommand } from "./command.ts";
import { outagesOf } from "./outages.ts";
import { endText, ProcedureCycle } from "./procedure-cycle.ts";
import { type Absences, lossText, quorumLossesOf, unprovenTexts, unseenText } from "./quorum-losses.ts";
import { VoterLog } from "./voter-log.ts";

export async function openProcedure(
  { file, service }: Pick<Nodes, "file" | "service">,
  words: Words,
  { directory, signal }: ClusterOptions,
): Promise<OpenNodes> {
  assert(directory !== undefined, "a procedure has a run directory");
  const logFile = join(directory, commandLog);
  const { tests } = service;
  const members = tests && (await watchMembers(file));
  const observer = new NodeObserver(file.nodes, service);
  const announceAndRun = (): Promise<CommandEnd> => {
    printNote(`your command begins: ${lineOf(words)}`);
    return runCommand(words, logFile);
  };
  const cycle = new ProcedureCycle(file, { observer, tests, signal, runCommand: announceAndRun });
  const absences = members ?? watchPorts(file, observer);
  const voters = new VoterLog(file, { observer, tests, absences });
  let excused: readonly Period[] = [];
  let writes = (): readonly Attempt[] => [];
  const names = file.nodes.map(({ name }) => name);
  return {
    stateOf: () => "running",
    foreign: {
      machines: { ...foreignMachines(names, "the drill only observes during a command"), cycle },
      followWrites(ofRun) {
        writes = ofRun;
      },
      observed: () => ({
        reads: observer.reads,
        faults: [],
        excused,
        hitMs: Math.min(voters.leftMs, observer.denials[0]?.atMs ?? Infinity),
        outages: file.nodes.flatMap((node) => outagesOf(node.name, observer.of(node), observer.reads, cycle.beganMs)),
      }),
    },
    async close() {
      let away: ReadonlyMap<string, Absences> = new Map();
      await cycle.close().finally(async () => {
        observer.close();
        [away] = await Promise.all([absences.close(), voters.close()]);
      });
      const closedMs = performance.now();
      const denied = file.nodes.filter((node) => service.denialAt?.(node) !== undefined);
      const leader = await service.cluster.leader();
      const last = tests && (await endOf(tests, cycle));
      if (last !== undefined) voters.add(last.members);
      const comparison = tests && last ? compareWithStart(tests.start, last) : comparisonOfStore(file, cycle);
      const { reads, denials } = observer;
      const electionsMs = serviceLimitMsOf(service);
      const lossesUntil = (toMs: number) =>
        quorumLossesOf({
          nodes: file.nodes.map((node) => ({ name: node.name, serves: observer.of(node).serves })),
          ...{ absences: away, voters: voters.samples, period: { fromMs: cycle.beganMs, toMs }, electionsMs },
          calls: service.readsNeedMajority
            ? { type: "reads", reads, deniedMs: denials.map(({ atMs }) => atMs) }
            : { type: "writes", writes: writes() },
        });
      const found = lossesUntil(closedMs);
      excused = found.losses;
      const losses = found.losses.map(lossText);
      const ownLosses = cycle.wasCommandHit ? lossesUntil(cycle.undisturbedUntilMs).losses.map(lossText) : losses;
      const unproven = unprovenTexts(found.unproven);
      const unseen = found.unseen.map((it) =>
        unseenText(it, electionsMs, denials.find(({ atMs }) => atMs > it.fromMs)?.reason),
      );
      const { end, problem } = cycle;
      const nodeOf = (node: Node) => {
        const [{ name, endpoint }, serves] = [node, !cycle.isAway(node.name)];
        const absence = denied.includes(node) ? "refuses the drill's user" : "does not serve";
        const state = serves ? `serves${name === leader ? " as the leader" : ""}` : absence;
        return { name, endpoint, serves, state };
      };
      const cluster: ClusterState = {
        nodes: [
          ...file.nodes.map(nodeOf),
          ...[...(last?.others.values() ?? [])].flatMap(({ name, endpoint, answer }) =>
            isFailure(answer) ? [] : { name, endpoint, serves: true, state: "serves" },
          ),
        ],
        commands: [],
        notes: [
          ...(end ? [`the command ${endText(end)} after ${secondsText(end.ms)}; its output is in ${logFile}`] : []),
          ...comparison.notes,
          ...(file.keepsQuorum && !cycle.wasCommandHit ? [] : losses),
          ...(file.keepsQuorum ? [] : unproven),
        ],
        ...(end && { procedure: { command: lineOf(words), exitCode: end.exitCode, signal: end.signal } }),
        ...(problem && { problem }),
      };
      const unreached =
        voters.leftMs < Infinity
          ? [`no node of ${file.path} is a voter any more, so the load has lost the cluster`]
          : [];
      const check = checkProcedure(cycle, {
        ...comparison,
        doubts: [...(file.keepsQuorum ? [...unproven, ...unseen] : []), ...comparison.doubts, ...unreached],
        losses: file.keepsQuorum ? ownLosses : [],
        well: tests ? wellText : "each node served afterwards",
      });
      const revise = (checks: readonly CheckResult[]): CheckResult[] => [
        ...(cycle.away.length > 0 ? checks.map(withoutMissedLimits) : checks),
        check,
      ];
      return { cluster, untested: comparison.untested, revise };
    },
  };
}

/** A voter that has missed `command-timeout` gets no further time. */
async function endOf(tests: ClusterTests, { overdue, isComplete }: ProcedureCycle): Promise<End> {
  const endMs = performance.now() + (isComplete ? healthyWithinMs : 0);
  return tests.end(overdue ?? (await tests.untilVotersServe(() => performance.now() < endMs)));
}

/** A store file shows only whether its nodes serve. */
function comparisonOfStore({ commandSeconds }: NodesFile, { away }: ProcedureCycle): Comparison {
  const text = `does not serve ${commandSeconds} s after the end of the command; read its log, or raise command-timeout`;
  const absences = away.map(({ name }) => ({ ...violationBy("node-stays-away", `${name} ${text}`), member: name }));
  return { damages: [], absences, doubts: [], untested: [], notes: [] };
}

interface Findings extends Comparison {
  /** The losses of the quorum that the file forbids. */
  readonly losses: readonly string[];
  /** What holds if there is no other finding. */
  readonly well: string;
}

/**
 * After an interruption, it leaves out only what the signal can have caused: the failure of a command that has got it, and the
 * absence of a node that has not had its time.
 */
function checkProcedure(cycle: ProcedureCycle, { damages, absences, doubts, losses, well }: Findings): CheckResult {
  const { end, problem, unsteady, isComplete, wasCommandHit, undisturbedUntilMs } = cycle;
  const interrupted = "the run was interrupted before the nodes served again";
  if (end === undefined) return unknownResult(procedureEvent, 0, problem ?? interrupted);
  const hasFailed = end.exitCode !== 0 && !wasCommandHit;
  const violations = [
    ...damages,
    ...(hasFailed ? [violationBy("procedure-failed", `the command ${endText(end)}; read ${commandLog}`)] : []),
    ...(isComplete ? absences : []),
    ...losses.map((text) => violationBy("quorum-lost", `${text}; if you expect that, set keep-quorum: false`)),
    ...(unsteady && unsteady.atMs < undisturbedUntilMs ? [violationBy("steady-failed", unsteady.text)] : []),
  ];
  if (violations.length === 0 && !isComplete) return unknownResult(procedureEvent, 0, interrupted);
  if (violations.length === 0 && doubts.length > 0) return unknownResult(procedureEvent, 1, doubts.join("; "));
  return resultOf(procedureEvent, violations, 1, `the command succeeded, and ${well}`);
}
