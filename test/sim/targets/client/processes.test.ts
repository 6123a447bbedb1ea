/*
 * The processes of a program: what a kill, a pause and a moved clock do to their code, timers and calls.
 */
import { EventEmitter, once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { Etcd3 } from "etcd3";
import { expect, test } from "vitest";
import { MisuseError, type Program, type Simulation, simulate } from "../../../../sim.ts";
import { failureOf, stepsOf } from "./kit.ts";

const one = { members: 1 };
const run = async (program: Program): Promise<void> => void (await simulate(one, program));

/** Each wait ends 100 ms after the start. */
const waits: [string, (simulation: Simulation, shared: Promise<unknown>, bus: EventEmitter) => PromiseLike<unknown>][] =
  [
    ["a sleep", ({ sleep }) => sleep(100)],
    ["node:timers/promises", () => delay(100)],
    ["a signal's timeout", () => once(AbortSignal.timeout(100), "abort")],
    ["a promise of the program", (_simulation, shared) => shared],
    ["a race with such a promise", (_simulation, shared) => Promise.race([shared, new Promise(() => {})])],
    ["its own promise, which the program resolves", (_simulation, _shared, bus) => once(bus, "go")],
    [
      "a reply",
      ({ connect, inject }) => {
        const etcd = new Etcd3(connect());
        inject({ fault: "cutOff", client: "worker" }, { forMs: 100 });
        return etcd.get("key").exec();
      },
    ],
  ];

function spawnWaiting(simulation: Simulation, wait: (typeof waits)[number][1], seen: number[]) {
  const bus = new EventEmitter();
  const shared = simulation.sleep(100).then(() => bus.emit("go"));
  return simulation.spawn("worker", async () => {
    try {
      await wait(simulation, shared, bus);
    } finally {
      seen.push(performance.now());
    }
  });
}

test.each(waits)("a process that is killed while it awaits %s never runs its finally", (_what, wait) =>
  run(async (simulation) => {
    const seen: number[] = [];
    const worker = spawnWaiting(simulation, wait, seen);
    await simulation.sleep(50);
    worker.kill();
    await simulation.sleep(5_000);
    expect([seen, worker.state]).toEqual([[], "killed"]);
  }),
);

test.each(waits)("a process that is paused while it awaits %s continues after the pause", (_what, wait) =>
  run(async (simulation) => {
    const seen: number[] = [];
    const worker = spawnWaiting(simulation, wait, seen);
    await simulation.sleep(50);
    worker.pause();
    await simulation.sleep(950);
    worker.resume();
    await worker.result;
    expect(seen.map((atMs) => Math.floor(atMs / 100))).toEqual([10]);
  }),
);

test("a kill stops a process whose promise is resolved in the same moment", () =>
  run(async ({ spawn, sleep }) => {
    let steps = 0;
    const { promise, resolve } = Promise.withResolvers<void>();
    const worker = spawn("worker", () => promise.then(() => steps++));
    await sleep(1);
    resolve();
    worker.kill();
    await sleep(1);
    expect(steps).toBe(0);
  }));

test("a kill ends the watches and keep-alives of a process, and a restart runs it again", () =>
  run(async ({ connect, spawn, sleep }) => {
    const seen: string[] = [];
    const worker = spawn("worker", async ({ incarnation }) => {
      const etcd = new Etcd3(connect());
      (await etcd.watch().key("news").create()).on("put", ({ value }) => seen.push(`${incarnation}: ${value}`));
      await etcd.lease(3).put("alive").value(incarnation);
    });
    const etcd = new Etcd3(connect());
    await sleep(10_000);
    expect(await etcd.get("alive")).toBe("1");
    worker.kill();
    await etcd.put("news").value("first");
    await sleep(5_000);
    expect(await etcd.get("alive")).toBeNull();
    worker.restart();
    await sleep(1_000);
    await etcd.put("news").value("second");
    await sleep(1_000);
    expect([seen, await etcd.get("alive")]).toEqual([["2: second"], "2"]);
  }));

test("after a pause an interval runs once, and a timer that an earlier one clears does not run", () =>
  run(async ({ spawn, sleep }) => {
    const seen: string[] = [];
    const worker = spawn("worker", () => {
      setInterval(() => seen.push(`interval at ${performance.now()}`), 300);
      const late = setTimeout(() => seen.push("late"), 200);
      setTimeout(async () => clearTimeout(await late), 100);
    });
    worker.pause();
    await sleep(1_000);
    worker.resume();
    await sleep(250);
    expect(seen).toEqual(["interval at 1000", "interval at 1200"]);
  }));

test("each process has its own wall clock and uptime, and heal sets the clock right", () =>
  run(async ({ spawn, sleep, heal }) => {
    const time = () => new Intl.DateTimeFormat("en-GB", { timeStyle: "medium", timeZone: "UTC" }).format();
    const read = () => [Date.now() - Date.UTC(2026, 0, 1), new Date().getUTCMinutes(), time(), process.uptime()];
    await sleep(1_000);
    const worker = spawn("worker", () => sleep(1_000).then(read));
    worker.moveClock(60_000);
    expect(await worker.result).toEqual([62_000, 1, "00:01:02", 1]);
    expect(read()).toEqual([2_000, 0, "00:00:02", 2]);
    let offsetMs = Number.NaN;
    const other = spawn("other", () => setInterval(() => (offsetMs = Date.now() - performance.now()), 10));
    other.moveClock(-5_000);
    await heal();
    await sleep(20);
    expect(offsetMs).toBe(Date.UTC(2026, 0, 1));
  }));

const endings: [string, () => unknown, string][] = [
  ["throws", () => Promise.reject(new Error("broken")), "broken"],
  ["throws in a timer", () => void setTimeout(() => JSON.parse("{"), 5), "JSON"],
  ["throws in a tick", () => process.nextTick(() => JSON.parse("{")), "JSON"],
  ["leaves a rejection unhandled", () => void Promise.reject(new Error("broken")), "broken"],
  ["exits with 3", () => process.exit(3), "the process worker ended with exit code 3"],
];

test.each(endings)("a process that %s fails the seed, unless it has a supervisor", async (_how, main, text) => {
  const { message } = await failureOf(one, ({ spawn, sleep }) => Promise.all([spawn("worker", main), sleep(100)]));
  expect(message.split("\n")[0]).toContain(text);
  const [supervised] = await simulate(one, async ({ spawn, sleep }) => {
    const worker = spawn("worker", main, { restartAfterMs: 1_000 });
    await sleep(2_500);
    return [worker.incarnation, worker.state];
  });
  expect(supervised?.result).toEqual([3, "exited"]);
});

test("a plan kills and pauses processes by name, and heal repairs both", async () => {
  const faults = [
    { atMs: 100, fault: { fault: "killProcess", process: "a" }, forMs: 100 },
    { atMs: 300, fault: { fault: "killProcess", process: "a" } },
    { atMs: 300, fault: { fault: "pauseProcess", process: 1 } },
  ] as const;
  const [done] = await simulate({ ...one, faults }, async ({ spawn, sleep, heal }) => {
    for (const name of ["a", "b"]) spawn(name, () => sleep(10_000));
    await sleep(500);
    await heal();
  });
  const events = done?.history.flatMap((event) => (event.type === "program" ? [event] : []));
  expect(events?.map(({ atMs, caller, kind }) => `${atMs} ${caller} ${kind}`)).toEqual([
    ...["0 a started", "0 b started", "100 a killed", "200 a started", "300 a killed", "300 b paused"],
    ...["500 a started", "500 b resumed"],
  ]);
});

test("generated faults leave a process alone that has done its work", async () => {
  const runs = await simulate({ ...one, seeds: 5, faults: ["processCrashes"] }, async ({ connect, spawn, sleep }) => {
    const all = [spawn("done", () => {}), spawn("busy", () => void setInterval(() => {}, 1_000))];
    await sleep(20_000);
    await new Etcd3(connect()).get("key");
    return all.map(({ incarnation }) => incarnation);
  });
  expect(new Set(runs.map(({ result }) => result[0]))).toEqual(new Set([1]));
  expect(Math.max(...runs.map(({ result }) => result[1] ?? 0))).toBeGreaterThan(1);
});

test("the message of a failure has the faults that the program made, and its events", async () => {
  const failure = await failureOf(one, async ({ spawn, sleep, log }) => {
    const worker = spawn("worker", () => sleep(10).then(() => log("takes the job")));
    await sleep(20);
    worker.kill();
    throw new Error("the job is lost");
  });
  expect(stepsOf(failure)).toEqual(["event  worker: takes the job", "fault  the process worker is killed and is down"]);
});

test("promises, timers, the console and process.exit are restored after a run with processes", async () => {
  const state = () => [
    Object.getOwnPropertyDescriptors(Promise.prototype),
    [setTimeout, Date, Intl, console.log, process.exit, process.uptime],
  ];
  const before = state();
  await run(({ spawn }) => spawn("worker", () => {}).result);
  expect(state()).toEqual(before);
});

const idle = (): void => {};

test.each<[string, object, Program]>([
  ['"a" is started twice; call restart()', {}, ({ spawn }) => [spawn("a", idle), spawn("a", idle)]],
  ["spawn(main): nothing is not a function", {}, ({ spawn }) => Reflect.apply(spawn, undefined, ["a"])],
  ['"self" has a meaning', {}, ({ spawn }) => spawn("self", idle)],
  [
    'the process "wroker", which does not exist; did you mean worker?',
    { faults: [{ atMs: 5_000, fault: { fault: "killProcess", process: "wroker" } }] },
    ({ spawn }) => spawn("worker", idle),
  ],
  [
    'write { fault: "killProcess", process: "worker" }',
    { faults: [{ atMs: 0, fault: { fault: "kill", target: "worker" } }] },
    idle,
  ],
])("a misuse is named: %s", async (text, options, program) => {
  const refused = simulate({ ...one, ...options }, program);
  await expect(refused).rejects.toThrow(text);
  await expect(refused).rejects.toBeInstanceOf(MisuseError);
});
