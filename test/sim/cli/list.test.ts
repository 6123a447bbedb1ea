/*
 * `faultline list` knows every name that a user can meet.
 */
import { expect, test } from "vitest";
import { scenarios } from "../../../scenarios/catalog/index.ts";
import { smallScenarios } from "../../../scenarios/catalog/small/index.ts";
import { searchScenarios } from "../../../scenarios/catalog/topics/index.ts";
import { checkNames } from "../../../scenarios/plan/checks.ts";
import { faultNames } from "../../../scenarios/plan/faults/faults.ts";
import { situationNames } from "../../../scenarios/targets/client/aim/situations.ts";
import { programRuleNames } from "../../../scenarios/targets/client/rules/concern.ts";
import { programFaultKinds } from "../../../scenarios/targets/client/seeds/program-faults.ts";
import { list } from "../../../sim/cli/index.ts";
import { printedBy } from "../../kit/printed.ts";
import { productFolders, sourceFiles } from "../../tidy/sources.ts";

async function listed(kind: string): Promise<{ readonly name: string; readonly [field: string]: unknown }[]> {
  const { code, stdout } = await printedBy(() => list([kind, "--json"]));
  expect(code).toBe(0);
  return stdout.split("\n").flatMap((line) => (line === "" ? [] : JSON.parse(line)));
}

/** The texts that these patterns capture in the product's sources. */
const namesInSources = (patterns: readonly RegExp[], files = sourceFiles(productFolders)): string[] =>
  files.flatMap(({ text }) => patterns.flatMap((pattern) => [...text.matchAll(pattern)].map(([, name = ""]) => name)));

const scenarioNames = () => [
  ...[...scenarios, ...searchScenarios, ...smallScenarios].map(({ name }) => name),
  "store-faults",
  // A file that no table of the catalog imports.
  ...namesInSources([/export default \w*[sS]cenario\(\{\s+name: "([^"]+)"/g], sourceFiles(["scenarios/catalog"])),
];

/** Worlds create their results in place, so only the sources show their names. */
const namesOfResults = () =>
  namesInSources([
    /\b(?:resultOf|resultOfRule|unknownResult)\(\s*"([a-z-]+)"/g,
    /\bname: "([a-z-]+)",\s+(?:verdict: "\w+",\s+detail|violations)\b/g,
    /\bconst \w+Check = "([a-z-]+)"/g,
  ]);

test.each([
  ["scenarios", scenarioNames],
  ["faults", () => [...faultNames, ...programFaultKinds, ...situationNames, "cutOff", "killProcess", "compact"]],
  ["checks", () => [...checkNames, ...programRuleNames, ...namesOfResults(), "invariants", "lock-service"]],
  ["bugs", () => ["read-without-proof", "log-is-never-synced"]],
])("list has all %s, each once and with its meaning", async (kind, namesOf) => {
  const rows = await listed(kind);
  const names = rows.map(({ name }) => name);
  expect(namesOf().filter((name) => !names.includes(name))).toEqual([]);
  expect(names).toEqual([...new Set(names)]);
  expect(rows.filter(({ meaning }) => String(meaning).length <= 10)).toEqual([]);
});

test("the scan of the sources sees each form in which a world names a check", () => {
  expect(namesOfResults()).toEqual(
    expect.arrayContaining(["learners", "rules", "run-complete", "situations", "flags"]),
  );
});

test("list says on which members the simulator and drills make a fault", async () => {
  expect(await listed("faults")).toEqual(
    expect.arrayContaining(
      [
        { name: "kill", simulatedOn: "any", drilledOn: "any" },
        { name: "damageLog", simulatedOn: "own", drilledOn: "own" },
        { name: "stall", simulatedOn: "etcd", drilledOn: "none" },
        { name: "failpoint", simulatedOn: "none", drilledOn: "etcd" },
        { name: "silenceConnections", simulated: ["stores"], simulatedOn: "store", drilledOn: "own" },
        { name: "lateFileCalls", simulated: ["inProcess"], simulatedOn: "store", drilledOn: "none" },
        { name: "loseMessage", simulated: ["cores"], simulatedOn: "store", drilledOn: "none" },
        { name: "delayMessage", simulated: ["cores"], simulatedOn: "store", drilledOn: "none" },
        { name: "repeatMessage", simulated: ["cores"], simulatedOn: "store", drilledOn: "none" },
      ].map((row) => expect.objectContaining(row)),
    ),
  );
  expect((await printedBy(() => list(["--verbose"]))).stdout).toMatch(
    /^ {2}stall .*\[sim: etcd, stores; drills: none\]$/m,
  );
  expect((await printedBy(() => list(["faults"]))).stdout).toMatch(/^lostDisk .*\[scenario, program, allow\]$/m);
  expect(await listed("faults")).toContainEqual(
    expect.objectContaining({ name: "addMember", simulated: ["faultline", "etcd"] }),
  );
  expect(await listed("checks")).toContainEqual(
    expect.objectContaining({ name: "leaks", addedBy: ["server simulator"] }),
  );
});

test("list names the reproduction of each planted bug", async () => {
  expect(
    (await listed("bugs")).filter(({ witness, of }) => of !== "drills" && !String(witness).startsWith("test/")),
  ).toEqual([]);
});
