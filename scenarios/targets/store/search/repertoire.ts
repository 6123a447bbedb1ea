/*
 * The faults that the search of a store can use: those that its file promises to survive, and that its world can make.
 */

import { kindsMadeBy, type Possibilities, possibleKinds } from "../../../plan/faults/counted-faults.ts";
import type { DamageKind } from "../../../plan/faults/fault-fields.ts";
import { type Fault, type FaultName, faultTable } from "../../../plan/faults/faults.ts";
import { allAbilitiesOf, faultsOfInterrupt } from "../../../plan/faults/interrupt-faults.ts";
import type { CountedKind } from "../../../plan/faults/kinds.ts";
import { anyClient, anyNode } from "../../../plan/faults/messages.ts";
import { at } from "../../../plan/faults/timeline.ts";
import type { WorldProfile } from "../../../plan/profile.ts";
import { upTo } from "../../../random-values.ts";
import {
  type ClassRow,
  type ClassRows,
  classesOf,
  sequenceClasses,
  singleClasses,
} from "../../../search/generate/fault-classes.ts";
import { bridges, isCrash, type Outage, powerLossesAfterErrors } from "../../../search/generate/outages.ts";
import type { FaultClass } from "../../../search/generate/sequence.ts";
import { operationKind } from "../../../verdict/run-tally.ts";
import { asksForSilence, excepts, exceptsKind, survives } from "../contract.ts";
import { kindsOfCores, kindsOfMessages } from "../core.ts";
import type { StoreFacts } from "../facts.ts";
import type { StoreFault } from "../store.ts";

/** A sole node has no links. */
const canHave = (store: StoreFacts, kind: StoreFault): boolean =>
  survives(store, kind) && (store.nodes > 1 || (kind !== "partition" && kind !== "slowLinks"));

/** The classes that only stores get. */
const ownRows: ClassRows = { bridges: { promise: "partition", needs: "cut", faults: bridges } };
const ofPowerLosses: ClassRows = {
  powerLossesAfterErrors: { promise: "failingDisk", needs: "failingSync", faults: powerLossesAfterErrors },
};

/** What the rounds of a run can choose from. An outage or a class that is listed twice is twice as likely. */
export interface Repertoire {
  readonly outages: readonly Outage[];
  readonly classes: readonly FaultClass[];
  /** The classes that damage files. */
  readonly damages: readonly FaultClass[];
  /** Those of the store file. */
  readonly operations: readonly string[];
  readonly allows: (fault: Fault) => boolean;
}

/** Repeats each outage according to its weight. */
const outageShares: readonly Outage[] = (
  [
    ["pause", 2],
    ["isolate", 4],
    ["clogLinks", 1],
    ["kill", 3],
    ["terminate", 1],
    ["powerLoss", 5],
  ] as const
).flatMap(([by, length]) => Array.from({ length }, () => by));

/** Whether the outage pauses or ends the process. */
export const stopsProcess = (by: Outage): boolean => by === "pause" || isCrash(by);

/** @param damaged the only node whose files get damage, because the damaged nodes must stay a minority */
export function repertoireOf(store: StoreFacts, profile: WorldProfile, damaged: string): Repertoire {
  const { survivesDamage = [], operations = [] } = store;
  const all = { ...singleClasses, ...sequenceClasses, ...ownRows, ...(survives(store, "powerLoss") && ofPowerLosses) };
  const rows = [
    ...Object.values(all).filter(({ promise }) => promise !== undefined && canHave(store, promise)),
    ...survivesDamage.map((how): ClassRow => ({ needs: "diskDamage", faults: damages(how, damaged), weight: 5 })),
  ].filter(({ needs }) => profile.abilities.has(needs));
  return {
    outages: outageShares.filter((by) => rows.some(({ outage }) => outage === by)),
    classes: classesOf(rows, profile),
    damages: rows.flatMap(({ needs, faults }) => (needs === "diskDamage" ? faults : [])),
    operations: profile.abilities.has("operations") ? operations : [],
    allows: (fault) => isAllowed(fault, store, profile),
  };
}

const isAllowed = (fault: Fault, store: StoreFacts, { abilities }: WorldProfile): boolean =>
  isPromised(fault, store) && allAbilitiesOf(fault).every((need) => abilities.has(need));

/** Whether some connection of the store can break in that world. */
export const hasBreaks = (store: StoreFacts, profile: WorldProfile): boolean =>
  [anyNode, anyClient].some((from) =>
    isAllowed({ fault: "breakConnection", from, to: anyNode, point: "reply" }, store, profile),
  );

/** Whether the file of the store allows the fault. */
export function isPromised(fault: Fault, store: StoreFacts): boolean {
  if (excepts(store, fault.fault)) return false;
  if (fault.fault === "interrupt" && fault.after === "leaderElected" && !store.has.includes("isLeader")) return false;
  if (fault.fault === "interrupt") return isPromised(faultsOfInterrupt(fault, fault.target).fault, store);
  if (fault.fault === "damageDisk") return store.survivesDamage?.includes(fault.how) === true;
  if (fault.fault === "operation") return store.operations?.includes(fault.name) === true;
  if (fault.fault === "breakConnection" && !breaksFrom(store, fault.from)) return false;
  // A power loss that is excluded becomes a kill.
  const kinds = kindsMadeBy(fault).map((kind) => (kind === "powerLoss" ? "kill" : kind));
  return fitsNodes(fault.fault, store) && kinds.every((kind) => getsKind(store, kind));
}

/** The faults that the file allows and the world can make, and the file's operations. */
export function possibilitiesOfStore(store: StoreFacts, profile: WorldProfile): Possibilities {
  const { survivesDamage = [], operations = [] } = store;
  const faults = possibleKinds(profile, (name, kind) => {
    if (excepts(store, name) || !getsKind(store, kind) || !fitsNodes(name, store)) return false;
    if (kind === "lostReply") return hasBreaks(store, profile);
    if (kind === "damageDisk") return survivesDamage.length > 0;
    return kind !== "operation" || operations.length > 0;
  });
  const canBeAway = faults.some((kind) => kind === "kill" || kind === "pause" || kind === "partition");
  return {
    faults: [...faults, ...(canBeAway && !store.isCore && !excepts(store, "longOutage") ? ["longOutage"] : [])],
    calls: faults.includes("operation") ? operations.map(operationKind) : [],
  };
}

const getsKind = (store: StoreFacts, kind: CountedKind): boolean =>
  !exceptsKind(store, kind) &&
  (store.isCore ? kindsOfCores.includes(kind) : kindsOfMessages.every((other) => other !== kind));

function fitsNodes(name: FaultName, store: StoreFacts): boolean {
  const [{ traits, repair }, { nodes }] = [faultTable[name], store];
  if (name === "silenceConnections") return nodes > 1 && asksForSilence(store);
  return traits.stores && (nodes > 1 || repair !== "healNetwork");
}

/** A partition also breaks the connections between nodes, and a client that leaves breaks its own. */
const breaksFrom = (store: StoreFacts, from: string): boolean =>
  from === anyClient ? !excepts(store, "dropClient") : canHave(store, "partition");

const damages = (how: DamageKind, victim: string): FaultClass => ({
  name: `damages/${how}`,
  generate: ({ fromMs, untilMs }, { random }) => [
    at(fromMs).damageDisk(victim, { how, seed: random.below(1_000_000) }),
    at(fromMs + upTo(random, untilMs - fromMs)).restart(victim),
  ],
});
