/*
 * Seeds that users have kept from release 9586b32, in which "all" meant the five basic kinds.
 */
import { createHash } from "node:crypto";
import { Etcd3 } from "etcd3";
import { expect, onTestFinished, test, vi } from "vitest";
import { basicFaultKinds } from "../../../scenarios/program/seeds/program-faults.ts";
import { faultsOf } from "../../../scenarios/program/seeds/seed-plans.ts";
import { settingsOf } from "../../../sim/program/options.ts";
import { simulate } from "../../../sim.ts";
import { election, StaleLeader } from "./election.ts";
import { failureOf } from "./kit.ts";

const basic = settingsOf({ faults: basicFaultKinds });

test("the basic kinds give the faults that the release generated", () => {
  const plans = Array.from({ length: 30 }, (_none, seed) => faultsOf(basic, seed));
  expect(createHash("sha256").update(JSON.stringify(plans)).digest("hex").slice(0, 16)).toBe("ccea6eb634431743");
});

test.each([24, 25])("the positions in FAULTLINE_SEED=%i:… mean the same faults with the further kinds", (seed) => {
  const faults = faultsOf(basic, seed);
  expect(faultsOf(settingsOf({ faults: "all" }), seed, { isComplete: true }).slice(0, faults.length)).toEqual(faults);
});

test("a named seed still shows its bug, and its repeat command does too", async () => {
  const program = election({ isFenced: false });
  const failure = await failureOf({ seeds: [27], faults: "all", shrink: false }, program);
  expect(failure.cause).toBeInstanceOf(StaleLeader);
  vi.stubEnv("FAULTLINE_SEED", /FAULTLINE_SEED=(\S+)/.exec(failure.message)?.[1]);
  onTestFinished(() => void vi.unstubAllEnvs());
  expect((await failureOf({ seeds: 100, faults: "all", shrink: false }, program)).faults).toEqual(failure.faults);
});

test("a named seed returns the same run as in a search, which runs each seed once", async () => {
  const program = vi.fn(({ connect, sleep }) =>
    Promise.all([
      sleep(5_000),
      void new Etcd3(connect())
        .watch()
        .key("key")
        .create()
        .catch(() => {}),
    ]),
  );
  const searched = await simulate({ seeds: 3, faults: "all" }, program);
  expect(program).toHaveBeenCalledTimes(3);
  const named = await simulate({ seeds: [1, 2, 3], faults: "all" }, program);
  expect(named.map(({ digest }) => digest)).toEqual(searched.map(({ digest }) => digest));
});
