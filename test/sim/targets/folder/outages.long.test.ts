/*
 * Searches of services whose work follows the drivers, or follows a fault.
 */

import { describe, expect, test } from "vitest";
import { commandsIn } from "../../../../scenarios/plan/plan.ts";
import { doubtsIn } from "../../../../scenarios/verdict/untested.ts";
import { whyNotNative } from "../../linux/native.ts";
import { client, counterFiles } from "./counter-service.ts";
import { searched } from "./folders.ts";
import { folderWith } from "./scripts.ts";

const others = "db+powerLoss+shutDown+clockJump+lateRequest+peerPartition";

const lack = whyNotNative();
describe.skipIf(lack)(`a search of services${lack ? ` (${lack})` : ""}`, () => {
  const search = (worker: string, check: string, except: string) =>
    searched(`${folderWith({ ...counterFiles(worker), eventually_a: client(check) })}:except=${others}+${except}`);

  test("hits a step while a check waits, and also its retry", async () => {
    const worker = "sleep 7; ask begin; sleep 40; ask job || { sleep 30; ask job; } || : >/notes/dropped";
    const { finished } = await search(worker, "sleep 100; [ ! -e /notes/dropped ]", "kill+pause+longOutage");
    const failed = finished.filter(({ result }) => result.verdict === "violated");
    expect(
      failed.map(({ task }) => commandsIn(task.plan ?? expect.unreachable()).pointFaults.map(({ by }) => by)),
    ).toContainEqual(["lostReply", "lostReply"]);
  });

  test("does not blame a long outage for data that expires by itself", async () => {
    const worker = "sleep 7; ask begin; sleep 100; : >/notes/expired";
    const { verdict, untested } = await search(worker, "[ ! -e /notes/expired ]", "kill+pause");
    expect([verdict, doubtsIn({ untested })]).toMatchObject([
      "unknown",
      [{ reason: expect.stringContaining("plain delay") }],
    ]);
  });

  test("keeps another failure beside that of expired data", async () => {
    const folder = folderWith({
      ...counterFiles("sleep 7; ask begin; ((SECONDS > 300)) && : >/notes/stale"),
      singleton_driver_a: client("echo $EPOCHSECONDS >/notes/start"),
      eventually_a: client("((EPOCHSECONDS < $(</notes/start) + 100))"),
      eventually_b: client("[ ! -e /notes/stale ]"),
    });
    const { finished } = await searched(`${folder}:except=${others}+kill+partition`);
    const violations = finished.flatMap(({ result }) => result.checks).flatMap((check) => check.violations);
    expect(violations.map(({ identity }) => identity?.split(":")[0])).toEqual(["eventually_b"]);
  });

  test("doubts a timeout just after a long outage, and the work that the driver then leaves out", async () => {
    const folder = folderWith({
      ...counterFiles("sleep 7; ask begin; : >/notes/done"),
      singleton_driver_a: client(
        "until [ -e /notes/done ]; do sleep 9; done; ((SECONDS < 70)) || { echo timed out; exit 1; }; : >/notes/paid",
      ),
      eventually_a: client("[ -e /notes/paid ]"),
    });
    const { verdict, untested } = await searched(`${folder}:except=${others}+kill+partition`);
    expect(verdict).toBe("unknown");
    expect(doubtsIn({ untested }).map(({ name }) => name)).toEqual([
      "singleton_driver_a: timed out",
      "eventually_a: exit code 1",
    ]);
  });

  test.each([
    ["exit 1", "unknown"],
    ["ask job; exit 1", "unknown"],
    ["ask job; exit 0", "holds"],
  ])("with a worker that ends after the end of the baseline: %s %s", async (end, expected) => {
    const folder = folderWith({ ...counterFiles(`sleep 40; ${end}`), eventually_a: "true" });
    const { verdict, untested } = await searched(`${folder}:except=powerLoss+kill+partition+clockJump+recovery`);
    const failing = untested.flatMap(({ failingService }) => failingService ?? []);
    expect([verdict, failing]).toEqual([expected, expected === "holds" ? [] : ["worker"]]);
  });

  test("counts the late steps even if its budget ends after a few runs", async () => {
    const pointsWith = async (late: string) => {
      const folder = folderWith({ ...counterFiles(`sleep 40; ${late}`), eventually_a: "sleep 50" });
      const { tried } = await searched(folder, { hasBudget: true, runsMax: 1 });
      return tried.reduce((sum, { total }) => sum + total, 0);
    };
    expect(await pointsWith("echo done >/data/job")).toBeGreaterThan(await pointsWith(":"));
  });

  test("reaches the last job of a slow queue", async () => {
    const worker = "for i in 1 2 3 4 5 6; do sleep 7; ask job; s=$?; done; echo $s >/notes/last";
    const { finished } = await search(worker, "sleep 70; exit $(</notes/last)", "kill+pause+plainPartition+longOutage");
    expect(finished.map(({ result }) => result.verdict)).toContain("violated");
  });

  test.each([
    ["a timer", "sleep 40", "violated"],
    ["a check", "until [ -e /notes/asked ]; do sleep 9; done", "unknown"],
  ])("treats a service whose only step follows %s", async (_, wait, verdict) => {
    const check = ": >/notes/asked; sleep 50; [ -e /notes/done ]";
    const result = await search(`${wait}; ask job && : >/notes/done`, check, "kill+pause+plainPartition+longOutage");
    expect(result.verdict).toBe(verdict);
  });

  test("lists a step that only a check causes", async () => {
    const worker = "sleep 7; ask begin; until [ -e /notes/asked ]; do sleep 9; done; ask report";
    const { untested } = await search(worker, ": >/notes/asked; sleep 20", "kill+partition+longOutage");
    expect(untested.map(({ name }) => name)).toContain('worker sends "report" to db');
  });
});
