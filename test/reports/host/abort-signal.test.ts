import { expect, onTestFinished, test, vi } from "vitest";
import { withAbortSignal } from "../../../reports/host/abort-signal.ts";

test("a signal that arrives twice at once counts once, and a later one is left to end the process", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const before = process.listeners("SIGINT");
  const own = () => process.listeners("SIGINT").filter((listener) => !before.includes(listener));
  const seen = await withAbortSignal(async (signal) => {
    process.emit("SIGINT");
    const atEcho = own().length;
    vi.runAllTimers();
    return [signal.aborted, atEcho, own().length];
  });
  expect(seen).toEqual([true, 1, 0]);
});
