/*
 * Fits a plan to a server, in every world, and notes in the plan what it has lost. The run lists that as not tested. The
 * losses come from a comparison of both plans, so no server can drop a part in silence. A plan that would lose a fault
 * which its user has named is refused.
 */

import { firstDifference } from "../first-difference.ts";
import { askedChecksOf } from "../plan/checks.ts";
import { type Fault, isRepair, type PlannedFault } from "../plan/faults/faults.ts";
import { withoutPowerLoss } from "../plan/faults/interrupt-faults.ts";
import { type LeftOut, missingWorkloadOf, type Plan } from "../plan/plan.ts";

/** The text names the error and the remedy. */
export interface Problem {
  readonly problem: string;
}

/** What a kind of server can do of a plan. */
export interface Fitting {
  readonly name: string;
  /** The names of the functions of its store file. */
  readonly functions?: readonly string[];
  /** Returns the plan without what the server cannot or must not do. Call `fitPlan` instead. */
  fit(plan: Plan): Plan | Problem;
  /** Returns why its world cannot make the fault, with the remedy. Absent: it can make all that `fit` leaves. */
  whyNot?(fault: Fault): string | undefined;
  /** Returns what would let it have the fault as planned. `made`: the weaker fault that it gets. */
  remedyFor?(fault: Fault, made: Fault | undefined, plan: Plan): string | undefined;
}

/** The faults of a plan that its user has asked for. With "allButPowerLosses", a kill may replace a power loss. */
export type NamedFaults = "all" | "allButPowerLosses" | "none";

export function fitPlan(
  plan: Plan,
  server: Fitting,
  named: NamedFaults = plan.isWritten ? "all" : "none",
): Plan | Problem {
  const problem = missingWorkloadOf(plan, server.functions);
  if (problem !== undefined) return { problem };
  const possible = withPossibleFaults(plan, server);
  const fitted = server.fit(possible);
  if (fitted === plan) return plan;
  // A lost fault can be the reason for the server's problem.
  const losses = lostFaults(plan, "problem" in fitted ? possible : fitted, server);
  const refusal = refusalOf(plan, losses, named);
  if (refusal !== undefined) return { problem: refusal };
  if ("problem" in fitted) return fitted;
  const told = losses.filter(({ changed }) => changed === undefined || !isGenerated(plan));
  const all = [...(plan.leftOut ?? []), ...told.map(({ entry }) => entry), ...lostParts(plan, fitted, server)];
  const leftOut = [...new Map(all.map((it) => [JSON.stringify(it), it])).values()];
  const requires = [...new Set([...(plan.requires ?? []), ...(fitted.requires ?? [])])];
  return { ...fitted, ...(requires.length > 0 && { requires }), ...(leftOut.length > 0 && { leftOut }) };
}

/** For a world that takes a plan as it is, and skips the faults that it lacks. Undefined if the plan can run. */
export function whyRefused(plan: Plan, whyNot: NonNullable<Fitting["whyNot"]>, named: NamedFaults): string | undefined {
  if (named === "none") return undefined;
  const possible = withPossibleFaults(plan, { whyNot });
  return refusalOf(plan, possible === plan ? [] : lostFaults(plan, possible, { name: "the target", whyNot }), named);
}

function withPossibleFaults(plan: Plan, { whyNot }: Pick<Fitting, "whyNot">): Plan {
  const isPossible = (fault: Fault): boolean => whyNot?.(fault) === undefined;
  if (plan.faults.every(({ fault }) => isPossible(fault))) return plan;
  const faults = plan.faults.flatMap((planned) => {
    const fault = [planned.fault, withoutPowerLoss(planned.fault)].find(isPossible);
    return fault === undefined ? [] : { ...planned, fault };
  });
  return { ...plan, faults };
}

/** A fault that the fitted plan lacks, or has in another form. */
interface Loss {
  readonly planned: PlannedFault;
  /** The fields in which it differs. Undefined if it is missing. */
  readonly changed: readonly string[] | undefined;
  readonly entry: LeftOut;
}

/** Other changes leave the fault as it is: they concern its time limit, or widen it to all files. */
function isRefused({ planned, changed }: Loss, { isWritten, meets }: Plan, named: NamedFaults): boolean {
  if (named === "none" || changed === undefined) return named !== "none";
  const ofKind = named === "all" ? ["powerLoss", "by"] : [];
  // A scenario that is about a change of the leader must hit the leader.
  const isAimed = (isWritten && !planned.isRandom) || meets?.includes("leaderChanged");
  const ofNodes = isAimed ? ["target", "from", "to", "groups"] : [];
  return [...ofKind, ...ofNodes].some((field) => changed.includes(field));
}

function refusalOf(plan: Plan, losses: readonly Loss[], named: NamedFaults): string | undefined {
  const lines = losses
    .filter((loss) => isRefused(loss, plan, named))
    .map(({ entry: { name, reason } }) => `scenario ${plan.scenario} cannot have its fault ${name}: ${reason}`);
  return lines.length === 0 ? undefined : [...new Set(lines)].join("\n");
}

/** A search has chosen its parts, so no user misses a detail. */
const isGenerated = ({ features }: Plan): boolean => features !== undefined;

function lostFaults(plan: Plan, fitted: Plan, server: Omit<Fitting, "fit">): Loss[] {
  const left = [...fitted.faults];
  const take = ({ atMs }: PlannedFault, matches: (fault: Fault) => boolean): Fault | undefined => {
    const position = left.findIndex((it) => it.atMs === atMs && matches(it.fault));
    return position < 0 ? undefined : left.splice(position, 1)[0]?.fault;
  };
  const changed = plan.faults.filter((it) => !take(it, (fault) => firstDifference(fault, it.fault) === undefined));
  return changed.flatMap((planned): Loss[] => {
    const { fault } = planned;
    const made = take(
      planned,
      (it) => it.fault === fault.fault || (it.fault === "terminate" && fault.fault === "shutDown"),
    );
    const changes = made && changesOf(fault, made, fitted);
    if (isRepair(fault) || changes?.length === 0) return [];
    const loss = changes
      ? `${server.name} gets it with ${changes.map(({ text }) => text).join(", and ")}`
      : `${server.name} cannot have it, or does not promise to survive it`;
    const remedy = server.remedyFor?.(fault, made, plan);
    const reason = server.whyNot?.(fault) ?? (remedy === undefined ? loss : `${loss}; ${remedy}`);
    const name = "powerLoss" in fault && fault.powerLoss ? "powerLoss" : fault.fault;
    return [{ planned, changed: changes?.map(({ field }) => field), entry: { kind: "fault", name, reason } }];
  });
}

/** A sole node is the leader. */
function changesOf(planned: Fault, made: Fault, { members }: Plan) {
  const before = new Map(Object.entries(planned));
  return Object.entries(made)
    .map(([field, value]) => ({ field, now: JSON.stringify(value), was: JSON.stringify(before.get(field)) }))
    .filter(({ now, was }) => now !== was && !(was === '"leader"' && members.length === 1))
    .map(({ field, now, was }) => ({ field, text: `the ${field} ${now} in place of ${was}` }));
}

/** The kinds of the calls that the fitted plan lacks. */
function lostCallsOf(plan: Plan, fitted: Plan): string[] {
  const callsOf = ({ clients }: Plan) => clients.flatMap(({ calls }) => calls);
  const kept = new Set(callsOf(fitted).map(({ id, atMs }) => `${id} ${atMs}`));
  return [
    ...new Set(callsOf(plan).flatMap(({ id, atMs, operation }) => (kept.has(`${id} ${atMs}`) ? [] : operation.op))),
  ].sort((a, b) => (a < b ? -1 : 1));
}

function lostParts(plan: Plan, fitted: Plan, { name: server, functions }: Fitting): LeftOut[] {
  const lost = (kind: LeftOut["kind"], namesOf: (of: Plan) => readonly string[], reason: string): LeftOut[] => {
    const kept = new Set(namesOf(fitted));
    return namesOf(plan).flatMap((name) => (kept.has(name) ? [] : { kind, name, reason: `${server} ${reason}` }));
  };
  // The default checks of a scenario are about etcd's API, so the user of a store misses none of them.
  const asked = functions === undefined ? plan.checks : askedChecksOf(plan.checks);
  const checks = lost("check", (of) => (of === plan ? asked : of.checks), "lacks its calls, or does not promise it");
  if (isGenerated(plan)) return checks;
  const lostCalls = lostCallsOf(plan, fitted);
  // A store loses other kinds with each seed, and a list has one entry for each text.
  const callsText = functions
    ? "the calls for which it has no function"
    : `calls of these kinds: ${lostCalls.join(", ")}`;
  const hasOwnConfig = fitted.members.some(({ config }, at) => firstDifference(config, plan.members[at]?.config));
  const settings = [
    ...(lostCalls.length > 0 ? [["workload", `gets a load that leaves out or replaces ${callsText}`]] : []),
    ...(hasOwnConfig ? (plan.ownSettings ?? []) : []).map((name) => [name, "takes no settings from a scenario"]),
    // Three is the default of a scenario.
    ...([3, fitted.members.length].includes(plan.members.length)
      ? []
      : [["cluster.voters", "has its own number of nodes"]]),
  ];
  const testsOf = ({ contenders, exercises }: Plan) => [
    ...(contenders ? ["contenders"] : []),
    ...(exercises ? ["exercises"] : []),
  ];
  return [
    ...checks,
    ...settings.map(([name = "", reason]): LeftOut => ({ kind: "setting", name, reason: `${server} ${reason}` })),
    ...lost(
      "check",
      ({ meant }) => (meant ? [meant.violated] : []),
      "need not break it, although the scenario expects that",
    ),
    ...lost("flag", ({ members }) => members.flatMap(({ flags = [] }) => flags), "takes no flags from a scenario"),
    ...lost("situation", ({ meets = [] }) => meets, "does not show whether a run has met it"),
    ...lost("test", testsOf, "lacks the API of etcd"),
  ];
}
