/*
 * A flag has the same meaning and takes the same values in every command that has it.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { run as drill } from "../../../chaos/cli/drill/drill-command.ts";
import { run as members } from "../../../chaos/cli/etcd/members-command.ts";
import { compileEtcd, runbook } from "../../../chaos/cli/index.ts";
import { run as all } from "../../../chaos/cli/main-job.ts";
import { run } from "../../../chaos/cli/run/run-job.ts";
import { sharedFlags } from "../../../reports/campaign/flags.ts";
import { merge } from "../../../reports/cli/index.ts";
import { bugs, replay, shrink, sim } from "../../../sim/cli/index.ts";
import { printedBy } from "../../kit/printed.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { failingScenario } from "../../sim/scenario-texts.ts";
import { productFolders, root, sourceFiles } from "../../tidy/sources.ts";

const etcd = (argv: readonly string[]) => members(argv, compileEtcd);
const commands = { all, sim, replay, shrink, bugs, drill, run, runbook, merge, etcd };

function printedFor(line: string) {
  const [name, ...argv] = line.split(" ");
  const command = Object.entries(commands).find(([known]) => known === name)?.[1];
  if (command === undefined) throw new Error(`this test lacks the command ${name}`);
  return printedBy(() => command(argv));
}

async function expectRefusal(line: string, remedy: string): Promise<void> {
  expect(await printedFor(line)).toMatchObject({ code: 2, stderr: expect.stringContaining(remedy) });
}

test("no command defines a shared flag again", () => {
  const top = readdirSync(root)
    .filter((path) => path.endsWith(".ts"))
    .map((path) => ({ path, text: readFileSync(join(root, path), "utf8") }));
  const shared = [...Object.keys(sharedFlags), "--target"];
  const definitions = [...top, ...sourceFiles(productFolders)]
    // The flags of etcdctl and etcdutl are etcd's.
    .filter(({ path }) => !path.startsWith("chaos/ctl/"))
    .flatMap(({ path, text }) =>
      [...text.matchAll(/[oO]ption\(\s*"(--[a-z-]+)/g)].flatMap(([, name = ""]) =>
        shared.includes(name) ? `${path} ${name}` : [],
      ),
    );
  expect(definitions.sort()).toEqual(["reports/campaign/flags.ts --target"]);
});

test.each(["all", "sim", "drill", "run"])("%s refuses a wrong range of seeds in the same words", async (name) => {
  await expectRefusal(`${name} --seeds 9..7`, "--seeds 9..7: give a count like 2000 or a range like 100..199");
  const command = name === "run" ? " true" : "";
  await expectRefusal(`${name} --seeds 7..9 --seed 3${command}`, "not both");
  await expectRefusal(`${name} --seeds 5 --seed ${Number.MAX_SAFE_INTEGER}${command}`, "give a smaller one");
});

test.each(["all", "sim", "replay plan.json", "bugs", "drill", "run"])(
  "%s takes --no-shrink or --shrink-s, but not both",
  (name) =>
    expectRefusal(
      `${name} --no-shrink --shrink-s 5${name === "run" ? " true" : ""}`,
      "'--no-shrink' cannot be used with option '--shrink-s <n>'",
    ),
);

test.each(["run", "runbook stop-leader", "etcd --members 1"])(
  "%s takes one release or checkout of etcd",
  async (name) => {
    const command = name === "run" ? " true" : "";
    await expectRefusal(`${name} --target etcd@3.7${command}`, "give a complete release such as etcd@3.7.5");
    await expectRefusal(
      `${name} --target etcd@3.6.0,3.7.5${command}`,
      "only faultline drill changes releases; give one",
    );
  },
);

test.each([
  ["drill --target faultline-native", "On real processes, that member is --target faultline"],
  ["replay plan.json --target nodes:staging.yaml", "Only faultline drill works on your own nodes"],
  ["runbook --target raft", "takes faultline, etcd"],
  ["sim --seeds 5 --keep-going", "--keep-going applies to a search"],
  ["drill --no-keep-going", "--no-keep-going applies to a search"],
  ["run --pairs 4 true", "add --checks all"],
  ["run --jobs 65 true", "give at most 64"],
  ["run --seeds 1000001 true", "at most 1000000 seeds"],
  ["drill --shrink-s 5", "add --search-s"],
  ["drill --search-s 0 --shrink-s 5", "add --search-s"],
  ["sim --search-s 0 --seeds 5 --keep-going", "--keep-going applies to a search"],
  ["drill --shard 1/2", "add --seeds or --search-s"],
  ["drill --seeds 4 --jobs 2 --network netns", "give --network proxy"],
  ["drill --seeds 4 --jobs 2 --target 127.0.0.1:1", "is one cluster; leave --jobs out"],
  ["shrink plan.json --shrink-s 0", "give more, or use faultline replay"],
  ["sim --known=", "--known is empty"],
  ["sim --excuse a --known b", "cannot be used with"],
  ["sim --excuse same --out same", "--excuse same is also the directory of --out"],
  ["bugs --by drills --budget-cpu-s 5", "--budget-cpu-s applies to the simulator"],
  ["bugs log-is-never-synced --by seeds", "--by seeds applies to the simulator"],
  ["bugs zzzzzzzzzzzzzzzz", "faultline list bugs lists all"],
  ["drill --search-s 5 --seeds 3", "leave --seeds out"],
  ["drill --search-s 5 --jobs 17", "at most 16 clusters"],
  ["drill --seeds 3 --plan plan.json", "cannot be used with"],
  ["drill steady --seeds 1001", "at most 1000 seeds; use --search-s"],
])("%s is refused with the remedy", expectRefusal);

test.each([
  ["sim", "--without-invariants"],
  ["replay", "--without-invariants"],
])("only the full help of %s has %s", async (name, rare) => {
  const short = await printedFor(`${name} --help`);
  const full = [await printedFor(`${name} --help-all`), await printedFor(`${name} --help all`)];
  expect([short.code, short.stdout.includes(rare), short.stdout.includes("--help-all")]).toEqual([0, false, true]);
  for (const each of full) expect(each).toMatchObject({ code: 0, stdout: expect.stringContaining(rare) });
});

test("an error about the directory of excused causes names the flag that the user gave", async () => {
  const file = join(temporaryFolder({ file: "" }), "file");
  await expectRefusal(`drill --search-s 5 --excuse ${file}`, `--excuse ${file}`);
});

const shortScenario = (name: string) => `import { workload } from "faultline";
  export default { name: "${name}", why: "Short.", cluster: { voters: 1 }, durationMs: 300,
    workload: workload({ operations: { put: 1 } }), faults: [] };`;

/** The scenario and the seed of each run that `--json` has printed. */
const namesOfRuns = (stdout: string): string[] =>
  stdout
    .split("\n")
    .flatMap((line) => (line === "" ? [] : JSON.parse(line)))
    .map(({ scenario, seed }) => `${scenario} ${seed}`);

test.each(["sim", "drill"])("%s pairs the same seeds with scenarios and shards, and can be merged", async (name) => {
  const folder = temporaryFolder({ "even.ts": shortScenario("even"), "odd.ts": shortScenario("odd") });
  const from = `--from ${folder}/even.ts --from ${folder}/odd.ts`;
  const shard = (flags: string) => printedFor(`${name} ${from} --no-shrink --json --out ${folder}/out ${flags}`);
  const merged = async () => JSON.parse((await printedFor(`merge ${folder}/out --json --out ${folder}/all`)).stdout);
  const first = await shard("--seed 7 --seeds 4 --shard 2/3 --jobs 2");
  expect(namesOfRuns(first.stdout), first.stderr).toEqual(["odd 7", "even 10"]);
  expect(await merged()).toMatchObject({ runs: 2, missingShards: [1, 3] });
  const second = await shard("--seeds 7..10 --shard 3/3");
  expect(namesOfRuns(second.stdout), second.stderr).toEqual(["even 8"]);
  expect(await merged()).toMatchObject({ runs: 3, missingShards: [1] });
  expect(await shard("--seeds 7..8 --shard 1/3")).toMatchObject({ code: 0, stdout: "" });
  await expectRefusal(`merge ${folder}/out --out ${folder}/all`, "differ in config");
});

test.each(["sim", "drill"])("%s runs only its seeds with --search-s 0", async (name) => {
  const folder = temporaryFolder({ "short.ts": shortScenario("short") });
  const flags = `--from ${folder}/short.ts --seeds 7..7 --search-s 0 --json --out ${folder}/out`;
  const { code, stdout, stderr } = await printedFor(`${name} ${flags}`);
  expect([code, namesOfRuns(stdout)], stderr).toEqual([0, ["short 7"]]);
});

test("a search of the simulator takes named scenarios in turn, with the seeds of its shard", async () => {
  const folder = temporaryFolder({ "holds.ts": shortScenario("holds"), "fails.ts": failingScenario });
  const from = `--from ${folder}/holds.ts --from ${folder}/fails.ts`;
  const flags = `--search-s 1000000 --seed 7 --shard 1/3 --jobs 1 --no-shrink --json --out ${folder}/out`;
  const { code, stdout, stderr } = await printedFor(`sim ${from} ${flags}`);
  expect([code, namesOfRuns(stdout)], stderr).toEqual([1, ["mine 12"]]);
});

test("a search of the simulator that keeps going makes all its runs", async () => {
  const folder = temporaryFolder({ "fails.ts": failingScenario });
  const flags = `--search-runs 3 --keep-going --jobs 1 --no-shrink --json --out ${folder}/out`;
  const { code, stdout, stderr } = await printedFor(`sim --from ${folder}/fails.ts ${flags}`);
  expect([code, namesOfRuns(stdout)], stderr).toEqual([1, ["mine 1", "mine 2", "mine 3"]]);
});

test.for([
  ["--search-runs 2", [undefined]],
  ["--seeds 2", [1, 2]],
] as const)("the last JSON object of sim %s has the reasons for all that was not tested", async ([flag, seeds]) => {
  const folder = temporaryFolder({ "holds.ts": shortScenario("holds") });
  const { stdout } = await printedFor(
    `sim --from ${folder}/holds.ts ${flag} --jobs 1 --json --shard 1/1 --out ${folder}/out`,
  );
  const objects = stdout
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line));
  const { untested } = JSON.parse((await printedFor(`merge ${folder}/out --json --out ${folder}/all`)).stdout);
  expect(untested).toContainEqual(expect.objectContaining({ reason: expect.any(String) }));
  expect(objects.map(({ seed }) => seed)).toEqual(seeds);
  expect(objects.at(-1)).toMatchObject({ verdict: "holds", command: { verdict: "holds", runs: 2, untested } });
});

test("a drill leaves the channel to the parent process alone", async () => {
  const listeners = process.listeners("disconnect");
  expect(await printedFor("drill --probe")).toMatchObject({ code: 0 });
  expect(process.listeners("disconnect")).toEqual(listeners);
});
