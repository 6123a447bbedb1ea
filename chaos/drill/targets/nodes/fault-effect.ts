/*
 * Tests whether the operator's commands had an effect. A command that exits with 0 proves nothing: it may name another
 * service, or filter another port.
 */

import { setTimeout as pause } from "node:timers/promises";
import type { CheckResult } from "../../../../scenarios/check/verdict.ts";
import { unknownResult } from "../../../../scenarios/check/verdict.ts";
import type { NodeFault } from "./node-commands.ts";
import type { Node } from "./nodes-file.ts";

/** Some commands return before their effect, such as `kubectl delete --wait=false`. */
export const effectWithinMs = 5_000;
const answerWithinMs = 1_000;
const probePauseMs = 50;

/** Whether the node at that position answers a certain request in time. */
export type Probe = (node: number, timeoutMs: number) => Promise<boolean>;

export interface EffectTest {
  /** The commands. Their failure ends the test. */
  readonly making: Promise<void>;
  /** Time after the commands within which the node must miss an answer. */
  readonly graceMs: number;
}

/**
 * Probes the node again and again, from the start of the commands on: a supervisor may have replaced a killed process
 * when they end.
 *
 * @returns whether the node answered every request
 */
export async function keepsAnswering(probe: Probe, node: number, { making, graceMs }: EffectTest): Promise<boolean> {
  let endMs = Number.POSITIVE_INFINITY;
  making.then(
    () => {
      endMs = performance.now() + graceMs;
    },
    () => {
      endMs = 0;
    },
  );
  while (performance.now() < endMs) {
    if (!(await probe(node, answerWithinMs))) return false;
    await pause(probePauseMs);
  }
  return true;
}

/** The nodes that reach no majority, not even through other nodes or over links that work in one direction. */
export function cutOffNodes(nodes: readonly Node[], faults: readonly NodeFault[]): Node[] {
  const drops = (node: Node, peer: Node) => faults.some((it) => it.node === node && it.peer === peer);
  return nodes.filter((first) => {
    const reached = new Set([first]);
    for (const node of reached) {
      for (const peer of nodes) if (!drops(node, peer) || !drops(peer, node)) reached.add(peer);
    }
    return reached.size <= nodes.length / 2;
  });
}

/** A run with a fault that had no effect has not tested what its scenario is about. */
export const effectChecks = (faultsWithoutEffect: readonly string[]): CheckResult[] =>
  faultsWithoutEffect.slice(0, 1).map((detail) => unknownResult("faults-take-effect", 0, detail));
