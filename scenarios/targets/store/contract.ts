/*
 * Reads what a store file excludes and which limits it states. A check needs no switch, because `except` takes each
 * name of the table.
 */

import { furtherChecks } from "../../check/further-checks.ts";
import { budgetRanges } from "../../plan/budget-limits.ts";
import { isCheckName } from "../../plan/checks.ts";
import { kindsOfFault } from "../../plan/faults/counted-faults.ts";
import { type FaultMenu, faultNameShape, kindsNamed } from "../../plan/faults/fault-names.ts";
import { faultsWith, isRepairName } from "../../plan/faults/faults.ts";
import type { CountedKind } from "../../plan/faults/kinds.ts";
import { allKinds } from "../../plan/faults/kinds.ts";
import { budgetsCheck } from "../../run/budget/excess.ts";
import { checkTable, commandsRow } from "../../run/checks/table.ts";
import {
  describeValue,
  type Fields,
  isRecord,
  objectOf,
  type Shape,
  type ValidationIssue,
  wholeNumber,
} from "../../shape.ts";
import type { Untested } from "../../verdict/untested.ts";
import type { Store, StoreFault } from "./store.ts";

/** The exceptions and limits of a store. */
export type Contract = Pick<Store, "except" | "limits">;

/** Several checks judge these parts of a load. See data-limits.ts. */
const dataNames = ["deletes", "large-items", "utf8"];
const storeChecks = checkTable.filter((row) => row !== commandsRow);
const checkNames = [...storeChecks.flatMap(({ name, parts = {} }) => [name, ...Object.keys(parts)]), ...dataNames];

const faultsOfStores = faultsWith(({ stores }) => stores).filter((name) => !isRepairName(name));
const kindsOfStores = [...faultsOfStores.flatMap(kindsOfFault), "longOutage"];

/** The faults that `except` can name. */
export const storeMenu: FaultMenu = {
  place: "store",
  kinds: allKinds.filter((kind) => kindsOfStores.includes(kind)),
  whyNot: () => "it needs etcd's API or its files, so the nodes of a store file never get it",
};

/** An entry can also name a check, or a single fault of plans. */
function issueOfName(name: string, place: string): ValidationIssue | undefined {
  if (faultsOfStores.some((fault) => fault === name)) return undefined;
  const issue = faultNameShape(storeMenu, ["interrupt", ...checkNames])(name, place);
  const fixed = issue && whyNotExcluded(name);
  return fixed ? { place, problem: `cannot be excluded, because ${fixed.reason}`, remedy: fixed.remedy } : issue;
}

/** For a name outside the table of checks. Returns undefined if it is no check at all. */
function whyNotExcluded(name: string): { readonly reason: string; readonly remedy: string } | undefined {
  if (name === budgetsCheck)
    return {
      reason: "a run could then be endless",
      remedy: `raise one of ${Object.keys(budgetRanges).join(", ")} in limits`,
    };
  if (name === "result-types")
    return {
      reason: "no other check can judge a result of a wrong type",
      remedy: "make the function throw an Error for such an answer; the call then has an unknown outcome",
    };
  return isCheckName(name) || Object.hasOwn(furtherChecks, name)
    ? { reason: "this check is about the run itself or about another kind of target", remedy: "remove the entry" }
    : undefined;
}

const exceptShape: Shape = (value, place) => {
  if (!isRecord(value)) {
    return {
      place,
      problem: `${describeValue(value)} is not an object`,
      remedy: 'write { powerLoss: "it is a cache" }',
    };
  }
  for (const [name, reason] of Object.entries(value)) {
    const issue = issueOfName(name, `${place}.${name}`);
    if (issue !== undefined) return issue;
    if (reason !== undefined && (typeof reason !== "string" || reason.trim() === "")) {
      const remedy = "say in a few words why it does not apply; reports show that text";
      return { place: `${place}.${name}`, problem: `${describeValue(reason)} is no reason`, remedy };
    }
  }
  return undefined;
};

const milliseconds = wholeNumber({ min: 100, max: 600_000 });
const count = wholeNumber({ min: 0, max: 1_000_000 });
const times = { startMs: milliseconds, callMs: milliseconds, stopMs: milliseconds };
const growths = { goroutines: count, descriptors: count, memoryMb: count };
/** Each value begins with the number of its call, so that a read shows which write it has seen. */
const valueBytesMin = 32;
const valueSize = wholeNumber({ min: valueBytesMin, max: Number.MAX_SAFE_INTEGER });
const valueBytesMax: Shape = (value, place) => {
  const found = valueSize(value, place);
  return (
    found && {
      ...found,
      remedy: `Faultline needs values of at least ${valueBytesMin} bytes, so write an integer of that size or more`,
    }
  );
};
const budgets = Object.fromEntries(Object.entries(budgetRanges).map(([name, range]) => [name, wholeNumber(range)]));
const limitsShape = objectOf({}, { ...times, silenceMs: milliseconds, ...growths, ...budgets, valueBytesMax });

/** The fields of a store file that `contractOf` reads. */
export const contractFields: Fields = {
  except: exceptShape,
  limits: (value, place) => limitsShape(isRecord(value) ? definedOf(value) : value, place),
} satisfies { readonly [Name in keyof Required<Contract>]: Shape };

/** Leaves out the entries that are undefined. The file must have the shape of `contractFields`. */
export const contractOf = ({ except = {}, limits = {} }: Contract): Required<Contract> => ({
  except: definedOf(except),
  limits: definedOf(limits),
});

const definedOf = (fields: object) => Object.fromEntries(Object.entries(fields).filter(([, it]) => it !== undefined));

/** @param name of a check, of a part of one, or of a fault */
export const excepts = ({ except }: Contract, name: string): boolean => except?.[name] !== undefined;

/** Whether an entry excludes all faults of this kind. */
export const exceptsKind = ({ except = {} }: Contract, kind: CountedKind): boolean =>
  Object.entries(except).some(([name, reason]) => reason !== undefined && kindsNamed(name, "store").includes(kind));

/** Whether the store gets some of the faults that this name stands for. */
export const survives = (contract: Contract, name: StoreFault): boolean =>
  kindsNamed(name, "store").some((kind) => !exceptsKind(contract, kind));

/** A server without heartbeats is correct if it does not claim to survive this fault, so a file must ask for it. */
export const asksForSilence = ({ limits }: Contract): boolean => limits?.silenceMs !== undefined;

/** The entry of a simulated run whose nodes had connections, but whose file neither asks for that fault nor excludes it. */
export const withoutSilence: Untested = {
  kind: "fault",
  name: "silenceConnections",
  reason:
    "no connection between the nodes went silent; if they must notice that, set limits.silenceMs in the store file",
  isLasting: true,
};

/** These names exclude less than they suggest, because another fault has the same kind. */
const leftovers = [
  {
    name: "shutDown",
    kind: "shutDown",
    other: "terminate",
    effect: "nodes still get SIGTERM",
    remedy: "add terminate",
  },
  { name: "failSync", kind: "failedSync", other: "failFile", effect: "syncs still fail", remedy: "write failedSync" },
] as const;

/** The entries with which each run lists the exceptions as not tested. */
export function exceptionsOf(contract: Contract): Untested[] {
  const entries = Object.entries(contract.except ?? {}).map(
    ([name, reason]): Untested => ({
      kind: checkNames.includes(name) ? "check" : "fault",
      name,
      reason: `the store file excludes ${subjectOf(name)}: ${reason}`,
      isLasting: true,
      ...(checkNames.includes(name) && { isRoutine: true }),
    }),
  );
  const warnings = leftovers
    .filter(
      ({ name, kind, other }) => excepts(contract, name) && !excepts(contract, other) && !exceptsKind(contract, kind),
    )
    .map(({ name, other, effect, remedy }): Untested => {
      const reason = `${name} in except leaves the fault ${other}, so ${effect}; ${remedy} to exclude that too`;
      return { kind: "setting", name, reason, isLasting: true, isWarning: true };
    });
  return [...entries, ...warnings];
}

function subjectOf(name: string): string {
  const whole = checkTable.find(({ parts = {} }) => name in parts);
  if (whole !== undefined) return `this part of ${whole.name}`;
  const kinds = kindsNamed(name, "store");
  return kinds.length > 1 ? `the kinds ${kinds.join(", ")}` : "it";
}
