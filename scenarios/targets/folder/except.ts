/*
 * What the settings `except` and `disks` leave out. An entry of `except` is a fault, a service, or one fault of one
 * service, as in `db.failedSync`.
 */

import { type FaultMenu, faultNameShape, kindsNamed } from "../../plan/faults/fault-names.ts";
import type { CountedKind } from "../../plan/faults/kinds.ts";
import { allKinds, kindTable } from "../../plan/faults/kinds.ts";
import type { PointFaultKind } from "../../plan/folder-plan.ts";
import type { ValidationIssue } from "../../shape.ts";
import type { Untested } from "../../verdict/untested.ts";
import { pointFaultsWith } from "./point-fault-table.ts";

/** The faults during a recovery, EXDEV for /tmp, and `checks=separate`. */
const parts = ["recovery", "separateTmp", "separateChecks"] as const;

/** A kind of fault, or another part of a search. */
export type Exclusion = CountedKind | PointFaultKind | (typeof parts)[number];

/** The faults that `except` can name for one service, or for all. */
export const folderMenu: FaultMenu = {
  place: "folder",
  kinds: allKinds.filter((kind) => kindTable[kind].folders !== "never"),
  whyNot: () => "the search of a test folder never makes it",
};

/** Returns undefined for a valid entry of `except`. */
export function issueOfEntry(entry: string, services: readonly string[]): ValidationIssue | undefined {
  const service = services.find((name) => entry.startsWith(`${name}.`) && !services.includes(entry));
  if (service !== undefined)
    return faultNameShape(folderMenu, parts)(entry.slice(service.length + 1), `except: ${entry}`);
  const issue = faultNameShape(folderMenu, [...parts, ...services])(entry, "except");
  if (issue === undefined || !entry.includes(".")) return issue;
  const remedy =
    services.length === 0
      ? "a folder without services takes only faults"
      : `write one of ${services.join(", ")} before the dot`;
  return { place: "except", problem: `"${entry}" does not begin with a service`, remedy };
}

interface Settings {
  readonly except: readonly string[];
  readonly disks?: readonly string[];
  readonly services?: readonly { readonly name: string }[];
}

/** Otherwise the files of that service have no points, and a power loss keeps all their changes. */
export const hasDiskFaults = ({ disks }: Settings, node: string): boolean => disks?.includes(node) ?? true;

/** @param victims the services that get faults */
export function untestedDisksOf(settings: Settings, victims: readonly string[]): Untested[] {
  const spared = victims.filter((name) => !hasDiskFaults(settings, name));
  const reason = `no call to these disks fails, and they lose nothing; to test one, set disks=${spared[0]}`;
  return spared.length === 0
    ? []
    : [{ kind: "fault", name: `disk faults (${spared.join(", ")})`, reason, isLasting: true }];
}

const diskErrors: readonly Exclusion[] = pointFaultsWith(({ effect }) => effect === "diskError");

/** @param node absent: whether it is left out at all machines */
export function isExcepted(settings: Settings, kind: Exclusion, node?: string): boolean {
  if (diskErrors.includes(kind) && node !== undefined && !hasDiskFaults(settings, node)) return true;
  // The two directions of a clock's jump are left out together, and EXDEV is a failed write.
  const counted = kind === "clockJump" ? "clockAhead" : kind === "separateTmp" ? "failedWrite" : kind;
  return settings.except.some((entry) => {
    const isOfNode = node !== undefined && entry.startsWith(`${node}.`);
    const name = isOfNode ? entry.slice(node.length + 1) : entry;
    // A service can have the name of a fault, such as "stall".
    if (name !== kind && settings.services?.some((service) => service.name === entry)) return false;
    return name === kind || kindsNamed(name, "folder").some((it) => it === counted);
  });
}

const plainNames = { kill: "plainKill", pause: "plainPause", partition: "plainPartition" };

/** @param entry a fault, or one fault of one service */
function partsOf(entry: string): { readonly prefix: string; readonly name: string } {
  const end = entry.lastIndexOf(".") + 1;
  return { prefix: entry.slice(0, end), name: entry.slice(end) };
}

/**
 * Lists the entries of `except` under the names of their kinds, and the kinds that they leave out without naming them.
 *
 * @param hasOutages the run's services can get each fault at a point
 */
export function exceptedGapsOf({ except, services = [] }: Settings, hasOutages: boolean): Untested[] {
  const gapOf = (name: string, reason: string): Untested => ({ kind: "fault", name, reason, isLasting: true });
  const isService = (entry: string): boolean => services.some(({ name }) => name === entry);
  // Among the implied kinds, a crash test has only failed reads, and services have only the others.
  const isPossible = (kind: CountedKind): boolean => (kind === "failedRead" ? services.length === 0 : hasOutages);
  const named = except.flatMap((entry) => {
    if (isService(entry)) return `of the service ${entry}`;
    const { prefix, name } = partsOf(entry);
    const kind = Object.entries(plainNames).find(([, plain]) => plain === name)?.[0] ?? name;
    return (kind === "clockJump" ? kindsNamed(kind, "folder") : [kind]).map((it) => prefix + it);
  });
  const implied = except.flatMap((entry) => {
    const { prefix, name } = partsOf(entry);
    const kinds = isService(entry) ? [] : kindsNamed(name, "folder");
    const [, plain] = Object.entries(plainNames).find(([kind]) => kind === kinds[0]) ?? [];
    return kinds
      .filter((kind) => isPossible(kind) && !named.includes(kind) && !named.includes(prefix + kind))
      .map((kind) => {
        const remedy =
          plain && !kindsNamed(plain, "folder").includes(kind) ? `; except=${prefix}${plain} does not` : "";
        return gapOf(prefix + kind, `except=${entry} includes it${remedy}`);
      });
  });
  return [...named.map((name) => gapOf(name, "the setting except names it")), ...implied];
}
