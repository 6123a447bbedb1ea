import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { availableParallelism } from "node:os";
import { setTimeout as pause } from "node:timers/promises";
import { afterEach, expect, test, vi } from "vitest";
import { BusyMachine } from "../../../chaos/drill/observe/busy-machine.ts";
import { type LostSample, LostTime, mostLostMs } from "../../../chaos/drill/observe/lost-time.ts";
import { StallMeter } from "../../../chaos/drill/observe/stall-meter.ts";
import { resultOf, unknownResult } from "../../../scenarios/check/verdict.ts";
import { at } from "../../../scenarios/plan/timeline.ts";

const children: ChildProcess[] = [];
afterEach(async () => {
  vi.restoreAllMocks();
  for (const child of children.splice(0)) {
    const ended = once(child, "close");
    if (child.pid !== undefined) process.kill(-child.pid, "SIGKILL");
    await ended;
  }
});

/** One sample for each second. */
const samplesOf = (fromMs: number, lostMs: readonly number[]): LostSample[] =>
  lostMs.map((lost, second) => ({ atMs: fromMs + 1_000 * (second + 1), lostMs: lost }));

test("the worst period decides, however calm the others were", () => {
  const samples = samplesOf(0, [0, 0, 0, 0, 900, 800, 0, 700, 0, 0, 0, 0]);
  expect([1_000, 3_000, 4_000].map((periodMs) => mostLostMs(samples, periodMs))).toEqual([900, 1_700, 2_400]);
  expect(mostLostMs([], 3_000)).toBe(0);
});

/** The checks that a machine with late timers excuses, if the run lost so much in each second after the healing. */
function excused(lostMs: readonly number[] | undefined): string[] {
  vi.spyOn(StallMeter.prototype, "problem", "get").mockReturnValue("too busy");
  const samples: LostSample[] = [];
  const lostTime = { samples, close: () => undefined } as unknown as LostTime;
  vi.spyOn(LostTime, "open").mockReturnValue(lostMs === undefined ? undefined : lostTime);
  const machine = new BusyMachine({
    faults: [at(0).shutDown("n1", { withinMs: 6_000 })],
    phases: { progressBoundMs: 10_000 },
  });
  machine.observeMembers(() => []);
  machine.noteHealing();
  samples.push(...samplesOf(performance.now(), lostMs ?? []));
  machine.close();
  return ["leases", "watch", "shutdowns", "progress"].filter((check) => machine.problemOf(check) !== undefined);
}

test("late timers excuse a limit of seconds only if more than half of it was lost", () => {
  expect(excused([100, 400, 100, 100])).toEqual(["leases"]);
  expect(excused([1_000, 600, 0, 0])).toEqual(["leases", "watch"]);
  expect(excused([1_000, 1_000, 1_000, 100])).toEqual(["leases", "watch", "shutdowns"]);
  expect(excused(Array(10).fill(600))).toEqual(["leases", "watch", "shutdowns", "progress"]);
});

test("late timers excuse every limit if the system does not report waits", () => {
  expect(excused(undefined)).toEqual(["leases", "watch", "shutdowns", "progress"]);
});

test("a busy machine is blamed only if it explains every undecided check", () => {
  vi.spyOn(StallMeter.prototype, "problem", "get").mockReturnValue("too busy");
  const machine = new BusyMachine({ faults: [], phases: { progressBoundMs: 10_000 } });
  machine.close();
  const late = resultOf("leases", [{ rule: "lease-late", text: "late", calls: [], watches: [] }], 1, "");
  const skipped = unknownResult("faults", 0, "all faults were skipped");
  expect(machine.excuse([late])).toMatchObject({ checks: [{ verdict: "unknown" }], tooBusy: "too busy" });
  expect(machine.excuse([late]).checks[0]?.detail).toMatch(/late.*; too busy$/);
  expect(machine.excuse([skipped])).toEqual({ checks: [skipped] });
  expect(machine.excuse([late, skipped]).tooBusy).toBeUndefined();
});

const probe = LostTime.open(() => []);
probe?.close();

// Only Linux reports how long threads wait.
test.skipIf(probe === undefined)("descendants of a member that wait for a processor lose time", async () => {
  const loops = "(while :; do :; done) & ".repeat(2 * availableParallelism());
  const script = spawn("sh", ["-c", `${loops}wait`], { detached: true, stdio: "ignore" });
  children.push(script);
  const lostTime = LostTime.open(() => [script.pid ?? 0]);
  await pause(600);
  lostTime?.close();
  expect(mostLostMs(lostTime?.samples ?? [], 60_000)).toBeGreaterThan(300);
});
