import { expect, test, vi } from "vitest";
import { cleaningUp } from "../planted/command/clean-ups.ts";

test("a signal runs the clean-ups of unfinished work, the newest first, and then ends the process", async () => {
  const events: string[] = [];
  vi.spyOn(process, "kill").mockImplementationOnce((_pid, signal) => {
    events.push(String(signal));
    return true;
  });
  const before = process.listeners("SIGTERM");
  const signal = async (): Promise<readonly string[]> => {
    for (const listener of process.listeners("SIGTERM")) if (!before.includes(listener)) listener("SIGTERM");
    return [...events];
  };
  const noting = (name: string) => () => void events.push(name);
  const atSignal = await cleaningUp(noting("copy"), () => cleaningUp(noting("drill"), signal));
  expect(atSignal).toEqual(["drill", "copy", "SIGTERM"]);
  expect(process.listeners("SIGTERM")).toEqual(before);
});
