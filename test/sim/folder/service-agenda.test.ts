/*
 * Which faults the points of services get, and in which order.
 */
import assert from "node:assert";
import { expect, test } from "vitest";
import type { TestFolder } from "../../../scenarios/folder/folder.ts";
import type { Point } from "../../../scenarios/folder/run/port.ts";
import { faultsAt } from "../../../scenarios/folder/search/faults-at.ts";
import { baselinesOf, commandsIn } from "../../../scenarios/folder/search/plans.ts";
import { roundsPlanOf, withinLoad } from "../../../scenarios/folder/search/rounds.ts";
import { defaultTurns, ServiceAgenda } from "../../../scenarios/folder/search/service-agenda.ts";
import { stepKindsOf } from "../../../scenarios/folder/search/step-kinds.ts";
import { readSettings } from "../../../scenarios/folder/settings.ts";
import { countedKindOf } from "../../../scenarios/plan/counted-faults.ts";
import { faultTable } from "../../../scenarios/plan/faults.ts";
import { topicOf } from "../../../sim/guest/servers/folder/sends.ts";
import { profileWith } from "../../../sim/guest/world/profile.ts";
import { SimRandom } from "../../../sim/random.ts";

const names = ["app", "db"];

function folderOf(given: { readonly [name: string]: string } = {}): TestFolder {
  const settings = readSettings(given, names);
  assert(!("problem" in settings));
  const services = names.map((name) => ({ name, line: "" }));
  return { ...settings, target: "", path: "", hash: "", commands: ["singleton_driver_a"], services };
}

const request = (topic: string, point = 1): Point => ({
  ...{ node: "app", during: point > 100 ? "recovery" : "drivers", point, atMs: 1_000 * point, losses: [] },
  ...{ call: "send", subject: "", topic, receiver: "db", connection: { clientPort: 1, isReply: false } },
});

test.each([
  ["", "clockJump kill lateRequest partition pause peerPartition shutDown"],
  ["plainKill+powerLoss+plainPartition+plainPause", "clockJump lateRequest peerPartition shutDown"],
  ["partition+pause", "kill shutDown"],
  ["app.kill+app.partition+db.pause", "clockJump pause powerLoss"],
  ["db+pause+shutDown", "kill lateRequest lostReply partition peerPartition"],
])("with except=%s, a request without unsynced changes gets %s", (except, kinds) => {
  const faults = faultsAt(request("set"), folderOf({ except }));
  expect([...new Set(faults.map(({ by }) => by))].sort().join(" ")).toBe(kinds);
});

test("outageMs adds lengths, and except=longOutage removes the usual long ones", () => {
  const pausesOf = (except: string) =>
    faultsAt(request("set"), folderOf({ except, outageMs: "900000" })).filter(({ by }) => by === "pause");
  expect(pausesOf("").map(({ forMs }) => forMs)).toEqual([undefined, 75_000, 330_000, 900_000]);
  expect(pausesOf("longOutage").map(({ forMs }) => forMs)).toEqual([undefined, 900_000]);
});

test.each([
  [{ outageMs: "5+2m" }, "outageMs=2m is no time"],
  [{ except: "db.kil" }, "db.kill"],
])("the setting %j is refused", (given, text) => {
  expect(readSettings(given, names)).toEqual({ problem: expect.stringContaining(text) });
});

test("each kind of step precedes a second one, and a heartbeat gets one sample", () => {
  const topics = Array.from({ length: 110 }, (_, at) =>
    at === 90 ? "pay" : at % 10 === 5 && at < 80 ? "set" : "ping",
  );
  const kinds = stepKindsOf(topics.map((topic, at) => request(topic, at + 1)));
  const [agenda, [plan]] = [new ServiceAgenda(folderOf()), baselinesOf(folderOf(), 1)];
  assert(plan !== undefined);
  agenda.add({ reference: { plan, kinds, effort: 100, endMs: 0 }, earlier: [] }, kinds);
  const attempts = agenda.take({ count: Infinity, effort: Infinity, turns: defaultTurns });
  const ofOneFault = attempts.filter(({ fault }) => fault.by === "shutDown");
  expect(ofOneFault.map(({ point }) => point.topic)).toEqual(["set", "pay", "ping", ...Array(7).fill("set")]);
  expect(attempts.filter(({ fault }) => fault.by === "kill" && fault.forMs === 75_000)).toHaveLength(5);
});

test("a topic has no numbers and no generated names", () => {
  expect(topicOf(Buffer.from("PUT /orders/0b1c2d3e-face-4bad-8123-0123456789ab?try=2 x7f"))).toBe("PUT orders try");
});

test("the topic of an HTTP request has its path and its body, but no header", () => {
  const text = 'POST /api/tenants/acme/orders/7/rpc HTTP/1.1\r\nHost: shop\r\n\r\n{"method":"charge"}';
  expect(topicOf(Buffer.from(text))).toBe("POST api tenants acme orders rpc method charge");
});

test("rounds begin and end with the load, and spare unused disks and what except names", () => {
  const hits = [1, 2, 3, 4, 5, 6, 7, 8, 9].flatMap((seed) => {
    const whole = roundsPlanOf(folderOf({ except: "db.pause" }), {
      seed,
      random: new SimRandom(seed),
      world: profileWith(),
    });
    const plan = withinLoad(whole, { durationMs: 4_000, writers: new Set(["db"]) });
    const startMs = commandsIn(plan).starts[0]?.atMs ?? Number.NaN;
    const faults = plan.faults.filter(({ fault }) => countedKindOf(fault));
    const outages = faults.filter(({ fault }) => !faultTable[fault.fault].traits.isDelay);
    expect(outages.filter(({ atMs }) => !(atMs >= startMs && atMs <= startMs + 10_000))).toEqual([]);
    return faults.map(({ fault }) => `${"target" in fault && fault.target}.${countedKindOf(fault)}`);
  });
  const watched = ["app.pause", "db.pause", "app.slowDisk", "db.slowDisk"];
  expect(watched.filter((it) => hits.includes(it))).toEqual(["app.pause", "db.slowDisk"]);
});
