/*
 * Connects a world to its budgets, and tells a process that has met a limit of the simulation from one that has crashed.
 */

import type { Violation } from "../../scenarios/check/verdict.ts";
import { isRepair } from "../../scenarios/plan/faults/faults.ts";
import { type Plan, storeIn } from "../../scenarios/plan/plan.ts";
import type { Budgets } from "../../scenarios/run/budget/budgets.ts";
import { excessOf } from "../../scenarios/run/budget/excess.ts";
import { bytesPerMb } from "../../scenarios/run/budget/meter.ts";
import { crashReasonIn } from "../../scenarios/run/logs/crash-log.ts";
import { heapBytesMax, mappingBytes } from "../go/wasm/instance.ts";
import type { GuestServer } from "./server.ts";
import type { Stage } from "./stage.ts";

const stackLinesMax = 40;
const outOfMemory = /^fatal error: (?:runtime: )?out of memory/;

/** Such a run shows what the target needs, so all its budgets are large. */
export const isFaultless = ({ faults, target }: Plan): boolean =>
  faults.every(({ fault }) => isRepair(fault)) &&
  (target.kind !== "folder" || (target.commands.pointFaults.length === 0 && !target.commands.destruction));

/** Each message that no node has sent is load. So is that of a command, but only for the services. */
export function connectBudgets(budgets: Budgets, { nodes, budgetTerms }: GuestServer, { plan, timeline }: Stage): void {
  const meters = new Map(nodes.map(({ machine }) => [machine.ip, machine.meter]));
  budgets.terms = budgetTerms;
  const learned = plan.target.kind === "folder" ? plan.target.commands : storeIn(plan)?.baseline;
  if (!isFaultless(plan)) budgets.enlarged = learned?.largeBudgets ?? [];
  timeline.onMessage = ({ from }, sizeBytes) => {
    const sender = meters.get(from);
    if (sender === undefined || sender.node === budgetTerms.tester) budgets.noteLoad(sizeBytes);
    sender?.noteMessage();
  };
}

/** The heap of a WebAssembly guest has a fixed size, which is its budget of memory. */
export function heapExcessOf(node: string, lines: readonly string[]): Violation | undefined {
  if (!outOfMemory.test(crashReasonIn(lines) ?? "")) return undefined;
  const culprit = { text: "its heap is full, and its log has the stack of the last allocation", identity: "heap" };
  return {
    ...excessOf(node, "residentMb", Math.floor(heapBytesMax / bytesPerMb), culprit),
    remedy: "if it needs that much, give --guest native, and raise limits.residentMb",
  };
}

/** The limit of the simulation that has ended the process, if there is one. */
export function limitOf(node: string, lines: readonly string[]): string | undefined {
  const text = crashReasonIn(lines) ?? "";
  if (outOfMemory.test(text)) {
    const stack = lines.slice(lines.indexOf(text)).slice(1, stackLinesMax).join("\n");
    return `${node} needs more than ${heapBytesMax >> 20} MiB of memory, or more than this machine has:${stack}`;
  }
  // Only a mapped file gets EFBIG from the host.
  return /file too large/i.test(text)
    ? `the database of ${node} needs more than ${mappingBytes >> 20} MiB: ${text}`
    : undefined;
}
