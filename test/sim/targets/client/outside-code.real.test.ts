/*
 * A run and the other code of its process do not affect each other.
 */
import { spawnSync } from "node:child_process";
import { randomBytes, randomFillSync, randomInt, randomUUID } from "node:crypto";
import { once } from "node:events";
import { performance as importedPerformance } from "node:perf_hooks";
import { setTimeout as importedTimeout } from "node:timers";
import { setTimeout as delay, setImmediate as nextTurn } from "node:timers/promises";
import { promisify } from "node:util";
import { Etcd3 } from "etcd3";
import { expect, test } from "vitest";
import { type Simulation, simulate } from "../../../../sim.ts";
import { failureOf } from "./kit.ts";

const one = { members: 1 };

const randomValues = (): string =>
  [
    [Math.random(), randomUUID(), randomInt(1e9), randomBytes(4).join(), randomFillSync(new Uint8Array(4))],
    [crypto.randomUUID(), crypto.getRandomValues(new Uint8Array(4))],
  ].join();

const clocks = (): readonly number[] => [
  Date.now(),
  Date.parse(new Date().toISOString()),
  performance.now(),
  importedPerformance.now(),
  process.uptime(),
  process.hrtime()[0],
  Number(process.hrtime.bigint()),
];

async function writer({ connect, sleep, spawn }: Simulation): Promise<string> {
  const etcd = new Etcd3(connect());
  for (let count = 0; count < 5; count++) {
    await spawn(`writer-${count}`, () => etcd.put("key").value(randomValues()).exec()).result;
    await sleep(100 * Math.random());
  }
  return `${randomValues()} ${clocks()}`;
}

const outcomesOf = async (seeds: readonly number[]) =>
  (await simulate({ ...one, seeds }, writer)).map(({ digest, result }) => ({ digest, result }));

/** Starts the work outside a run, while that run lasts. */
async function duringRun<Result>(work: () => Result): Promise<{ readonly result: Result }> {
  const start = new EventTarget();
  const outside = once(start, "start").then(() => ({ result: work() }));
  await simulate(one, ({ sleep }) => {
    start.dispatchEvent(new Event("start"));
    return sleep(1);
  });
  return outside;
}

test("a seed gives the same run while other code takes random numbers and sets timers", async () => {
  const alone = await outcomesOf([1]);
  let [isOver, rounds] = [false, 0];
  const disturb = async (): Promise<void> => {
    for (; !isOver; rounds++) {
      randomValues();
      setTimeout(randomValues, 1);
      await nextTurn();
    }
  };
  const disturbing = disturb();
  const disturbed = await outcomesOf([1]).finally(() => {
    isOver = true;
  });
  await disturbing;
  expect(disturbed).toEqual(alone);
  expect(rounds).toBeGreaterThan(10);
});

test("other code reads the real clocks during a run", async () => {
  const [before, { result: during }, after] = [clocks(), await duringRun(clocks), clocks()];
  for (const [position, time] of during.entries()) {
    expect(time).toBeGreaterThanOrEqual(Number(before[position]));
    expect(time).toBeLessThanOrEqual(Number(after[position]));
  }
});

test("the timers that other code sets during a run outlast it", async () => {
  const { result } = await duringRun(() => [
    new Promise((resolve) => setTimeout(resolve, 20, "due")),
    new Promise((resolve) => importedTimeout(resolve, 20, "due")),
    delay(20, "due"),
    promisify(setTimeout)(20, "due"),
    once(AbortSignal.timeout(20), "abort").then(() => "due"),
  ]);
  expect(await Promise.all(result)).toEqual(Array(5).fill("due"));
});

test("simulations that are open at once have the runs that each has alone, also after one has failed", async () => {
  const alone = [await outcomesOf([1, 2]), await outcomesOf([3, 1])];
  const failing = failureOf(one, () => Promise.reject(new Error("broken")));
  const [failure, ...together] = await Promise.all([failing, outcomesOf([1, 2]), outcomesOf([3, 1])]);
  expect(together).toEqual(alone);
  expect(failure.message).toMatch(/^failure {2}broken/);
});

test("a simulation inside a program is refused", async () => {
  await expect(simulate(one, () => simulate(one, () => {}))).rejects.toThrow("called inside a simulated program");
});

test("an uncaught error of other code reaches its handler, and ends a process that has none", () => {
  const script = `
    import { simulate } from "faultline/sim";
    const during = (work) => {
      let start;
      new Promise((resolve) => (start = resolve)).then(() => setImmediate(work));
      return simulate({ members: 1 }, async ({ sleep }) => {
        start();
        for (let turn = 0; turn < 5; turn++) await sleep(1);
      }).then(() => console.log("holds"), () => console.log("fails"));
    };
    for (const event of ["uncaughtException", "unhandledRejection"]) process.once(event, () => console.log(event));
    await during(() => Promise.reject(new Error("first")));
    await during(() => { throw new Error("second"); });
    await during(() => { throw new Error("third"); });`;
  expect(spawnSync(process.execPath, ["--input-type=module", "-e", script], { encoding: "utf8" })).toMatchObject({
    status: 1,
    stdout: "unhandledRejection\nholds\nuncaughtException\nholds\n",
    stderr: expect.stringContaining("Error: third"),
  });
});
