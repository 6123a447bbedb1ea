/*
 * The table of faults, with one file for each subject. The type `Fault`, the reader of plans, `faultline list faults` and
 * the decision whether a drill can make a fault all follow from its rows. If a world cannot make a fault, it records it
 * in the history as "skipped".
 */

import { byTag, type Fields, objectOf, oneOfTexts, type Shape, type ValuesOf } from "../../shape.ts";
import { type Ability, abilities, type DrilledTargets } from "./abilities.ts";
import { clockFaults } from "./clock.ts";
import { controlFaults } from "./control.ts";
import { diskFaults } from "./disk.ts";
import type { FaultHarm, FaultTraits } from "./fault-traits.ts";
import { messageFaults } from "./messages.ts";
import { networkFaults } from "./network.ts";
import { operatorFaults } from "./operator.ts";
import { processFaults } from "./processes.ts";
import type { FaultRow } from "./row.ts";
import { storedDataFaults } from "./stored-data.ts";

export type { FaultTarget, LinkParameters } from "./fault-fields.ts";

const rows = {
  ...processFaults,
  ...networkFaults,
  ...messageFaults,
  ...diskFaults,
  ...storedDataFaults,
  ...clockFaults,
  ...operatorFaults,
  ...controlFaults,
};

export type FaultName = keyof typeof rows;
/** The faults with these names. */
export type FaultOf<Names extends FaultName> = {
  [Name in Names]: ValuesOf<{ fault: Shape<Name> } & (typeof rows)[Name]["fields"]> &
    Partial<ValuesOf<NonNullable<(typeof rows)[Name]["optional"]>>>;
}[Names];
/** One fault as plain data. `fault` names it, and `faultline list faults` explains it. */
export type Fault = FaultOf<FaultName>;
/** A fault that waits for a critical moment at a member, and repairs itself. */
export type Interrupt = FaultOf<"interrupt">;

export type MessageFault = FaultOf<keyof typeof messageFaults>;
export const isMessageFault = (fault: Fault): fault is MessageFault => Object.hasOwn(messageFaults, fault.fault);

/** The names of the faults that have these traits. */
export type FaultWith<Traits extends Partial<FaultTraits>> = {
  [Name in FaultName]: (typeof rows)[Name]["traits"] extends Traits ? Name : never;
}[FaultName];
/** The kinds that the faults with these names can have. */
export type KindOf<Name extends FaultName> =
  Exclude<(typeof rows)[Name]["traits"]["kind"], "none"> | NonNullable<(typeof rows)[Name]["variant"]>["kind"];

/** A fault with its time from the start of the run. */
export interface PlannedFault {
  readonly atMs: number;
  readonly fault: Fault;
  /** In a user's scenario: Faultline has generated this fault, so it gets no warning if it does nothing. */
  readonly isRandom?: boolean;
  /** In a user's scenario: a role in a repair means the node of the fault that has the same number. */
  readonly pair?: number;
}

export const faultTable: { readonly [Name in FaultName]: FaultRow } = rows;
export const faultNames = Object.keys(rows) as readonly FaultName[];

/** Histories also name faults that have no row, such as those of clients. */
export const isFaultName = (text: string): text is FaultName => Object.hasOwn(rows, text);

/** Returns undefined for the name of a fault that has no row. */
export const traitsOfFault = (name: string): FaultTraits | undefined =>
  isFaultName(name) ? rows[name].traits : undefined;

/** Returns undefined for the name of a fault that has no row. */
export const harmOfFault = (name: string): FaultHarm | undefined => (isFaultName(name) ? rows[name].harm : undefined);

/** The names of the faults whose traits pass the test. */
export const faultsWith = (test: (traits: FaultTraits) => boolean): readonly FaultName[] =>
  faultNames.filter((fault) => test(rows[fault].traits));

/** The names of the faults whose harm passes the test. */
export const faultsThatHarm = (test: (harm: FaultHarm) => boolean): readonly FaultName[] =>
  faultNames.filter((fault) => test(rows[fault].harm));

/** By the name of the fault. */
export const faultShapes: Fields = Object.fromEntries(
  faultNames.map((fault) => [
    fault,
    objectOf({ fault: oneOfTexts(faultNames), ...faultTable[fault].fields }, faultTable[fault].optional ?? {}),
  ]),
);
export const faultShape = byTag("fault", faultShapes);

/** The members on which a drill can make the fault. */
export const drilledOn = (fault: FaultName): DrilledTargets => abilities[faultTable[fault].needs].on;

/** What a drill must be able to do in order to make the fault. For an interrupt, see `allAbilitiesOf`. */
export function abilitiesOf(fault: Fault): readonly Ability[] {
  const described = faultTable[fault.fault];
  return [described.needs, ...(described.alsoNeeds?.(fault) ?? [])];
}

/** The fault that ends this one, and with it all others of its kind. A disk is repaired only at the fault's target. */
export function repairOf(fault: Fault): Fault | undefined {
  const { repair } = faultTable[fault.fault];
  if (repair === undefined) return undefined;
  if (repair === "healNetwork") return { fault: repair };
  return { fault: repair, target: repair === "mendDisk" && "target" in fault ? fault.target : "all" };
}

/** Whether it only ends other faults. A disk that is slower by 0 ms is a repaired one. */
export const isRepair = (fault: Fault): boolean =>
  faultTable[fault.fault].isRepair === true || (fault.fault === "slowDisk" && fault.byMs === 0);

/** As {@link isRepair}, for the name in a history. */
export const isRepairName = (name: string): boolean => isFaultName(name) && faultTable[name].isRepair === true;

/** Whether the fault makes a read fail. A correct program may then report that its data is wrong. */
export const failsRead = (fault: Fault): boolean => faultTable[fault.fault].traits.kind === "failedRead";

/** Whether the fault may end a process. Faults that make a member lose state do not count. */
export function mayStopMember(fault: Fault): boolean {
  const made = fault.fault === "interrupt" ? fault.by : fault.fault;
  return isFaultName(made) ? faultTable[made].mayStop === true : made.startsWith("powerLoss");
}
