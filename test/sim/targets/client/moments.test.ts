/*
 * Faults that wait for a message, and faults that the program makes itself.
 */
import { Etcd3 } from "etcd3";
import { expect, test } from "vitest";
import { momentKinds, rotationSeeds } from "../../../../scenarios/targets/client/seeds/moment-faults.ts";
import { faultsOf } from "../../../../scenarios/targets/client/seeds/seed-plans.ts";
import { settingsOf } from "../../../../sim/targets/client/options.ts";
import { type MessageMoment, type ProgramFault, simulate } from "../../../../sim.ts";
import { failureOf, stepsOf } from "./kit.ts";

const one = { members: 1 };

/** A process puts a, b and c. Returns the keys that it saw acknowledged, and those that are stored. */
async function putsUnder(fault: ProgramFault["fault"], when: MessageMoment): Promise<unknown> {
  const [run] = await simulate({ ...one, faults: [{ atMs: 0, fault, when }] }, async ({ connect, spawn, sleep }) => {
    let acknowledged = "";
    spawn(
      "writer",
      async () => {
        const etcd = new Etcd3(connect());
        for (const key of "abc") {
          await etcd.put(key).value("");
          acknowledged += key;
          await sleep(10);
        }
      },
      { restartAfterMs: 600_000 },
    );
    await sleep(5_000);
    return [acknowledged, (await new Etcd3(connect("reader")).getAll().keys()).join("")];
  });
  return run?.result;
}

test.each<[MessageMoment, string, string]>([
  [{ before: "request", key: "b" }, "a", "a"],
  [{ after: "request", call: "put", count: 2 }, "a", "ab"],
  [{ before: "reply", call: "put", use: 1 }, "a", "ab"],
  [{ after: "reply", key: "b", client: "writer" }, "ab", "ab"],
  [{ before: "request", call: "txn" }, "abc", "abc"],
  [{ before: "request", key: "c", withinMs: 5 }, "abc", "abc"],
])("a lasting fault at %j leaves %s acknowledged and %s stored", async (when, acknowledged, stored) => {
  for (const fault of [
    { fault: "killProcess", process: "self" },
    { fault: "pauseProcess", process: "self" },
    { fault: "cutOff", client: "self" },
    { fault: "disconnect", client: "self" },
  ] as const) {
    expect(await putsUnder(fault, when), fault.fault).toEqual([acknowledged, stored]);
  }
});

test("a program loses the reply to a named call, and the failure names the moment", async () => {
  const failure = await failureOf(one, async ({ connect, inject }) => {
    const etcd = new Etcd3(connect("app"));
    inject({ fault: "loseReply", client: "self" }, { when: { before: "reply", key: "zähler" } });
    await etcd.put("other").value("");
    await etcd.put("zähler").value("");
    const { kvs } = await etcd.getAll().exec();
    throw new Error(`versions ${kvs.map(({ version }) => version)}`);
  });
  expect(failure.message).toMatch(/^failure {2}versions 1,2\n/);
  expect(stepsOf(failure)).toContainEqual(
    expect.stringMatching(/app loses its next reply, just before the reply to app's put/),
  );
});

test("a break at one event of a backlog loses the later ones, and a hold keeps their order", async () => {
  const eventsUnder = async (fault: "disconnect" | "cutOff") => {
    const [run] = await simulate(one, async ({ connect, inject, sleep }) => {
      const seen: string[] = [];
      const watcher = await new Etcd3(connect("watcher")).watch().prefix("").create();
      watcher.on("put", ({ key }) => seen.push(`${key}`)).on("disconnected", () => seen.push("break"));
      inject({ fault: "cutOff", client: "watcher" }, { forMs: 1_000 });
      inject({ fault, client: "self" }, { when: { before: "event", key: "b" }, forMs: 100 });
      const writer = new Etcd3(connect());
      for (const key of "abc") await writer.put(key).value("");
      await sleep(10_000);
      return seen.filter((item, position) => item !== seen[position - 1]);
    });
    return run?.result;
  };
  expect(await eventsUnder("cutOff")).toEqual(["a", "b", "c"]);
  expect(await eventsUnder("disconnect")).toEqual(["a", "break", "b", "c"]);
});

test("a slow client's call takes twice the delay longer, until the repair", () =>
  simulate(one, async ({ connect, inject, sleep }) => {
    const etcd = new Etcd3(connect("slow"));
    const tookMs = async (startMs = performance.now()) =>
      etcd
        .get("key")
        .exec()
        .then(() => performance.now() - startMs);
    inject({ fault: "slowClient", client: "slow", byMs: 500 }, { forMs: 2_000 });
    expect(Math.floor((await tookMs()) / 100)).toBe(10);
    await sleep(1_000);
    expect(await tookMs()).toBeLessThan(100);
  }));

test.each([1, 5_000])("the seeds from %i on try each fault at each kind of moment before any is repeated", (first) => {
  const settings = settingsOf({ faults: "all" });
  const pairs = Array.from({ length: rotationSeeds }, (_none, position) => {
    const waiting = faultsOf(settings, first + position).flatMap(({ fault, when }) => {
      return when === undefined ? [] : JSON.stringify([fault.fault, when], ["before", "after", "call"]);
    });
    return [...new Set(waiting)];
  }).flat();
  expect([pairs.length, new Set(pairs).size]).toEqual([4 * momentKinds.length, 4 * momentKinds.length]);
});

test("all generated faults end within faultsForMs, and are valid as a plan", () => {
  for (let seed = 1; seed <= rotationSeeds; seed++) {
    const faults = faultsOf(settingsOf({ faults: "all", faultsForMs: 15_000 }), seed);
    const endsMs = faults.map(({ atMs, forMs = 0, when }) => atMs + (when?.withinMs ?? 0) + forMs);
    expect(Math.max(...endsMs)).toBeLessThanOrEqual(15_000);
    expect(settingsOf({ faults }).planned).toEqual(faults);
  }
});

test.each<[object, string]>([
  [{ before: "answer" }, 'when.before: "answer" is not one of request, reply, event'],
  [{ call: "put" }, "when.before: is missing"],
  [{ after: "event", call: "put" }, "only a watch has events"],
  [{ after: "reply", client: "ap" }, 'the client "ap", which does not exist; did you mean app?'],
])("the moment %j is refused", async (when, text) => {
  const options: object = { ...one, faults: [{ atMs: 0, fault: { fault: "compact" }, when }] };
  await expect(simulate(options, ({ connect }) => connect("app"))).rejects.toThrow(text);
});
