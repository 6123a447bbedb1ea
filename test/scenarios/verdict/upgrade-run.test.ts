/*
 * Results of earlier releases had some facts only as words. They get the same causes and pictures as new ones.
 */
import { expect, test } from "vitest";
import { resultOf, type Violation } from "../../../scenarios/check/verdict.ts";
import { causeOf } from "../../../scenarios/verdict/signature/signatures.ts";
import { upgradedRun } from "../../../scenarios/verdict/upgrade-run.ts";

const runWith = (violation: Pick<Violation, "rule" | "text"> & Partial<Violation>) => ({
  checks: [resultOf("rules", [{ calls: [], watches: [], ...violation }], 1, "")],
});

test("an old assertion has the cause of a new one, and not that of another assertion", () => {
  const old = (text: string) => causeOf(upgradedRun(runWith({ rule: "assertion", text })));
  const today = runWith({ rule: "assertion", text: "terms rise (4, 3)", message: "terms rise" });
  expect(old("terms rise (7, 2)")).toBe(causeOf(today));
  expect(old("indexes rise (7, 2)")).not.toBe(causeOf(today));
  expect(upgradedRun(today)).toEqual({ ...today, untested: [] });
});

test("an old violation of a watch gets its revision, and an old step its actor", () => {
  const lastStep = { kind: "member", text: 'n2 handles the event "tick"' } as const;
  const old = {
    ...runWith({ rule: "watch-gap", text: "watch 1 missed the put of revision 7", watches: [1] }),
    lastStep,
  };
  expect(upgradedRun(old)).toMatchObject({ checks: [{ violations: [{ revision: 7 }] }], lastStep: { actor: "n2" } });
});
