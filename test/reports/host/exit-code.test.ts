/*
 * What a program prints for an error that it did not expect.
 */
import { expect, onTestFinished, test, vi } from "vitest";
import { exitCodeOf, exitCodes } from "../../../reports/host/exit-code.ts";

test("an internal error shows its causes", () => {
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const error = new Error("the run fails", { cause: new Error("the plan is lost", { cause: "no result" }) });
  expect(exitCodeOf(error)).toBe(exitCodes.broken);
  expect(write.mock.lastCall?.[0]).toMatch(/the run fails.*caused by Error: the plan is lost.*caused by no result/s);
});
