/*
 * Searches are limited by runs and not by time, so the results do not depend on the machine.
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { listOf } from "../../../../scenarios/shape.ts";
import { SimRandom } from "../../../../sim/machine/random.ts";
import { bundle } from "../../../planted/command/bundle.ts";
import { type PlantedBug, readBugs } from "../../../planted/command/planted-bugs.ts";
import type * as Entry from "./entry.ts";

const folder = mkdtempSync(join(tmpdir(), "faultline-raft-scope-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

async function load(bug?: PlantedBug): Promise<typeof Entry> {
  const file = join(folder, `${bug?.name ?? "unchanged"}.mjs`);
  await bundle("test/sim/scopes/raft/entry.ts", file, bug);
  return import(file);
}

const { raftScope, runSeed, runSteps } = await load();
const runs = Array.from({ length: 100 }, (_none, seed) => runSeed(raftScope, seed + 1));
const someRuns = runs.slice(0, 20);

test("random runs differ from each other and break no rule", () => {
  expect(runs.flatMap(({ broken, plan }) => (broken === undefined ? [] : { seed: plan.seed, broken }))).toEqual([]);
  expect(new Set(runs.map(({ digest }) => digest)).size).toBe(runs.length);
});

test("a generated plan is valid, and its replay from JSON with a trace repeats the run", () => {
  const lines: string[] = [];
  for (const { plan, digest, events } of someRuns) {
    expect(
      raftScope.setupShape(plan.setup, "setup") ?? listOf(raftScope.stepShape)(plan.steps, "steps"),
    ).toBeUndefined();
    const replay = runSteps(raftScope, JSON.parse(JSON.stringify(plan)), { trace: (line) => lines.push(line) });
    expect([replay.digest, replay.events]).toEqual([digest, events]);
  }
  expect(lines.join("\n")).toMatch(/^ {2}n\d is leader in term 1: last 1\/1, committed 0/m);
});

test("a plan breaks no rule if steps are removed, or if it has the steps of another setup", () => {
  const random = new SimRandom(1);
  for (const { plan } of someRuns) {
    expect(
      runSteps(raftScope, { ...plan, steps: plan.steps.filter(() => random.below(4) > 0) }).broken,
    ).toBeUndefined();
    expect(runSteps(raftScope, { ...plan, setup: raftScope.generateSetup(random) }).broken).toBeUndefined();
  }
});

test("a variation keeps the first steps and continues with others", () => {
  const { steps } = runSeed(raftScope, 1).plan;
  const { plan, broken } = runSeed(raftScope, 1, { variations: [{ at: 10, seed: 2 }] });
  expect([plan.steps.slice(0, 10), broken]).toEqual([steps.slice(0, 10), undefined]);
  expect(plan.steps).not.toEqual(steps);
});

test("a setup that breaks an assumption is refused", () => {
  const setup = raftScope.generateSetup(new SimRandom(1));
  expect(raftScope.setupShape({ ...setup, voters: 5, learners: 2, spares: 0 }, "setup")?.problem).toBe("has 7 members");
  const withoutClocks = { ...setup, clocks: false, config: { ...setup.config, leaseReads: true } };
  expect(raftScope.setupShape(withoutClocks, "setup")?.place).toBe("setup.config.leaseReads");
});

const plans = new URL("plans/", import.meta.url);
const planNamed = (name: string) => JSON.parse(readFileSync(new URL(name, plans), "utf8"));
const limitsOfPlans: { readonly [name: string]: string } = {
  "blocked-with-lost-entries.json":
    "too few voters can register a recovering member, and a committed entry is on no disk",
  "doubting-member-was-the-sole-voter.json": "too many voters have old copies of their disks",
  "former-voter-answers-for-a-sole-voter.json":
    "an old copy is from a time when its member was the sole voter, and no later voter answers",
  "entries-are-only-on-a-learner.json": "no leader works after a loss of state that no member has noticed",
  "learner-stops-voters-in-doubt.json": "no voter has the last committed entry, and a member has reported it",
  "former-voter-is-cut-off.json": "a former voter knows of a lost vote, and has not answered",
  "election-is-on-no-disk.json": "too many voters have old copies of their disks",
  "reported-log-exists-nowhere.json":
    "a majority has lost state, and a log that one of them had reported exists nowhere",
  "sole-voter-by-log-is-restored.json": "no quorum exists without a member that refuses to start",
  "vote-after-lost-change.json": "no voter with intact state has applied the last membership change",
};
test.each(readdirSync(plans))("the plan %s breaks no rule, and reaches only its known limit", (name) => {
  const { broken, limit } = runSteps(raftScope, planNamed(name));
  expect({ broken, limit }).toEqual({ broken: undefined, limit: limitsOfPlans[name] });
});

test("a blocked run counts as only blocked if a disk holds every committed entry", () => {
  expect(runSteps(raftScope, planNamed("vote-after-lost-change.json")).isBlocked).toBe(true);
  expect(runSteps(raftScope, planNamed("blocked-with-lost-entries.json")).isBlocked).not.toBe(true);
});

test("a restart ends the wait for a reported log that exists nowhere", () => {
  const plan = planNamed("reported-log-exists-nowhere.json");
  const restart = [
    { step: "start", member: "n2" },
    { step: "run", ticks: 60 },
    { step: "crash", member: "n1", seed: 0 },
    { step: "start", member: "n1" },
  ];
  const { broken, limit } = runSteps(raftScope, { ...plan, steps: [...plan.steps, ...restart] });
  expect({ broken, limit }).toEqual({ broken: undefined, limit: undefined });
});

test("a run that reaches a limit of recovery continues, and its trace names the limit", () => {
  const plan = JSON.parse(readFileSync(new URL("unheard-change.json", import.meta.url), "utf8"));
  const lines: string[] = [];
  expect(runSteps(raftScope, plan, { trace: (line) => lines.push(line) }).broken).toBeUndefined();
  expect(lines.join("\n")).toMatch(/no answer has told n1 of the last membership change\n./);
});

test("a loss that no member notices counts as a limit only if it costs a write", () => {
  const plan = JSON.parse(readFileSync(new URL("unheard-change.json", import.meta.url), "utf8"));
  const steps = [
    { step: "run", ticks: 15 },
    { step: "crash", member: "n2", seed: 0 },
    { step: "wipeDisk", member: "n1" },
  ];
  const lines: string[] = [];
  const run = runSteps(raftScope, { ...plan, steps }, { trace: (line) => lines.push(line) });
  expect(run).toMatchObject({ broken: undefined, limit: undefined });
  expect(lines.join("\n")).toContain("no answer has revealed that n1 lost state");
  const late = runs.filter(({ limit }) => limit?.startsWith("no answer has revealed"));
  expect(late.length).toBeGreaterThan(0);
});

test.each([
  ["vote-granted-before-durable", "vote-not-durable"],
  ["start-cuts-to-the-commit-index", "log-read-differs"],
  ["leader-needs-every-voter", "leader-gives-up"],
  ["strangers-are-not-answered", "hello-unanswered"],
])("the planted bug %s breaks the rule %s, also in a replay", async (name, rule) => {
  const planted = await load(readBugs().find((bug) => bug.name === name));
  let run = planted.runSeed(planted.raftScope, 1);
  for (let seed = 2; seed < 1_000 && run.broken?.rule !== rule; seed++) run = planted.runSeed(planted.raftScope, seed);
  expect(planted.runSteps(planted.raftScope, run.plan).broken?.rule).toBe(rule);
});
