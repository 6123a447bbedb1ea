/*
 * Watches the nodes that no fault touches, the nodes that a repair has not yet brought back, and the operator's command
 * `steady`. A failure counts when it has lasted longer than an election can explain.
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
const steadyMs = 10_000;
/** An untouched node, or `steady`, may fail for so many times the length of an election. */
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
  readonly #failingSinceMs = new Map<Node | "steady", number>();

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
  limitMsOf(subject: Node | "steady"): number {
    const { file, service } = this.#nodes;
    const isRecovering = subject !== "steady" && this.recovering.has(subject);
    return isRecovering ? file.commandSeconds * 1_000 : Math.max(failureMsMin, electionsMax * service.failoverMs);
  }

  /** Notes that the node serves. */
  served(node: Node): void {
    this.recovering.delete(node);
    this.#failingSinceMs.delete(node);
  }

  async #check(nodes: readonly Node[], signal: AbortSignal): Promise<boolean> {
    const results = [...nodes, "steady" as const].map(async (subject) => {
      const askedMs = performance.now();
      const problem = await (subject === "steady" ? problemOfSteady(this.#nodes.file) : this.#problemOf(subject));
      const sinceMs = this.#failingSinceMs.get(subject) ?? askedMs;
      if (problem === undefined) this.#failingSinceMs.delete(subject);
      else if (askedMs - sinceMs < this.limitMsOf(subject)) this.#failingSinceMs.set(subject, sinceMs);
      else if (!signal.aborted) this.#onFailure(`${problem} (for ${Math.round((askedMs - sinceMs) / 1_000)} s)`);
      return problem === undefined;
    });
    return (await Promise.all(results)).every(Boolean);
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
