/*
 * `timeout` sends its signal twice. No command may take that for a second Ctrl-C.
 */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Interruption } from "../../../chaos/cluster/process/interruption.ts";
import { afterVerdict } from "../../../reports/host/exit-code.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  vi.runAllTimers();
  vi.useRealTimers();
  vi.restoreAllMocks();
});

test("a command that cleans up exits at a later signal, and not at an echo", () => {
  const exit = vi.spyOn(process, "exit").mockReturnValue(undefined as never);
  vi.spyOn(process.stderr, "write").mockReturnValue(true);
  const interruption = new Interruption();
  process.emit("SIGINT");
  process.emit("SIGINT");
  expect([interruption.signal.aborted, exit.mock.calls]).toEqual([true, []]);
  vi.runAllTimers();
  process.emit("SIGINT");
  interruption.close();
  expect(exit.mock.calls).toEqual([[130]]);
});

test("an echo finds a handler also if the results of a violation are already written", async () => {
  const before = process.listenerCount("SIGINT");
  await afterVerdict("violated", () => process.emit("SIGINT"));
  expect(process.listenerCount("SIGINT")).toBe(before + 1);
  vi.runAllTimers();
  expect(process.listenerCount("SIGINT")).toBe(before);
});
