/*
 * Tests whether the commands of a fault had an effect. A command that exits with 0 proves nothing: it may name another
 * service, or filter another port. No probe shows a delay or a clock, so the drill reads those on the node.
 */

import { setTimeout as pause } from "node:timers/promises";
import { commandOn, faultCommandOf, presetOf, runCommand } from "../control/node-commands.ts";
import { damages } from "../file/damages.ts";
import type { NodeFault } from "../file/node-fault.ts";
import type { Node } from "../file/nodes-file.ts";
import { cutOffNodes } from "../file/quorum.ts";
import type { VisibleFault } from "../observe/fault-lengths.ts";
import type { NodeObserver } from "../observe/node-observer.ts";
import type { Nodes } from "../observe/node-service.ts";
import { lengthMsOf, type Track } from "../observe/track.ts";
import { countDelayed } from "../preset/links.ts";
import { rebootsAfterMs } from "../preset/preset.ts";

/** Some commands return before their effect, such as `kubectl delete --wait=false`. */
const effectWithinMs = 5_000;
const answerWithinMs = 1_000;

/** What came of commands that have succeeded. */
export interface Effect {
  /** The node has gone on as before. The text names the command to correct. */
  readonly lack?: string;
  /** The drill cannot see the effect, so a client must notice it. */
  readonly isUnproven?: boolean;
  /** The faults whose ends the observer will see too. */
  readonly visible?: readonly VisibleFault[];
}

/** Makes faults that all have the same damage. @throws CommandError */
export async function makeWithEffect(
  nodes: Nodes,
  observer: NodeObserver,
  faults: readonly NodeFault[],
): Promise<Effect> {
  const [first] = faults;
  if (first === undefined) return {};
  if (damages[first.damage].state !== undefined) return stop(nodes, observer, faults);
  if (first.damage === "cut") return cut(nodes, observer, faults);
  if (first.damage === "jump-clock") return jumpClock(nodes, first);
  await nodes.control.make(faults);
  if (first.damage === "copy") return { visible: [{ fault: first, track: observer.of(first.node).answers }] };
  return first.damage === "delay" ? effectOfDelays(nodes, faults) : {};
}

async function stop(nodes: Nodes, observer: NodeObserver, faults: readonly NodeFault[]): Promise<Effect> {
  const visible = faults.map((fault) => ({ fault, track: observer.of(fault.node).answers }));
  const beganMs = performance.now();
  // A login can keep a small machine busy, so only a refusal counts while the commands run.
  const hasRefused = ({ outages }: Track): boolean =>
    outages.some(({ misses }) => misses.some(({ isRefusal, atMs }) => isRefusal && atMs >= beganMs));
  try {
    for (const { track } of visible) observer.hurried.add(track);
    await nodes.control.make(faults);
    if (faults.some(({ damage }) => damage === "reboot")) await pause(rebootsAfterMs);
    const proof = { outageMs: answerWithinMs, withinMs: effectWithinMs, isProven: hasRefused };
    const unseen = await firstUnseen(observer, visible, proof);
    return { ...lackOf(nodes, unseen, "still answers"), visible };
  } finally {
    observer.hurried.clear();
  }
}

/** A node without a majority must not answer a linearizable read. Other cuts count only if a client notices them. */
async function cut(nodes: Nodes, observer: NodeObserver, faults: readonly NodeFault[]): Promise<Effect> {
  const { file, control, service } = nodes;
  await control.make(faults);
  const cuts = control.due.filter(({ damage }) => damage === "cut");
  const newFirst = [...cuts.filter((fault) => faults.includes(fault)), ...cuts];
  const cutOff = (service.readsNeedMajority ? cutOffNodes(file.nodes, cuts) : [])
    .flatMap((node) => newFirst.find((fault) => fault.node === node) ?? [])
    .map((fault) => ({ fault, track: observer.of(fault.node).serves }));
  // A slow cluster can miss one read without any cut.
  const outageMs = answerWithinMs + Math.max(answerWithinMs, file.electionTimeoutMs);
  const withinMs = effectWithinMs + 2 * file.electionTimeoutMs;
  return {
    ...lackOf(nodes, await firstUnseen(observer, cutOff, { outageMs, withinMs }), "still reaches a majority"),
    isUnproven: cutOff.length === 0,
    visible: cutOff.filter(({ fault }) => faults.includes(fault)),
  };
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
  const ofPreset = peer ? "address and peer-ports" : `ssh and ${presetOf(file, node)?.runtime.keys}`;
  const keys = damage in node.commands ? `the command ${damage}` : ofPreset;
  const remedy = `${damage === "jump-clock" ? "stop its time service, or " : ""}correct ${keys} in ${file.path}`;
  return { lack: `${node.name} (${node.endpoint}) ${sign} after ${faultCommandOf(file, fault).text}; ${remedy}` };
}

interface Proof {
  /** An outage of this length after the commands shows the effect. */
  readonly outageMs: number;
  /** An answer after this time shows its lack. */
  readonly withinMs: number;
  /** Another sign of it. */
  readonly isProven?: (track: Track) => boolean;
}

/** Waits until each track shows an effect. Returns a fault whose node has kept answering. */
async function firstUnseen(observer: NodeObserver, visible: readonly VisibleFault[], proof: Proof) {
  const { outageMs, withinMs, isProven } = proof;
  const beganMs = performance.now();
  const isSeen = (track: Track): boolean => {
    const misses = track.missesSince(beganMs);
    return (misses.length > 1 && lengthMsOf(misses) >= outageMs) || isProven?.(track) === true;
  };
  let unseen = visible;
  await observer.until(() => {
    unseen = unseen.filter(({ track }) => !isSeen(track));
    return unseen.every(({ track }) => track.hasAnsweredSince(beganMs + withinMs));
  });
  return unseen[0]?.fault;
}
