/*
 * What becomes of a service when another one goes down: it exits, or it waits on a half-open connection.
 */
import { describe, expect, test } from "vitest";
import { whyNoImages } from "../../../kit/images.ts";
import { whyNotNative } from "../../linux/native.ts";
import { searched } from "./folders.ts";
import { composeFolder, runOf, sh } from "./single-runs.ts";

const lack = whyNotNative() ?? whyNoImages();
const db = sh("sleep 0.5; exec nc -ll -p 80 -e sh -c 'read it; echo $it'");
const files = { singleton_driver_a: "sleep 9", eventually_a: "" };
const kill = (node: string, forMs = 5_000) => ({ by: "kill", node, point: 1, atUs: 12_000_000, forMs }) as const;

describe.skipIf(lack)(`the peer of a service${lack ? ` (${lack})` : ""}`, () => {
  /** It loses the race of its first start. */
  const worker = sh("while echo | nc db 80; do sleep 2; done; exit 1");

  test.for<[object, string]>([
    [{}, "violated"],
    [{ restart: "on-failure:2" }, "violated"],
    [{ restart: "on-failure:9" }, "holds"],
    [{ restart: "unless-stopped" }, "holds"],
    [{ restart: "always", deploy: { restart_policy: { condition: "none" } } }, "violated"],
    [{ deploy: { restart_policy: { condition: "on-failure" } } }, "holds"],
  ])("a container obeys %j", async ([keys, expected]) => {
    const folder = composeFolder({ db, worker: { ...worker, ...keys } }, files);
    const { verdict, violations } = await runOf(folder, [kill("db")]);
    const down = {
      text: expect.stringMatching(/^after a kill, worker stays down/),
      remedy: expect.stringMatching(/`restart: /),
    };
    expect([verdict, violations]).toMatchObject([expected, expected === "holds" ? [] : [down]]);
  });

  test("a start by Faultline may fail", async () => {
    const patient = sh("until echo | nc db 80; do sleep 0.1; [ ! -e /up ] || exit 1; done; >/up; sleep 9999");
    const folder = composeFolder({ db, worker: patient }, files);
    expect((await runOf(folder, [kill("db"), kill("worker", 1_000)])).verdict).toBe("holds");
  });

  test("a lost race of the first start is a doubt, unless Docker would start the container again", async () => {
    const verdictWith = async (keys: object) =>
      (await runOf(composeFolder({ db, worker: { ...worker, ...keys } }, files), [kill("worker", 1_000)])).verdict;
    expect([await verdictWith({}), await verdictWith({ restart: "on-failure:9" })]).toEqual(["unknown", "holds"]);
  });

  test("a search never repeats a container that ends successfully without faults", async () => {
    const job = { ...sh("trap : TERM; sleep 7; echo >>/notes/rows; echo >/a; sleep 1"), expose: ["80"] };
    const folder = composeFolder(
      { db, job },
      {
        singleton_driver_a: "echo | busybox nc db 80; sleep 3",
        eventually_a: "sleep 9; [ $(wc -l </notes/rows) = 1 ]",
      },
    );
    const { causes, doubts } = await searched(`${folder}:except=longOutage+pause+partition`, {
      runsMax: 30,
    });
    expect([...causes, ...doubts]).toEqual([]);
  });

  const asking = (call: string) => ({
    db,
    worker: { ...sh(`sleep 7; until echo a | ${call} db 80 | grep a; do sleep 2; done; >/notes/done; sleep 9999`) },
  });
  const check = { ...files, eventually_a: "ls /notes/done" };
  const powerLoss = [{ by: "powerLoss", node: "db", point: 1 }] as const;

  test("a search finds the call without a timeout, and its report names the connection", async () => {
    const target = `${composeFolder(asking("nc"), check)}:except=worker+shutDown+longOutage+pause+partition+recovery`;
    expect((await searched(target, { runsMax: 8 })).causes).toContainEqual(
      expect.stringContaining("after a power loss"),
    );
    const { violations } = await runOf(target, powerLoss);
    expect(violations).toMatchObject([
      { remedy: expect.stringMatching(/^worker still has a half-open connection to db:80/) },
    ]);
  });

  test("the checks wait for a long timeout, and a driver needs none", async () => {
    expect((await runOf(composeFolder(asking("timeout 120 nc"), check), powerLoss)).verdict).toBe("holds");
    const driver = { ...files, singleton_driver_a: "echo a | busybox nc db 80 | grep a" };
    expect((await runOf(composeFolder({ db }, driver), powerLoss)).verdict).toBe("holds");
  });
});
