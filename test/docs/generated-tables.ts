/*
 * Generates the tables of checks, rules, faults and labels in docs from those that the program uses. A page marks
 * the place of each with the lines `<!-- generated: NAME -->` and `<!-- end -->`.
 */
import assert from "node:assert";
import { allChecks } from "../../scenarios/check/all.ts";
import { type Checker, furtherChecks } from "../../scenarios/check/further-checks.ts";
import { exercises, procedures } from "../../scenarios/plan/exercises.ts";
import { kindsOfFault } from "../../scenarios/plan/faults/counted-faults.ts";
import { localNames } from "../../scenarios/plan/faults/fault-names.ts";
import { type FaultName, faultNames, faultTable, isRepairName } from "../../scenarios/plan/faults/faults.ts";
import { allKinds, kindTable } from "../../scenarios/plan/faults/kinds.ts";
import {
  abilitiesAt,
  type CriticalMoment,
  criticalMoments,
  isDiskMoment,
  isLogMoment,
  momentNames,
} from "../../scenarios/plan/faults/moments.ts";
import { checkTable, commandsRow, nodeChecks } from "../../scenarios/run/checks/table.ts";
import { situations } from "../../scenarios/targets/client/aim/situations.ts";
import { programFaultMeanings } from "../../scenarios/targets/client/faults.ts";
import { programRules } from "../../scenarios/targets/client/rules/concern.ts";
import { checkersOf, placesOf, sentenceOf, serversOf } from "../../sim/cli/list-command.ts";
import { labelMeanings } from "./labels.ts";

/** Markdown tables, by the names of their places. */
type Tables = { readonly [place: string]: string };
type Row = readonly [name: string, ...cells: string[]];

const code = (name: string): string => `\`${name}\``;
const line = (cells: readonly string[]): string => `| ${cells.join(" | ")} |\n`;

function table(head: readonly string[], rows: readonly Row[]): string {
  return [head, head.map(() => "---"), ...rows.map(([name, ...cells]) => [code(name), ...cells])].map(line).join("");
}

const meaningsOf = (rows: { readonly [name: string]: { readonly meaning: string } }): Row[] =>
  Object.entries(rows).map(([name, { meaning }]) => [name, sentenceOf(meaning)]);

const checkerTexts: { readonly [Name in Checker]: string } = {
  simulator: "Faultline's simulated core",
  "server simulator": "simulated servers",
  "etcd simulator": "simulated etcd",
  drill: "drills",
  runbook: "runbooks",
  program: "client programs",
  check: "`faultline check`",
  report: "`faultline report`",
};
const checkersText = (checkers: readonly Checker[]): string => checkers.map((name) => checkerTexts[name]).join(", ");

const checks: Tables = {
  history: table(
    ["check", "guarantee"],
    allChecks().map(({ name, meaning }) => [name, meaning]),
  ),
  nodes: table(
    ["check", "guarantee", "applies to"],
    [...nodeChecks, commandsRow].map(({ name, meaning }) => [name, meaning, checkersText(checkersOf(name))]),
  ),
  parts: table(
    ["part", "of the check", "guarantee"],
    checkTable.flatMap(({ name, parts = {} }) =>
      Object.entries(parts).map(([part, meaning]): Row => [part, code(name), meaning]),
    ),
  ),
  others: table(
    ["check", "guarantee", "applies to"],
    Object.entries(furtherChecks).map(([name, { meaning, addedBy }]) => [name, meaning, checkersText(addedBy)]),
  ),
  exercises: table(["exercise", "what it tests"], meaningsOf(exercises)),
  procedures: table(["closing step", "an operator …"], Object.entries(procedures)),
};

const clientRules: Tables = {
  rules: table(
    ["rule", "guarantee", "how to fix a violation"],
    Object.entries(programRules).map(([name, { meaning, repair }]) => [name, sentenceOf(meaning), sentenceOf(repair)]),
  ),
};

function rowOfFault(name: FaultName): Row {
  const { meaning, fields, optional } = faultTable[name];
  const { simulated, drilled } = serversOf(name);
  const lists = [Object.keys({ ...fields, ...optional }).map(code), simulated, drilled];
  return [name, meaning, ...lists.map((list) => list.join(", ") || "none")];
}

function sightOf(moment: CriticalMoment): string {
  if (isLogMoment(moment)) return "in the log";
  if (isDiskMoment(moment)) return "as a call to the disk";
  return abilitiesAt(moment).length === 0 ? "by its own request" : "never";
}

const faultColumns = ["effect", "fields", "in the simulator", "in drills"];
const faults: Tables = {
  kinds: table(
    ["name", "effect", "places", "faults in plans"],
    allKinds.map((kind) => [
      kind,
      sentenceOf(kindTable[kind].meaning),
      placesOf(kind).join(", ") || "none",
      faultNames
        .filter((name) => kindsOfFault(name).includes(kind))
        .map(code)
        .join(", "),
    ]),
  ),
  local: table(
    ["name", "place", "stands for"],
    Object.entries(localNames).flatMap(([place, names]) =>
      Object.entries(names).map(
        ([name, kinds]): Row => [name, place, kinds.map(code).join(", ") || `only the fault ${code(name)} of plans`],
      ),
    ),
  ),
  servers: table(["fault", ...faultColumns], faultNames.filter((name) => !isRepairName(name)).map(rowOfFault)),
  repairs: table(["repair", ...faultColumns], faultNames.filter(isRepairName).map(rowOfFault)),
  moments: table(
    ["moment", "a node …", "a drill sees it"],
    momentNames.map((name) => [name, criticalMoments[name], sightOf(name)]),
  ),
  programs: table(["fault", "effect"], Object.entries(programFaultMeanings)),
  situations: table(["situation", "what happens"], meaningsOf(situations)),
};

/** The pages in docs that have generated tables. */
export const generatedPages = [
  { page: "checks.md", tables: checks },
  { page: "clients.md", tables: clientRules },
  { page: "faults.md", tables: faults },
  { page: "verdicts.md", tables: { labels: table(["line", "meaning"], Object.entries(labelMeanings)) } },
] as const;

/** Returns the text with each table in its place. Throws unless it has exactly the places of these tables. */
export function withTables(text: string, tables: Tables): string {
  const places = /(<!-- generated: (\w+) -->).*?(<!-- end -->)/gs;
  assert.deepEqual(
    [...text.matchAll(places)].map(([, , name]) => name),
    Object.keys(tables),
  );
  return text.replace(places, (_, begin: string, name: string, end: string) => `${begin}\n\n${tables[name]}\n${end}`);
}
