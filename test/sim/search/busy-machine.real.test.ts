/*
 * Work is never stopped and started again because it takes long in real time, as it does on a busy machine.
 */
import { afterEach, expect, test, vi } from "vitest";
import { WatchHub } from "../../../core/store-only.ts";
import { cpuNowMs } from "../../../reports/host/cpu-limit/cpu-limit.ts";
import { callUsersCode } from "../../../reports/host/cpu-limit/users-code.ts";
import { unlessTimeIsUp } from "../../../reports/host/interruptible.ts";
import { TimeLimit } from "../../../reports/host/time-limit.ts";
import { defaultMode } from "../../../sim/scopes/scope.ts";
import { scopes } from "../../../sim/scopes/scopes.ts";
import { runOnCore } from "../../../sim/search/worker.ts";
import { sourceFiles } from "../../tidy/sources.ts";

afterEach(() => void vi.restoreAllMocks());

const stepLimitMs = 300;
const sleep = (ms: number): void => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
function compute(ms: number): void {
  for (const endMs = cpuNowMs() + ms; cpuNowMs() < endMs;);
}

/** Each run of the store starts once and holds, although `delay` precedes each tick. */
function expectSingleStarts(count: number, delay: () => void): void {
  const { tick } = WatchHub.prototype;
  vi.spyOn(WatchHub.prototype, "tick").mockImplementation(function (this: WatchHub, ...values) {
    delay();
    return tick.apply(this, values);
  });
  const starts = vi.spyOn(scopes.store, "simulate");
  const task = { scope: "store", scenario: "store", seed: 1, variations: [] } as const;
  const tasks = Array.from({ length: count }, () => task);
  const outcomes = runOnCore({ tasks, mode: defaultMode, stepLimitMs });
  expect(outcomes).toMatchObject(tasks.map(() => ({ result: { verdict: "holds" } })));
  expect(starts).toHaveBeenCalledTimes(count);
}

test("a step that gets no processor for several times its limit goes on", () => {
  const sleeps = [7 * stepLimitMs];
  expectSingleStarts(1, () => sleep(sleeps.pop() ?? 0));
  expect(sleeps).toEqual([]);
});

test("short steps may together take several times the limit of one", () => {
  const portions = Array.from({ length: 50 }, () => stepLimitMs / 8);
  expectSingleStarts(20, () => compute(portions.pop() ?? 0));
  expect(portions).toEqual([]);
});

test("a limit of CPU time works again after the time limit of a command has stopped its work", () => {
  const limit = new TimeLimit(new AbortController().signal);
  vi.spyOn(limit, "leftMs", "get").mockReturnValue(100);
  const name = () => "it";
  expect(unlessTimeIsUp(() => callUsersCode(name, () => compute(Infinity)), limit.signal)).toBeUndefined();
  expect(callUsersCode(name, () => 7)).toBe(7);
});

test("only the time limit of a command stops a computation by real time", () => {
  const sources = sourceFiles(["reports", "sim", "chaos"]);
  const stopping = sources.filter(({ code }) => code.includes("ERR_SCRIPT_EXECUTION_TIMEOUT"));
  expect(stopping.map(({ path }) => path)).toEqual(["reports/host/interruptible.ts"]);
});
