/*
 * A drill has each fault that its user has named, or it is refused. A search adapts to its machine.
 */
import { join } from "node:path";
import { expect, test } from "vitest";
import { fitDrill } from "../../../chaos/cli/drill/fit-drill.ts";
import { planSourceOf } from "../../../chaos/cli/drill/plan-source.ts";
import { type Ability, capabilitiesFrom, capabilitySummary } from "../../../chaos/drill/machine/abilities.ts";
import { generateDrill } from "../../../chaos/drill/record/drill-plans.ts";
import type { Target } from "../../../chaos/drill/target.ts";
import { parseTarget } from "../../../chaos/targets/parse-target.ts";
import { builtInScenario } from "../../../reports/load/built-in.ts";
import { scenarios as catalog } from "../../../scenarios/catalog/index.ts";
import { namedFaultsOf } from "../../../scenarios/catalog/named-faults.ts";
import { combined } from "../../../scenarios/catalog/topics/combined.ts";
import { tourScenarios } from "../../../scenarios/catalog/topics/tour.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { losesPower } from "../../../scenarios/run/faults/observed-effect.ts";
import { at, faults, type ScenarioOptions, scenario, workload } from "../../../scenarios/search/authoring/index.ts";
import { writtenPlanOf } from "../../../scenarios/search/authoring/written-plan.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

function targetOf(text: string): Target {
  const target = parseTarget(text);
  if ("problem" in target) throw new Error(target.problem);
  return target;
}

const without = (lacking: readonly Ability[], target = targetOf("faultline")) => ({
  ...{ target, out: "", signal: new AbortController().signal },
  machine: {
    network: "proxy" as const,
    capabilities: capabilitiesFrom((it) => (lacking.includes(it) ? { whyNot: `no ${it}` } : { how: "signals" })),
  },
});

const light = { name: "mine", durationMs: 9_000, workload: workload({ clients: 1, operationsPerSecond: 1 }) };
const written = (planned: NonNullable<ScenarioOptions["faults"]>): Plan =>
  writtenPlanOf(scenario({ ...light, faults: planned }), 1, generateDrill);

test.each([
  ["powerLoss", [at(500).pause("n1"), at(800).resume("n1"), at(3_000).powerLoss("n1")]],
  ["powerLoss", [at(500).pause("n1"), faults(["powerLoss"], { quietMs: 1_000, lengthMs: 500 })]],
  ["interrupt", [at(500).interrupt({ after: "leaderElected", by: "powerLoss" })]],
])("a scenario with the fault %s is refused if a kill would replace it", (name, planned) => {
  const plan = written(planned);
  const problem = `scenario mine cannot have its fault ${name}: no powerLoss`;
  expect(fitDrill(plan, without(["powerLoss"]), "all")).toEqual({ problem });
  expect(fitDrill(plan, without(["cut"]), "all")).toBe(plan);
});

test("a nodes file that can only kill refuses a partition and a stale snapshot, and names their commands", () => {
  const nodes = [1, 2, 3].map((port) => ({ endpoint: `127.0.0.1:${port}`, container: `c${port}` }));
  const folder = temporaryFolder({ "nodes.json": JSON.stringify({ nodes, commands: { kill: "a", start: "b" } }) });
  const options = without([], targetOf(`nodes:${join(folder, "nodes.json")}`));
  const kill = [at(5_000).kill("n1"), at(6_000).restart("n1")];
  const others = [at(1).isolate("leader"), at(2).healNetwork(), at(3).copyDisk("n3", "a"), at(4).restoreDisk("a")];
  expect(fitDrill(written([...others, ...kill]), options, "all")).toEqual({
    problem: expect.stringMatching(/fault isolate: .* no commands cut and heal .*fault copyDisk: .* copy and restore/s),
  });
  expect(fitDrill(written(kill), options, "all")).toMatchObject({ faults: kill });
});

function fitNamed(name: string, lacking: readonly Ability[], seed = 1) {
  const chosen = builtInScenario(name);
  const plan = generateDrill({ ...chosen, workload: light.workload }, seed);
  return { plan, fitted: fitDrill(plan, without(lacking), namedFaultsOf(chosen)) };
}

test.each<[string, Ability]>([
  ["leader-killed", "processes"],
  ["leader-cut-off", "cut"],
  ["stale-snapshot-restored", "oldDisk"],
  ["crash-recover-all", "powerLoss"],
])("the scenario %s is refused without %s", (name, ability) => {
  expect(fitNamed(name, [ability]).fitted).toEqual({ problem: expect.stringContaining(`: no ${ability}`) });
});

const scenariosOfKills = catalog.filter(({ killsSuffice }) => killsSuffice).map(({ name }) => name);

test.each(scenariosOfKills)("%s plans only kills where the power cannot fail, and says so", (name) => {
  const all = [1, 2, 3, 4, 5, 6, 7, 8].map((seed) => fitNamed(name, ["powerLoss"], seed));
  const changed = all.filter(({ plan }) => plan.faults.some(({ fault }) => losesPower(fault)));
  expect(changed.length).toBeGreaterThan(0);
  for (const { plan, fitted } of changed) {
    if ("problem" in fitted) throw new Error(fitted.problem);
    expect(fitted.faults.filter(({ fault }) => losesPower(fault))).toEqual([]);
    expect(fitted.faults).toHaveLength(plan.faults.length);
    expect(fitted.leftOut).toContainEqual({ kind: "fault", name: "powerLoss", reason: "no powerLoss" });
  }
});

test("the drills of `faultline all` have only faults that need no privileges", () => {
  const options = without(["powerLoss", "fileCalls", "fullDisk", "clockJump"]);
  for (const plan of tourScenarios.map((it) => generateDrill(it, 1))) expect(fitDrill(plan, options, "all")).toBe(plan);
});

test("a search adapts its own plans so that they can be repeated, but refuses a named scenario at once", () => {
  const options = without(["powerLoss", "clog"]);
  const sourceOf = (name: string) => {
    const scenarios = [{ ...builtInScenario("mixed-everything"), workload: light.workload }, builtInScenario(name)];
    const chosen = { scenarios, files: [], searched: combined, planner: undefined, seed: 2, shard: undefined };
    return planSourceOf(chosen, options);
  };
  const plans = Array.from({ length: 8 }, sourceOf("steady"));
  expect(plans.some(({ leftOut }) => leftOut !== undefined)).toBe(true);
  for (const plan of plans) expect(fitDrill(plan, options, "all")).toBe(plan);
  expect(() => sourceOf("clogged-links")).toThrow("cannot have its fault clogLinks: no clog");
});

test("a target that can only kill does not claim pauses", () => {
  const { capabilities } = without([]).machine;
  expect(capabilitySummary({ ...capabilities, processes: { how: "ssh", part: "kill" } }, ["processes"])).toBe("kill");
});
