/*
 * Compares the search of a store with itself without one device, on the bugs of `test/planted/small-raft`.
 *
 *     npm run build && node --import tsx test/bench/devices.ts [--without NAME]... [--cpu-s 45] [--seed N]... [--bugs]
 *
 * It searches the correct service, which logs each occasion for a bug. Only such a run can differ with that bug, so only
 * such a run is repeated with it. The repetitions cost no budget, and stop after five failures for each bug.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import type { GuidedScenario } from "../../scenarios/generate/recipe.ts";
import { wordsOf } from "../../scenarios/log/identity.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { BranchingSearch } from "../../scenarios/search/branching-search.ts";
import { guestOfTarget } from "../../sim/campaign/guest-targets.ts";
import { setV8Flags } from "../../sim/campaign/v8-flags.ts";
import { runOnGuests } from "../../sim/guest/scope.ts";
import { subjectOf } from "../../sim/guest/subject-of.ts";
import { SimRandom } from "../../sim/random.ts";

interface Omission {
  readonly scenario?: (scenario: GuidedScenario) => GuidedScenario;
  readonly plan?: (plan: Plan) => Plan;
}

/** The search never takes a turn whose share is 0. */
const withoutTurns = (isLeftOut: (name: string) => boolean): Omission => ({
  scenario: (scenario) => ({
    ...scenario,
    outlineOf(...given) {
      const outline = scenario.outlineOf(...given);
      return isLeftOut(outline.turn.name) ? { ...outline, turn: { ...outline.turn, share: 0 } } : outline;
    },
  }),
});

const omissions: { readonly [device: string]: Omission } = {
  nothing: {},
  branches: { scenario: (scenario) => ({ ...scenario, branches: { afterRuns: 0, percent: 0 } }) },
  "light-runs": withoutTurns((name) => name !== "broad"),
  "catch-ups": withoutTurns((name) => name === "catch-ups"),
  handovers: withoutTurns((name) => name === "handovers"),
  audits: { plan: (plan) => ({ ...plan, audits: [] }) },
  "stalls-and-lags": {
    plan: (plan) => ({
      ...plan,
      faults: plan.faults.filter(({ fault }) => fault.fault !== "stall" && fault.fault !== "lagConnections"),
    }),
  },
};

const { values } = parseArgs({
  options: {
    without: { type: "string", multiple: true, default: Object.keys(omissions) },
    "cpu-s": { type: "string", default: "45" },
    seed: { type: "string", multiple: true, default: ["1000001", "2000001"] },
    bugs: { type: "boolean" },
  },
});
const failuresMax = 5;
const folder = join(import.meta.dirname, "../planted/small-raft");
const bugs = readdirSync(folder)
  .flatMap((file) => [...readFileSync(join(folder, file), "utf8").matchAll(/\bbug\("([a-z-]+)"/g)])
  .flatMap(([, name]) => name ?? []);
const occasionOf = (bug: string): string => wordsOf(`occasion ${bug.replaceAll("-", " ")}`);

setV8Flags(0, true);
async function subjectWith(bug: string) {
  const target = `${join(folder, "store.ts")}:bug=${bug}`;
  const guest = await guestOfTarget(target);
  if (guest === undefined) throw new Error(`${target} is no simulated server`);
  return subjectOf(guest);
}

const correct = await subjectWith("none");
const subjects = new Map<string, typeof correct>();
for (const bug of bugs) subjects.set(bug, await subjectWith(bug));

/** Returns the number of runs, and by bug the number of runs that fail with it. */
async function search({ scenario: edit = (it) => it, plan: editPlan = (it) => it }: Omission, firstSeed: number) {
  const options = { scenario: edit(correct.searched), profile: correct.profile, firstSeed, seedStep: 1 };
  const planner = new BranchingSearch({ ...options, randomOf: (seed) => new SimRandom(seed) });
  const failures = new Map<string, number>();
  let runs = 0;
  for (let leftS = Number(values["cpu-s"]); leftS > 0; runs++) {
    const before = process.cpuUsage();
    const run = planner.next();
    const { result, reached } = await runOnGuests(editPlan(correct.complete(run.plan)));
    if (result.verdict === "violated") throw new Error(`the correct service fails in a run of seed ${run.seed}`);
    const ordinary = reached.landmarks.filter(({ name }) => !name.startsWith("occasion"));
    planner.learn(run, ordinary, false);
    const { user, system } = process.cpuUsage(before);
    leftS -= (user + system) / 1e6;
    for (const [bug, subject] of subjects) {
      const count = failures.get(bug) ?? 0;
      if (count === failuresMax || !reached.landmarks.some(({ name }) => name === occasionOf(bug))) continue;
      const repeated = await runOnGuests(editPlan(subject.complete(run.plan)));
      if (repeated.result.verdict === "violated") failures.set(bug, count + 1);
    }
  }
  return { runs, failures };
}

// V8's compilers would count against the first search.
for (let seed = 0; seed < 20; seed++) await runOnGuests(correct.planOf(correct.searched, seed));

for (const device of values.without) {
  const omission = omissions[device];
  if (omission === undefined) throw new Error(`--without ${device}: give one of ${Object.keys(omissions).join(", ")}`);
  for (const seed of values.seed) {
    const { runs, failures } = await search(omission, Number(seed));
    const total = [...failures.values()].reduce((sum, count) => sum + count, 0);
    console.log(
      `without ${device}, seed ${seed}: ${failures.size} of ${bugs.length} bugs, ${total} failures, ${runs} runs`,
    );
    if (values.bugs) console.log(`  ${bugs.map((bug) => `${bug} ${failures.get(bug) ?? 0}`).join(", ")}`);
  }
}
