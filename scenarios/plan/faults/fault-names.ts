/*
 * Resolves the names with which users select or exclude faults. The name of a fault is its kind, which results count too.
 * A few further names stand for several kinds, and some kinds include others in one place.
 */
import { describeValue, type Shape } from "../../shape.ts";
import { didYouMean, similarNames } from "../../similar-names.ts";
import { kindsOfFault } from "./counted-faults.ts";
import { faultTable, isFaultName } from "./faults.ts";
import { allKinds, type CountedKind, isKind, kindTable } from "./kinds.ts";

type Meanings = { readonly [name: string]: readonly CountedKind[] };

const plainPause = ["pause", "stall"] as const;
const plainPartition = ["partition", "cutOneWay"] as const;
const bothJumps = ["clockAhead", "clockBack"] as const;

/** The names that have a meaning of their own in one place. */
export const localNames = {
  /** `faults()` in a scenario. */
  scenario: { clockJump: bothJumps },
  /** `simulate`, `faultPlan()` and `--faults`. */
  program: {
    crashes: ["kill", "powerLoss"],
    partitions: [...plainPartition, "cutOff", "disconnect"],
    criticalMoments: ["cutOff", "disconnect"],
    clockJump: bothJumps,
    clockJumps: bothJumps,
    processCrashes: ["killProcess"],
    processPauses: ["pauseProcess"],
    slowClients: ["slowClient"],
    slowDisks: ["slowDisk"],
  },
  /** `except` in a store file. A name without kinds stands only for the fault that has this name in plans. */
  store: {
    kill: ["kill", "powerLoss", "shutDown"],
    pause: plainPause,
    partition: plainPartition,
    slowLinks: ["slowLinks", "clogLinks", "lagConnections"],
    clockJump: [...bothJumps, "clockDrift"],
    failingDisk: ["failedWrite", "failedSync", "fullDisk"],
    shutDown: [],
  },
  /** The setting `except` of a test folder. */
  folder: {
    kill: ["kill", "shutDown"],
    pause: [...plainPause, ...bothJumps],
    partition: [...plainPartition, "peerPartition", "lostReply", "lateRequest"],
    failedWrite: ["failedWrite", "failedRead"],
    ...{ plainKill: ["kill"], plainPause, stall: plainPause, plainPartition, cutOneWay: plainPartition },
    ...{ clockJump: bothJumps, clockAhead: bothJumps, clockBack: bothJumps },
  },
  /** `allow` in a nodes file. */
  allow: { clockJump: bothJumps },
} as const satisfies { readonly [place: string]: Meanings };

/** Where a user writes the name of a fault. */
export type Place = keyof typeof localNames;
/** A kind of fault, or a name of that place. */
export type NameIn<Where extends Place> = CountedKind | keyof (typeof localNames)[Where];

const meaningIn = (names: Meanings, name: string) => (Object.hasOwn(names, name) ? names[name] : undefined);

/** Returns no kind for an unknown name. */
export const kindsNamed = (name: string, place: Place): readonly CountedKind[] =>
  meaningIn(localNames[place], name) ?? (isKind(name) ? [name] : []);

/** The name that results show for a fault of a plan. A fault whose kind depends on its values keeps its name. */
export function shownNameOf(fault: string): string {
  if (fault === "loseReply") return "lostReply";
  if (!isFaultName(fault)) return fault;
  const { traits, variant } = faultTable[fault];
  return traits.kind === "none" || (variant !== undefined && variant.kind !== "powerLoss") ? fault : traits.kind;
}

/** For a fault that was not made, whose values are unknown: for example "failedWrite or failedSync". */
export function kindsTextOf(fault: string): string {
  const shown = shownNameOf(fault);
  if (isKind(shown)) return shown;
  return (isFaultName(fault) && kindsOfFault(fault).join(" or ")) || fault;
}

/** The faults among which a user can choose in one place. */
export interface FaultMenu {
  readonly place: Place;
  readonly kinds: readonly CountedKind[];
  /** Why another kind cannot be chosen, unless only other targets have it. */
  readonly whyNot: (kind: CountedKind) => string;
}

/** The faults that the preset of a nodes file makes only with an entry in `allow`. */
export const nodesMenu: FaultMenu = {
  place: "allow",
  kinds: allKinds.filter((kind) => kindTable[kind].nodes === "allow"),
  // An operator would take `allow: [kill]` for a list that forbids partitions.
  whyNot: (kind) =>
    kindTable[kind].nodes === "always"
      ? "the preset always has it, and allow only adds risky faults; choose the faults with the scenario"
      : "a drill never makes it on your own nodes",
};

/**
 * Accepts each name of a kind on the menu.
 *
 * @param others the further names that the place takes, such as those of checks or services
 */
export const faultNameShape =
  ({ place: where, kinds, whyNot }: FaultMenu, others: readonly string[] = []): Shape<string> =>
  (value, place) => {
    const [name, shown] = [typeof value === "string" ? value : "", describeValue(value)];
    const named = kindsNamed(name, where);
    if (others.includes(name) || named.some((kind) => kinds.includes(kind))) return undefined;
    const choices = `write one of ${[...new Set([...kinds, ...others])].join(", ")}`;
    const [kind] = named;
    if (kind !== undefined)
      return {
        place,
        problem: `${shown} does not apply here: ${kindTable[kind].home ?? whyNot(kind)}`,
        remedy: choices,
      };
    const meant = kindsMeantBy(name).filter((it) => kinds.includes(it));
    const remedy =
      meant.length > 0 ? `write ${meant.join(" or ")}` : didYouMean(name, [...new Set([...kinds, ...others])], choices);
    return { place, problem: `${shown} is no kind of fault`, remedy };
  };

/** For a name that belongs to another place or to a single fault of plans, and for a misspelt name of any place. */
function kindsMeantBy(name: string): CountedKind[] {
  const all = Object.values<Meanings>(localNames);
  const isKnown = all.some((names) => Object.hasOwn(names, name));
  const [alias = name] =
    isKnown || similarNames(name, allKinds).length > 0 ? [] : similarNames(name, all.flatMap(Object.keys));
  const elsewhere = all.flatMap((names) => meaningIn(names, alias) ?? []);
  return [...new Set([...elsewhere, ...[shownNameOf(name)].filter(isKind)])];
}
