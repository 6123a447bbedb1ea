import { expect, test } from "vitest";
import { crashReasonIn } from "../../../scenarios/drive/crash-log.ts";

test("the reason of a crash is the first panic, not that of a deferred function", () => {
  const log = ["panic: failed to open snapshot backend [recovered]", "\tpanic: execute job failed", "", "goroutine 9"];
  expect(crashReasonIn(log)).toBe(log[0]);
});
