/*
 * What `simulate` lists as not tested, and when that leaves it without a verdict.
 */
import { Etcd3 } from "etcd3";
import { expect, onTestFinished, test, vi } from "vitest";
import { at, type Program, type ProgramFault, simulate } from "../../../../sim.ts";

const pause: ProgramFault = { ...at(500).pause("follower"), forMs: 100 };
const quiet = { ignore: ["situations"], progress: false } as const;
const putsAround: Program = async ({ connect, sleep, heal }) => {
  const etcd = new Etcd3(connect("app"));
  await etcd.put("a").value("1");
  await sleep(1_000);
  await etcd.put("a").value("2");
  await heal();
};

test("with all rules, those without anything to judge are listed, and one that has judged is enough", async () => {
  const runs = await simulate(
    { checks: "all", faults: [pause], ignore: ["situations", "unfenced-write", "locks"] },
    putsAround,
  );
  const names = runs.untested.map(({ name }) => name);
  expect(names).toEqual(expect.arrayContaining(["watch-lost", "leased-key-lost", "unfenced-write", "locks", "watch"]));
  expect(names).not.toContain("endless-retry");
  expect(runs.untested.filter(({ isRequired }) => isRequired)).toEqual([]);
});

test("a named rule that could not have failed leaves no verdict", async () => {
  await expect(
    simulate({ ...quiet, checks: ["watch-lost", "endless-retry"], faults: [pause] }, putsAround),
  ).rejects.toThrow(/^the verdict is unknown: the check watch-lost was not tested: no fault ended a watch/);
});

test("all rules leave no verdict if none has anything to judge", async () => {
  await expect(simulate({ ...quiet, checks: "all" }, putsAround)).rejects.toThrow(/no rule had anything to judge/);
});

test("a fault that meets no call is listed", async () => {
  const faults: ProgramFault[] = [
    { atMs: 500, fault: { fault: "cutOff", client: "app" }, forMs: 100 },
    { ...at(2_000).kill("follower"), forMs: 100 },
  ];
  const [run] = await simulate({ ...quiet, faults }, async (simulation) => {
    await putsAround({ ...simulation, heal: () => simulation.sleep(3_000) }, undefined);
  });
  expect(run?.untested?.filter(({ kind }) => kind === "fault")).toMatchObject([
    { name: "cutOff", reason: "its client made no call meanwhile" },
    { name: "kill", reason: "it began after the program's last call" },
  ]);
});

test("requested faults that all miss the program leave no verdict", async () => {
  await expect(simulate({ ...quiet, faults: ["crashes"] }, ({ sleep }) => sleep(20_000))).rejects.toThrow(
    /^the verdict is unknown: faults were requested.*after the program's last call/s,
  );
});

test("a program that never calls the store does not hold, but may use virtual time", async () => {
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  expect(await simulate(quiet, ({ sleep }) => sleep(1_000))).toMatchObject([{ verdict: "unknown" }]);
  expect(write.mock.calls).toEqual([
    ["simulate: warning: the verdict is unknown: the program never called the store\n"],
  ]);
  await expect(simulate(quiet, async ({ connect }) => void connect())).rejects.toThrow("never called the store");
});
