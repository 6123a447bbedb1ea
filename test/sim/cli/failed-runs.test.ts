import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { runCampaign } from "../../../reports/campaign/campaign.ts";
import type { RunSink } from "../../../reports/campaign/world.ts";
import { Progress } from "../../../reports/host/command.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import { planFileText } from "../../../scenarios/plan/plan-format.ts";
import { SimulatedWorld } from "../../../sim/cli/simulated-world.ts";
import { defaultMode } from "../../../sim/scopes/scope.ts";
import { scopes } from "../../../sim/scopes/scopes.ts";
import { printedBy } from "../../kit/printed.ts";
import { run } from "../../kit/run-command.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { quietPlan } from "../scopes/cluster/quiet-plan.ts";

/** Each write is too large for the members, so none succeeds after healing. The last seed has the fewest calls. */
function stalledRun(seed: number) {
  const operation = { op: "put", key: "a", value: "v" } as const;
  const calls = Array.from({ length: 8 - seed }, (_, id) => ({ id: id + 1, atMs: 200 + 100 * id, operation }));
  return scopes.cluster.run({
    ...quietPlan([at(50).pause("n3")], { requestBytesMax: 1 }),
    seed,
    clients: [{ client: 1, home: 0, timeoutMs: 2_000, failover: false, calls }],
    phases: { safetyMs: 100, progressBoundMs: 2_000, settleMs: 100 },
    checks: ["progress"],
  });
}

async function tell(runs: number) {
  const out = mkdtempSync(join(tmpdir(), "faultline-causes-"));
  onTestFinished(() => rmSync(out, { recursive: true }));
  const { signal } = new AbortController();
  const world = new SimulatedWorld({ out, mode: defaultMode, signal });
  const addAll = async (sink: RunSink): Promise<void> => {
    for (const seed of [1, 2, 3, 4, 5]) await sink.add(world.finished(stalledRun(seed)));
  };
  const shrinking = { cause: { ms: Infinity, runs }, totalMs: Infinity };
  const { stdout, stderr } = await printedBy(() =>
    runCampaign({ stages: [{ world, extent: 5, run: addAll }], shrinking, out, json: false, signal }),
  );
  return { text: stderr + stdout, keptSeeds: readdirSync(out).flatMap((name) => /\d$/.exec(name) ?? []) };
}

test("a cause is told once, by its shrunk smallest run, and only its first runs get a directory too", async () => {
  const { text, keptSeeds } = await tell(60_000);
  expect(text.match(/^failure +no progress after healing/gm)).toHaveLength(1);
  expect(text).toMatch(/shrunk from 5 to \d parts\n(?:advice .*\n)?repeat {3}faultline replay \S+-5\/shrunk.json/);
  expect(text).toMatch(/seen in 5 runs: \S+ 5, 1, 2, 3, 4$/m);
  expect(text).not.toContain("is paused");
  expect(text).toMatch(/^found {4}no progress after healing: \S+-1\/report.html\n/);
  expect(keptSeeds).toEqual(["1", "2", "3", "5"]);
});

test("without shrinking, the steps keep the faults and the beliefs of the members", async () => {
  const { text } = await tell(0);
  expect(text).toMatch(/fault {2}n3 is paused\n +\(.*n3: paused\)/);
  expect(text).not.toContain("shrunk");
});

test("an interrupted shrink command writes its plan, unless an earlier one has found a smaller plan", async () => {
  const large = planFileText(stalledRun(1).plan, process.versions.node);
  const small = planFileText(stalledRun(5).plan);
  const shrunkIn = async (earlier: { readonly "shrunk.json"?: string }) => {
    const folder = temporaryFolder({ "plan.json": large, ...earlier });
    const show = vi.spyOn(Progress.prototype, "show").mockImplementation(() => void process.emit("SIGINT"));
    const { code } = await printedBy(() => run(["shrink", join(folder, "plan.json")]));
    show.mockRestore();
    return [code, readFileSync(join(folder, "shrunk.json"), "utf8")];
  };
  expect(await shrunkIn({})).toEqual([1, large]);
  expect(await shrunkIn({ "shrunk.json": small })).toEqual([130, small]);
});

test("the replay of a shrunk plan that tests too little gets the verdict of the plan from before shrinking", async () => {
  const whole = planFileText({ ...quietPlan([]), checks: [], requires: [] });
  const shrunk = planFileText({ ...quietPlan([]), checks: ["watch"], requires: ["watch"] });
  const replay = (files: { readonly [name: string]: string }, name: string) => {
    const folder = temporaryFolder(files);
    return printedBy(() => run(["replay", join(folder, name), "--out", folder]));
  };
  const ending = (code: number, words: string) => ({ code, stdout: expect.stringContaining(words) });
  const known = { "plan.json": shrunk, "original-ab.json": whole };
  for (const name of ["plan.json", "."])
    expect(await replay(known, name)).toMatchObject(ending(0, "original-ab.json, from before shrinking"));
  expect(await replay({ "plan.json": whole, "shrunk.json": shrunk }, "shrunk.json")).toMatchObject(
    ending(0, "plan.json, from before shrinking"),
  );
  expect(await replay({ "plan.json": shrunk, "shrunk.json": shrunk }, "shrunk.json")).toMatchObject({ code: 1 });
  expect(await replay({ "shrunk.json": shrunk }, "shrunk.json")).toMatchObject(ending(1, "keep the plan.json"));
  // `faultline shrink other.json` also writes shrunk.json beside the plan.json of another run.
  for (const other of [{ seed: 2 }, { scenario: "other" }]) {
    const unrelated = JSON.stringify({ ...JSON.parse(whole), ...other });
    expect(await replay({ "plan.json": unrelated, "shrunk.json": shrunk }, "shrunk.json")).toMatchObject(
      ending(1, "keep the plan.json"),
    );
  }
});

test("a budget in runs ends the shrinking after so many", async () => {
  const file = join(temporaryFolder({ "plan.json": planFileText(stalledRun(1).plan) }), "plan.json");
  const { stdout } = await printedBy(() => run(["shrink", file, "--shrink-runs", "3", "--json"]));
  expect(JSON.parse(stdout)).toMatchObject({ tries: 3 });
});

test.each(["raft", "store", "server"] as const)("each step of the %s scope is told in words", (name) => {
  const scope = scopes[name];
  for (let seed = 1; seed <= 10; seed++) {
    const { plan } = scope.run(scope.generate({ scenario: name, seed }));
    const story = scope.explain(plan).story ?? [];
    expect(story).toHaveLength(scope.sizeOf(plan) + 2);
    expect(story.filter(({ text, beliefs }) => /undefined|\[object|\{"/.test(text) || !beliefs)).toEqual([]);
  }
});
