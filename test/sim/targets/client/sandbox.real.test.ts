/*
 * Virtual time, and the errors for programs and options that cannot be simulated.
 */
import { execFile } from "node:child_process";
import { randomBytes, randomInt, randomUUID } from "node:crypto";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:net";
import { setTimeout as delay, setImmediate as nextTurn } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import { Etcd3 } from "etcd3";
import { expect, onTestFinished, test, vi } from "vitest";
import { at, type Program, simulate } from "../../../../sim.ts";
import { failureOf } from "./kit.ts";

const one = { members: 1 };
const [savedTimeout, savedImmediate] = [setTimeout, setImmediate];

test("clocks and timers are virtual, and random numbers follow the seed", async () => {
  const runs = await simulate({ ...one, seeds: [1, 1, 2] }, async () => {
    await delay(2_000);
    await once(AbortSignal.timeout(1_000), "abort");
    expect([new Date().toISOString(), performance.now()]).toEqual(["2026-01-01T00:00:03.000Z", 3_000]);
    const web = [crypto.randomUUID(), crypto.getRandomValues(new Uint32Array(2))];
    return [Math.random(), randomUUID(), randomInt(5, 1e9), randomBytes(8).toString("hex"), ...web].map(String);
  });
  expect(runs[0]?.result).toEqual(runs[1]?.result);
  expect(new Set(runs.flatMap(({ result }) => result)).size).toBe(12);
});

const thrower = (): never => {
  throw new Error("in the background");
};

test.each<[string, Program]>([
  ["a timer", () => new Promise(() => setTimeout(thrower, 10))],
  ["a tick", () => new Promise(() => process.nextTick(thrower))],
  ["a microtask", () => new Promise(() => queueMicrotask(thrower))],
  ["a promise that is not awaited", () => void Promise.resolve().then(thrower)],
])("an error in %s fails the seed, and the process is restored", async (_where, program) => {
  const state = () => [
    [setTimeout, setImmediate, delay, Date, Date.now, performance.now, process.hrtime, AbortSignal.timeout],
    [Math.random, randomUUID, crypto.getRandomValues],
    [process.listeners("uncaughtException"), process.listeners("unhandledRejection")],
  ];
  const before = state();
  expect((await failureOf(one, program)).message).toMatch(/^failure {2}in the background/);
  expect(state()).toEqual(before);
});

test.each<[string, Program]>([
  ["uses a real file", () => readFile(import.meta.filename)],
  ["uses a real socket", () => createServer().listen(0, "127.0.0.1", closeServer)],
  ["starts a real process", () => execFile("true")],
  ["starts a worker thread", () => new Worker("", { eval: true, execArgv: [] })],
  ["uses a real timer", () => savedTimeout(() => {}, 1)],
])("a program that %s is named", async (problem, program) => {
  await expect(simulate(one, program)).rejects.toThrow(new RegExp(`^the program leaves virtual time.*: it ${problem}`));
});

test("real work of other code in the process does not fail the program", async () => {
  await simulate(one, () => {});
  const later = nextTurn().then(
    () => new Promise((resolve) => savedImmediate(() => resolve(readFile(import.meta.filename)))),
  );
  expect(await simulate(one, ({ sleep }) => sleep(100))).toHaveLength(1);
  await later;
});

function closeServer(this: ReturnType<typeof createServer>): void {
  this.close();
}

test.each<[string, (again: () => void) => unknown]>([
  ["nothing", () => {}],
  ["timeouts of 0 ms", (again) => setTimeout(again, 0)],
  ["immediates", (again) => setImmediate(again)],
])("a program that waits for %s for ever fails at the limit", async (_what, wait) => {
  const { message } = await failureOf({ ...one, limitMs: 300 }, async () => {
    for (;;) await new Promise<void>(wait);
  });
  expect(message).toMatch(/^failure {2}the program did not end within 300 ms; .* raise limitMs/);
});

test("a loop that polls the clock is named with its place", async () => {
  const polls = simulate(one, () => {
    for (const endMs = Date.now() + 1_000; Date.now() < endMs;);
  });
  await expect(polls).rejects.toThrow(/without waiting at .*sandbox\.real\.test\.ts:\d+.*sleep in loops/);
});

test.each([{}, { auth: { username: "user", password: "word" } }])("a client %j fails after its run", async (more) => {
  const [run] = await simulate(one, async ({ connect }) => {
    await new Etcd3(connect()).get("key");
    return new Etcd3({ ...connect("late"), ...more });
  });
  await expect(run?.result.get("key").exec()).rejects.toThrow('"late" belongs to a simulation that has ended');
});

test("the fake timers of vitest are refused, and work after a simulation", async () => {
  await simulate(one, () => {});
  vi.useFakeTimers({ now: 5 });
  onTestFinished(() => void vi.useRealTimers());
  await expect(simulate(one, () => {})).rejects.toThrow("call vi.useRealTimers()");
  expect(Date.now()).toBe(5);
});

test("a signal ends the simulation with its reason", async () => {
  const controller = new AbortController();
  const program = () => new Promise(() => controller.abort(new Error("enough")));
  await expect(simulate({ ...one, signal: controller.signal }, program)).rejects.toThrow(/^enough$/);
});

test.each<[object, string]>([
  [{ seed: 3 }, "options.seed: is an unknown field"],
  [{ seeds: 0 }, "options.seeds: 0 is not an integer in 1.."],
  [{ seeds: [] }, "the list is empty"],
  [{ faults: ["crash"] }, 'options.faults[0]: "crash" is no kind of fault; write kill or powerLoss'],
  [{ faults: [at(1).kill("n7")] }, 'options.faults: "n7"'],
  [{ faults: [{ ...at(1).wipeDisk("n1"), forMs: 5 }] }, "wipeDisk has no automatic repair"],
  [{ faults: [{ atMs: 0, fault: { fault: "cutOff", client: "b" } }] }, 'the client "b", which does not exist'],
  [{ target: "real" }, "is not one of sim, faultline, etcd"],
])("the options %j are refused", async (options, text) => {
  await expect(simulate(options, ({ connect }) => connect("a"))).rejects.toThrow(text);
});
