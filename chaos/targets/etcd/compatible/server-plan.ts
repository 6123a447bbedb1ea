/*
 * Fits a plan to a server: its calls, watches and checks to the features of the server, and its members and faults to a
 * single process if the server forms no cluster.
 */

import { rareCommits } from "../../../../scenarios/catalog/topics/search-scenario.ts";
import { isKv } from "../../../../scenarios/history/history.ts";
import { abilitiesOf, type Fault, isRepair } from "../../../../scenarios/plan/faults/faults.ts";
import type { Plan, PlannedKvOperation, PlannedOperation, PlannedWatch } from "../../../../scenarios/plan/plan.ts";
import { impossibleChecks } from "../../nodes/file/node-plan.ts";
import { guardedWrite, has, needsOf, needsOfCheck, type ServerApi } from "./features.ts";
import { formsCluster } from "./template.ts";

/** The drill cannot pass settings to the server, so the checks assume etcd's timing. */
const config = { tickMs: 100, electionTicks: 10 };

const memberFaults = /^(?:\w+Members?|transferLeader|defragment|disarmAlarms)$/;
const linkAbilities = ["cut", "loss", "delay", "clog", "slowLinks"];

export const canCheck = (api: ServerApi, check: string): boolean =>
  !impossibleChecks.includes(check) && has(api, ...(needsOfCheck[check] ?? []));

/** @returns `problem` if nothing is left of what the scenario is about */
export function planOnServer(plan: Plan, template: string, api: ServerApi): Plan | { readonly problem: string } {
  const operations = plan.clients.flatMap(({ calls }) => calls.map(({ operation }) => operation.op));
  if (plan.meant !== undefined || operations.includes("auth") || plan.clients.some(({ user }) => user !== undefined)) {
    return { problem: `scenario ${plan.scenario} needs users or settings, which a drill cannot give this server` };
  }
  const members = formsCluster(template) ? plan.members : plan.members.slice(0, 1);
  const sole = formsCluster(template) ? undefined : members[0]?.name;
  const faults = plan.faults.flatMap((it) => faultOn(it.fault, api, sole).map((fault) => ({ ...it, fault })));
  const [before, after] = [plan.faults, faults].map((all) => all.some(({ fault }) => !isRepair(fault)));
  if (before && !after)
    return { problem: `all faults of scenario ${plan.scenario} need members that this server lacks` };
  const { meets: _situations, ...rest } = plan;
  const { core, ...phases } = plan.phases;
  return {
    ...rest,
    members: members.map(({ flags = [], ...member }) => {
      // The user's flags stay in the plan, so that the run names them as dropped.
      const usersFlags = flags.filter((flag) => !rareCommits.includes(flag));
      return { ...member, config, ...(usersFlags.length === 0 ? {} : { flags: usersFlags }) };
    }),
    faults,
    clients: plan.clients.map((client) => ({
      ...client,
      home: client.home % members.length,
      calls: client.calls.flatMap((call) => operationOn(call.operation, api).map((it) => ({ ...call, operation: it }))),
    })),
    watches: has(api, "watch") ? plan.watches.map((watch) => watchOn(watch, api, members.length)) : [],
    phases: sole === undefined && core !== undefined ? plan.phases : phases,
    checks: plan.checks.filter((check) => canCheck(api, check)),
  };
}

/** @param sole the only process, which gets the faults of all members */
function faultOn(fault: Fault, api: ServerApi, sole: string | undefined): Fault[] {
  if (memberFaults.test(fault.fault) && (sole !== undefined || !has(api, "membership"))) return [];
  if (sole === undefined) return [fault];
  // A single process cannot get back what its disk has lost.
  const needsPeers = (ability: string) => linkAbilities.includes(ability) || ability === "oldDisk";
  if (fault.fault === "healNetwork" || fault.fault === "linkLaw" || abilitiesOf(fault).some(needsPeers)) return [];
  return ["target" in fault && fault.target !== "all" ? { ...fault, target: sole } : fault];
}

/** A write that the server lacks becomes one that it has, so that the load still changes the same keys. */
function operationOn(operation: PlannedOperation, api: ServerApi): PlannedOperation[] {
  const candidates = [operation, ...(isKv(operation) ? simplerThan(operation) : [])];
  return candidates.filter((candidate) => has(api, ...needsOf(candidate))).slice(0, 1);
}

function simplerThan(operation: PlannedKvOperation): PlannedKvOperation[] {
  if (operation.op === "txn") return [...operation.success, ...operation.failure].slice(0, 1).flatMap(simplerThan);
  const { op, key } = operation;
  if (op === "range")
    return [operation.rangeEnd === undefined ? { op, key } : { op, key, rangeEnd: operation.rangeEnd }];
  if (op === "put" && operation.ignoreValue === true) return [];
  const change = op === "put" ? { op, key, value: operation.value } : { op, key };
  return [guardedWrite(change, { lastSeen: "mod" } as const), change];
}

const watchOn = (watch: PlannedWatch, api: ServerApi, members: number): PlannedWatch => ({
  ...watch,
  home: watch.home % members,
  ...(has(api, "watchFilters") ? {} : { noPut: false, noDelete: false }),
  ...(has(api, "plainEvents") ? {} : { prevKv: true }),
});
