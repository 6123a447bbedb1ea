import { execSync } from "node:child_process";
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { KnownFailures } from "../../../reports/files/known-failures.ts";
import { UsageError } from "../../../reports/host/exit-code.ts";
import { defaultMode } from "../../../sim/scopes/scope.ts";
import { FailureExchange } from "../../../sim/search/failure-exchange.ts";
import { readPlan } from "../../../sim/search/read-plan.ts";
import { scopeOf } from "../../../sim/targets/scope-of-plan.ts";
import { printedBy } from "../../kit/printed.ts";
import { run } from "../../kit/run-command.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { failingScenario, failingWithAnswers, scenarioText } from "../scenario-texts.ts";

const failure = "mine.final-reads.final-read-missing";

function project() {
  const folder = temporaryFolder({ "fails.ts": failingScenario, "holds.ts": scenarioText() });
  const [known, out] = [join(folder, "known"), join(folder, "out")];
  const common = ["--known", known, "--out", out, "--json"];
  return {
    known,
    out,
    plan: join(known, failure, "plan.json"),
    sim: (file: string, flags = "--shrink-s 0") =>
      printedBy(() => run(["sim", "--from", join(folder, file), "--jobs", "1", ...common, ...flags.split(" ")])),
    merge: async () => {
      const printed = await printedBy(() => run(["merge", out, ...common]));
      return { ...printed, ...JSON.parse(printed.stdout) };
    },
  };
}

test("a shard shrinks the plan of a shard that left no result, and merge keeps only the smallest plan", async () => {
  const { known, out, plan, sim, merge } = project();
  await sim("fails.ts", "--seeds 1 --shard 2/2 --shrink-s 0");
  rmSync(join(out, "shard-2-of-2.json"));
  const [found = ""] = readdirSync(join(known, failure));
  const bytesBefore = statSync(join(known, failure, found)).size;
  // This shard has no seed of its own.
  await sim("fails.ts", "--seeds 1 --shard 1/2 --shrink-s 280");
  expect(await merge()).toMatchObject({ code: 1, verdict: "violated", missingShards: [2], known: [{ isNew: true }] });
  expect(readdirSync(join(known, failure))).toEqual(["plan.json"]);
  expect(statSync(plan).size).toBeLessThan(bytesBefore / 2);
  expect((await printedBy(() => run(["replay", join(known, failure), "--out", out]))).code).toBe(1);
});

test("known failures run first on every shard, and count once in the merge", async () => {
  const { out, sim, merge } = project();
  await sim("fails.ts");
  for (const shard of ["1/2", "2/2"]) {
    const { stdout } = await sim("holds.ts", `--seeds 2 --shard ${shard} --shrink-s 0`);
    const runs = stdout
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line));
    expect(runs).toMatchObject([{ known: failure, verdict: "violated" }, { verdict: "holds" }]);
  }
  expect(await merge()).toMatchObject({ code: 1, runs: 3, failures: [{ seed: 1 }], known: [{ isNew: false }] });
  expect(readFileSync(join(out, "overview.html"), "utf8")).toContain(`href="known-${failure}/report.html"`);
});

test("a repaired failure passes, and its smaller plan does not hide a new failure of the same rule", async () => {
  const { known, plan, sim } = project();
  await sim("fails.ts");
  writeFileSync(plan, readFileSync(plan, "utf8").replace('"lossPpm":1000000', '"lossPpm":0'));
  expect((await sim("holds.ts")).code).toBe(0);
  await sim("fails.ts");
  await sim("fails.ts");
  expect(readdirSync(known).sort()).toEqual([failure, `${failure}.2`]);
});

test("a truncated plan is named and replaces nothing", async () => {
  const { known, out, plan, sim } = project();
  await sim("fails.ts");
  const before = readFileSync(plan, "utf8");
  writeFileSync(join(known, failure, "found-00.json"), before.slice(0, 100));
  const { stderr } = await printedBy(() => run(["merge", out, "--known", known]));
  expect(stderr).toMatch(/found-00\.json: .*ends too early.*move this file out of --known/);
  expect(readFileSync(plan, "utf8")).toBe(before);
});

test("a missing shard is named in all reports, and is neither a pass nor a failure", async () => {
  const { out, sim, merge } = project();
  await sim("holds.ts", "--seeds 3 --shard 2/3");
  expect(await merge()).toMatchObject({ code: 2, verdict: "unknown", runs: 1, failures: [], missingShards: [1, 3] });
  expect(readFileSync(join(out, "junit.xml"), "utf8")).toContain('<skipped message="shards 1, 3 of 3 are missing"');
  expect(readFileSync(join(out, "overview.html"), "utf8")).toMatch(/badge unknown.*shards 1, 3 of 3 are missing/s);
});

test("a large campaign counts the passed runs that it does not list", async () => {
  const { out, sim, merge } = project();
  await sim("holds.ts", "--seeds 30000 --shard 1/10000");
  const blob = JSON.parse(readFileSync(join(out, "shard-1-of-10000.json"), "utf8"));
  expect(blob).toMatchObject({ version: 5, runs: [{ seed: 10_000 }], unlisted: [{ scenario: "mine", runs: 2 }] });
  expect(await merge()).toMatchObject({ runs: 3 });
  expect(readFileSync(join(out, "overview.html"), "utf8")).toContain("3 of 3 runs hold");
  expect(readFileSync(join(out, "junit.xml"), "utf8")).toContain("2 more runs hold");
});

test("a directory of runs is refused as the directory of known failures", async () => {
  const { out, sim } = project();
  expect((await sim("holds.ts", `--known ${out}`)).stderr).toContain("is also the directory of --out");
  await sim("holds.ts");
  expect((await printedBy(() => run(["merge", out, "--known", out]))).stderr).toContain("contains the run mine-1");
});

/** By default the run also answers calls, so it has tested something besides its known causes. */
function excusing(scenario = failingWithAnswers) {
  const folder = temporaryFolder({ "fails.ts": scenario });
  const [causes, out] = [join(folder, "my causes"), join(folder, "out")];
  const sim = (...flags: string[]) =>
    printedBy(() =>
      run(["sim", "--from", join(folder, "fails.ts"), "--jobs", "1", "--no-shrink", "--out", out, ...flags]),
    );
  return { causes, out, sim };
}

test("a cause fails sim --excuse once, and then neither sim nor the merge of its shards", async () => {
  const { causes, out, sim } = excusing();
  expect(await sim("--excuse", causes)).toMatchObject({ code: 1, stdout: expect.stringContaining("(new)") });
  const again = await sim("--excuse", causes, "--json", "--shard", "1/1");
  expect(again).toMatchObject({ code: 0, stderr: expect.stringContaining("1 run, 1 excused") });
  expect(JSON.parse(again.stdout)).toMatchObject({ verdict: "violated", run: null });
  expect((await printedBy(() => run(["merge", out, "--excuse", causes, "--out", out]))).code).toBe(0);
  // One cause that is missing fails the run again.
  const [first = ""] = readdirSync(causes);
  rmSync(join(causes, first), { recursive: true });
  expect((await sim("--excuse", causes)).code).toBe(1);
});

test("a record of an earlier format that matches nothing is named, with the command that accepts its failure again", async () => {
  const { causes, out, sim } = excusing();
  await sim("--excuse", causes);
  const [name = ""] = readdirSync(causes);
  const file = join(causes, name, "cause.json");
  const { format, cause } = JSON.parse(readFileSync(file, "utf8"));
  writeFileSync(file, JSON.stringify({ format, version: 3, cause }));
  expect(await sim("--accepted", causes)).toMatchObject({ code: 0, stdout: expect.not.stringMatching(/the record /) });

  writeFileSync(file, JSON.stringify({ format, version: 3, cause: `${cause} in other words` }));
  const named =
    /^note +the record .* has an earlier format, and matches no failure\n +if it means .*\naccept +(mkdir .*)/m;
  await sim("--accepted", causes, "--shard", "1/1");
  expect((await printedBy(() => run(["merge", out, "--accepted", causes, "--out", out]))).stdout).toMatch(named);
  const { code, stdout } = await sim("--accepted", causes);
  expect(code).toBe(1);
  execSync(named.exec(stdout)?.[1] ?? expect.unreachable(stdout));
  expect((await sim("--accepted", causes)).code).toBe(0);
});

test.each(["--known", "--excuse"])("a violation is told although %s is on a full disk", async (flag) => {
  const { causes, sim } = excusing();
  vi.spyOn(KnownFailures.prototype, "offer").mockImplementation(() => {
    throw new UsageError("no space left on device");
  });
  const { code, stdout, stderr } = await sim(flag, causes);
  expect(stderr + stdout).toMatch(/no space left on device.*failure .*repeat .*violated /s);
  expect(code).toBe(1);
});

/** Runs the commands that a failed command has printed for its new causes. */
function accept(output: string): void {
  const commands = output.match(/(?<=^accept +)\S.*/gm) ?? [];
  expect(commands).not.toEqual([]);
  execSync(commands.join(" && "));
}

test("a new cause fails every attempt with --accepted, until a user runs the printed command", async () => {
  const { causes, sim } = excusing();
  expect((await sim("--accepted", causes)).code).toBe(1);
  const retry = await sim("--accepted", causes);
  expect([retry.code, existsSync(causes)]).toEqual([1, false]);
  accept(retry.stdout);
  const files = readdirSync(causes, { recursive: true });
  expect(files).toContainEqual(expect.stringMatching(/\/plan\.json$/));
  expect((await sim("--accepted", causes)).code).toBe(0);
  expect(readdirSync(causes, { recursive: true })).toEqual(files);
});

test("merge --accepted prints how to accept the causes of its shards, and trusts no other directory", async () => {
  const { causes, out, sim } = excusing();
  const merge = (accepted: string) => printedBy(() => run(["merge", out, "--accepted", accepted, "--out", out]));
  await sim("--accepted", causes, "--shard", "1/1");
  const first = await merge(causes);
  expect([first.code, existsSync(causes)]).toEqual([1, false]);
  accept(first.stdout);
  await sim("--accepted", causes, "--shard", "1/1");
  expect([(await merge(causes)).code, (await merge(`${causes} of another project`)).code]).toEqual([0, 1]);
});

test("an accepted cause does not become a known failure", async () => {
  const { causes, out, sim } = excusing();
  accept((await sim("--accepted", causes)).stdout);
  expect((await sim("--accepted", causes, "--known", `${out}-known`)).code).toBe(0);
  expect(readdirSync(`${out}-known`)).toEqual([]);
});

test("--accepted refuses a directory that the command writes, and a file", async () => {
  const { causes, out, sim } = excusing();
  writeFileSync(causes, "");
  const refusals = [
    [[out], "is also the directory of --out"],
    [[join(out, "new-causes")], "gets the new failure signatures of this command"],
    [[`${out}-known`, "--known", `${out}-known`], "is also the directory of --known"],
    [[causes], "is a file"],
    [[causes, "--excuse", causes], "cannot be used with"],
  ] as const;
  for (const [flags, text] of refusals) {
    expect(await sim("--accepted", ...flags)).toMatchObject({ code: 2, stderr: expect.stringContaining(text) });
  }
});

test("after shrinking has slipped to another bug, the found plan decides until it holds", async () => {
  const [found, other] = [excusing(), project()];
  accept((await found.sim("--accepted", found.causes)).stdout);
  await other.sim("fails.ts");
  const runOf = async (file: string) => {
    const plan = readPlan(file);
    return { ...(await scopeOf(plan).run(plan, defaultMode)), target: "./store.ts" };
  };
  const known = new KnownFailures(`${other.known}-slipped`);
  new FailureExchange(known, defaultMode).add(
    await runOf(other.plan),
    await runOf(join(found.out, "mine-1", "plan.json")),
  );
  expect((await found.sim("--known", known.directoryOf("."), "--accepted", found.causes)).code).toBe(0);
  const smallest = known.smallest(failure);
  writeFileSync(smallest, readFileSync(smallest, "utf8").replace('"lossPpm":1000000', '"lossPpm":0'));
  const again = async () => (await other.sim("holds.ts", `--shrink-s 0 --known ${known.directoryOf(".")}`)).code;
  expect(await again()).toBe(1);
  for (const original of known.originals(failure)) cpSync(smallest, original);
  expect(await again()).toBe(0);
});

test("shards give different originals different names, and the merge keeps one for each cause", async () => {
  const { known, plan, sim } = project();
  await sim("fails.ts");
  for (const seed of [1, 2]) {
    const shard = new KnownFailures(`${known}-${seed}`);
    for (const cause of ["a", "b"]) shard.keepOriginal(failure, cause, { ...readPlan(plan), seed });
    shard.keepOriginal(failure, "a", { ...readPlan(plan), seed: 3 });
    cpSync(`${known}-${seed}`, known, { recursive: true });
  }
  const merged = new KnownFailures(known);
  expect(merged.originals(failure)).toHaveLength(4);
  merged.settle();
  expect(merged.originals(failure)).toHaveLength(2);
});

test("a known plan that cannot run is named, with the directory to delete", async () => {
  const { known, plan, sim } = project();
  await sim("fails.ts");
  const exchange = new FailureExchange(new KnownFailures(known), defaultMode, join(known, "missing.ts"));
  const runs = exchange.runKnown({ signal: new AbortController().signal, pool: vi.fn() }, undefined);
  await expect(runs.next()).rejects.toThrow(new RegExp(`${plan}.*missing\\.ts.*delete ${join(known, failure)},`, "s"));
});
