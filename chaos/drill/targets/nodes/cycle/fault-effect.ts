/*
 * Tests whether the commands of a fault had an effect. A command that exits with 0 proves nothing: it may name another
 * service, or filter another port.
 */

import { setTimeout as pause } from "node:timers/promises";
import { commandOn, faultCommandOf, runCommand } from "../control/node-commands.ts";
import { damages } from "../file/damages.ts";
import type { NodeFault } from "../file/node-fault.ts";
import type { Node } from "../file/nodes-file.ts";
import { cutOffNodes } from "../file/quorum.ts";
import { countDelayed } from "../systemd/links.ts";
import { rebootsAfterMs } from "../systemd/preset.ts";
import type { Nodes, Probe } from "./node-service.ts";

/** Some commands return before their effect, such as `kubectl delete --wait=false`. */
const effectWithinMs = 5_000;
const answerWithinMs = 1_000;
const probePauseMs = 50;

/** What came of commands that have succeeded. */
export interface Effect {
  /** The node has gone on as before. The text names the command to correct. */
  readonly lack?: string;
  /** The drill cannot see the effect, so a client must notice it. */
  readonly isUnproven?: boolean;
}

/** Makes faults that all have the same damage. @throws CommandError */
export async function makeWithEffect(nodes: Nodes, faults: readonly NodeFault[]): Promise<Effect> {
  const [first] = faults;
  if (first === undefined) return {};
  if (damages[first.damage].state !== undefined) return stop(nodes, faults);
  if (first.damage === "jump-clock") return jumpClock(nodes, first);
  await nodes.control.make(faults);
  if (first.damage === "cut") return effectOfCuts(nodes);
  return first.damage === "delay" ? effectOfDelays(nodes, faults) : {};
}

async function stop(nodes: Nodes, faults: readonly NodeFault[]): Promise<Effect> {
  const isReboot = faults.some(({ damage }) => damage === "reboot");
  const making = nodes.control.make(faults).then(() => (isReboot ? pause(rebootsAfterMs) : undefined));
  const answering = await firstAnswering(faults, nodes.service.isAlive, { making, graceMs: effectWithinMs });
  return lackOf(nodes, answering, "still answers");
}

/** A node without a majority must not answer a linearizable read. Other cuts count only if a client notices them. */
async function effectOfCuts(nodes: Nodes): Promise<Effect> {
  const { file, control, service } = nodes;
  if (!service.readsNeedMajority) return { isUnproven: true };
  const cuts = control.due.filter(({ damage }) => damage === "cut");
  const faults = cutOffNodes(file.nodes, cuts).flatMap((node) => cuts.find((fault) => fault.node === node) ?? []);
  const test = { making: Promise.resolve(), graceMs: effectWithinMs + 2 * file.electionTimeoutMs };
  // A slow cluster can miss one read without any cut.
  const serves: Probe = async (node, timeoutMs) =>
    (await service.serves(node, timeoutMs)) || service.serves(node, Math.max(timeoutMs, file.electionTimeoutMs));
  const answering = await firstAnswering(faults, serves, test);
  return { ...lackOf(nodes, answering, "still reaches a majority"), isUnproven: faults.length === 0 };
}

/** The preset's queues count their packets. Two followers may exchange none, so one link suffices. */
async function effectOfDelays(nodes: Nodes, faults: readonly NodeFault[]): Promise<Effect> {
  const senders = [...new Set(faults.map(({ node }) => node))];
  if (senders.some(({ commands }) => commands.delay !== undefined)) return { isUnproven: true };
  for (const endMs = performance.now() + effectWithinMs; performance.now() < endMs; await pause(answerWithinMs)) {
    for (const node of senders) if ((await numberFrom(nodes, node, countDelayed)) > 0) return {};
  }
  return lackOf(nodes, faults[0], "has delayed no packet");
}

/** A time service may undo the jump at once. A jump within the precision of the two readings counts as made. */
async function jumpClock(nodes: Nodes, fault: NodeFault): Promise<Effect> {
  const { node, byMs = 0 } = fault;
  if (node.ssh === undefined) return nodes.control.make([fault]).then(() => ({ isUnproven: true }));
  const readOffset = async () => {
    const askedMs = performance.now();
    const nodeMs = 1_000 * (await numberFrom(nodes, node, "date +%s"));
    return { minMs: nodeMs - performance.now(), maxMs: nodeMs + 1_000 - askedMs };
  };
  const before = await readOffset();
  await nodes.control.make([fault]);
  const after = await readOffset();
  const hasJumped = byMs > 0 ? after.maxMs - before.minMs >= byMs : after.minMs - before.maxMs <= byMs;
  return hasJumped ? {} : lackOf(nodes, fault, "still has its old time");
}

async function numberFrom({ file }: Nodes, node: Node, script: string): Promise<number> {
  const output = await runCommand(commandOn(file, node, { script }), file.commandSeconds);
  return Number(output.trim().split("\n").at(-1));
}

function lackOf({ file }: Nodes, fault: NodeFault | undefined, sign: string): Effect {
  if (fault === undefined) return {};
  const { node, damage, peer } = fault;
  const keys = damage in node.commands ? `the command ${damage}` : peer ? "address and peer-ports" : "ssh and systemd";
  const remedy = `${damage === "jump-clock" ? "stop its time service, or " : ""}correct ${keys} in ${file.path}`;
  return { lack: `${node.name} (${node.endpoint}) ${sign} after ${faultCommandOf(file, fault).text}; ${remedy}` };
}

/** Returns a fault whose node keeps answering the probe. @throws the error of the commands */
async function firstAnswering(faults: readonly NodeFault[], probe: Probe, test: EffectTest) {
  const [answers] = await Promise.all([
    Promise.all(faults.map((it) => keepsAnswering(probe, it.node, test))),
    test.making,
  ]);
  return faults[answers.indexOf(true)];
}

interface EffectTest {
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
async function keepsAnswering(probe: Probe, node: Node, { making, graceMs }: EffectTest): Promise<boolean> {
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
    const askedMs = performance.now();
    const answers = await probe(node, answerWithinMs);
    // A login can keep a small machine busy, so only a quick refusal counts while the commands run.
    if (!answers && (Number.isFinite(endMs) || performance.now() - askedMs < answerWithinMs / 2)) return false;
    await pause(probePauseMs);
  }
  return true;
}
