/*
 * When an absence on the machine of a node makes a violation unknown.
 */

import { expect, test } from "vitest";
import { resultOf } from "../../../../scenarios/check/verdict.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { type Absence, Absences } from "../../../../scenarios/targets/store/absences.ts";
import type { RunResult } from "../../../../scenarios/verdict/run-result.ts";
import { missingMax, sumUntested } from "../../../../scenarios/verdict/untested.ts";

const read = (path: string): Absence => ({ kind: "file", subject: path, action: `reads ${path}`, mark: path });
const pg: Absence = { kind: "package", subject: "pg", action: 'loads "pg"', mark: "Cannot find module 'pg'" };

function judged(absence: Absence, { place = "server.ts:1:1", isLater = false, lastWords = "" } = {}) {
  const absences = new Absences();
  absences.hasStarted = isLater;
  absences.note("n1", absence, () => place);
  absences.hasStarted = true;
  absences.noteExit(lastWords, undefined);
  const store = { target: "kv.ts", hash: "0", baseline: { doesWithout: ["reads /etc/known"] } };
  const plan = { faults: [], target: { kind: "store", store } } as unknown as Plan;
  const checks = [{ ...resultOf("durable", [], 1, ""), verdict: "violated" as const }];
  const run: Pick<RunResult, "scenario" | "plan" | "history" | "checks" | "verdict" | "untested" | "unmetNeed"> = {
    ...{ scenario: "faults", plan, history: [], checks },
    verdict: "violated",
  };
  return absences.judge(run, undefined);
}

test.each([
  ["a late test for a container", read("/.dockerenv"), { isLater: true }, "violated"],
  ["a file of /proc at the first start", read("/proc/stat"), {}, "violated"],
  ["a file of /proc at a later time", read("/proc/stat"), { isLater: true }, "unknown"],
  ["a package at the first start", pg, {}, "violated"],
  ["a package at a later time", pg, { isLater: true }, "unknown"],
  ["a package's optional package", pg, { isLater: true, place: "node_modules/knex/a.js:1:1" }, "violated"],
  ["a package whose error ends the node", pg, { lastWords: "Error: Cannot find module 'pg'" }, "unknown"],
  ["a file that the baseline run has not missed", read("/etc/other"), {}, "unknown"],
  ["a file that it has missed", read("/etc/known"), { lastWords: "/data/etc/known /etc/known.d" }, "violated"],
  ["that file in the last words", read("/etc/known"), { lastWords: "cannot read /etc/known." }, "unknown"],
])("a failure after %s", (_, absence, how, verdict) => {
  const run = judged(absence, how);
  expect([run.verdict, run.unmetNeed?.kind]).toEqual([verdict, verdict === "unknown" ? absence.kind : undefined]);
});

test("the list of a search stays bounded if each run misses another file", () => {
  const all = Array.from({ length: 2 * missingMax }, (_, at) => judged(read(`/proc/sys/${at}`)).untested ?? []);
  const sum = all.reduce((listed, each) => sumUntested(listed.concat(each)), []);
  expect(sum.map(({ name }) => name).slice(missingMax - 1)).toEqual([`/proc/sys/${missingMax - 1}`, "others"]);
});
