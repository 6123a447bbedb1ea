/*
 * Gives the services of a folder the rounds of a store's search. Drivers start just before some of its faults.
 */

import { assert, type Random } from "../../../../core/index.ts";
import { countedKindOf, kindsOfFault, type Possibilities } from "../../../plan/faults/counted-faults.ts";
import { type Fault, faultNames, faultTable, isRepair } from "../../../plan/faults/faults.ts";
import { allKinds, isKind, kindTable } from "../../../plan/faults/kinds.ts";
import { commandsIn, type Plan } from "../../../plan/plan.ts";
import type { WorldProfile } from "../../../plan/profile.ts";
import { oneOf, someOf } from "../../../random-values.ts";
import { generatePlan } from "../../../search/generate/generate-plan.ts";
import type { StoreFacts } from "../../store/facts.ts";
import { backoffMsOf } from "../../store/search/long-outages.ts";
import { possibilitiesOfStore } from "../../store/search/repertoire.ts";
import { storeScenario } from "../../store/search/store-scenario.ts";
import { planOnStore } from "../../store/store-plan.ts";
import { type Exclusion, hasDiskFaults, isExcepted } from "../except.ts";
import { clientsOf, kindOf, machinesOf, type TestFolder, victimsOf } from "../folder.ts";
import { pointFaultsWith } from "../point-fault-table.ts";
import { withOwnGrace } from "../run/outages.ts";
import { baselinesOf, folderScenario, withCommands } from "./plans.ts";

/** A run with rounds makes each start of a baseline this many times, except that of a singleton driver. */
const repetitions = 4;

/** A driver with a shorter time limit could use it up while it waits for the end of long outages. */
const patientCommandMs = 300_000;

/** A driver starts one of these times before a fault. */
const leadsMs = [0, 3, 10, 30, 100, 300] as const;
/** The faults delay the load, so they go on for this time after its usual end. */
const delayedLoadMs = 6_000;

/** The scenario of the rounds, under the name that commands show. */
export const roundsScenarioOf = (folder: TestFolder) => ({
  ...storeScenario(factsOf(folder)),
  name: folderScenario,
  possibilitiesIn: (profile: WorldProfile) => possibilitiesOfFolder(folder, profile),
});

/** Without services, a folder gets no rounds, and only these faults at its points. */
const kindsWithoutServices: readonly string[] = pointFaultsWith((it) => it.effect !== "outage" && !it.isOnlyAtPoints);

function possibilitiesOfFolder(folder: TestFolder, profile: WorldProfile): Possibilities {
  const kindsOf = (of: TestFolder) => possibilitiesOfStore(factsOf(of), profile).faults;
  const atPoints = kindsOf({ ...folder, except: [] }).filter((kind) => kindsWithoutServices.includes(kind));
  const all: string[] = [...atPoints, ...(folder.services.length === 0 ? [] : kindsOf(folder))];
  if (folder.services.length > 0 && profile.abilities.has("connections")) {
    // Only a crash test gets failed reads.
    const lacked = ["failedRead", ...(folder.services.length > 1 ? [] : ["peerPartition"])];
    all.push(...allKinds.filter((kind) => kindTable[kind].folders === "points" && !lacked.includes(kind)));
  }
  return { faults: [...new Set(all)].filter((kind) => !(isKind(kind) && isExceptedAtAll(folder, kind))) };
}

const isExceptedAtAll = (folder: TestFolder, kind: Exclusion): boolean =>
  victimsOf(folder).every((node) => isExcepted(folder, kind, node));

/** The names in the `except` of a store file that exclude all faults of this kind. */
const storeNamesOf = (kind: string): string[] =>
  kind === "powerLoss" ? [kind] : faultNames.filter((name) => kindsOfFault(name).some((it) => it === kind));

function factsOf(folder: TestFolder): StoreFacts {
  const excluded = pointFaultsWith((it, kind) => !it.isOnlyAtPoints && isExceptedAtAll(folder, kind)).flatMap(
    storeNamesOf,
  );
  if (isExceptedAtAll(folder, "longOutage") || folder.commandMs < patientCommandMs) excluded.push("longOutage");
  // An interrupt waits at all machines, so it could hit the commands. The faults at points take its place.
  const lacked = ["interrupt", "clockJump", ...allKinds.filter((kind) => kindTable[kind].folders === "never")];
  const except = Object.fromEntries([...excluded, ...lacked].map((name) => [name, "a folder lacks it"]));
  // A sole service has links too: those to the commands.
  return {
    nodes: Math.max(2, victimsOf(folder).length),
    ports: ["client"],
    promises: ["durable"],
    has: ["read", "write"],
    except,
  };
}

/** @param options.random the root stream of the seed */
export function roundsPlanOf(
  folder: TestFolder,
  options: { readonly seed: number; readonly random: Random; readonly world: WorldProfile },
): Plan {
  const random = options.random.fork("folder");
  const facts = factsOf(folder);
  const rounds = planOnStore(generatePlan(storeScenario(facts), options), facts, (name) => random.fork(name));
  const [baseline] = someOf(random, baselinesOf(folder, options.seed), 1);
  assert(baseline !== undefined && !("problem" in rounds), "each folder has a baseline and rounds");
  const { safetyMs } = rounds.phases;
  const faults = rounds.faults
    .flatMap(({ atMs, fault }) =>
      onServices(fault, folder).map((each) => ({ atMs, fault: withOwnGrace(each, folder) })),
    )
    .filter(({ fault }) => !isSpared(fault, folder, backoffMsOf(rounds) > 0))
    .flatMap(({ atMs, fault }) => sparingDisks(fault, folder, options.world).map((each) => ({ atMs, fault: each })));
  const hits = faults.filter(({ atMs, fault }) => countedKindOf(fault) && atMs < safetyMs);
  // A delay mostly prepares the other faults of its round.
  const outages = hits.filter(({ fault }) => !faultTable[fault.fault].traits.isDelay);
  const timesMs = (outages.length > 0 ? outages : hits).map(({ atMs }) => atMs);
  const firstMs = Math.min(safetyMs, ...timesMs);
  const starts = commandsIn(baseline)
    .starts.flatMap(({ name }) =>
      [firstMs, ...(kindOf(name) === "singleton_driver" ? [] : someOf(random, timesMs, repetitions - 1))].map(
        (atMs) => ({ atMs: Math.max(0, atMs - oneOf(random, leadsMs)), name }),
      ),
    )
    .sort((a, b) => a.atMs - b.atMs);
  return { ...withCommands(baseline, { starts }), faults, phases: { ...baseline.phases, safetyMs } };
}

const isOfDisk = ({ fault }: Fault): boolean => [fault, faultTable[fault].repair].includes("mendDisk");

/** Only the simulator has a power loss that keeps all files, so a drill makes a kill instead. */
function sparingDisks(fault: Fault, folder: TestFolder, { abilities }: WorldProfile): Fault[] {
  if (!("target" in fault) || fault.target === "all" || hasDiskFaults(folder, fault.target)) return [fault];
  if (fault.fault === "kill" && !abilities.has("connections")) return [{ ...fault, powerLoss: false }];
  return isOfDisk(fault) ? [] : [fault];
}

/** What the services do in the runs without faults. */
export interface Load {
  readonly durationMs: number;
  /** Those that change a file. */
  readonly writers: ReadonlySet<string>;
}

/** Ends the rounds soon after the load, and leaves out the faults of unused disks. */
export function withinLoad(plan: Plan, { durationMs, writers }: Load): Plan {
  const lastStartMs = commandsIn(plan).starts.at(-1)?.atMs ?? 0;
  const safetyMs = Math.min(plan.phases.safetyMs, Math.ceil(lastStartMs + durationMs + delayedLoadMs));
  const isIdle = (fault: Fault): boolean => isOfDisk(fault) && "target" in fault && !writers.has(fault.target);
  const faults = plan.faults.filter(({ atMs, fault }) => atMs < safetyMs && !isIdle(fault));
  return faults.some(({ fault }) => countedKindOf(fault))
    ? { ...plan, faults, phases: { ...plan.phases, safetyMs } }
    : plan;
}

/** Whether `except` names this fault for a service that it would hit. @param isLong its round has a long outage */
function isSpared(fault: Fault, folder: TestFolder, isLong: boolean): boolean {
  const kind = countedKindOf(fault);
  if (kind === undefined) return false;
  // A failure of any call can hit a sync.
  const kinds: Exclusion[] = fault.fault === "failFile" ? kindsOfFault(fault.fault) : [kind];
  if (fault.fault === "partition") kinds.push("peerPartition");
  if (isLong) kinds.push("longOutage");
  return hitBy(fault, victimsOf(folder)).some((node) => kinds.some((each) => isExcepted(folder, each, node)));
}

/** A partition into groups spares only a majority in its first group, which has the commands. */
function hitBy(fault: Fault, victims: readonly string[]): readonly string[] {
  if ("target" in fault) return [fault.target];
  if ("from" in fault) return [fault.from, fault.to];
  if (fault.fault !== "partition" || victims.length === 1) return victims;
  const reached = victims.filter((it) => fault.groups[0]?.includes(it));
  return 2 * reached.length > victims.length ? victims.filter((it) => !reached.includes(it)) : victims;
}

/** Replaces the nodes n1, n2 and so on. A machine that is not a victim gets only faults of its links. */
function onServices(fault: Fault, folder: TestFolder): Fault[] {
  const victims = victimsOf(folder);
  const machines = [...new Set([...victims, ...clientsOf(folder).toReversed(), ...machinesOf(folder)])];
  const among = (names: readonly string[], node: string): string => {
    const name = names[(Number(node.slice(1)) - 1) % names.length];
    assert(name !== undefined, "a fault of a store without roles names a node", node);
    return name;
  };
  if (fault.fault === "killAll") return victims.map((target) => ({ ...fault, fault: "kill", target }));
  if (fault.fault === "partition") {
    const [first = [], ...others] = fault.groups.map((group) => group.map((node) => among(machines, node)));
    return [{ ...fault, groups: [[...first, ...machines.slice(Math.max(2, victims.length))], ...others] }];
  }
  if ("from" in fault) return [{ ...fault, from: among(machines, fault.from), to: among(machines, fault.to) }];
  if (!("target" in fault) || (fault.target === "all" && isRepair(fault))) return [fault];
  return (fault.target === "all" ? victims : [among(victims, fault.target)]).map((target) => ({ ...fault, target }));
}
