/*
 * What the settings `except` and `disks` leave out. An entry of `except` is a fault, a service, or one fault of one
 * service, as in `db.failedSync`.
 */

import type { Untested } from "../findings/untested.ts";
import type { PointFaultKind } from "../plan/folder-plan.ts";
import { pointFaultTable } from "./point-fault-table.ts";

/** The faults during a recovery, the default outages of more than ten seconds, EXDEV for /tmp, and `checks=separate`. */
const others = { recovery: {}, longOutage: {}, separateTmp: { partOf: "failedWrite" }, separateChecks: {} } as const;

/** A kind of fault, or another part of a search. */
export type Exclusion = PointFaultKind | keyof typeof others;

const rows: { readonly [Kind in Exclusion]: Partial<typeof pointFaultTable.kill> } = { ...pointFaultTable, ...others };

/** All that `except` can name for one service, or for all. */
export const exclusions: readonly string[] = [
  ...Object.keys(rows),
  ...Object.values(rows).flatMap(({ plainName = [], forms = [] }) => [plainName, forms].flat()),
];

type Settings = { readonly except: readonly string[]; readonly disks?: readonly string[] };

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

/** @param node absent: whether it is left out at all machines */
export function isExcepted(settings: Settings, kind: Exclusion, node?: string): boolean {
  const [{ except }, { partOf = kind, plainName = kind, forms = [], effect }] = [settings, rows[kind]];
  if (effect === "diskError" && node !== undefined && !hasDiskFaults(settings, node)) return true;
  const names = [kind, partOf, plainName, ...forms];
  return names.some((name) => except.includes(name) || (node !== undefined && except.includes(`${node}.${name}`)));
}

/** The faults of services that the list leaves out without naming them. */
export const impliedGapsOf = ({ except }: { readonly except: readonly string[] }): Untested[] =>
  Object.entries(rows).flatMap(([name, { partOf }]) => {
    const plain = partOf && except.includes(partOf) && rows[partOf].plainName;
    if (!plain || except.includes(name)) return [];
    return { kind: "fault", name, reason: `except=${partOf} includes it; except=${plain} does not`, isLasting: true };
  });
