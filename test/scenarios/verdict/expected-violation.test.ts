/*
 * Runs that must violate a check: when the violation counts as seen, and when a missing one is a failure.
 */

import { describe, expect, test } from "vitest";
import { jsonOfRun } from "../../../reports/explain/verdict.ts";
import { missingViolations, withExpectedViolation } from "../../../scenarios/check/expected-violation.ts";
import type { CheckResult } from "../../../scenarios/check/verdict.ts";
import { judge } from "../../../scenarios/verdict/command-verdict.ts";
import { verdictOfRun } from "../../../scenarios/verdict/run-verdict.ts";
import { causeOf } from "../../../scenarios/verdict/signature/signatures.ts";
import { upgradedRun } from "../../../scenarios/verdict/upgrade-run.ts";

const check = (name: string, verdict: CheckResult["verdict"]): CheckResult => {
  return { name, verdict, detail: `${name} ${verdict}`, violations: [], judged: 1 };
};
const meant = { violated: "linearizable", withinSeeds: 3 };
const run = (verdict: CheckResult["verdict"]) => {
  return {
    scenario: "broken",
    checks: withExpectedViolation([check("linearizable", verdict), check("watch", "holds")], meant),
  };
};

describe("a run with an expected violation", () => {
  const judged = (other: CheckResult["verdict"]) => {
    const checks = withExpectedViolation([check("linearizable", "violated"), check("watch", other)], meant);
    return { scenario: "broken", seed: 1, world: "sim" as const, ...verdictOfRun({ checks, history: [] }) };
  };

  test("stays violated, and its command passes", () => {
    const seen = judged("holds");
    expect(seen).toMatchObject({ verdict: "violated", checks: [check("linearizable", "violated"), {}] });
    expect(judge({ runs: [seen] })).toMatchObject({ verdict: "holds", holding: 0, expected: 1, failed: [] });
    const unlisted = [{ scenario: "broken", runs: 5, expected: 2 }];
    expect(judge({ runs: [seen], unlisted })).toMatchObject({ total: 6, holding: 3, expected: 3 });
  });

  test.each(["violated", "unknown"] as const)("hides no other check that is %s", (verdict) => {
    expect(judge({ runs: [judged(verdict)] })).toMatchObject({ verdict, expected: 0 });
    expect(causeOf(judged(verdict))).toContain("watch");
  });

  test("has the released form in JSON, and is read from that form", () => {
    const seen = { ...judged("holds"), target: "faultline", history: [], wallMs: 1, operations: 1 };
    const detail = "violated, as this scenario expects: linearizable violated";
    const released = { verdict: "holds", detail, meant: { wasSeen: true, withinSeeds: 3 } } as const;
    expect(jsonOfRun(seen, undefined)).toMatchObject({ verdict: "holds", checks: [released, {}] });
    const checks = [{ ...check("linearizable", "holds"), ...released }, check("watch", "holds")];
    expect(upgradedRun({ ...seen, verdict: "holds", checks })).toEqual(seen);
  });

  test("is unknown if the named check reached its limit", () => {
    expect(withExpectedViolation([check("linearizable", "unknown")], meant)[0]).toEqual(
      check("linearizable", "unknown"),
    );
  });

  test("without an expected violation all results stay as they are", () => {
    expect(withExpectedViolation([check("linearizable", "violated")], undefined)).toEqual([
      check("linearizable", "violated"),
    ]);
  });
});

describe("many runs", () => {
  test("fail if enough of them ran and none showed the violation", () => {
    expect(missingViolations([run("holds"), run("holds"), run("holds")])).toEqual([
      expect.stringContaining("broken expects that linearizable is violated, but none of 3 runs did so"),
    ]);
  });

  test("pass if one of them did, or if there are too few", () => {
    expect(missingViolations([run("holds"), run("holds"), run("violated")])).toEqual([]);
    expect(missingViolations([run("holds"), run("holds")])).toEqual([]);
  });
});
