/*
 * The verdict of one run, and its list of what was not tested.
 */
import { expect, test } from "vitest";
import {
  lackingResult,
  resultOf,
  resultOfRule,
  unorderedResult,
  untestedResult,
} from "../../../scenarios/check/verdict.ts";
import type { FaultEvent } from "../../../scenarios/history/history.ts";
import { askedChecksOf, standardChecks } from "../../../scenarios/plan/checks.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { scenario } from "../../../scenarios/search/authoring/define-scenario.ts";
import { fitPlan } from "../../../scenarios/search/fit-plan.ts";
import { verdictOfRun, withoutChecks } from "../../../scenarios/verdict/run-verdict.ts";
import { planOf } from "../../../sim/scopes/cluster/runner.ts";

const judged = resultOf("linearizable", [], 10, "10 operations have an order");
const idle = untestedResult("leases", "no lease was granted");
const kill = (result: FaultEvent["result"]): FaultEvent => {
  return { type: "fault", atMs: 1, fault: "kill", members: ["n1"], result, detail: "n1 is down already" };
};
const faults = [at(1).kill("n1")];

test("a check without evidence is listed, and decides the run only if it is required", () => {
  const run = { checks: [judged, idle], history: [] };
  const entry = { kind: "check", name: "leases" };
  expect(verdictOfRun(run)).toMatchObject({ verdict: "holds", untested: [entry] });
  expect(verdictOfRun({ ...run, plan: { faults: [], requires: ["leases"] } })).toMatchObject({
    verdict: "unknown",
    untested: [{ ...entry, isRequired: true }],
  });
});

test.each([lackingResult("leases", "no grant was answered"), unorderedResult("leases", 1, "leases")])(
  "a required check is marked if $detail",
  (check) => {
    const { checks } = verdictOfRun({ checks: [check], history: [], plan: { faults: [], requires: ["leases"] } });
    expect(checks).toEqual([{ ...check, isRequired: true }]);
  },
);

test.each([[[]], [[idle]]])("a run in which no check has judged anything is unknown", (checks) => {
  expect(verdictOfRun({ checks, history: [] }).verdict).toBe("unknown");
});

test("a run needs one of its planned faults, and lists the others", () => {
  const verdictWith = (...history: FaultEvent[]) => verdictOfRun({ checks: [judged], history, plan: { faults } });
  expect(verdictWith(kill("skipped"), kill("skipped")).verdict).toBe("unknown");
  expect(verdictWith(kill("skipped"), kill("done"), kill("skipped"))).toMatchObject({
    verdict: "holds",
    untested: [{ kind: "fault", name: "kill", count: 2 }],
  });
});

test("a required test that a world has left out makes the run unknown", () => {
  const left = { kind: "test", name: "TestLock", reason: "its file needs cgo" } as const;
  const run = { checks: [judged], history: [] };
  expect(verdictOfRun({ ...run, untested: [left] })).toMatchObject({ verdict: "holds", untested: [left] });
  expect(verdictOfRun({ ...run, untested: [{ ...left, isRequired: true }] }).verdict).toBe("unknown");
});

test("a run that a violation ends early lists the checks of its plan, and lacks the evidence of a required one", () => {
  const plan = { ...planOf(scenario({ name: "short", durationMs: 100 }), 1), checks: ["watch", "leases"] };
  const checks = [resultOfRule("invariants", { rule: "two-leaders", text: "n1 and n2 lead" }, 1, "")];
  const run = verdictOfRun({ checks, history: [], plan: withoutChecks({ ...plan, requires: ["leases"] }) });
  expect(run.untested).toMatchObject([{ name: "watch" }, { name: "leases", isRequired: true }]);
  expect(run.checks).toMatchObject([{ verdict: "violated" }, { lacksEvidence: true, isRequired: true }]);
});

test("a second verdict on a judged run changes nothing", () => {
  const untested = [{ kind: "file", name: "a_test.go", reason: "it needs cgo", isRequired: true }] as const;
  const run = { checks: [judged, idle], history: [kill("skipped")], plan: { faults, requires: ["leases"] }, untested };
  const first = verdictOfRun(run);
  expect(verdictOfRun({ ...run, ...first })).toEqual(first);
});

test("a list with all standard checks asks only for the further ones", () => {
  expect(askedChecksOf([...standardChecks, "locks"])).toEqual(["locks"]);
  expect(askedChecksOf(["watch", "leases"])).toEqual(["watch", "leases"]);
});

test("the faults and checks that a target drops from a plan are listed, and a required check is missed", () => {
  const plan = planOf(scenario({ name: "two", faults: [at(1).kill("n1"), at(2).isolate("n2")] }), 1);
  const fit = (given: Plan): Plan => ({ ...given, faults: given.faults.slice(0, 1), checks: ["linearizable"] });
  const verdictOf = (requires: readonly string[]) => {
    const fitted = fitPlan({ ...plan, checks: ["linearizable", "watch"], requires }, { name: "kv", fit });
    if ("problem" in fitted) throw new Error(fitted.problem);
    return verdictOfRun({ checks: [judged], history: [], plan: fitted });
  };
  expect(verdictOf([])).toMatchObject({ verdict: "holds", untested: [{ name: "isolate" }, { name: "watch" }] });
  expect(verdictOf(["watch"]).verdict).toBe("unknown");
});

test("a plan whose only fault is at a point holds, although it leaves the other points out", () => {
  const leftOut = [{ kind: "fault", name: "at other points", reason: "a run has only one" }] as const;
  expect(verdictOfRun({ checks: [judged], history: [], plan: { faults: [], leftOut } }).verdict).toBe("holds");
});
