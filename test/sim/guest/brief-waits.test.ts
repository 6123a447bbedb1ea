import { expect, test } from "vitest";
import { formerHaltEvidenceOf, haltEvidenceOf } from "../../../scenarios/findings/halts.ts";
import { BriefWaits } from "../../../sim/guest/world/brief-waits.ts";
import { virtualClock } from "../../scenarios/drive/virtual-clock.ts";

test.each([
  ["majority-stuck", "(blocked in main.lock)"],
  ["final-reads", "(blocked in main.lock, main.send)"],
])("after samples for majority-stuck, the signature of %s ends with %s", (rule, circumstance) => {
  const { later, run } = virtualClock();
  const blockedIn = ["main.lock", "main.send"];
  let samples = 0;
  const waits = new BriefWaits(later, () => (++samples === 3 ? ["main.lock"] : blockedIn));
  waits.sampleFor("majority-stuck");
  run();
  const violations = [{ rule, text: "", calls: [], watches: [], blockedIn }];
  const [check] = waits.noteIn([{ name: "a check", verdict: "violated", judged: 1, detail: "", violations }]);
  const violation = check?.violations[0] ?? expect.unreachable();
  expect(haltEvidenceOf([], violation).circumstance).toBe(circumstance);
  expect(formerHaltEvidenceOf([], violation).circumstance).toBe("(blocked in main.lock, main.send)");
});
