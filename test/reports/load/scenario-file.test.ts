import { spawnSync } from "node:child_process";
import { readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { run as runDrill } from "../../../chaos/cli/drill/drill-command.ts";
import { compileScenario } from "../../../reports/load/compile.ts";
import { loadScenarioFiles, planOfFile } from "../../../reports/load/load.ts";
import cloggedLinks from "../../../scenarios/catalog/network/clogged-links.ts";
import type { PlannedKvOperation } from "../../../scenarios/plan/plan.ts";
import { checkPlan, toStored } from "../../../scenarios/plan/plan-format.ts";
import { scenarioOfValue } from "../../../scenarios/search/authoring/define-scenario.ts";
import { at, workload } from "../../../scenarios/search/authoring/index.ts";
import { planOf } from "../../../sim/scopes/cluster/runner.ts";
import { builtProgram } from "../../kit/build.ts";
import { printedBy } from "../../kit/printed.ts";
import { run } from "../../kit/run-command.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { failingScenario, scenarioText } from "../../sim/scenario-texts.ts";
import { root } from "../../tidy/sources.ts";

function projectWith(text: string) {
  const folder = temporaryFolder({ "mine.ts": text, "helper.ts": "\nexport const late = () => Math.random();" });
  const file = join(folder, "mine.ts");
  const sim = (...flags: string[]) =>
    printedBy(() => run(["sim", "--from", file, "--jobs", "1", "--out", folder, ...flags]));
  return { folder, file, sim };
}

test("the example of the manual runs, with its fixed and its random faults", async () => {
  const example =
    /```ts\n(\/\/ my-scenario\.ts\n.*?)```/s.exec(readFileSync(join(root, "docs/faults.md"), "utf8"))?.[1] ??
    expect.unreachable();
  const { folder, sim } = projectWith(example);
  expect(await sim()).toMatchObject({ code: 0 });
  const history = readFileSync(join(folder, "slow-disks-and-no-leader-1/history.jsonl"), "utf8");
  expect(history).toContain('"fault":"isolate"');
  expect(history).toContain('"fault":"slowDisk"');
});

test("a scenario and its imports know their own places, also as CommonJS", async () => {
  const folder = temporaryFolder({
    "mine.cjs": `const { scenario } = require("faultline");
      const name = require("node:fs").readFileSync(__dirname + "/name", "utf8") + require("./lib/a.mjs").suffix;
      module.exports = scenario({ name, durationMs: 100 });`,
    name: "mine",
    "lib/a.mjs": 'export const suffix = "-" + import.meta.dirname.split("/").pop();',
  });
  const compiled = await compileScenario(join(folder, "mine.cjs"));
  expect(planOfFile(compiled, 1, planOf).scenario).toBe("mine-lib");
});

test("a scenario has the same plans as a file and as a built-in scenario", async () => {
  const compiled = await compileScenario(join(root, "scenarios/catalog/network/clogged-links.ts"));
  expect(JSON.stringify({ ...toStored(planOfFile(compiled, 3, planOf)), isWritten: undefined })).toBe(
    JSON.stringify(toStored(planOf(cloggedLinks, 3))),
  );
});

test("threads give the same runs as one thread, even if the file has state, and report a late mistake", async () => {
  // The plans of the first seeds are checked before any run. The mistake is in seed 14.
  const faults = 'faults: ({ random }) => [at(100 * ++calls).kill(random.below(14) === 0 ? "n9" : "n1")]';
  const { folder, file, sim } = projectWith(`${scenarioText(faults)}let calls = 0;`);
  const flags = ["--seeds", "20", "--json"];
  const here = await sim(...flags);
  const args = [builtProgram, "sim", "--from", file, "--jobs", "2", ...flags];
  const threads = spawnSync(process.execPath, args, { cwd: folder, encoding: "utf8" });
  const digestsOf = (stdout: string) => stdout.match(/"digest":"\w+"/g) ?? [];
  expect(digestsOf(here.stdout).length).toBeGreaterThan(1);
  expect(digestsOf(threads.stdout)).toEqual(digestsOf(here.stdout));
  expect(threads).toMatchObject({
    status: 2,
    stderr: expect.stringContaining(/^faultline: .*/m.exec(here.stderr)?.[0] ?? "?"),
  });
  expect(here.stderr).toMatch(/mine\.ts: seed \d+: .*"n9" is not a member/);
});

test("a failed run names its file, and replay, shrink and report work without the file", async () => {
  const { folder, file, sim } = projectWith(failingScenario);
  expect((await sim("--verify", "--verbose")).stdout).toContain(
    `the run before shrinking: faultline sim --from ${file} --seed 1 --verify`,
  );
  rmSync(file);
  const directory = join(folder, "mine-1");
  expect((await printedBy(() => run(["report", directory]))).stdout).toContain("violated mine seed 1");
  expect((await printedBy(() => run(["shrink", directory]))).code).toBe(1);
  expect((await printedBy(() => run(["replay", join(directory, "shrunk.json"), "--out", folder]))).code).toBe(1);
});

test("shrink continues from the shrunk plan of a run, and keeps a copy of it", async () => {
  const { folder, sim } = projectWith(failingScenario);
  await sim();
  const directory = join(folder, "mine-1");
  const shrink = async (runs: string) =>
    JSON.parse((await printedBy(() => run(["shrink", directory, "--json", "--shrink-runs", runs]))).stdout);
  const first = await shrink("100");
  const text = readFileSync(first.plan, "utf8");
  const second = await shrink("1");
  expect(second.partsBefore).toBe(first.partsBefore);
  expect(second.partsAfter).toBeLessThanOrEqual(first.partsAfter);
  expect(readFileSync(join(directory, "shrunk-before.json"), "utf8")).toBe(text);
});

test("shrink starts again if the shrunk plan of a run is damaged, and keeps a copy of it", async () => {
  const { folder, sim } = projectWith(failingScenario);
  await sim();
  const directory = join(folder, "mine-1");
  writeFileSync(join(directory, "shrunk.json"), '{"format":');
  expect(await printedBy(() => run(["shrink", directory]))).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("shrinking starts again"),
  });
  expect(readFileSync(join(directory, "shrunk-before.json"), "utf8")).toBe('{"format":');
});

test("shards of a file can be merged from different directories, but not after the file has changed", async () => {
  const [first, second] = [projectWith(scenarioText()), projectWith(scenarioText())];
  const merge = () => printedBy(() => run(["merge", first.folder, second.folder, "--out", first.folder]));
  await first.sim("--seeds", "2", "--shard", "1/2");
  await second.sim("--seeds", "2", "--shard", "2/2");
  expect((await merge()).stdout).toContain("holds    2 runs of 2 shards");
  writeFileSync(second.file, scenarioText("durationMs: 900"));
  await second.sim("--seeds", "2", "--shard", "2/2");
  expect((await merge()).stderr).toContain("differ in config");
});

test.each([
  [/does not compile.*\n.*mine\.ts:3:\d+: /, scenarioText("faults: [")],
  [/mine\.ts:1:10: .*"scenaro"; a scenario can import/, 'import { scenaro } from "faultline"; scenaro();'],
  [/"store"; a scenario can import .*, and a store file needs --target/, 'import { store } from "faultline"; store();'],
  [/mine\.ts: the file has no default export; write/, "export const one = 1;"],
  [/mine\.ts: scenario: a function is not an object/, "export default () => 1;"],
  [/mine\.ts:3:\d+: the scenario calls Math\.random.*random\.below/, scenarioText("durationMs: Math.random()")],
  [/helper\.ts:2:\d+: seed 1: .*Math\.random/, `import { late } from "./helper.js";${scenarioText("faults: late")}`],
  [/calls Date\.now/, scenarioText("durationMs: Date.now()")],
  [/calls new Date/, scenarioText("why: String(new Date())")],
  [/two different plans/, scenarioText('faults: [at(1).copyDisk("n1", require("node:crypto").randomUUID())]')],
  [/scenario\.fault: is an unknown field; did you mean faults\?/, scenarioText("fault: []")],
  [/"crash" is no kind of fault; write kill/, scenarioText('faults: faults(["crash"])')],
  [/workload\.clients: 0 is not an integer/, scenarioText("workload: workload({ clients: 0 })")],
  [/5000 ms is not before the end.*raise durationMs/, scenarioText("faults: [at(5_000).killAll()]")],
  [/persistent: is missing/, scenarioText('faults: [at(5).failSync("n1", {})]')],
  [/mine\.ts: line 3 nests deeper than the limit of 100/, scenarioText(`why: ${"[".repeat(2e4)}${"]".repeat(2e4)}`)],
  [/mine\.ts:3:\d+: a function calls itself without end/, scenarioText("why: (function deeper() { deeper(); })()")],
  [/mine\.ts is too large: the limit .* is 16 MiB/, " ".repeat(2 ** 24 + 1)],
  [/reaches\[0\].* is not a coverage point; did you mean lease\/expired/, scenarioText(`reaches: ["lease/expird"]`)],
])("sim and drill refuse a wrong file with %s", async (message, text) => {
  const { folder, file, sim } = projectWith(text);
  const refused = { code: 2, stderr: expect.stringMatching(message) };
  expect(await sim()).toMatchObject(refused);
  expect(await printedBy(() => runDrill(["--from", file, "--seed", "1", "--out", folder]))).toMatchObject(refused);
});

test.each([
  ['at(5).cutOneWay("n2", "n3")', 'at(5).cutOneWay({ from: "n2", to: "n3" })'],
  ['at(5).delayLink("n2", "n3", 9)', 'at(5).delayLink({ from: "n2", to: "n3", delayMs: 200 })'],
  ['at(5).partition("n1", "n2")', 'at(5).partition(["n1"], ["n2", "n3"])'],
  ['at(5).partition([["n1"], ["n2"]])', 'at(5).partition(["n1"], ["n2", "n3"])'],
  ['at(5).slowDisk("n1", { byMs: 9 })', 'at(5).slowDisk("n1", 200)'],
  ['at(5).failFile("n1", "ENOSPC")', 'at(5).failFile("n1", { error: "ENOSPC" })'],
  ['at(5).kill(["n1", "n2"])', 'at(5).kill("n1")'],
  ['at(5).kill("n1", { powerLoss: true })', "a power loss is powerLoss(target)"],
  ['at(5).healNetwork("n1")', "at(5).healNetwork()"],
  ["({ workload: { clients: 3 } })", "workload: workload({ clients: 3 })"],
  ["({ cluster: 3 })", "cluster: { voters: 3 }"],
  ['({ faults: at(5).kill("n1") })', 'faults: [at(2_000).kill("leader")]'],
  ['({ faults: ["crashes"] })', 'faults(["partition"])'],
  ["({ faults: [at(5)] })", "at() has only a time"],
  ['({ faults: [{ ...at(5).kill("n1"), forMs: 9 }] })', "plan the repair as a further entry"],
  ['workload({ operations: ["put"] })', "operations: { put: 3, get: 1 }"],
])("the error of %s shows %s", (source, form) => {
  const options = () => runInNewContext(source, { at, workload });
  expect(() => scenarioOfValue({ name: "mine", ...options() })).toThrow(form);
});

test.each([
  ["seedrandom", 'import seedrandom from "seedrandom";', 'seedrandom("a")()'],
  [
    "faultline/check",
    'import { faultPlan } from "faultline/check"; import * as fc from "fast-check";',
    "fc.array(faultPlan()).canShrinkWithoutContext([])",
  ],
])("a scenario may import %s, but still may not call Math.random", async (_, imports, value) => {
  const { folder, file } = projectWith("");
  symlinkSync(join(root, "node_modules"), join(folder, "node_modules"));
  writeFileSync(
    join(folder, "tsconfig.json"),
    JSON.stringify({ compilerOptions: { paths: { "faultline/check": [join(root, "chaos/package/check.js")] } } }),
  );
  writeFileSync(file, imports + scenarioText(`why: String(${value}), faults: () => [at(Math.random()).killAll()]`));
  const compiled = await compileScenario(file);
  expect(() => planOfFile(compiled, 1, planOf)).toThrow(/mine\.ts:\d+:\d+: seed 1: the scenario calls Math\.random/);
  writeFileSync(file, imports + scenarioText(`why: String(${value})`));
  expect(planOfFile(await compileScenario(file), 1, planOf).scenario).toBe("mine");
});

test("a function of a package may not call Math.random for a scenario", async () => {
  const folder = temporaryFolder({
    "node_modules/dice/index.js":
      "const loaded = Math.random() + Date.now(); exports.roll = () => loaded + Math.random();",
    "mine.ts": `import { roll } from "dice";${scenarioText("why: String(roll())")}`,
    "unused.ts": `import { roll } from "dice";${scenarioText("why: roll.name || 'dice'")}`,
  });
  await expect(loadScenarioFiles([join(folder, "mine.ts")], [])).rejects.toThrow("calls Math.random");
  expect(await loadScenarioFiles([join(folder, "unused.ts")], [])).toHaveLength(1);
});

test("a file may be saved as UTF-16, as PowerShell does", async () => {
  const { file, sim } = projectWith("");
  writeFileSync(file, `\ufeff${scenarioText()}`, "utf16le");
  expect(await sim()).toMatchObject({ code: 0 });
});

test("a plan that a program builds may nest no deeper than one in a file", () => {
  let operation: PlannedKvOperation = { op: "range", key: "k" };
  for (let level = 0; level < 50; level++) operation = { op: "txn", compares: [], success: [operation], failure: [] };
  const client = { client: 1, home: 0, timeoutMs: 1_000, failover: false, calls: [{ id: 1, atMs: 0, operation }] };
  expect(checkPlan({ ...planOf(cloggedLinks, 1), clients: [client] })).toMatchObject({
    error: expect.stringContaining("nests deeper than the limit of 100 levels"),
  });
});

test("a missing file, a name that is used twice, and a file without --from are refused", async () => {
  const { file, sim } = projectWith(scenarioText());
  expect((await sim("--from", "absent.ts")).stderr).toContain("--from absent.ts is not a file");
  expect((await sim("--from", file)).stderr).toContain("another scenario of this command is named mine");
  expect((await sim("other.ts")).stderr).toMatch(/--target other\.ts for a store file, or --from other\.ts/);
});
