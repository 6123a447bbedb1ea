/*
 * faultline list: the names of all scenarios, faults, checks and planted bugs, with one sentence each. It
 * reads the tables of all worlds. It is among the simulator's commands because only they know which faults it makes.
 */

import { tableLines } from "../../core/text.ts";
import { flag } from "../../reports/campaign/flags.ts";
import { plantedModule } from "../../reports/host/checkout.ts";
import { newCommand, runVerb } from "../../reports/host/command.ts";
import { exitCodes, UsageError } from "../../reports/host/exit-code.ts";
import { addHelp, type HelpText } from "../../reports/host/help.ts";
import { scenarios } from "../../scenarios/catalog/index.ts";
import { smallScenarios } from "../../scenarios/catalog/small/index.ts";
import { searchScenarios } from "../../scenarios/catalog/topics/index.ts";
import { allChecks } from "../../scenarios/check/all.ts";
import { type Checker, furtherChecks, otherCheckers } from "../../scenarios/check/further-checks.ts";
import { kindsNamed, localNames, nodesMenu } from "../../scenarios/plan/faults/fault-names.ts";
import { drilledOn, type FaultName, faultNames, faultTable, isFaultName } from "../../scenarios/plan/faults/faults.ts";
import { allKinds, type CountedKind, kindTable } from "../../scenarios/plan/faults/kinds.ts";
import type { Scenario } from "../../scenarios/plan/scenario.ts";
import type { CheckFacts } from "../../scenarios/run/checks/row.ts";
import { commandsRow, isOnlySimulated, nodeChecks } from "../../scenarios/run/checks/table.ts";
import { classMenu } from "../../scenarios/search/generate/fault-classes.ts";
import { situations } from "../../scenarios/targets/client/aim/situations.ts";
import { programFaultMeanings } from "../../scenarios/targets/client/faults.ts";
import { programRules } from "../../scenarios/targets/client/rules/concern.ts";
import { programMenu } from "../../scenarios/targets/client/seeds/program-faults.ts";
import { folderMenu } from "../../scenarios/targets/folder/except.ts";
import { storeMenu } from "../../scenarios/targets/store/contract.ts";
import { storeFaults } from "../../scenarios/targets/store/search/store-scenario.ts";
import { whyNotOnCore } from "../scopes/cluster/faults.ts";
import { coreProfile, etcdProfile, inProcessProfile, storeProfile } from "../world/profile.ts";

/** One line of a list. */
export interface Row {
  readonly name: string;
  readonly meaning: string;
  /** The text shows it in brackets. */
  readonly note?: string;
  /** Further fields of the JSON object. */
  readonly more?: { readonly [field: string]: unknown };
}

const kinds: { readonly [kind: string]: () => readonly Row[] } = {
  scenarios: () => [
    ...scenarios.map((scenario) => rowOfScenario(scenario, "catalog")),
    ...searchScenarios.map((scenario) => rowOfScenario(scenario, "search")),
    {
      name: storeFaults.name,
      meaning: storeFaults.why,
      note: "other stores",
      more: { of: "stores", worlds: storeFaults.worlds, checks: [] },
    },
    ...smallScenarios.map(({ name, why }) => ({
      name,
      meaning: why,
      note: "sim --exhaustive",
      more: { of: "exhaustive", worlds: [], checks: [] },
    })),
  ],
  faults: () => [
    ...faultNames.map(rowOfFault),
    ...rowsOf(programFaultMeanings, "programs", "programs"),
    ...Object.keys(localNames.program)
      .filter((name) => !isFaultName(name))
      .map(rowOfAlias),
    ...rowsOf(situations, "situations", "programs: a situation"),
    ...allKinds.filter((kind) => !isFaultName(kind) && !(kind in programFaultMeanings)).map(rowOfKind),
  ],
  checks: () => [
    ...allChecks().map(({ name, meaning }) => ({ name, meaning, more: { of: "plans" } })),
    ...[...[...nodeChecks, commandsRow].map(entryOfCheck), ...Object.entries(furtherChecks)].map(
      ([name, { meaning, addedBy }]) => ({
        name,
        meaning,
        note: addedBy.join(", "),
        more: { of: "worlds", addedBy },
      }),
    ),
    ...rowsOf(programRules, "programs", "programs: a rule"),
  ],
  bugs: () => plantedModule<{ bugRows(): Row[] }>("bug-rows")?.bugRows() ?? [],
};

const entryOfCheck = ({ name, meaning }: CheckFacts) => [name, { meaning, addedBy: checkersOf(name) }] as const;

/** The kinds of runs that make this check of nodes. */
export function checkersOf(name: string): readonly Checker[] {
  const drill: readonly Checker[] = isOnlySimulated(name) ? [] : ["drill"];
  return ["server simulator", ...drill, ...(otherCheckers[name] ?? [])];
}

function rowOfScenario(
  { name, why, worlds, worldsWhy, ownMembersWhy, checks }: Scenario,
  of: "catalog" | "search",
): Row {
  const members = ownMembersWhy === undefined ? "" : ": own members";
  return {
    name,
    meaning: why,
    note: `${worlds.join(", ")}${members}${of === "search" ? "; of the search" : ""}`,
    more: { of, worlds, checks, worldsWhy, ownMembersWhy },
  };
}

const menus = [classMenu, programMenu, storeMenu, folderMenu, nodesMenu];

/** The places that take this name. */
export const placesOf = (kind: CountedKind): string[] =>
  menus.filter((menu) => menu.kinds.includes(kind)).map(({ place }) => place);

function rowOfKind(name: CountedKind): Row {
  const places = placesOf(name);
  const note = places.join(", ") || "only plans";
  return { name, meaning: sentenceOf(kindTable[name].meaning), note, more: { of: "names" } };
}

function rowOfAlias(name: string): Row {
  const meaning = `An alias that selects ${kindsNamed(name, "program").join(", ")}.`;
  return { name, meaning, note: "programs", more: { of: "kinds" } };
}

/** The servers on which the simulator and drills make the fault. */
export function serversOf(name: FaultName): { readonly simulated: string[]; readonly drilled: string[] } {
  const { needs, traits } = faultTable[name];
  if (needs === "reads") return { simulated: ["folders"], drilled: [] };
  if (needs === "connections") return { simulated: ["services"], drilled: [] };
  if (!storeProfile.abilities.has(needs)) {
    if (inProcessProfile.abilities.has(needs)) return { simulated: ["inProcess"], drilled: [] };
    if (coreProfile.abilities.has(needs)) return { simulated: ["cores"], drilled: [] };
  }
  const [drilled, ofStores] = [drilledOn(name), traits.stores];
  const listOf = (faultline: boolean, etcd: boolean, stores: boolean): string[] =>
    Object.entries({ faultline, etcd, stores }).flatMap(([server, has]) => (has ? server : []));
  // A drill moves the clock of a store with libfaketime.
  const isDrilledOnStores = drilled === "any" || drilled === "store" || needs === "clockJump";
  return {
    simulated: listOf(
      !whyNotOnCore({ fault: name }),
      etcdProfile.abilities.has(needs),
      ofStores && storeProfile.abilities.has(needs),
    ),
    drilled: listOf(["any", "own"].includes(drilled), ["any", "etcd"].includes(drilled), ofStores && isDrilledOnStores),
  };
}

/** The JSON fields `simulatedOn` and `drilledOn` have one word each, which says nothing about most stores. */
function rowOfFault(name: FaultName): Row {
  const { simulated, drilled } = serversOf(name);
  const ofStores = { stores: "store", inProcess: "store", cores: "store" };
  const words = { faultline: simulated.includes("etcd") ? "any" : "own", etcd: "etcd", ...ofStores };
  const [, simulatedOn = "none"] = Object.entries(words).find(([server]) => simulated.includes(server)) ?? [];
  return {
    name,
    meaning: faultTable[name].meaning,
    note: `sim: ${simulated.join(", ") || "none"}; drills: ${drilled.join(", ") || "none"}`,
    more: { of: "members", simulated, drilled, simulatedOn, drilledOn: drilledOn(name) },
  };
}

/** Gives a clause a capital letter and a full stop. */
export const sentenceOf = (clause: string): string => `${clause.charAt(0).toUpperCase()}${clause.slice(1)}.`;

function rowsOf(
  table: { readonly [name: string]: string | { readonly meaning: string } },
  of: string,
  note: string,
): Row[] {
  return Object.entries(table).map(([name, row]) => ({
    name,
    meaning: typeof row === "string" ? row : sentenceOf(row.meaning),
    note,
    more: { of },
  }));
}

const help: HelpText = {
  sections: {
    "The brackets of a fault say where you can write its name": [
      ["scenario", "in faults()"],
      ["program", "in simulate(), faultPlan() and faultline run"],
      ["store, folder", "in except"],
      ["nodes", "in allow"],
    ],
    "With --verbose, each single fault names the servers that can get it": [
      ["faultline", "Faultline's own member"],
      ["etcd", "a stock etcd"],
      ["stores", "the servers of store files"],
      "Some faults are only for folders, services, cores, or nodes with inProcess.",
    ],
    "The brackets of a check say where it applies": [
      ["simulator", "the simulation of Faultline's core"],
      ["server simulator", "the simulation of a stock etcd or a store"],
      ["programs", "the clients that simulate() and faultline run test"],
    ],
  },
  examples: ["faultline list scenarios", "faultline list faults --verbose"],
};

/** @param argv after the command @returns the exit code of the process */
export function run(argv: readonly string[]): Promise<number> {
  const program = newCommand("faultline list")
    .description("Lists scenarios, faults, checks or planted bugs.")
    .argument("[KIND]", `${Object.keys(kinds).join(", ")} (default: all)`)
    .optionsGroup("Output:")
    .addOption(
      Object.assign(flag("--verbose"), {
        description: "also list the single faults of plans, and the situations of programs",
      }),
    )
    .addOption(flag("--json", "one object on each line"));
  addHelp(program, argv, help);
  return runVerb(
    program,
    argv,
    (kind: string | undefined, flags: { readonly json?: boolean; readonly verbose?: boolean }) => {
      if (kind !== undefined && !Object.hasOwn(kinds, kind)) {
        throw new UsageError(`there is no list of ${kind}; give one of ${Object.keys(kinds).join(", ")}`);
      }
      const chosen = kind === undefined ? Object.keys(kinds) : [kind];
      for (const name of chosen) {
        const isShort = name === "faults" && !flags.json && !flags.verbose;
        print(
          name,
          isShort ? allKinds.map(rowOfKind) : (kinds[name]?.() ?? []),
          flags.json === true,
          chosen.length > 1,
        );
      }
      return exitCodes.passed;
    },
  );
}

function print(kind: string, rows: readonly Row[], json: boolean, titled: boolean): void {
  if (json) {
    for (const { name, meaning, more } of rows) {
      process.stdout.write(`${JSON.stringify({ kind: kind.slice(0, -1), name, meaning, ...more })}\n`);
    }
    return;
  }
  if (titled) process.stdout.write(`${kind}\n`);
  const cells = rows.map(({ name, meaning, note }) => [name, note === undefined ? meaning : `${meaning} [${note}]`]);
  for (const line of tableLines(cells)) process.stdout.write(`${titled ? "  " : ""}${line}\n`);
}
