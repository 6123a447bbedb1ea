/*
 * Makes a failing plan smaller while it keeps failing in the same way. It removes faults, clients, calls, watches and
 * options of members, and shortens the fault phase. It also lowers the thresholds that make a failure need many calls.
 */

import { memberConfigFields } from "../../core/index.ts";
import type { Plan, PlannedMember, PlannedOperation } from "../../scenarios/plan/plan.ts";
import { checkPlan } from "../../scenarios/plan/plan-format.ts";
import type { ShrinkOptions } from "../scope.ts";
import { type PlanList, SmallestPlan } from "../smallest-plan.ts";

/** Number of parts that shrinking can remove: faults, watches, clients and calls. */
export const sizeOf = ({ faults, watches, clients }: Plan): number =>
  faults.length + watches.length + clients.reduce((sum, client) => sum + 1 + client.calls.length, 0);

/** Returns the smallest plan found that still fails; the given plan when nothing can be removed. */
export async function shrinkPlan(plan: Plan, options: ShrinkOptions<Plan>): Promise<Plan> {
  const smallest = new SmallestPlan(plan, options);
  for (let before: Plan | undefined; smallest.plan !== before; ) {
    before = smallest.plan;
    for (const pass of passes) await pass(smallest);
  }
  return smallest.plan;
}

/** A run with constant delays changes less when a call is removed, so the links come before the lists. */
const passes: readonly ((smallest: SmallestPlan<Plan>) => Promise<void>)[] = [
  shortenFaultPhase,
  simplifyLinks,
  (smallest) => smallest.removeItems([watchList, clientList, faultList, callList]),
  mergeClients,
  lowerThresholds,
  simplifyCalls,
  resetOptions,
];

const watchList: PlanList<Plan> = {
  length: ({ watches }) => watches.length,
  without: (plan, from, count) => ({ ...plan, watches: plan.watches.toSpliced(from, count) }),
};

const clientList: PlanList<Plan> = {
  length: ({ clients }) => clients.length,
  without: (plan, from, count) => ({ ...plan, clients: plan.clients.toSpliced(from, count) }),
};

const faultList: PlanList<Plan> = {
  length: ({ faults }) => faults.length,
  without: (plan, from, count) => readable({ ...plan, faults: plan.faults.toSpliced(from, count) }),
};

/** The calls of all clients in the order of time, so that whole periods can be removed at once. */
const callList: PlanList<Plan> = {
  length: ({ clients }) => clients.reduce((sum, { calls }) => sum + calls.length, 0),
  without: (plan, from, count) => {
    const removed = new Set(callsOf(plan.clients).slice(from, from + count));
    const clients = plan.clients.map((one) => ({ ...one, calls: one.calls.filter((call) => !removed.has(call)) }));
    return { ...plan, clients };
  },
};

const callsOf = (clients: Plan["clients"]) =>
  clients.flatMap(({ calls }) => calls).sort((a, b) => a.atMs - b.atMs || a.id - b.id);

/** Undefined for a plan that could not be read again, such as one that restores a disk without its copy. */
const readable = (plan: Plan): Plan | undefined => (checkPlan({ ...plan, clients: [] }).ok ? plan : undefined);

/** Halves the fault phase repeatedly, and removes the faults after its end. */
async function shortenFaultPhase(smallest: SmallestPlan<Plan>): Promise<void> {
  for (let safetyMs = smallest.plan.phases.safetyMs >> 1; safetyMs >= 100; safetyMs >>= 1) {
    const { plan } = smallest;
    const faults = plan.faults.filter(({ atMs }) => atMs < safetyMs);
    if (!(await smallest.offer({ ...plan, faults, phases: { ...plan.phases, safetyMs } }))) return;
  }
}

/** Tries a network without loss, copies and reordering and with a constant delay, then each of these alone. */
async function simplifyLinks(smallest: SmallestPlan<Plan>): Promise<void> {
  const calm = { lossPpm: 0, duplicatePpm: 0, reorderPpm: 0, maxDelayMs: smallest.plan.link.minDelayMs };
  for (const fields of [calm, ...Object.entries(calm).map(([name, value]) => ({ [name]: value }))]) {
    const { plan } = smallest;
    const link = { ...plan.link, ...fields };
    if (JSON.stringify(link) !== JSON.stringify(plan.link)) await smallest.offer({ ...plan, link });
  }
}

/** Gives the calls of a client to another client of the same user. */
async function mergeClients(smallest: SmallestPlan<Plan>): Promise<void> {
  for (let position = smallest.plan.clients.length - 1; position >= 0; position--) {
    const { plan } = smallest;
    const [giver, others] = [plan.clients.slice(position, position + 1), plan.clients.toSpliced(position, 1)];
    const merged = others.flatMap((taker, at) =>
      taker.user === giver[0]?.user
        ? { ...plan, clients: others.with(at, { ...taker, calls: callsOf([taker, ...giver]) }) }
        : [],
    );
    await smallest.offer(...merged);
  }
}

/** The settings that count log entries. A failure that needs a snapshot needs so many calls first. */
const thresholds = ["snapshotCatchUpEntries", "snapshotEntries"] as const;

/** Halves these settings and the start revisions of watches, so that the next round can remove calls. */
async function lowerThresholds(smallest: SmallestPlan<Plan>): Promise<void> {
  for (const field of thresholds) {
    const { min } = memberConfigFields[field];
    for (let value = Number(smallest.plan.members[0]?.config[field]) >> 1; value >= Math.max(1, min); value >>= 1) {
      if (!(await smallest.offer(withConfig(smallest.plan, (config) => ({ ...config, [field]: value }))))) break;
    }
  }
  for (const [position, watch] of smallest.plan.watches.entries()) {
    for (let startRevision = (watch.startRevision ?? 0) >> 1; startRevision >= 1; startRevision >>= 1) {
      const watches = smallest.plan.watches.with(position, { ...watch, startRevision });
      if (!(await smallest.offer({ ...smallest.plan, watches }))) break;
    }
  }
}

/** Replaces each transaction by one of its operations, and each read by a plain read of its first key. */
async function simplifyCalls(smallest: SmallestPlan<Plan>): Promise<void> {
  for (const call of callsOf(smallest.plan.clients)) {
    const { plan } = smallest;
    const withOperation = (operation: PlannedOperation): Plan => ({
      ...plan,
      clients: plan.clients.map((client) => ({
        ...client,
        calls: client.calls.map((other) => (other === call ? { ...call, operation } : other)),
      })),
    });
    await smallest.offer(...simplerOperations(call.operation).map(withOperation));
  }
}

function simplerOperations(operation: PlannedOperation): readonly PlannedOperation[] {
  if (operation.op === "txn") return [...operation.success, ...operation.failure];
  if (operation.op !== "range") return [];
  const plain = { op: "range", key: operation.key } as const;
  return Object.keys(operation).length > Object.keys(plain).length ? [plain] : [];
}

/** Resets configuration fields to their defaults: all at once, or else one by one. */
async function resetOptions(smallest: SmallestPlan<Plan>): Promise<void> {
  const fields = [...new Set(smallest.plan.members.flatMap(({ config }) => Object.keys(config)))].sort();
  if (fields.length === 0 || (await smallest.offer(withConfig(smallest.plan, () => ({}))))) return;
  for (const field of fields) {
    await smallest.offer(withConfig(smallest.plan, ({ [field]: _reset, ...config }) => config));
  }
}

/** Changes the configuration of all members. */
const withConfig = (plan: Plan, change: (config: PlannedMember["config"]) => PlannedMember["config"]): Plan => ({
  ...plan,
  members: plan.members.map((member) => ({ ...member, config: change(member.config) })),
});
