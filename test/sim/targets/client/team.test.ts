/*
 * Set-up, settings, users, invariants, the choice of seeds, and the failures that look like a misuse.
 */
import { pbkdf2, randomFill } from "node:crypto";
import { readFile } from "node:fs/promises";
import { Readable } from "node:stream";
import { text as textOf } from "node:stream/consumers";
import { promisify } from "node:util";
import { brotliCompress, brotliDecompress, createGunzip, gunzip, gzip } from "node:zlib";
import { Etcd3 } from "etcd3";
import { expect, onTestFinished, test, vi } from "vitest";
import { MisuseError, type Progress, type Simulation, simulate } from "../../../../sim.ts";
import { failureOf, temporaryOut } from "./kit.ts";

const one = { members: 1 };
const idle = (): void => {};

test("the set-up runs before the first fault, and generated faults spare its clients", async () => {
  const setup = async ({ connect, sleep }: Simulation) => {
    const admin = new Etcd3(connect("admin"));
    await sleep(5_000);
    await admin.put("key").value("value");
    return admin;
  };
  const faults = ["lostReply", "criticalMoments", "slowClients"] as const;
  const runs = await simulate({ ...one, seeds: 4, faults, setup }, async ({ connect, sleep }, admin) => {
    const app = new Etcd3(connect("app"));
    await sleep(5_000);
    await app.get("key");
    return admin.get("key").string();
  });
  expect(runs.map(({ result }) => result)).toEqual(Array(4).fill("value"));
  const made = runs.flatMap(({ history }) => history.filter((event) => event.type === "fault"));
  expect(made).toContainEqual(expect.objectContaining({ fault: "loseReply", detail: "app" }));
  expect(made).not.toContainEqual(expect.objectContaining({ detail: "admin" }));
  expect(Math.min(...made.map(({ atMs }) => atMs))).toBeGreaterThan(5_000);
});

test("members take a quota and compact automatically", async () => {
  await simulate({ ...one, memberSettings: { quotaBytes: 100_000 } }, async ({ connect }) => {
    const put = new Etcd3(connect()).put("key").value("x".repeat(200_000));
    await expect(put.exec()).rejects.toThrow("database space exceeded");
  });
  await simulate({ ...one, memberSettings: { autoCompactionPeriodMs: 10_000 } }, async ({ connect, sleep }) => {
    const etcd = new Etcd3(connect());
    for (const value of "abc") await etcd.put("key").value(value);
    await sleep(30_000);
    await expect(etcd.get("key").revision(2).exec()).rejects.toThrow("compacted");
  });
});

test("users exist with their permissions before the program starts", async () => {
  const users = { root: { password: "r" }, app: { password: "a", readWrite: ["app/"] } };
  await simulate({ users }, async ({ connect }) => {
    const etcd = new Etcd3({ ...connect(), auth: { username: "app", password: "a" } });
    await etcd.put("app/key").value("");
    await expect(etcd.get("secret").exec()).rejects.toThrow("permission denied");
  });
});

test("an invariant fails in the moment in which it is broken, also if that lasts no time", async () => {
  const { message } = await failureOf(one, async ({ invariant, sleep }) => {
    let leaders = 1;
    invariant("at most one leader", () => leaders <= 1);
    setTimeout(() => leaders++, 700);
    setTimeout(() => leaders--, 700);
    await sleep(5_000);
  });
  expect(message).toMatch(/^failure {2}the invariant "at most one leader" does not hold\n.*0\.700 s {2}error/s);
});

test("an invariant is also checked when the program returns", async () => {
  const { message } = await failureOf(one, ({ invariant }) => invariant("sum", () => expect(1 + 1).toBe(3)));
  expect(message).toMatch(/^failure {2}expected 2 to be 3/);
});

const [zip, unzip, brotli, unbrotli] = [
  promisify(gzip),
  promisify(gunzip),
  promisify(brotliCompress),
  promisify(brotliDecompress),
];
const derive = promisify(pbkdf2);

test("asynchronous zlib and crypto work in virtual time, and end in the order of their calls", () =>
  simulate(one, async () => {
    const long = "text ".repeat(200_000);
    expect(`${await unzip(await zip(long))}`).toBe(long);
    expect(`${await unbrotli(await brotli("text"))}`).toBe("text");
    expect(await textOf(Readable.from([await zip("text")]).pipe(createGunzip()))).toBe("text");
    await expect(unzip("no archive")).rejects.toThrow("incorrect header check");
    const order: string[] = [];
    await Promise.all([
      derive("word", "salt", 50_000, 8, "sha256").then(() => order.push("slow")),
      derive("word", "salt", 1, 8, "sha256").then(() => order.push("fast")),
    ]);
    expect(order).toEqual(["slow", "fast"]);
    const digest = Buffer.from(await crypto.subtle.digest("SHA-256", Buffer.from("abc")));
    expect(digest.toString("hex")).toMatch(/^ba7816bf/);
    expect(await promisify(randomFill)(Buffer.alloc(8))).not.toEqual(Buffer.alloc(8));
    expect(performance.now(), "a millisecond for each chunk of a stream").toBeLessThan(100);
  }));

test("a retry without a pause is a failure with its fault, seed and report", async () => {
  const failure = await failureOf({ ...one, seeds: 20, faults: ["partitions"] }, async ({ connect, sleep }) => {
    const etcd = new Etcd3(connect("app"));
    for (let round = 0; round < 20; round++) {
      const failed = await etcd.get("key").then(idle, () => Date.now());
      while (failed !== undefined && Date.now() < failed + 1_000);
      await sleep(200);
    }
  });
  expect(failure.message).toMatch(
    /^failure {2}the program read the clock .*has 1 fault of .*app loses its connections/s,
  );
  expect(failure.report).toBeDefined();
});

test("a misuse that needs a fault or a certain seed is a failure, and any other is thrown as it is", async () => {
  const faults = [{ atMs: 0, fault: { fault: "disconnect", client: "app" } }] as const;
  const leave = () => readFile(import.meta.filename);
  const onError = await failureOf({ ...one, faults }, ({ connect }) =>
    new Etcd3(connect("app")).get("k").then(idle, leave),
  );
  expect([onError.cause, onError.faults]).toEqual([expect.any(MisuseError), faults]);
  expect((await failureOf({ ...one, seeds: 3 }, ({ seed }) => seed === 2 && leave())).seed).toBe(2);
  const always = simulate({ ...one, faults }, ({ connect, sleep }) => sleep(Number(!!connect("app"))).then(leave));
  await expect(always).rejects.toBeInstanceOf(MisuseError);
});

test("two programs of one test with the same error and seed get two reports", async () => {
  const options = { ...one, out: temporaryOut() };
  const fail = () => Promise.reject(new Error("the same"));
  expect((await failureOf(options, fail)).report).not.toBe((await failureOf(options, () => fail())).report);
});

test("FAULTLINE_SEEDS replaces a number of seeds, but not a list", async () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  const seedsOf = async (seeds: number | number[]) => (await simulate({ ...one, seeds }, idle)).map(({ seed }) => seed);
  vi.stubEnv("FAULTLINE_SEEDS", "3");
  expect([await seedsOf(1), await seedsOf([9])]).toEqual([[1, 2, 3], [9]]);
  for (const range of ["501..502", "501-502"]) {
    vi.stubEnv("FAULTLINE_SEEDS", range);
    expect(await seedsOf(100)).toEqual([501, 502]);
  }
  vi.stubEnv("FAULTLINE_SEEDS", "9-3");
  await expect(seedsOf(1)).rejects.toThrow("FAULTLINE_SEEDS=9-3 selects no seeds");
});

test("seeds run until the budget is spent, and each is reported", async () => {
  const seen: Progress[] = [];
  const runs = await simulate({ ...one, budgetMs: 200, progress: (progress) => seen.push(progress) }, idle);
  expect(seen.map(({ seed, passed, total }) => [seed, passed, total])).toEqual(
    runs.map(({ seed }) => [seed, seed, undefined]),
  );
  expect(seen.findIndex(({ elapsedMs }) => elapsedMs >= 200)).toBe(runs.length - 1);
});

test.each<[object, string]>([
  [{ flags: [] }, "options.flags: is an unknown field; use memberSettings"],
  [{ jobs: 2 }, "FAULTLINE_SEEDS=501..1000"],
  [{ memberSettings: { txnOperationsMax: 0 } }, "options.memberSettings"],
  [{ memberSettings: { autoCompactionRevisions: 5 }, target: "etcd" }, "only simulated members take it"],
  [{ users: { app: { password: "a" } } }, "options.users has no root"],
])("the options %j are refused", async (options, text) => {
  await expect(simulate(options, idle)).rejects.toThrow(text);
});
