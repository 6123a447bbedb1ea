/*
 * faultline list: the names of all scenarios, faults, checks and planted bugs, with one sentence each.
 */

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { tableLines } from "../../core/text.ts";
import { scenarios } from "../../scenarios/catalog/index.ts";
import { allChecks } from "../../scenarios/check/all.ts";
import { drilledOn, faultNames, faultTable } from "../../scenarios/plan/faults.ts";
import { UsageError } from "../exit-code.ts";
import { runVerb } from "./command.ts";
import { flag } from "./flags.ts";

interface Row {
  readonly name: string;
  readonly meaning: string;
  /** Further fields of the JSON object. The text shows the most useful one in brackets. */
  readonly more?: { readonly [field: string]: unknown };
}

const kinds: { readonly [kind: string]: () => readonly Row[] } = {
  scenarios: () =>
    scenarios.map(({ name, why, worlds, worldsWhy, ownMembersWhy, checks: names }) => ({
      name,
      meaning: why,
      more: {
        worlds,
        checks: names,
        ...(worldsWhy === undefined ? {} : { worldsWhy }),
        ...(ownMembersWhy === undefined ? {} : { ownMembersWhy }),
      },
    })),
  faults: () =>
    faultNames.map((name) => ({
      name,
      meaning: faultTable[name].meaning,
      more: { drilledOn: drilledOn(name) },
    })),
  checks: () => allChecks().map(({ name, meaning }) => ({ name, meaning })),
  bugs: plantedBugs,
};

/**
 * Reads test/planted. The first line of each file says what the bug does; the line `Reproduction:` names the test that
 * shows it. The npm package has no planted bugs.
 */
function plantedBugs(): Row[] {
  // From reports/, and from dist/reports/.
  const places = ["../../test/planted", "../../../test/planted"].map((path) =>
    fileURLToPath(new URL(path, import.meta.url)),
  );
  const folder = places.find((path) => existsSync(path));
  if (folder === undefined) return [];
  return readdirSync(folder)
    .filter((file) => file.endsWith(".change"))
    .sort((a, b) => (a < b ? -1 : 1))
    .map((file) => {
      const text = readFileSync(join(folder, file), "utf8");
      const witness = /^Reproduction: (\S+)$/m.exec(text)?.[1];
      const meaning = text.split("\n")[0] ?? "";
      return {
        name: file.slice(0, -".change".length),
        meaning,
        ...(witness === undefined ? {} : { more: { witness } }),
      };
    });
}

/** @param argv after the command @returns the exit code of the process */
export function runList(argv: readonly string[]): Promise<number> {
  return runVerb("faultline list", argv, (program) => {
    program
      .description("Lists scenarios, faults, checks or planted bugs.")
      .argument("[KIND]", `${Object.keys(kinds).join(", ")} (default: all)`)
      .addOption(flag("--json", "one object a line"))
      .addHelpText("after", "\nExample:\n  faultline list scenarios\n")
      .action((kind: string | undefined, flags: { readonly json?: boolean }) => {
        if (kind !== undefined && !Object.hasOwn(kinds, kind)) {
          throw new UsageError(`there is no list of ${kind}; give one of ${Object.keys(kinds).join(", ")}`);
        }
        const chosen = kind === undefined ? Object.keys(kinds) : [kind];
        for (const name of chosen) print(name, kinds[name]?.() ?? [], flags.json === true, chosen.length > 1);
      });
  });
}

function bracketsOf(more: Row["more"]): unknown {
  if (more?.["drilledOn"] !== undefined) return `drills: ${more["drilledOn"]}`;
  if (!Array.isArray(more?.["worlds"])) return more?.["witness"];
  const worlds = more["worlds"].join(", ");
  return more["ownMembersWhy"] === undefined ? worlds : `${worlds}: own members`;
}

function print(kind: string, rows: readonly Row[], json: boolean, titled: boolean): void {
  if (json) {
    for (const { name, meaning, more } of rows) {
      process.stdout.write(`${JSON.stringify({ kind: kind.slice(0, -1), name, meaning, ...more })}\n`);
    }
    return;
  }
  if (titled) process.stdout.write(`${kind}\n`);
  const cells = rows.map(({ name, meaning, more }) => {
    const brackets = bracketsOf(more);
    return [name, brackets === undefined ? meaning : `${meaning} [${brackets}]`];
  });
  for (const line of tableLines(cells)) process.stdout.write(`${titled ? "  " : ""}${line}\n`);
}
