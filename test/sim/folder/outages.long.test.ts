/*
 * Searches of services whose work follows the drivers, or follows a fault.
 */
import { describe, expect, test } from "vitest";
import { whyNotNative } from "../native/native.ts";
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
    expect(failed.map(({ task }) => task.plan?.commands?.pointFaults.map(({ by }) => by))).toContainEqual([
      "lostReply",
      "lostReply",
    ]);
  });

  test("does not blame a long outage for data that expires by itself", async () => {
    const worker = "sleep 7; ask begin; sleep 100; : >/notes/expired";
    const { verdict, untested } = await search(worker, "[ ! -e /notes/expired ]", "kill+pause");
    expect([verdict, untested.map(({ name }) => name)]).toEqual(["holds", expect.arrayContaining(["long outages"])]);
  });

  test("lists a step that only a check causes", async () => {
    const worker = "sleep 7; ask begin; until [ -e /notes/asked ]; do sleep 9; done; ask report";
    const { untested } = await search(worker, ": >/notes/asked; sleep 20", "kill+partition+longOutage");
    expect(untested.map(({ name }) => name)).toContain('worker sends "report" to db');
  });
});
