/*
 * The order of a program's runs, in a world that only answers requests.
 */
import { expect, test } from "vitest";
import { nameOfAim } from "../../../../scenarios/targets/client/aim/pairs.ts";
import { CalmComparison } from "../../../../scenarios/targets/client/calm-comparison.ts";
import {
  Campaign,
  type CampaignOptions,
  type CampaignSettings,
} from "../../../../scenarios/targets/client/campaign.ts";
import { MisuseError, PlanError } from "../../../../scenarios/targets/client/misuse.ts";
import { ProgramTally } from "../../../../scenarios/targets/client/program-tally.ts";
import type { Concern } from "../../../../scenarios/targets/client/rules/concern.ts";
import type { Observation } from "../../../../scenarios/targets/client/run-observer.ts";
import type { TrialRequest, TrialResult } from "../../../../scenarios/targets/client/trial.ts";
import type { RunResult } from "../../../../scenarios/verdict/run-result.ts";
import { settingsOf } from "../../../../sim/targets/client/options.ts";

type Answer = Partial<Observation> & { readonly error?: Error };

interface Given extends Partial<Omit<CampaignOptions<undefined>, "settings">> {
  readonly settings?: Partial<CampaignSettings>;
  /** How a run differs from one that passes. `position` counts all runs from 0. */
  readonly answer?: (name: string, request: TrialRequest, position: number) => Answer | false;
  /** The world makes no further run after so many. */
  readonly runsMax?: number;
}

const aims = (["holder-cut-off", "members-down"] as const).map((situation) => ({ situation, afterMs: 0, habits: [] }));
const situations = aims.map(({ situation }) => situation);
const lessons = { aims, leftOut: [{ situation: "watcher-away", reason: "no watch" }] } as const;
const lostWatch: Concern = { rule: "watch-lost", instance: "a", text: "a lost it", dueMs: 1, calls: [], watches: [] };
const withoutChecks = { enforced: [], areNamed: true, ignored: [] };
const bug = { error: new Error("bug") };

const nameOf = ({ purpose, plan }: TrialRequest): string =>
  purpose.type === "situation" ? nameOfAim(purpose) : purpose.type === "seed" ? `${plan.seed}` : purpose.type;

function resultFor(
  { plan, faults, purpose }: TrialRequest,
  { error, ...more }: Answer,
  logs: string,
): TrialResult<undefined> {
  const observation: Observation = {
    findings: [],
    suspicions: [],
    judged: ["watch-lost"],
    hasAwaitedRecovery: true,
    hasCalled: true,
    hasClient: true,
    faultsMet: { kinds: faults.map(({ fault }) => fault.fault), unnoticed: [] },
    uses: ["watches"],
    ...(purpose.type === "calm" && { lessons }),
    ...(purpose.type === "situation" && { situation: { situation: nameOfAim(purpose), miss: undefined } }),
    ...more,
  };
  const checks = [{ name: "watch", verdict: "holds", detail: "", violations: [], judged: 1 }] as const;
  const known = { scenario: "program", seed: plan.seed, world: "sim", plan, history: [], checks, verdict: "holds" };
  const run = { ...known, memberLogs: logs } as unknown as RunResult;
  return { outcome: error ? { error } : { result: undefined }, faults, made: [], endedMs: 0, observation, run };
}

/** Also checks that the logs of each run but the failed one have found an owner. */
function carryOut({ settings: changed, answer = () => false, runsMax = 1_000, ...options }: Given) {
  const settings = { ...settingsOf({ seeds: 2, faults: "all", checks: "all", faultsForMs: 30_000 }), ...changed };
  const [made, finished, goals, logs] = [[] as string[], [] as string[], [] as string[], new Set<string | undefined>()];
  const discard = (run: RunResult): void => void logs.delete(run.memberLogs);
  const campaign = new Campaign<undefined>({
    settings,
    aims: true,
    aimsCount: settings.checks.enforced.length > 0,
    aimKinds: settings.kinds,
    isCalmTimed: true,
    shrinking: "off",
    tally: new ProgramTally(settings.checks),
    describe: (error) => ({ rule: "Error", text: String(error), place: String(error) }),
    onRun({ run, selection, counts, warnings }) {
      finished.push(`${selection}${counts ? "" : " uncounted"}${warnings.length > 0 ? " warns" : ""}`);
      discard(run);
    },
    discard,
    ...options,
  });
  const comparison = new CalmComparison(discard);
  for (const { goal, tasks } of campaign.stages()) {
    goals.push(goal);
    for (const task of tasks) {
      for (const confirmed of campaign.runsOf(task)) {
        if (made.length >= runsMax) break;
        for (const pending of comparison.confirm(confirmed)) {
          const { request } = pending;
          const place = `logs ${made.length}`;
          pending.result = resultFor(request, answer(nameOf(request), request, made.length) || {}, place);
          made.push(nameOf(request));
          if (!settings.isSimulated) logs.add(place);
        }
      }
      if (campaign.isOver) break;
    }
  }
  const { failure, work } = campaign;
  expect([...logs]).toEqual(failure === undefined || settings.isSimulated ? [] : [failure.run.memberLogs]);
  return { made, finished, goals, failure, untested: work.untested };
}

const real = { isSimulated: false };

test.each<[string, Given, string[]]>([
  ["with checks, situations precede the seeds", {}, ["calm", ...situations, "1", "2"]],
  ["without checks, they follow", { settings: { checks: withoutChecks } }, ["1", "2", "calm", ...situations]],
  [
    "without checks, a program without leases and watches gets none",
    { settings: { checks: withoutChecks }, answer: () => ({ uses: [] }) },
    ["1", "2"],
  ],
  ["a world can leave them out", { aims: false }, ["1", "2"]],
  ["the repeat of a seed has none", { settings: { seeds: [7], isRepeat: true } }, ["7"]],
  [
    "the repeat of a situation has only the calm run beside it",
    { aims: false, settings: { seeds: [], isRepeat: true, aimed: "members-down" } },
    ["calm", "members-down"],
  ],
  ["a failed calm run is the last", { answer: () => bug }, ["calm"]],
  ["a failed seed is the last", { answer: (name) => name === "1" && bug }, ["calm", ...situations, "1"]],
])("%s", (_name, given, expected) => {
  expect(carryOut({ ...given, settings: { ...real, ...given.settings } }).made).toEqual(expected);
});

const pairs = [
  "holder-cut-off+holder-cut-off",
  "holder-cut-off+members-down",
  "members-down+holder-cut-off",
  "members-down+members-down",
] as const;
const ofPairs = ({ untested = [] }: ReturnType<typeof carryOut>) => untested.filter(({ name }) => name === "pairs");

test("pairs in both orders follow the seeds, and those beyond the limit are listed as untested", () => {
  const [all, some] = [carryOut({ pairsMax: 49 }), carryOut({ pairsMax: 3 })];
  expect([all.made, ofPairs(all)]).toEqual([["calm", ...situations, "1", "2", ...pairs], []]);
  expect(some.made).toEqual(all.made.slice(0, -1));
  expect(ofPairs(some)).toEqual([
    { kind: "situation", name: "pairs", reason: "1 of 4 not tried, after a failure or beyond --pairs" },
  ]);
});

test("a pair that is not reached makes the verdict unknown only if the user has named it", () => {
  const [, situation] = pairs;
  const answer: Given["answer"] = (name) => name === situation && { situation: { situation, miss: "too late" } };
  const entry = { kind: "situation", name: "pairs", reason: `1 not reached, such as ${situation}: too late` };
  expect(ofPairs(carryOut({ pairsMax: 49, answer }))).toEqual([entry]);
  const named = carryOut({ answer, settings: { seeds: [], isRepeat: true, aimed: situation } });
  expect([named.made, ofPairs(named)]).toEqual([["calm", situation], [{ ...entry, isRequired: true }]]);
});

test("a campaign that keeps going passes on further failures, and pairs only the situations that hold", () => {
  const further: string[] = [];
  const errors = new Map([
    ["holder-cut-off", bug],
    ["1", bug],
    ["2", { error: new Error("other") }],
  ]);
  const { made, failure } = carryOut({
    pairsMax: 49,
    answer: (name) => errors.get(name) ?? false,
    onFurtherFailure: ({ selection }, isNewCause) => further.push(`${selection} ${isNewCause ? "new" : "known"}`),
  });
  expect(made).toEqual(["calm", ...situations, "1", "2", "members-down+members-down"]);
  expect([failure?.selection, further]).toEqual(["holder-cut-off", ["1 known", "2 new"]]);
});

test("the repeat of a situation that does not apply is refused with the reason", () => {
  const settings = { seeds: [], isRepeat: true, aimed: "watcher-away" } as const;
  expect(() => carryOut({ settings })).toThrow("the situation watcher-away does not apply: no watch");
});

test.each<Answer>([bug, { findings: [lostWatch] }])(
  "without checks, a finding in a situation fails too: %#",
  (found) => {
    const settings = { ...real, checks: withoutChecks };
    expect(carryOut({ settings, answer: (name) => name === "holder-cut-off" && found })).toMatchObject({
      finished: ["1", "2", "calm uncounted"],
      failure: { selection: "holder-cut-off" },
    });
  },
);

test.each([
  [true, ["calm", "members-down", "1", "2", "calm", "holder-cut-off"]],
  [false, ["calm", "members-down", "1", "2"]],
])("a calm run that has missed a use of the seeds is repeated only if a time ends it: %s", (isCalmTimed, expected) => {
  const early = { uses: [], lessons: { aims: aims.slice(1), leftOut: [] } };
  expect(carryOut({ isCalmTimed, answer: (_name, _request, at) => at === 0 && early }).made).toEqual(expected);
});

test.each([
  [false, 2],
  [true, 1],
])("a missed situation gets a second run only in real time: simulated %s", (isSimulated, runs) => {
  const missed = { situation: { situation: "members-down", miss: "too late" } } as const;
  const { made } = carryOut({ settings: { isSimulated }, answer: (name) => name === "members-down" && missed });
  expect(made.filter((name) => name === "members-down")).toHaveLength(runs);
});

test("a situation that a failure has preceded is listed with that reason", () => {
  const failed = { ...bug, situation: { situation: "members-down", miss: "too late" } } as const;
  expect(carryOut({ answer: (name) => name === "members-down" && failed }).untested).toContainEqual({
    kind: "situation",
    name: "members-down",
    reason: "not reached: the program failed first",
  });
});

test("a finding is compared with a run without faults", () => {
  const findings = [{ ...lostWatch, subject: { kind: "watch", key: "k", sinceMs: 0 } }] as const;
  const answer: Given["answer"] = (name) => name === "1" && { findings };
  expect(carryOut({ aims: false, settings: real, answer })).toMatchObject({
    made: ["1", "comparison"],
    failure: { concern: { rule: "watch-lost" } },
  });
});

test.each<[string, Given["answer"]]>([
  ["also without faults", () => ({ error: new MisuseError("wrong") })],
  ["in the plan, also of a later seed", (name) => name === "2" && { error: new PlanError("wrong") }],
])("a misuse %s is thrown", (_name, answer) => {
  expect(() => carryOut({ aims: false, ...(answer && { answer }) })).toThrow("wrong");
});

test.each<[string, Given["answer"]]>([
  ["only under faults", (_name, { faults }) => faults.length > 0 && { error: new MisuseError("wrong") }],
  ["after a run has passed", (name) => name === "2" && { error: new MisuseError("wrong") }],
])("a misuse %s is a failure", (_name, answer) => {
  expect(carryOut({ aims: false, ...(answer && { answer }) }).failure?.cause).toBeInstanceOf(MisuseError);
});

test.each(["exact", "quick"] as const)("%s shrinking takes no failure with another cause", (shrinking) => {
  const settings = { isSimulated: shrinking === "exact" };
  const answer: Given["answer"] = (_name, { faults }) => (faults.length >= 2 ? bug : { error: new Error("other") });
  const { failure } = carryOut({ aims: false, shrinking, settings, answer });
  expect(failure).toMatchObject({
    shrinking: "done",
    text: "Error: bug",
    selection: expect.stringMatching(/^1:\d+,\d+$/),
  });
});

test("exact shrinking goes on with later seeds while many faults remain", () => {
  const answer: Given["answer"] = (name, { faults }) => faults.length >= (name === "1" ? 5 : 1) && bug;
  expect(carryOut({ aims: false, shrinking: "exact", answer }).failure?.selection).toMatch(/^2:\d+$/);
});

test("exact shrinking notes a failure that does not repeat", () => {
  const { failure } = carryOut({ aims: false, shrinking: "exact", answer: (_name, _request, at) => at === 0 && bug });
  expect(failure).toMatchObject({ shrinking: "unrepeatable", selection: "1" });
});

test.each([
  [1, /^1$/],
  [2, /^1:\d+$/],
])("a world that stops shrinking after %i runs has the best failure so far", (runsMax, selection) => {
  const { failure } = carryOut({ aims: false, shrinking: "quick", settings: real, runsMax, answer: () => bug });
  expect(failure?.selection).toMatch(selection);
});
