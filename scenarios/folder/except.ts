/*
 * What the setting `except` leaves out. An entry is a fault, a service, or one fault of one service, as in `db.failedSync`.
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

/** @param node absent: whether it is left out at all machines */
export function isExcepted(
  { except }: { readonly except: readonly string[] },
  kind: Exclusion,
  node?: string,
): boolean {
  const { partOf = kind, plainName = kind, forms = [] } = rows[kind];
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
