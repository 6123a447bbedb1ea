/*
 * A store file with a tiny Go server under `faultline sim`: verdicts, exact replay, and mistakes of the file.
 */

import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { at } from "../../../../scenarios/plan/faults/timeline.ts";
import { buildsIn, storeIn } from "../../../../scenarios/plan/plan.ts";
import { serialisePlan, toStored } from "../../../../scenarios/plan/plan-format.ts";
import { defaultMode } from "../../../../sim/scopes/scope.ts";
import { guestOfTarget } from "../../../../sim/targets/guest-targets.ts";
import { guestScope } from "../../../../sim/targets/scope.ts";
import { subjectOf } from "../../../../sim/targets/subject-of.ts";
import { planAt } from "../../../kit/plan-at.ts";
import { printedBy } from "../../../kit/printed.ts";
import { run } from "../../../kit/run-command.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { buildMsMax, whyNoGo } from "../../go/go.ts";

const folder = join(import.meta.dirname, "tiny-store");
const file = join(folder, "tiny.mjs");

async function planOn(target: string, seed = 1) {
  const subject = subjectOf((await guestOfTarget(target)) ?? expect.unreachable("a store is a guest"));
  return subject.planOf(subject.searched, seed);
}

const faultline = (words: readonly string[]) => printedBy(() => run(words));

const noGo = whyNoGo();

describe.skipIf(noGo)(`with Go${noGo ? ` (${noGo})` : ""}`, { timeout: buildMsMax }, () => {
  test("a run repeats after another run, while it is recorded, and in another folder", async () => {
    const copy = temporaryFolder();
    cpSync(folder, copy, { recursive: true });
    const [plan, moved] = [await planOn(file), await planOn(join(copy, "tiny.mjs"))];
    const [first, other] = [await guestScope.run(plan), await guestScope.run({ ...plan, seed: 2 })];
    const again = await guestScope.explain(moved);
    expect([buildsIn(moved), storeIn(moved)?.hash]).toEqual([buildsIn(plan), storeIn(plan)?.hash]);
    expect([again.digest, again.history.slice(1)]).toEqual([first.digest, first.history.slice(1)]);
    expect(other.digest).not.toBe(first.digest);
    expect(again.trace).toContainEqual(expect.objectContaining({ lane: "n1", text: "serving" }));
  });

  test("the correct server holds", async () => {
    const { code, stdout } = await faultline(["sim", "--seeds", "6", "--jobs", "1", "--target", file]);
    expect([code, stdout]).toEqual([0, expect.stringMatching(/^holds +6 runs, in/m)]);
  });

  test("a server that never syncs loses writes, and its shrunk plan replays with its goroutines", async () => {
    const out = temporaryFolder();
    const flags = ["--seeds", "6", "--jobs", "1", "--shrink-runs", "5", "--drills", "0", "--out", out];
    const { code, stdout } = await faultline(["sim", ...flags, "--target", `${file}:server=no-sync`]);
    expect([code, stdout]).toEqual([1, expect.stringContaining("lost")]);
    const directory = /report +(\S+)\/report\.html/.exec(stdout)?.[1] ?? "";
    expect(readFileSync(join(directory, "members/n1.log"), "utf8")).toContain("serving");
    const stopped = await faultline([
      "replay",
      join(directory, "shrunk.json"),
      "--until-ms",
      "0",
      "--goroutines",
      "n1",
    ]);
    expect(stopped.stdout).toMatch(/goroutines of n1.*main\.main/s);
    expect((await guestScope.run(planAt(join(directory, "shrunk.json")))).verdict).toBe("violated");
  });

  test("a plan gives a varied setting its value, unless the target does, and it must not change a fact", async () => {
    const runOn = async (target: string) => {
      const faults = [at(500).powerLoss("n1"), at(600).restart("all")];
      const plan = await planOn(`${file}:${target}`);
      const phases = { ...plan.phases, safetyMs: 700 };
      return guestScope.run({ ...plan, faults, phases, settings: { flaw: "no-sync" } });
    };
    expect(await runOn("varies=flaw")).toMatchObject({ verdict: "violated", tested: { flags: ["flaw=no-sync"] } });
    expect((await runOn("varies=flaw,flaw=correct")).verdict).toBe("holds");
    await expect(runOn("varies=failover")).rejects.toThrow("flaw=no-sync changes store.failoverMs");
    await expect(runOn("varies=nothing")).rejects.toThrow("no setting flaw; remove it from the settings of the plan");
  });

  test("a deadlock is shrunk, and its page and its report show the blocked goroutines", async () => {
    const out = temporaryFolder();
    const flags = ["--search-runs", "1", "--jobs", "1", "--shrink-runs", "12", "--drills", "0", "--out", out];
    const { stdout } = await faultline(["sim", ...flags, "--target", `${file}:server=deadlock`]);
    const directory = /^report +(\S+)\/report\.html/m.exec(stdout)?.[1] ?? expect.unreachable(stdout);
    const blocked = /n1: \d+ blocked, \d+ idle.*\[sync\.Mutex\.Lock\].*main\.answer +\S*main\.go:\d+/s;
    expect(readFileSync(join(directory, "report.html"), "utf8")).toMatch(blocked);
    const report = readFileSync(join(directory, "report.md"), "utf8");
    expect(report).toMatch(blocked);
    expect(report).toMatch(/tiny, build \w+.*Real processes:\*\* not tried.*## Steps.*replay shrunk\.json --target/s);
  });

  test("the page of a leak shows its growth, and the stack and the creator of its goroutines", async () => {
    const out = temporaryFolder();
    const path = join(out, "plan.json");
    writeFileSync(path, serialisePlan({ ...(await planOn(`${file}:server=goroutine-leak`)), faults: [] }));
    const { stdout, stderr } = await faultline(["replay", path, "--no-shrink", "--out", out]);
    const page = /(\S+report\.html)/.exec(stdout + stderr)?.[1] ?? expect.unreachable(stderr);
    expect(readFileSync(page, "utf8")).toMatch(
      /\d+ in the calm cluster, \d+ after the plan.*\d+ goroutines \[chan send\].*created by main\.hold +\S*main\.go:\d+/s,
    );
  });

  test("a replay takes the recorded build or the current one, and writes the files of a moment", async () => {
    const out = temporaryFolder();
    const [path, files] = [join(out, "plan.json"), join(out, "files")];
    const plan = await planOn(file);
    const replay = (...flags: string[]) => faultline(["replay", path, "--until-ms", "50", ...flags]);
    writeFileSync(path, serialisePlan({ ...plan, faults: [] }));
    expect(await replay("--build", "recorded", "--files", files)).toMatchObject({ code: 0 });
    expect(readFileSync(join(files, "n1/data/log"), "utf8")).toContain("k00 v2 ");
    expect((await replay("--files", files)).stderr).toContain("give a new one, or move it aside");
    const builds = buildsIn(plan).map((build) => ({ ...build, hash: "0123456789abcdef" }));
    writeFileSync(path, JSON.stringify({ ...toStored(plan), builds }));
    expect(await replay()).toMatchObject({ code: 0, stderr: expect.stringContaining("with --build recorded") });
    expect(await replay("--build", "recorded")).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("was removed"),
    });
  });

  test.for([
    ["server=deaf", /n1 is not ready after 8\d+ ms.*ECONNREFUSED.*waiting for a licence/s],
    ["client=mute", /no read saw a value.*\n {2}durable: .*\nrepeat +faultline replay \S+plan\.json\n/s],
    ["client=typo", /tiny\.mjs:\d+:\d+: read: socket\.get is not a function/],
    ["client=real-file", /leaves virtual time at \S*tiny\.mjs:\d+:\d+: it uses a real file\n.*faultline drill/],
  ] as const)("the trial of %s ends the command", async ([setting, message]) => {
    const { code, stderr } = await faultline(["sim", "--target", `${file}:${setting}`, "--out", temporaryFolder()]);
    expect([code, stderr]).toEqual([2, expect.stringMatching(message)]);
  });

  test("a call that the host lacks leaves the run without a verdict", async () => {
    const { verdict, checks } = await guestScope.run(await planOn(`${file}:server=exec`));
    expect([verdict, checks.find(({ name }) => name === "run-complete")?.detail]).toEqual([
      "unknown",
      expect.stringMatching(/n1 needs .* in main\.main \(main\.go:\d+/),
    ]);
  });

  test("--verify shows the first difference that a client with global state causes", async () => {
    const plan = await planOn(`${file}:client=global-counter`);
    const { verdict, checks } = await guestScope.run(plan, { ...defaultMode, verify: true });
    Reflect.deleteProperty(globalThis, "tinyCalls");
    expect([verdict, checks.at(-1)?.detail]).toEqual([
      "unknown",
      expect.stringMatching(/first: .*"get probe 1\\n"\n +second: .*"get probe \d{2,}\\n"/),
    ]);
  });
});
