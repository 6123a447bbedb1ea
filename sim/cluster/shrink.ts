/*
 * Makes a failing plan smaller while it keeps failing in the same way. It removes faults, clients, calls, watches and
 * options of members, and shortens the phases. Each part of a plan can be removed without changing the others.
 */

import type { Plan, PlannedOperation } from "../../scenarios/plan/plan.ts";
import { checkPlan } from "../../scenarios/plan/plan-format.ts";
import type { ShrinkOptions } from "../scope.ts";
import { shrinkList } from "../shrink-items.ts";

/** Number of parts that shrinking can remove: faults, watches, clients and calls. */
export const sizeOf = ({ faults, watches, clients }: Plan): number =>
  faults.length + watches.length + clients.reduce((sum, client) => sum + 1 + client.calls.length, 0);

/** Returns the smallest plan found that still fails; the given plan when nothing can be removed. */
export async function shrinkPlan(plan: Plan, options: ShrinkOptions<Plan>): Promise<Plan> {
  let smallest = plan;
  for (let round = 0; round < 10; round++) {
    const before = JSON.stringify(smallest).length;
    for (const pass of passes) smallest = await pass(smallest, options);
    if (!options.mayGoOn() || JSON.stringify(smallest).length === before) break;
  }
  return smallest;
}

type Pass = (plan: Plan, options: ShrinkOptions<Plan>) => Promise<Plan>;

const passes: readonly Pass[] = [
  shortenPhases,
  shrinkFaults,
  (plan, options) => shrinkList(plan, options, plan.clients, (clients) => ({ ...plan, clients })),
  (plan, options) => shrinkList(plan, options, plan.watches, (watches) => ({ ...plan, watches })),
  shrinkCalls,
  simplifyCalls,
  simplifyLinks,
  resetOptions,
];

/** Skips plans that could not be read again, such as one that restores a disk without its copy. */
function shrinkFaults(plan: Plan, options: ShrinkOptions<Plan>): Promise<Plan> {
  const fails = (fewer: Plan) => checkPlan({ ...fewer, clients: [] }).ok && options.fails(fewer);
  return shrinkList(plan, { ...options, fails }, plan.faults, (faults) => ({ ...plan, faults }));
}

/** Treats the calls of all clients as one list in the order of time, so that whole periods can be removed at once. */
async function shrinkCalls(plan: Plan, options: ShrinkOptions<Plan>): Promise<Plan> {
  const calls = plan.clients.flatMap((client) => client.calls.map((call) => ({ client: client.client, call })));
  calls.sort((a, b) => a.call.atMs - b.call.atMs || a.call.id - b.call.id);
  return shrinkList(plan, options, calls, (kept) => {
    const ids = new Set(kept.map(({ call }) => call.id));
    const clients = plan.clients.map((client) => ({ ...client, calls: client.calls.filter(({ id }) => ids.has(id)) }));
    return { ...plan, clients };
  });
}

/** Replaces each transaction by one of its operations, and each read by a plain read of its first key. */
async function simplifyCalls(plan: Plan, options: ShrinkOptions<Plan>): Promise<Plan> {
  let smallest = plan;
  for (const { id, operation } of plan.clients.flatMap(({ calls }) => calls)) {
    for (const simpler of simplerOperations(operation)) {
      if (!options.mayGoOn()) return smallest;
      const clients = smallest.clients.map((client) => ({
        ...client,
        calls: client.calls.map((call) => (call.id === id ? { ...call, operation: simpler } : call)),
      }));
      if (!(await options.fails({ ...smallest, clients }))) continue;
      smallest = { ...smallest, clients };
      break;
    }
  }
  return smallest;
}

function simplerOperations(operation: PlannedOperation): readonly PlannedOperation[] {
  if (operation.op === "txn") return [...operation.success, ...operation.failure];
  if (operation.op !== "range") return [];
  const plain = { op: "range", key: operation.key } as const;
  return Object.keys(operation).length > Object.keys(plain).length ? [plain] : [];
}

/** Halves the fault phase repeatedly, and removes the faults after its end. */
async function shortenPhases(plan: Plan, options: ShrinkOptions<Plan>): Promise<Plan> {
  let smallest = plan;
  for (;;) {
    const { safetyMs } = smallest.phases;
    const shorter = Math.floor(safetyMs / 2);
    if (shorter < 100 || !options.mayGoOn()) break;
    const faults = smallest.faults.filter((fault) => fault.atMs < shorter);
    const candidate = { ...smallest, faults, phases: { ...smallest.phases, safetyMs: shorter } };
    if (!(await options.fails(candidate))) break;
    smallest = candidate;
    options.onSmaller?.(smallest);
  }
  return smallest;
}

/** Tries a network without loss, copies and reordering and with a constant delay, then each of these alone. */
async function simplifyLinks(plan: Plan, options: ShrinkOptions<Plan>): Promise<Plan> {
  const { link } = plan;
  const simpler = [
    { ...link, lossPpm: 0, duplicatePpm: 0, reorderPpm: 0, maxDelayMs: link.minDelayMs },
    { ...link, lossPpm: 0 },
    { ...link, duplicatePpm: 0 },
    { ...link, reorderPpm: 0 },
    { ...link, maxDelayMs: link.minDelayMs },
  ];
  let smallest = plan;
  for (const law of simpler) {
    const candidate = { ...smallest, link: law };
    if (JSON.stringify(law) === JSON.stringify(smallest.link) || !options.mayGoOn()) continue;
    if (!(await options.fails(candidate))) continue;
    smallest = candidate;
    options.onSmaller?.(smallest);
    if (law === simpler[0]) break;
  }
  return smallest;
}

/** Resets configuration fields to their defaults, one by one, on all members together. */
async function resetOptions(plan: Plan, options: ShrinkOptions<Plan>): Promise<Plan> {
  const fields = [...new Set(plan.members.flatMap((member) => Object.keys(member.config)))].sort((a, b) =>
    a < b ? -1 : 1,
  );
  let smallest = plan;
  for (const field of fields) {
    if (!options.mayGoOn()) break;
    const members = smallest.members.map((member) => ({
      ...member,
      config: Object.fromEntries(Object.entries(member.config).filter(([name]) => name !== field)),
    }));
    const candidate = { ...smallest, members };
    if (!(await options.fails(candidate))) continue;
    smallest = candidate;
    options.onSmaller?.(smallest);
  }
  return smallest;
}
