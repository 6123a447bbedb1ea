/*
 * Makes a failing plan smaller while it keeps failing in the same way. It removes faults, clients, calls, watches and
 * options of members, and shortens the fault phase. It also lowers the thresholds that make a failure need many calls.
 */

import { memberConfigFields } from "../../../core/index.ts";
import { compareText } from "../../history/operations.ts";
import { isRepair } from "../../plan/faults/faults.ts";
import {
  type Plan,
  type PlannedCall,
  type PlannedMember,
  type PlannedOperation,
  traitsOfTarget,
} from "../../plan/plan.ts";
import { checkPlan } from "../../plan/plan-format.ts";
import { isOfStore, storeWorkloadOf } from "../../workloads/index.ts";
import { shortenedValue } from "../../workloads/large-values.ts";
import type { Attempts, PlanList, SmallestPlan } from "./smallest-plan.ts";

/** Number of parts that shrinking can remove: faults, watches, clients and calls. */
export const sizeOf = ({ faults, watches, clients }: Plan): number =>
  faults.length + watches.length + clients.reduce((sum, client) => sum + 1 + client.calls.length, 0);

/** For a world that repeats its runs exactly. */
export const shrinkPlan = (smallest: SmallestPlan<Plan>): Attempts<Plan> =>
  smallest.repeat(
    shortenFaultPhase,
    // A run with constant delays changes less when a call is removed, so the links come before the lists.
    simplifyLinks,
    () => smallest.removeItems([listIn("watches"), listIn("clients"), faultList, callList]),
    mergeClients,
    lowerThresholds,
    simplifyCalls,
    resetOptions,
  );

/**
 * For real processes, where an attempt takes seconds and can miss the bug by chance. The largest cuts come first. The
 * settings stay, and so do the calls after the fault phase, which prove progress.
 *
 * @param likely smaller plans to try first
 */
export function* shrinkSlowPlan(smallest: SmallestPlan<Plan>, likely: readonly Plan[]): Attempts<Plan> {
  yield* smallest.offer(...likely);
  if (smallest.plan.faults.length > 0) yield* smallest.offer({ ...smallest.plan, faults: [] });
  while (yield* smallest.offer(firstHalf(smallest.plan)));
  yield* smallest.removeKinds(
    ({ faults }) => faults.flatMap(({ fault }) => (isRepair(fault) ? [] : fault.fault)),
    (plan, kind) => readable({ ...plan, faults: plan.faults.filter(({ fault }) => fault.fault !== kind) }),
  );
  yield* smallest.removeItems([listIn("watches")]);
  yield* smallest.removeKinds(
    (plan) => loadOf(plan).map(({ operation }) => operation.op),
    (plan, kind) => withoutLoad(plan, ({ operation }) => operation.op === kind),
  );
  const thinned = (plan: Plan) => withoutLoad(plan, (_, position) => position % 2 === 1);
  while (loadOf(smallest.plan).length > 1 && (yield* smallest.offer(thinned(smallest.plan))));
  yield* smallest.removeItems([faultList]);
  yield* shortenValues(smallest);
}

/** The fault of a program, or of a plan. */
type TimedFault = { readonly fault: { readonly fault: string } };

/** For a program, whose calls are not part of its plan. */
export function shrinkFaults<Item extends TimedFault>(
  smallest: SmallestPlan<readonly Item[]>,
): Attempts<readonly Item[]> {
  const list: PlanList<readonly Item[]> = {
    length: ({ length }) => length,
    without: (faults, from, count) => faults.toSpliced(from, count),
  };
  return smallest.repeat(function* () {
    if (smallest.plan.length > 0) yield* smallest.offer([]);
    yield* smallest.removeKinds(
      (faults) => faults.map(({ fault }) => fault.fault),
      (faults, kind) => faults.filter(({ fault }) => fault.fault !== kind),
    );
    yield* smallest.removeItems([list]);
  });
}

const listIn = (field: "watches" | "clients"): PlanList<Plan> => ({
  length: (plan) => plan[field].length,
  without: (plan, from, count) => ({ ...plan, [field]: plan[field].toSpliced(from, count) }),
});

const faultList: PlanList<Plan> = {
  length: ({ faults }) => faults.length,
  without: (plan, from, count) => readable({ ...plan, faults: plan.faults.toSpliced(from, count) }),
};

/** The calls of all clients in the order of time, so that whole periods can be removed at once. */
const callList: PlanList<Plan> = {
  length: ({ clients }) => clients.reduce((sum, { calls }) => sum + calls.length, 0),
  without: (plan, from, count) => withoutCalls(plan, callsOf(plan.clients).slice(from, from + count)),
};

const withoutLoad = (plan: Plan, isRemoved: (call: PlannedCall, position: number) => boolean): Plan =>
  withoutCalls(plan, loadOf(plan).filter(isRemoved));

function withoutCalls(plan: Plan, calls: ReturnType<typeof callsOf>): Plan {
  const removed = new Set(calls);
  const clients = plan.clients.map((one) => ({ ...one, calls: one.calls.filter((call) => !removed.has(call)) }));
  return { ...plan, clients };
}

/** The calls of the fault phase. */
const loadOf = ({ clients, phases }: Plan) => callsOf(clients).filter(({ atMs }) => atMs < phases.safetyMs);

export const callsOf = (clients: Plan["clients"]) =>
  clients.flatMap(({ calls }) => calls).sort((a, b) => a.atMs - b.atMs || a.id - b.id);

/** Undefined for a plan that could not be read again, such as one that restores a disk without its copy. */
export const readable = (plan: Plan): Plan | undefined => (checkPlan({ ...plan, clients: [] }).ok ? plan : undefined);

/** Halves the fault phase repeatedly, and removes the faults after its end. */
function* shortenFaultPhase(smallest: SmallestPlan<Plan>): Attempts<Plan> {
  for (let safetyMs = smallest.plan.phases.safetyMs >> 1; safetyMs >= 100; safetyMs >>= 1) {
    const { plan } = smallest;
    const faults = plan.faults.filter(({ atMs }) => atMs < safetyMs);
    if (!(yield* smallest.offer({ ...plan, faults, phases: { ...plan.phases, safetyMs } }))) return;
  }
}

/** Keeps the first half of the fault phase with its calls, unless less than a second would remain. */
function firstHalf(plan: Plan): Plan | undefined {
  const { safetyMs } = plan.phases;
  return safetyMs < 2_000 ? undefined : withoutSpan(plan, { fromMs: safetyMs >> 1, toMs: safetyMs });
}

/** Removes a span of the fault phase with its faults and calls. All that follows happens so much earlier. */
export function withoutSpan(plan: Plan, { fromMs, toMs }: { readonly fromMs: number; readonly toMs: number }) {
  const earlierMs = (atMs: number): number => (atMs < fromMs ? atMs : Math.max(fromMs, atMs - (toMs - fromMs)));
  const moved = <Timed extends { readonly atMs: number }>(it: Timed): Timed => ({ ...it, atMs: earlierMs(it.atMs) });
  const isKept = ({ atMs }: { readonly atMs: number }): boolean => atMs < fromMs || atMs >= toMs;
  const safetyMs = earlierMs(plan.phases.safetyMs);
  return readable({
    ...plan,
    faults: plan.faults.filter((it) => isKept(it) && it.atMs < plan.phases.safetyMs).map(moved),
    watches: plan.watches.map(moved),
    clients: plan.clients
      .map((client) => ({ ...client, calls: client.calls.filter(isKept).map(moved) }))
      .filter(({ calls }) => calls.length > 0),
    phases: { ...plan.phases, safetyMs },
  });
}

/** Tries a network without loss, copies and reordering and with a constant delay, then each of these alone. */
export function* simplifyLinks(smallest: SmallestPlan<Plan>): Attempts<Plan> {
  const calm = { lossPpm: 0, duplicatePpm: 0, reorderPpm: 0, maxDelayMs: smallest.plan.link.minDelayMs };
  for (const fields of [calm, ...Object.entries(calm).map(([name, value]) => ({ [name]: value }))]) {
    const { plan } = smallest;
    const link = { ...plan.link, ...fields };
    if (JSON.stringify(link) !== JSON.stringify(plan.link)) yield* smallest.offer({ ...plan, link });
  }
}

/** Gives the calls of a client to another client of the same user. */
function* mergeClients(smallest: SmallestPlan<Plan>): Attempts<Plan> {
  for (let position = smallest.plan.clients.length - 1; position >= 0; position--) {
    const { plan } = smallest;
    const [giver, others] = [plan.clients.slice(position, position + 1), plan.clients.toSpliced(position, 1)];
    const merged = others.flatMap((taker, at) =>
      taker.user === giver[0]?.user
        ? { ...plan, clients: others.with(at, { ...taker, calls: callsOf([taker, ...giver]) }) }
        : [],
    );
    yield* smallest.offer(...merged);
  }
}

/** The settings that count log entries. A failure that needs a snapshot needs so many calls first. */
const thresholds = ["snapshotCatchUpEntries", "snapshotEntries"] as const;

/** Lowers both settings at once, so that so many entries cause a snapshot. Undefined if they are that low already. */
export function withSnapshotsAfter(plan: Plan, entries: number): Plan | undefined {
  const limits = { snapshotEntries: entries, snapshotCatchUpEntries: entries >> 1 };
  const higher = thresholds.filter((field) => Number(plan.members[0]?.config[field]) > limits[field]);
  const lowered = Object.fromEntries(higher.map((field) => [field, limits[field]]));
  return higher.length === 0 ? undefined : withConfig(plan, (config) => ({ ...config, ...lowered }));
}

/** Halves these settings and the start revisions of watches, so that the next round can remove calls. */
export function* lowerThresholds(smallest: SmallestPlan<Plan>): Attempts<Plan> {
  for (const field of thresholds) {
    const { min } = memberConfigFields[field];
    for (let value = Number(smallest.plan.members[0]?.config[field]) >> 1; value >= Math.max(1, min); value >>= 1) {
      if (!(yield* smallest.offer(withConfig(smallest.plan, (config) => ({ ...config, [field]: value }))))) break;
    }
  }
  for (const [position, watch] of smallest.plan.watches.entries()) {
    for (let startRevision = (watch.startRevision ?? 0) >> 1; startRevision >= 1; startRevision >>= 1) {
      const watches = smallest.plan.watches.with(position, { ...watch, startRevision });
      if (!(yield* smallest.offer({ ...smallest.plan, watches }))) break;
    }
  }
}

/** Gives all values the lowest of a few limits with which the plan still fails. */
export function* shortenValues(smallest: SmallestPlan<Plan>): Attempts<Plan> {
  const { plan } = smallest;
  const text = JSON.stringify(plan.clients);
  for (const bytesMax of [0, 2 ** 9, 2 ** 13, 2 ** 17]) {
    // Each workload has its values in other fields.
    const clients: Plan["clients"] = JSON.parse(text, (field, value: unknown) =>
      typeof value === "string" && field !== "key" ? shortenedValue(value, bytesMax) : value,
    );
    if (JSON.stringify(clients) === text || (yield* smallest.offer({ ...plan, clients }))) return;
  }
}

/** Replaces each transaction by a part of it, and each read by a plain read of its first key. */
export function* simplifyCalls(smallest: SmallestPlan<Plan>): Attempts<Plan> {
  for (const call of callsOf(smallest.plan.clients)) {
    const { plan } = smallest;
    const withOperation = (operation: PlannedOperation): Plan => ({
      ...plan,
      clients: plan.clients.map((client) => ({
        ...client,
        calls: client.calls.map((other) => (other === call ? { ...call, operation } : other)),
      })),
    });
    yield* smallest.offer(...simplerOperations(call.operation, plan).map(withOperation));
  }
}

function simplerOperations(operation: PlannedOperation, { target }: Plan): readonly PlannedOperation[] {
  if (isOfStore(operation)) return storeWorkloadOf(operation).simplerOf?.(operation) ?? [];
  // A store may lack the calls into which those of etcd would be simplified.
  if (!traitsOfTarget(target).hasEtcdApi) return [];
  if (operation.op === "txn") return [...operation.success, ...operation.failure];
  if (operation.op !== "range") return [];
  const plain = { op: "range", key: operation.key } as const;
  return Object.keys(operation).length > Object.keys(plain).length ? [plain] : [];
}

/** Resets configuration fields to their defaults: all at once, or else one by one. */
export function* resetOptions(smallest: SmallestPlan<Plan>): Attempts<Plan> {
  const fields = [...new Set(smallest.plan.members.flatMap(({ config }) => Object.keys(config)))].sort(compareText);
  if (fields.length === 0 || (yield* smallest.offer(withConfig(smallest.plan, () => ({}))))) return;
  for (const field of fields) {
    yield* smallest.offer(withConfig(smallest.plan, ({ [field]: _reset, ...config }) => config));
  }
}

/** Changes the configuration of all members. */
const withConfig = (plan: Plan, change: (config: PlannedMember["config"]) => PlannedMember["config"]): Plan => ({
  ...plan,
  members: plan.members.map((member) => ({ ...member, config: change(member.config) })),
});
