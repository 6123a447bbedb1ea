/*
 * Fits a plan to a store: its members to the store's nodes, its faults to those that need nothing of the server, its
 * load to the store's calls, and its checks to the store's promises. Fitting a fitted plan changes nothing, so a shrunk
 * plan stays as it is.
 */

import type { Random } from "../../../core/index.ts";
import { isRole } from "../../plan/faults/fault-fields.ts";
import { type Fault, isMessageFault, isRepair } from "../../plan/faults/faults.ts";
import { withoutPowerLoss } from "../../plan/faults/interrupt-faults.ts";
import { anyClient } from "../../plan/faults/messages.ts";
import type { CriticalMoment } from "../../plan/faults/moments.ts";
import { coreTarget, type Plan } from "../../plan/plan.ts";
import { type Pace, profiles } from "../../plan/profile.ts";
import { hasRoles, resolveGroups } from "../../run/faults/partition-groups.ts";
import { fileSteps } from "../../search/generate/fault-classes.ts";
import { memberNames } from "../../search/generate/generate-plan.ts";
import { asksForSilence, exceptsKind, survives } from "./contract.ts";
import type { StoreFacts } from "./facts.ts";
import { loadOnStore } from "./fit-load.ts";
import { progressMsOf } from "./limits.ts";
import { backoffMsOf } from "./search/long-outages.ts";
import { isPromised } from "./search/repertoire.ts";
import { storeFaults } from "./search/store-scenario.ts";

/** The other moments need etcd's log or files. */
const moments: readonly CriticalMoment[] = [
  ...fileSteps,
  "syncStarted",
  "snapshotWriteStarted",
  "snapshotSyncStarted",
  "snapshotChanged",
  "leaderElected",
  "newLineLogged",
  "hostCalled",
  "goroutineStalled",
];

/** The same seed gives the same stream. */
export type RandomOf = (seed: string) => Random;

/**
 * @param pace limits a load that replaces the plan's own
 */
export function planOnStore(
  plan: Plan,
  store: StoreFacts,
  randomOf: RandomOf,
  pace: Pace = profiles.real.pace,
): Plan | { readonly problem: string } {
  const names = memberNames(store.nodes);
  const faults = plan.faults.flatMap((it) => faultOn(it.fault, store, plan).map((fault) => ({ ...it, fault })));
  const [before, after] = [plan.faults, faults].map((all) => all.some(({ fault }) => !isRepair(fault)));
  // A search may generate only faults that the file excludes one by one. Its other runs stand in for such a run.
  if (before && !after && plan.scenario !== storeFaults.name) {
    const isUnasked = !asksForSilence(store) && plan.faults.some(({ fault }) => fault.fault === "silenceConnections");
    const remedy = isUnasked ? "; for silenceConnections, add limits.silenceMs" : "";
    return {
      problem: `each fault of scenario ${plan.scenario} needs etcd or several nodes, or the store file excludes it${remedy}`,
    };
  }
  const load = loadOnStore(plan, store, randomOf, pace);
  if ("problem" in load) return load;
  const { format, version, scenario, seed, link, syncMs, phases, features, target, schedule } = plan;
  const { safetyMs, awaitsRestarts, faultsMs } = phases;
  const { checks } = load;
  const { fileSystem = store.fileSystem } = plan;
  return {
    ...{ format, version, scenario, seed, syncMs, faults, watches: [] },
    // Each message that a core misses belongs to a fault, which its file can exclude, and which a report shows.
    link: store.isCore ? { ...link, lossPpm: 0, duplicatePpm: 0, reorderPpm: 0 } : link,
    ...(features && { features }),
    ...(plan.isWritten && { isWritten: true }),
    ...(plan.settings && { settings: plan.settings }),
    ...(plan.audits && { audits: plan.audits }),
    ...(plan.hazards && { hazards: plan.hazards }),
    ...(plan.asksSeldom && { asksSeldom: true }),
    ...(fileSystem && { fileSystem }),
    ...(schedule !== undefined && { schedule }),
    target: target.kind === "store" ? target : coreTarget,
    members: names.map((name) => ({ name, config: {}, clockOffsetMs: 0, clockDriftPpm: 0 })),
    clients: load.clients.map((it) => ({ ...it, timeoutMs: Math.max(it.timeoutMs, store.limits?.callMs ?? 0) })),
    phases: {
      safetyMs,
      progressBoundMs: progressMsOf(store) + backoffMsOf(plan),
      settleMs: 100,
      ...(awaitsRestarts && { awaitsRestarts }),
      ...(faultsMs !== undefined && { faultsMs }),
    },
    checks,
    requires: checks,
  };
}

/** Returns the fault, a kill for a power loss that the file excludes, or undefined if the store cannot have it. */
export function allowedFaultOf(fault: Fault, store: StoreFacts): Fault | undefined {
  if (!isPromised(fault, store) || (fault.fault === "interrupt" && !moments.includes(fault.after))) return undefined;
  return survives(store, "powerLoss") ? fault : withoutPowerLoss(fault);
}

function faultOn(planned: Fault, store: StoreFacts, plan: Pick<Plan, "scenario" | "seed">): Fault[] {
  const fault = allowedFaultOf(planned, store);
  if (fault === undefined) return [];
  const names = memberNames(store.nodes);
  const knowsRoles = store.nodes > 1 && store.has.includes("isLeader");
  const nodeOf = (target: string): string => {
    const role = ["leader", "follower"].indexOf(target);
    if (target === "all" || target === "self" || (role >= 0 && knowsRoles)) return target;
    return names[(role >= 0 ? plan.seed + role : Number(target.slice(1)) - 1) % names.length] ?? target;
  };
  if (fault.fault === "linkLaw" && store.isCore) {
    const lossPpm = exceptsKind(store, "lostMessage") ? 0 : fault.law.lossPpm;
    const duplicatePpm = exceptsKind(store, "repeatedMessage") ? 0 : fault.law.duplicatePpm;
    return [{ ...fault, law: { ...fault.law, lossPpm, duplicatePpm } }];
  }
  if (isMessageFault(fault) || fault.fault === "breakConnection") {
    const endOf = (end: string): string => (end === anyClient ? end : nodeOf(end));
    return [{ ...fault, from: endOf(fault.from), to: endOf(fault.to) }];
  }
  if ("from" in fault) return [{ ...fault, from: nodeOf(fault.from), to: nodeOf(fault.to) }];
  if (fault.fault === "partition") {
    const groups = fault.groups
      .map((group) => group.filter((name) => isRole(name) || names.includes(name)))
      .filter(({ length }) => length > 0);
    if (!hasRoles(groups)) return [{ ...fault, groups }];
    if (knowsRoles) return groups.flat().length <= names.length ? [{ ...fault, groups }] : [];
    // As for other faults, the seed gives the roles to neighbouring nodes.
    const first = plan.seed % names.length;
    const inTurn = [...names.slice(first), ...names.slice(0, first)];
    const found = resolveGroups(groups, {
      names: inTurn,
      leader: () => inTurn[0],
      isRunning: () => true,
      choose: () => 0,
    });
    return "sides" in found ? [{ ...fault, groups: found.sides }] : [];
  }
  // Many servers report their closed listener as an error, so only a file with `stopMs` promises an orderly end.
  if (fault.fault === "shutDown" && store.limits?.stopMs === undefined)
    return faultOn({ fault: "terminate", target: fault.target }, store, plan);
  const changes = {
    ...("target" in fault && { target: nodeOf(fault.target) }),
    ...(fault.fault === "shutDown" && { withinMs: Math.max(fault.withinMs, store.limits?.stopMs ?? 0) }),
    // Any other scenario means the files of etcd.
    ...("file" in fault &&
      (fault.file !== "snapshot" || plan.scenario !== storeFaults.name) && { file: "any" as const }),
  };
  return [{ ...fault, ...changes }];
}
