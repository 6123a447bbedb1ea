/*
 * The files in released/ were written by the release with version 3 of cause.json.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { KnownCauses } from "../../../reports/files/known-causes.ts";
import { KnownFailures } from "../../../reports/files/known-failures.ts";
import { type CheckResult, resultOf } from "../../../scenarios/check/verdict.ts";
import { serialisePlan } from "../../../scenarios/plan/plan-format.ts";
import { crashViolation } from "../../../scenarios/run/logs/crash-log.ts";
import { findingsOf, recordableCausesOf } from "../../../scenarios/verdict/signature/signatures.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { quietPlan } from "../../sim/scopes/cluster/quiet-plan.ts";

const plan = quietPlan([]);
const open = (path: string) => new KnownCauses(new KnownFailures(join(path, "known")), join(path, "out"));

function acceptedBy(name: string, ...checks: readonly CheckResult[]): boolean[] {
  const record = readFileSync(join(import.meta.dirname, "released", `${name}.json`), "utf8");
  const known = open(temporaryFolder({ "known/a/plan.json": serialisePlan(plan), "known/a/cause.json": record }));
  return findingsOf({ history: [], checks }).map((finding) => known.nameOf(finding) !== undefined);
}

const crash = (...log: readonly string[]) =>
  resultOf("members-stay-up", [crashViolation("n1", { status: { type: "code", code: 1 }, endedAtMs: 0 }, log)], 1, "");

test("a released crash opens, but does not match, because its cause now has its error", () => {
  const lines = ["error: the port for metrics is in use", "server stopped"];
  expect(acceptedBy("port-error", crash(...lines.map((text) => `2026/01/01 00:00:01 ${text}`)))).toEqual([false]);
});

test("a cause that other bugs can have too is not recorded, and the command says why", () => {
  const path = temporaryFolder();
  const [known, [finding = expect.unreachable()]] = [open(path), findingsOf({ history: [], checks: [crash()] })];
  known.offer(finding, plan);
  expect([open(path).nameOf(finding), known.settleProposals()]).toEqual([
    undefined,
    [expect.stringContaining("cannot be accepted")],
  ]);
});

test.each([
  ["after SIGTERM", true],
  ["after a power loss", false],
] as const)("a failure that is accepted after a kill is accepted %s: %s", (trigger, isAccepted) => {
  const violation = {
    rule: "command-failed",
    complaint: "a: lost",
    identity: `a: lost, ${trigger}`,
    trigger,
    text: "",
    calls: [],
    watches: [],
  } as const;
  const causes = findingsOf({ history: [], checks: [resultOf("commands", [violation], 1, "")] }).flatMap(
    recordableCausesOf,
  );
  expect(causes.includes("commands: command-failed: a: lost, after a kill")).toBe(isAccepted);
});
