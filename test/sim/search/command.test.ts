import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { loadBundled } from "../../../reports/host/bundles.ts";
import { simulatorOfPage } from "../../../reports/page/document.ts";
import { simulatorScript } from "../../../reports/page/scripts.ts";
import { smallScopeNames } from "../../../scenarios/plan/step-plan.ts";
import { printedBy } from "../../kit/printed.ts";
import { run, runAmong } from "../../kit/run-command.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { readBugs } from "../../planted/command/planted-bugs.ts";
import { PlantedCopy } from "../../planted/command/planted-copy.ts";

// Only the bundle records coverage points.
const bundled = await loadBundled("sim", () => import("../../../sim/cli/index.ts"));

async function faultline(typed: string) {
  const printed = await printedBy(() => runAmong(bundled, typed.split(" ")));
  const lines = printed.stdout.split("\n").filter((line) => line.startsWith("{"));
  return { ...printed, runs: lines.map((line) => JSON.parse(line)) };
}

test.each([
  ["", "--seed 1000001"],
  [" --seed 8 --shard 1/2", "--seed 1000008"],
  [" --seeds 2..2", "--seed 1000030 --seeds 1"],
])("a short search%s advises one with new seeds", async (flags, seeds) => {
  const { stdout } = await faultline(`sim steady --search-runs 1 --jobs 1 --out ${temporaryFolder({})}${flags}`);
  expect(stdout).toContain(`; run: faultline sim --search-s 600 ${seeds} steady --jobs 1`);
});

describe.each(smallScopeNames)("--scope %s", (scope) => {
  test("a seed gives the same run alone, within a range, and from its plan", async () => {
    const out = temporaryFolder({});
    const range = await faultline(`sim --scope ${scope} --seeds 5..7 --jobs 1 --verify --json`);
    expect(range).toMatchObject({ code: 0, runs: [{ seed: 5 }, { seed: 6, scope }, { seed: 7 }] });
    const same = { code: 0, runs: [{ digest: range.runs[1].digest }] };
    expect(await faultline(`sim --scope ${scope} --seed 6 --json --out ${out}`)).toMatchObject(same);
    expect(await faultline(`replay ${out}/${scope}-6 --json`)).toMatchObject(same);
    expect((await faultline(`replay ${out}/${scope}-6 --trace`)).stdout).toMatch(/^1\. \{/m);
  });

  test("a mistake in a plan file is reported with its place", async () => {
    const out = temporaryFolder({});
    await faultline(`sim --scope ${scope} --seed 6 --out ${out}`);
    const file = join(out, `${scope}-6`, "plan.json");
    writeFileSync(file, readFileSync(file, "utf8").replace('"steps": [', '"steps": [{"step":"crush"},'));
    expect(await faultline(`replay ${file}`)).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("plan.steps[0]"),
    });
  });
});

test.each([
  ["--file-system posix", "--file-system applies only to"],
  ["--scope raft steady", "--scope raft has no scenarios"],
  ["--scope store --without-invariants", "needs its invariants"],
  ["--out /dev/null/runs", "give a directory that can be written"],
  ["--budget-s 1", "use --search-s"],
  ["--no-shrink --shrink-runs 5", "cannot be used with option '--shrink-runs <n>'"],
])("faultline sim refuses %s", async (typed, text) => {
  expect(await faultline(`sim ${typed}`)).toMatchObject({ code: 2, stderr: expect.stringContaining(text) });
});

test("a campaign mixes the scopes and reports its coverage, and still gives one result for each seed", async () => {
  const { code, runs, stderr } = await faultline("sim --seeds 2 --jobs 1 --json --points --verbose");
  expect([code, runs.length]).toEqual([0, 2]);
  expect(stderr).toMatch(/^holds +2 runs of clusters and 14 of their parts, in /m);
  expect(stderr).toMatch(/^tried +scopes: raft 6 runs .*store 6 runs .*server 2 runs .*cluster 2 runs/m);
  expect(stderr).toMatch(/^tried +coverage points: [1-9]\d+ of \d+ reached/m);
  expect(stderr).toMatch(/^ +0 runs {2}\S+: [A-Z]/m);
});

test("a search in runs names its first seed, and makes the same runs on any number of threads", async () => {
  const out = temporaryFolder({});
  const search = async (jobs: number) =>
    (await faultline(`sim --scope raft --search-runs 195 --seed 5 --jobs ${jobs} --points --out ${out}`)).stdout;
  const [alone, parallel] = [await search(1), await search(2)];
  expect(alone).toMatch(/^run +faultline \S+, simulated, a search of 195 runs from seed 5\n.*^holds +195 runs, in/ms);
  const withoutTimes = (text: string) => text.replace(/^holds +195 runs.*/m, "");
  expect(withoutTimes(parallel)).toBe(withoutTimes(alone));
});

test("shards of a search leave their interesting runs for each other, and can be merged", async () => {
  const [out, known] = [temporaryFolder({}), temporaryFolder({})];
  const shard = (index: number) =>
    faultline(`sim --scope raft --search-s 1 --jobs 1 --shard ${index}/2 --known ${known} --out ${out}`);
  expect([await shard(1), await shard(2)]).toMatchObject([{ code: 0 }, { code: 0 }]);
  expect(readdirSync(known).sort().join(" ")).toMatch(/^corpus-1-\w+\.json corpus-2-\w+\.json$/);
  expect(await printedBy(() => run(["merge", out, "--out", out, "--verbose"]))).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^tried +coverage points: [1-9].*^holds /ms),
  });
  writeFileSync(join(known, "corpus-3-00.json"), "{}");
  expect((await shard(1)).stderr).toMatch(/corpus-3-00\.json: corpus.format: is missing/);
});

test.each(readBugs().filter(({ name }) => name === "range-end-is-included"))(
  "a failure of a small scope ends it, is shrunk, and becomes a known failure",
  async (bug) => {
    const [out, known] = [temporaryFolder({}), temporaryFolder({})];
    const args = `--scope store --jobs 1 --shrink-s 280 --json --out ${out} --known ${known}`.split(" ");
    const runs: { verdict: string; run: string }[] = [];
    const { code } = await PlantedCopy.using(bug, "sim/cli/sim-command.ts", (copy) =>
      copy.run(args, 280_000, (line) => runs.push(JSON.parse(line))),
    );
    expect([code, runs.findIndex(({ verdict }) => verdict === "violated")]).toEqual([1, runs.length - 1]);
    const directory = runs.at(-1)?.run ?? "";
    const read = (file: string) => readFileSync(join(directory, file), "utf8");
    expect(read("shrunk.json").length).toBeLessThan(read("plan.json").length);
    const page = read("report.html");
    // The page keeps the simulator with the bug.
    expect(simulatorOfPage(page)).not.toBe(simulatorScript());
    writeFileSync(join(directory, "report.html"), page.replace("<main>", "<main>old"));
    await printedBy(() => run(["report", directory]));
    expect(read("report.html")).toBe(page);
    const repaired = await faultline(`sim --scope store --seed 1 --json --known ${known}`);
    expect(repaired).toMatchObject({
      code: 0,
      runs: [{ known: expect.stringMatching(/^store\.rules\./) }, { seed: 1 }],
    });
  },
);

test("faultline bugs names the scope and the rule that find a bug, and its page the same search", async () => {
  const out = temporaryFolder({});
  const { runs, stderr } = await faultline(
    `bugs vote-granted-before-durable --by seeds --budget-s 280 --json --report ${out}`,
  );
  expect(runs).toMatchObject([{ found: true, scope: "raft", rule: "vote-not-durable", planSize: expect.any(Number) }]);
  // A replay would run without the bug.
  const page = readFileSync(/^report +(.*)$/m.exec(stderr)?.[1] ?? "", "utf8");
  expect(page).toContain(`faultline bugs vote-granted-before-durable --report ${out}`);
});

test("runs that reach a limit of recovery are marked and counted", async () => {
  const { runs, stderr } = await faultline("sim --scope raft --seeds 120 --jobs 1 --json --verbose");
  const limited = runs.filter(({ limit }) => limit !== undefined);
  const blocked = limited.filter((run) => run.blocked).length;
  expect(stderr).toContain(`note     ${limited.length} runs reached`);
  expect(stderr.replace(/\s+/g, " ")).toContain(
    `${limited.length - blocked} were allowed to lose a write or a vote, and ${blocked} to stay blocked`,
  );
});
