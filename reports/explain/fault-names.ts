/*
 * The names that a user writes for faults. A scenario and a store file name single faults, such as `restoreDisk`. The
 * settings of a folder name kinds, such as `fullDisk`. JSON has the kinds for all targets.
 */
import type { Account } from "../../scenarios/findings/account.ts";
import { tallyOfRun } from "../../scenarios/findings/run-tally.ts";
import { sumTallies } from "../../scenarios/findings/tally.ts";
import { kindsOfFault } from "../../scenarios/plan/counted-faults.ts";
import { faultNames, faultTable, isFaultName } from "../../scenarios/plan/faults.ts";
import type { RunSummary } from "../../scenarios/run.ts";
import { countText } from "../html.ts";
import { firstNames } from "./screen.ts";

/** The faults that had an effect, the most frequent first. */
export const madeFaultsOf = ({
  faults,
  faultsByName = faults,
}: Pick<Account, "faults" | "faultsByName">): [name: string, count: number][] =>
  Object.entries(faultsByName).sort(([, a], [, b]) => b - a);

/** For example "4 kill, 1 pause and 3 more". */
export function madeFaultsText(runs: readonly RunSummary[]): string {
  const made = madeFaultsOf(sumTallies(runs.flatMap((run) => tallyOfRun(run) ?? [])));
  return (
    firstNames(
      made.map(([name, count]) => `${countText(count)} ${name}`),
      3,
    ) || "no fault"
  );
}

const variants = new Map([
  ["clockAhead", "clockJump ahead"],
  ["clockBack", "clockJump back"],
  ["failedWrite", "failFile of a write"],
]);

/** The name for an entry of `account.never`. The first fault of a kind stands for its others. */
export function nameOfKind(kind: string, { commands, points }: Account): string {
  const isOfFolder = points !== undefined || Object.keys(commands).length > 0;
  if (isOfFolder || isFaultName(kind) || kind === "powerLoss") return kind;
  return variants.get(kind) ?? faultNames.find((name) => faultTable[name].traits.kind === kind) ?? kind;
}

/** Whether `account.never` covers this fault already. */
export const isAmongNever = (name: string, { never }: Account): boolean =>
  [name, ...(isFaultName(name) ? kindsOfFault(name) : [])].some((kind) => never?.includes(kind));
