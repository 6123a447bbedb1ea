/*
 * Watches the nodes that no fault touches, the nodes that a repair has not yet brought back, and the operator's command
 * `steady`. A node's failure counts when it has lasted longer than an election can explain.
 */
import { runProgram } from "../../../../cluster/process/run-program.ts";
import { runsAt } from "../../../faults/port-probe.ts";
import { hasWaited } from "../../../load/timers.ts";
import { damages } from "../file/damages.ts";
import type { NodeFault } from "../file/node-fault.ts";
import { addressOf, type Node, type NodesFile } from "../file/nodes-file.ts";
import { servingOf } from "../file/quorum.ts";
import type { Nodes } from "./node-service.ts";

export const probeMs = 3_000;
export const retryMs = 100;
const watchEveryMs = 1_000;
const steadyMs = 30_000;
/** An untouched node may fail for so many times the length of an election. */
const electionsMax = 10;
const failureMsMin = 5_000;

/** Whether the fault can keep a node from serving. */
export const disturbs = ({ damage, peer }: NodeFault): boolean =>
  peer !== undefined || damages[damage].state !== undefined;

/** Runs the command `steady`. Returns undefined if it succeeds, or if the file has none. */
export async function problemOfSteady({ steady }: NodesFile): Promise<string | undefined> {
  if (steady === undefined) return undefined;
  const { exitCode, stderr } = await runProgram(["sh", "-c", steady], { signal: AbortSignal.timeout(steadyMs) });
  if (exitCode === 0) return undefined;
  const how = exitCode === null ? `does not end within ${steadyMs / 1_000} s` : `fails with exit code ${exitCode}`;
  const lastLine = stderr.trim().split("\n").at(-1);
  return `the command steady ${how}${lastLine ? `: ${lastLine}` : ""}`;
}

export class Health {
  /** The nodes that have not served since a fault. They have `command-timeout` to return. */
  readonly recovering = new Set<Node>();
  readonly #nodes: Nodes;
  readonly #onFailure: (problem: string) => void;
  readonly #failingSinceMs = new Map<Node, number>();
  #steady: Promise<unknown> = Promise.resolve();

  constructor(nodes: Nodes, onFailure: (problem: string) => void) {
    this.#nodes = nodes;
    this.#onFailure = onFailure;
  }

  /** Checks the untouched nodes and `steady` periodically. */
  async watch(signal: AbortSignal): Promise<void> {
    while (await hasWaited(watchEveryMs, signal))
      await this.#check(
        this.#nodes.file.nodes.filter((node) => !this.recovering.has(node)),
        signal,
      );
  }

  /** Waits until each node is as healthy as the active faults allow. The signal must abort after a reported failure. */
  async untilHealthy(signal: AbortSignal): Promise<void> {
    while (!signal.aborted && !(await this.#check(this.#nodes.file.nodes, signal)))
      await hasWaited(watchEveryMs, signal);
  }

  /** The time after which the node counts as failed. */
  limitMsOf(node: Node): number {
    const { file, service } = this.#nodes;
    const isRecovering = this.recovering.has(node);
    return isRecovering ? file.commandSeconds * 1_000 : Math.max(failureMsMin, electionsMax * service.failoverMs);
  }

  /** Notes that the node serves. */
  served(node: Node): void {
    this.recovering.delete(node);
    this.#failingSinceMs.delete(node);
  }

  async #check(nodes: readonly Node[], signal: AbortSignal): Promise<boolean> {
    const report = (problem: string | undefined): boolean => {
      if (problem !== undefined && !signal.aborted) this.#onFailure(problem);
      return problem === undefined;
    };
    const results = nodes.map(async (node) => {
      const askedMs = performance.now();
      const problem = await this.#problemOf(node);
      const sinceMs = this.#failingSinceMs.get(node) ?? askedMs;
      if (problem === undefined) this.#failingSinceMs.delete(node);
      else if (askedMs - sinceMs < this.limitMsOf(node)) this.#failingSinceMs.set(node, sinceMs);
      else report(`${problem} (for ${Math.round((askedMs - sinceMs) / 1_000)} s)`);
      return problem === undefined;
    });
    // The operator's command may not work beside a second copy of itself.
    const steady = this.#steady.then(() => problemOfSteady(this.#nodes.file)).then(report);
    this.#steady = steady;
    return (await Promise.all([steady, ...results])).every(Boolean);
  }

  /** A node that has no majority must at least keep its port open. */
  async #problemOf(node: Node): Promise<string | undefined> {
    const { file, control, service } = this.#nodes;
    const isRecovering = this.recovering.has(node);
    const faults = control.due.filter(disturbs);
    // An untouched node cannot serve while those that make up its majority still start.
    const starting = isRecovering ? [] : [...this.recovering].map((it) => ({ node: it, damage: "kill" as const }));
    const absences = [...faults, ...starting];
    const mustServe = absences.length === 0 || (service.needsOnlyMajority && servingOf(file, absences).includes(node));
    if (!mustServe && (isRecovering || control.stateOf(node.name) !== "running")) return undefined;
    if (await (mustServe ? service.serves(node, probeMs) : runsAt(addressOf(node), "down", probeMs))) {
      if (isRecovering) this.served(node);
      return undefined;
    }
    return `${node.name} does not serve${isRecovering ? " after its repair" : ", although no fault touches it"}`;
  }
}
