/*
 * The rules for programs, and the situations that aim at them.
 */
import { existsSync } from "node:fs";
import { Etcd3 } from "etcd3";
import { expect, onTestFinished, test, vi } from "vitest";
import { type Program, type ProgramFault, simulate } from "../../../../sim.ts";
import { repetitions } from "../../../kit/repetitions.ts";
import { failureOf, temporaryOut } from "./kit.ts";
import {
  candidate,
  carelessAfterCompaction,
  checksThenWrites,
  controller,
  deafHolder,
  follower,
  leader,
  registration,
  running,
  withFixedLease,
  withTwoLeases,
  writer,
} from "./services.ts";

const checked = { checks: "all", progress: false } as const;
const twice = <Item>(item: Item): [Item, Item] => [item, item];
/** The path of a report has random letters and digits, which can spell the name of an instance. */
const withoutPath = ({ message }: Error): string => message.replace(/^report .*/m, "");

const buggy: [string, string, Program][] = [
  ["leased-key-lost", "holder-cut-off", running(registration("stops"))],
  ["expired-lease-renewed", "holder-cut-off", running(registration("renews"))],
  ["endless-retry", "holder-cut-off", running(registration("reuses"))],
  ["watch-lost", "members-down", running(follower("stops"))],
  ["watch-skips-changes", "(?:members-down|watcher-away)", running(follower("continuesFromNow"), writer)],
  ["unfenced-write", "holder-cut-off", running(...twice(leader({ isFenced: false })))],
  // `npm test` has one program for each rule.
  ["leased-key-lost", "waiter-cut-off", running(...twice(candidate({ isRepaired: false })))],
  ["leased-key-lost", "waiter-cut-off", running(...twice(withFixedLease({ writesAgain: false })))],
  ["endless-retry", "watcher-away", running(follower("repeatsRevision"), writer)],
  ["unfenced-write", "holder-cut-off", running(...twice(leader({ isFenced: false, everyMs: 10_000 })))],
  ["unfenced-write", "holder-cut-off", running(...twice(checksThenWrites))],
  ["leased-key-lost", "holder-cut-off", running(withTwoLeases)],
  ["expired-lease-renewed", "holder-cut-off", running(...twice(deafHolder))],
];

test.each(buggy.slice(0, repetitions({ short: 6, full: buggy.length })))(
  "%s is found in the situation %s, with evidence of the instance that it names",
  async (rule, situation, program) => {
    const { message, faults } = await failureOf(checked, program);
    const [, instance] = new RegExp(`^failure  ${rule}: (p\\d) .*\n +usual repair: `).exec(message) ?? [];
    expect(message).toMatch(new RegExp(`^ +[\\d.]+ s >(?:call|watch) +${instance}: `, "m"));
    expect(message).toMatch(new RegExp(`FAULTLINE_SEED=${situation} `));
    expect(faults.length).toBeLessThanOrEqual(3);
  },
);

test.each([true, false])("a lease that expires without any fault is renewed on: %s", async (goesOn) => {
  const program: Program = async ({ connect, sleep }) => {
    const { leaseClient } = new Etcd3(connect());
    const { ID } = await leaseClient.leaseGrant({ TTL: 2 });
    await sleep(5_000);
    const stream = await leaseClient.leaseKeepAlive();
    stream.on("error", () => undefined).on("data", () => undefined);
    for (let second = 0; second < 10; second++, await sleep(1_000)) if (goesOn || second === 0) stream.write({ ID });
  };
  const runs = simulate({ members: 1, shrink: false, progress: false, out: temporaryOut() }, program);
  await (goesOn ? expect(runs).rejects.toThrow("expired-lease-renewed") : expect(runs).resolves.toHaveLength(1));
});

const ofLeases = ["holder-cut-off", "members-down", "reply-lost", "holder-paused", "cut-off-with-member"];

const correct: [string, Program, string[]][] = [
  ["a registration", running(registration("registers")), ofLeases],
  ["an election", running(...twice(candidate({ isRepaired: true }))), ["waiter-cut-off", ...ofLeases]],
  ["a cache without a writer", running(follower("lists")), ["members-down", "watcher-away", "cut-off-with-member"]],
  ["a fenced leader", running(...twice(leader({ isFenced: true }))), ofLeases],
  [
    "a cache",
    running(follower("lists"), writer),
    ["members-down", "watcher-away", "reply-lost", "cut-off-with-member"],
  ],
];

test.each(correct.slice(0, repetitions({ short: 1, full: correct.length })))(
  "%s without a bug reaches its situations, and passes them and mixed faults",
  async (_name, program, reached) => {
    const runs = await simulate({ ...checked, seeds: 2, faults: "all" }, program);
    expect(runs.map(({ situation }) => situation)).toEqual(["calm", ...reached, undefined, undefined]);
    expect((runs[0]?.leftOut?.length ?? 0) + reached.length).toBe(7);
    expect(runs.flatMap(({ warnings }) => warnings)).toEqual([]);
  },
);

test("a recovery that fails only after a compaction holds in each situation, and fails in one order of a pair", async () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  const program = running(carelessAfterCompaction, writer);
  const reachedBy = async (): Promise<unknown[]> =>
    (await simulate(checked, program)).map(({ situation }) => situation);
  expect(await reachedBy()).toEqual(expect.arrayContaining(["members-down", "watcher-away"]));
  vi.stubEnv("FAULTLINE_SEED", "members-down+watcher-away");
  expect(await reachedBy()).toEqual(["calm", "members-down+watcher-away"]);
  vi.stubEnv("FAULTLINE_SEED", "watcher-away+members-down");
  const { message, faults } = await failureOf(checked, program);
  expect(message).toMatch(/^failure {2}watch-lost: .*The situation watcher-away\+members-down fails with 3 faults/s);
  const [away, , down] = faults;
  expect(faults.map(({ fault }) => fault.fault)).toEqual(["disconnect", "compact", "killAll"]);
  expect((away?.atMs ?? 0) + (away?.forMs ?? Number.POSITIVE_INFINITY)).toBeLessThan(down?.atMs ?? 0);
});

test("a watch meets a compaction without a writer, and a program that watches all keys sees none of Faultline", async () => {
  const options = { ...checked, ignore: ["members-down", "cut-off-with-member"] };
  const watching = (prefix: string): Program =>
    running(async (etcd, _name, sleep) => {
      const watcher = await etcd.watch().prefix(prefix).create();
      watcher.on("error", () => {}).on("put", () => expect.fail("the program sees a foreign key"));
      await sleep(600_000);
    });
  expect((await failureOf(options, watching("config/"))).message).toMatch(
    /^failure {2}watch-lost: .*FAULTLINE_SEED=watcher-away /s,
  );
  const [calm] = await simulate({ ...options, ignore: ["cut-off-with-member"] }, watching(""));
  expect(calm?.leftOut).toContainEqual(expect.objectContaining({ situation: "watcher-away" }));
});

test("a lease that the program never renews may expire, and a watch that it closes is not missed", async () => {
  const program = running(async (etcd, _name, sleep) => {
    await etcd.lease(30, { autoKeepAlive: false }).put("event").value("").exec();
    await (await etcd.watch().prefix("once/").create()).cancel();
    for (; ; await sleep(5_000))
      await etcd
        .get("event")
        .string()
        .catch(() => undefined);
  });
  const runs = await simulate({ ...checked, ignore: ["reply-lost"] }, program);
  expect(runs.map(({ situation }) => situation)).toContain("holder-cut-off");
});

test("a lease that is granted again with the same id is a new lease", async () => {
  const ignore = ["members-down", "watcher-away", "reply-lost", "holder-paused", "cut-off-with-member"];
  const runs = await simulate({ ...checked, ignore }, running(withFixedLease({ writesAgain: true })));
  expect(runs.map(({ situation }) => situation)).toEqual(["calm", "holder-cut-off", undefined]);
});

test("a former holder of a lock needs neither the key nor the watch that it had as the holder", async () => {
  const faults: ProgramFault[] = ["p1", "p2"].map((client, position) => ({
    // p2 is away at first, so that p1 takes the lock.
    atMs: position === 0 ? 5_000 : 0,
    fault: { fault: "disconnect", client },
    forMs: position === 0 ? 70_000 : 3_000,
  }));
  const runs = await simulate({ ...checked, ignore: ["situations"], faults }, async (simulation) => {
    const heal = () => simulation.sleep(60_000).then(simulation.heal);
    await running(...twice(controller))({ ...simulation, heal }, undefined);
    return new Etcd3(simulation.connect()).getAll().prefix("active/").keys();
  });
  expect(runs).toMatchObject([{ result: ["active/p2"], warnings: [] }]);
});

test("the name of a situation repeats its failure, and so do the faults of the error", async () => {
  const program = running(registration("stops"));
  const first = await failureOf(checked, program);
  const { seed, faults } = first;
  const longer: Program = (simulation) =>
    Promise.all([
      program({ ...simulation, heal: async () => {} }, undefined),
      simulation.sleep(70_000).then(simulation.heal),
    ]);
  const planned = await failureOf({ ...checked, ignore: ["situations"], seeds: [seed], faults }, longer);
  expect(planned.message).toMatch(/^failure {2}leased-key-lost: p1 /);
  vi.stubEnv("FAULTLINE_SEED", "holder-cut-off");
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(withoutPath(await failureOf(checked, program))).toBe(withoutPath(first));
});

const longCut: ProgramFault[] = [{ atMs: 5_000, fault: { fault: "cutOff", client: "p1" }, forMs: 70_000 }];
const afterLongCut =
  (end: () => void): Program =>
  async ({ connect, spawn, sleep, heal }) => {
    for (const name of ["p1", "p2"]) spawn(name, () => registration("stops")(new Etcd3(connect()), name, sleep));
    await sleep(80_000);
    await heal();
    await sleep(65_000);
    end();
  };

test("without the option checks, a broken rule fails the run too, unless it is ignored", async () => {
  const [program, options] = [afterLongCut(() => {}), { faults: longCut, progress: false, shrink: false } as const];
  await expect(simulate({ ...options, out: temporaryOut() }, program)).rejects.toThrow(
    /^failure {2}leased-key-lost: p1 /,
  );
  expect(await simulate({ ...options, ignore: ["leased-key-lost"] }, program)).toMatchObject([{ verdict: "holds" }]);
});

test("the explanation of the program's own error marks the instance that has lost its lease", async () => {
  const program = afterLongCut(() => expect.fail("a key is missing"));
  const message = withoutPath(await failureOf({ faults: longCut, shrink: false }, program));
  expect(message).toMatch(/>lease +lease …\d+ of p1 has expired, which deleted "svc\/p1"/);
  expect(message).toMatch(/^note +p1 lost "svc\/p1"/m);
  expect(message).not.toContain("p2");
});

test("a program that ends before its situation has no verdict, and the error lists all situations", async () => {
  const short: Program = (simulation) =>
    running(registration("registers"))({ ...simulation, heal: async () => {} }, undefined);
  await expect(simulate(checked, short)).rejects.toThrow(
    /^the verdict is unknown.*\nuntested situation holder-cut-off: not reached: the program ended too early.* waiter-cut-off: left out: no instance waits/s,
  );
});

test("a run that passes has a report on request", async () => {
  const [run] = await simulate({ reportAll: true, out: temporaryOut() }, ({ connect }) =>
    new Etcd3(connect()).get("a").exec(),
  );
  expect(existsSync(run?.report ?? "")).toBe(true);
});
