/*
 * `simulate` explains failures and missing verdicts. searches.long.test.ts has whole searches.
 */
import { Etcd3 } from "etcd3";
import { expect, onTestFinished, test, vi } from "vitest";
import { at, simulate } from "../../../../sim.ts";
import { failureOf } from "./kit.ts";

test("a violated check fails a program that asserts nothing", async () => {
  const faults = [at(1_000).flipValue("n1")];
  const { message } = await failureOf({ faults }, async ({ connect, sleep }) => {
    await new Etcd3(connect()).put("key").value("value");
    await sleep(2_000);
  });
  expect(message).toMatch(/^failure {2}the check \w+ is violated: .*a bit of a stored value of n1 flips/s);
});

test("the steps name the line of each call", async () => {
  const { message } = await failureOf({}, async ({ connect }) => {
    const [first, second] = [new Etcd3(connect("a")), new Etcd3(connect("b"))];
    await first.put("key").value("value");
    expect(await second.get("key").string()).toBe("other");
  });
  const [put = 0, get] = [...message.matchAll(/ · in failure\.test\.ts:(\d+)$/gm)].map(([, line]) => Number(line));
  expect(get, message).toBe(put + 1);
});

test("a failure that does not repeat names the state of the program", async () => {
  let runs = 0;
  const { message } = await failureOf({}, () => expect(runs++).toBe(1));
  expect(message).toContain("The program keeps state between runs");
});

test("a report that cannot be written does not hide the failure", async () => {
  const { message } = await failureOf({ out: import.meta.filename }, () => Promise.reject(undefined));
  expect(message).toMatch(
    /^failure {2}the program threw undefined\n.*without any fault.*report {3}not written: ENOTDIR/s,
  );
});

test("a simulation whose program ends before its first fault has no verdict", async () => {
  const faults = ["criticalMoments"] as const;
  await expect(simulate({ seeds: 2, faults }, ({ sleep }) => sleep(10))).rejects.toThrow("the program must run longer");
  await expect(simulate({ faults: ["clockAhead"] }, ({ sleep }) => sleep(9_000))).rejects.toThrow("with spawn()");
});

test("a program that outlasts faults which find nothing to hit passes only if it has no client", async () => {
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const options = { seeds: 2, faults: ["processCrashes", "slowClients"], faultsForMs: 500 } as const;
  expect(await simulate(options, ({ sleep }) => sleep(600))).toHaveLength(2);
  expect(write).toHaveBeenCalledWith(expect.stringContaining("warning: the verdict is unknown: faults were requested"));
  const idle = simulate(options, ({ connect, sleep }) => sleep(600).then(() => connect()));
  await expect(idle).rejects.toThrow("the verdict is unknown: faults were requested");
});

test.each([2, 4])("an abort in run %i, during shrinking, leaves the smallest failure so far", async (last) => {
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const stop = new AbortController();
  const printed: number[] = [];
  const faults = [1, 2, 3, 4, 5, 6, 7, 8].map((step) => at(step * 10).clockJump("n1", 5));
  const failure = await failureOf({ members: 1, faults, signal: stop.signal }, async ({ sleep }) => {
    if (printed.push(write.mock.calls.length) === last) stop.abort();
    await sleep(100);
    throw new Error("a real bug");
  });
  expect(printed.slice(0, 2)).toEqual([0, 1]);
  expect(write.mock.calls[0]?.[0]).toMatch(
    /a real bug\nrepeat {3}FAULTLINE_SEED=1 npx vitest run \S+failure.test.ts -t /,
  );
  expect(failure).toMatchObject({ seed: 1, cause: new Error("a real bug"), report: expect.stringMatching(/html$/) });
  expect(failure.message).toContain("Seed 1 fails");
  expect(printed).toHaveLength(last);
  expect(failure.faults.length < faults.length).toBe(last > 2);
  expect(write).toHaveBeenLastCalledWith(`simulate: ${failure.message}\n`);
});
