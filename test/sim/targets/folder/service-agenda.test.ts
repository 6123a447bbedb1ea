/*
 * Which faults the points of services get, and in which order.
 */

import assert from "node:assert";
import { expect, test } from "vitest";
import { topicOf } from "../../../../reports/host/connections/topics.ts";
import { countedKindOf } from "../../../../scenarios/plan/faults/counted-faults.ts";
import { faultTable } from "../../../../scenarios/plan/faults/faults.ts";
import { commandsIn } from "../../../../scenarios/plan/plan.ts";
import type { TestFolder } from "../../../../scenarios/targets/folder/folder.ts";
import { isLong } from "../../../../scenarios/targets/folder/run/outages.ts";
import type { Point } from "../../../../scenarios/targets/folder/run/port.ts";
import { faultsAt } from "../../../../scenarios/targets/folder/search/faults-at.ts";
import { firstLossesOf } from "../../../../scenarios/targets/folder/search/first-losses.ts";
import { defaultTurns, placesOf } from "../../../../scenarios/targets/folder/search/places.ts";
import { baselinesOf } from "../../../../scenarios/targets/folder/search/plans.ts";
import { exchangesOf } from "../../../../scenarios/targets/folder/search/request-roles.ts";
import { roundsPlanOf, roundsScenarioOf, withinLoad } from "../../../../scenarios/targets/folder/search/rounds.ts";
import { ServiceAgenda } from "../../../../scenarios/targets/folder/search/service-agenda.ts";
import { stepKindsOf } from "../../../../scenarios/targets/folder/search/step-kinds.ts";
import { readSettings } from "../../../../scenarios/targets/folder/settings.ts";
import { SimRandom } from "../../../../sim/machine/random.ts";
import { Pace } from "../../../../sim/search/folder/pace.ts";
import { Hosts } from "../../../../sim/targets/folder/container/hosts.ts";
import { routeOf } from "../../../../sim/targets/folder/sends.ts";
import { profileWith } from "../../../../sim/world/profile.ts";

function folderOf(given: { readonly [name: string]: string } = {}, names = ["app", "db"]): TestFolder {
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
  [{ except: "db.kil" }, 'db.kil: "kil" is no kind of fault; did you mean kill?'],
])("the setting %j is refused", (given, text) => {
  expect(readSettings(given, ["app", "db"])).toEqual({ problem: expect.stringContaining(text) });
});

test("each kind of step precedes a second one, and a heartbeat gets one sample", () => {
  const topics = Array.from({ length: 110 }, (_, at) =>
    at === 90 ? "pay" : at % 10 === 5 && at < 80 ? "set" : "ping",
  );
  const kinds = stepKindsOf(topics.map((topic, at) => request(topic, at + 1)));
  const [agenda, [plan]] = [new ServiceAgenda(folderOf()), baselinesOf(folderOf(), 1)];
  assert(plan !== undefined);
  agenda.add({ reference: { plan, kinds, effort: 100 }, earlier: [] }, kinds);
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

/** @param sends in hexadecimal digits; a reply begins with "<" */
function sizesOfKinds(sends: readonly string[]): number[] {
  const hosts = new Hosts(folderOf());
  const points = sends.map((text) => {
    const isReply = text.startsWith("<");
    const [node, receiver] = isReply ? (["db", "app"] as const) : (["app", "db"] as const);
    const ip = hosts.ipOf(receiver);
    const sending = { bytes: Buffer.from(text.replace("<", ""), "hex"), ip, connection: { clientPort: 1, isReply } };
    return { ...request(""), node, ...routeOf(sending, node, hosts) };
  });
  return stepKindsOf(points).map(({ points }) => points.length);
}

test.each([
  ["a leading type", ["01000007", "01000008", "02000007"], [2, 1]],
  ["a type after a length", ["00000003000507", "00000003000508", "00000003000607"], [2, 1]],
  ["a type before equal words", ["016a6f6273", "026a6f6273"], [1, 1]],
  ["their sizes", ["420000000507", "42000000060707"], [1, 1]],
  ["no leading counter", Array.from({ length: 20 }, (_, at) => `${10 + at}000001`), [20]],
  ["no later part of a long reply", ["01", `<${"61".repeat(5_000)}`, "<626262", "01", "<636363"], [2, 2, 1]],
])("the kinds of binary frames follow from %s", (_, sends, sizes) => {
  expect(sizesOfKinds(sends)).toEqual(sizes);
});

test("an outage with tight polling follows the cheap attempts, and never exceeds the effort", () => {
  const kinds = stepKindsOf([request("set", 1), request("set", 2)]);
  const [agenda, [plan]] = [new ServiceAgenda(folderOf()), baselinesOf(folderOf(), 1)];
  assert(plan !== undefined);
  const all = agenda.add({ reference: { plan, kinds, effort: 100 }, earlier: [] }, kinds);
  for (const it of all) agenda.noteEffort(it, it.fault.by === "kill" ? 100 + (it.fault.forMs ?? 0) / 5 : 100);
  const taken = agenda.take({ count: Infinity, effort: 130_000, turns: defaultTurns });
  expect(taken.filter(({ fault }) => fault.by === "kill" && fault.forMs === 330_000)).toEqual(taken.slice(-1));
});

const roundsOf = (except: string, seed: number) =>
  roundsPlanOf(folderOf({ except }, ["web", "app", "db"]), { seed, random: new SimRandom(seed), world: profileWith() })
    .faults.map(({ fault }) => fault)
    .filter(countedKindOf);

test("db.partition leaves the partitions of rounds that keep db with the commands and the majority", () => {
  const sides = Array.from({ length: 40 }, (_, seed) => roundsOf("db.partition", seed))
    .flat()
    .flatMap((it) => (it.fault === "partition" ? it.groups.filter((group) => group.includes("db")) : []));
  expect(new Set(sides.map((side) => side.includes("test") && side.length))).toEqual(new Set([3]));
});

test("db.longOutage leaves the long rounds of the other services", () => {
  const all = roundsOf("", 10);
  const others = all.filter((it) => !("target" in it && it.target === "db"));
  expect(others.length).toBeLessThan(all.length);
  expect(roundsOf("db.longOutage", 10)).toEqual(others);
});

test("the faults of points are possible, unless except names them for each service", () => {
  const { faults } = roundsScenarioOf(folderOf({ except: "app+db.lateRequest" })).possibilitiesIn(
    profileWith("connections"),
  );
  const watched = ["lostReply", "lateRequest", "peerPartition", "clockBack"];
  expect(watched.filter((it) => !faults.includes(it))).toEqual(["lateRequest"]);
});

test("a clock also stays wrong for minutes, and for each stated length", () => {
  const jumps = faultsAt(request("set"), folderOf({ outageMs: "900000" })).filter(({ jumpMs }) => jumpMs === -75_000);
  expect(jumps.map(({ forMs }) => forMs)).toEqual([undefined, 330_000, 900_000]);
});

test("a server is killed between its previous reply and each request, also if the client has no points", () => {
  const connection = { clientPort: 1, isReply: true };
  const reply = (second: number): Point => ({ ...request("ok", second), node: "db", receiver: "app", connection });
  const kinds = stepKindsOf([request("get", 10), reply(30), request("get", 31), reply(32), reply(60)]);
  const faults = kinds.flatMap(({ points }) => points).flatMap((point) => faultsAt(point, folderOf()));
  expect([...new Set(faults.flatMap(({ atUs }) => atUs ?? []))]).toEqual([5_000_001, 30_000_001, 55_000_001]);
});

/** The requests of one connection, with their replies. The server writes to its disk for those that end with "!". */
const dialogue = (texts: readonly string[]): Point[] =>
  texts.flatMap((text, at) => {
    const sent = { ...request(text.replace("!", ""), at + 1), subject: `"${text}"` };
    const answer = { node: "db", receiver: "app", topic: "OK", connection: { clientPort: 1, isReply: true } };
    return [sent, { ...sent, ...answer, atMs: sent.atMs + 2, wroteAtMs: text.endsWith("!") ? sent.atMs + 1 : 0 }];
  });

test.each([
  ["HELLO 3,SELECT 0,GET a,SET a 1,MULTI | INCR a | EXEC", "handshake handshake read change change"],
  ["user | shop!,BEGIN,UPDATE a,COMMIT!,SELECT pay()!", "handshake handshake draft change change"],
  ["BEGIN,INSERT a,COMMIT", "handshake draft change"],
  ["LPOP jobs,LPOP jobs!,BEGIN,COMMIT", "draft change handshake read"],
  ["GET /healthz,GET /orders,POST /orders", "handshake read change"],
  ["seats,sell!", "read change"],
  ["seats,sell", "change change"],
])("the requests %s have the roles %s", (texts, roles) => {
  const exchanges = new Set(exchangesOf(dialogue(texts.split(","))).values());
  expect([...exchanges].map(({ role }) => role).join(" ")).toBe(roles);
});

function agendaOf(shard?: { index: number; count: number }, folder = folderOf()) {
  const [agenda, [plan]] = [new ServiceAgenda(folder, shard), baselinesOf(folderOf(), 1)];
  assert(plan !== undefined);
  return {
    add(texts: readonly string[]) {
      const kinds = stepKindsOf(dialogue(texts));
      return agenda.add({ reference: { plan, kinds, effort: 100 }, earlier: [] }, kinds);
    },
    take: (count = Infinity) => agenda.take({ count, effort: Infinity, turns: Infinity }),
  };
}

const locking = ["HELLO 3", "CLIENT SETINFO", "SET lock NX", "GET seats", "SET seats", "DEL lock"];

test("the holder of a lock is paused at its write within four runs, and its handshakes come last", () => {
  const { add, take } = agendaOf();
  add(locking);
  const attempts = take().map(({ fault, point }) => `${fault.by} ${fault.forMs} ${point.subject}`);
  expect(attempts.slice(0, 4)).toContain('pause 75000 "SET seats"');
  const isHandshake = (it: string) => /HELLO|CLIENT/.test(it);
  expect(attempts.findIndex(isHandshake)).toBe(attempts.findLastIndex((it) => !isHandshake(it)) + 1);
});

test("the commits of different statements each lose their reply before one does so again", () => {
  const { add, take } = agendaOf();
  add(["audit", "payments", "audit", "audit"].flatMap((table) => ["BEGIN", `INSERT ${table}`, "COMMIT!"]));
  const lost = take().filter(({ fault, point }) => fault.by === "lostReply" && point.subject.includes("COMMIT"));
  expect(lost.slice(0, 2).map(({ point }) => point.point)).toEqual([3, 6]);
});

test("when a longer run adds points, the shards together still make each attempt once", () => {
  const faultsOf = (attempts: readonly { fault: object }[]) =>
    attempts.map(({ fault }) => JSON.stringify(fault)).sort();
  const made = [1, 2, 3].flatMap((index) => {
    const { add, take } = agendaOf({ index, count: 3 });
    add(locking.slice(0, 4));
    const first = take(4);
    add(locking);
    return [...first, ...take()];
  });
  expect(faultsOf(made)).toEqual(faultsOf(agendaOf().add(locking)));
});

const suite = folderOf({ driver: "suite" });
const manyWrites = [..."abcdefghijklmnopqrst"].map((key) => `SET ${key}`);

test("each write of a suite loses its reply before any gets another fault, and the reads get a share", () => {
  const { add, take } = agendaOf(undefined, suite);
  add([...manyWrites, "GET a", ...manyWrites]);
  const first = take(21).map(({ fault, point }) => `${fault.by} ${point.exchange?.topic}`);
  expect(first[3]).toBe("lostReply GET a");
  expect(first.sort()).toEqual(["GET a", ...manyWrites].map((it) => `lostReply ${it}`));
});

test("then the server is killed before it answers each write, at the second one of a kind, and at no other request", () => {
  const { add, take } = agendaOf(undefined, suite);
  add([...Array(10).fill("INFO"), "GET a", "INCR a", "INCR a", "INCR a", "DEL a"]);
  expect(take(4).map(({ fault }) => fault)).toEqual(
    [
      ["lostReply", 12],
      ["lostReply", 15],
      ["kill", 15],
      ["kill", 13],
    ].map(([by, point]) => ({ by, node: "db", during: "drivers", point })),
  );
});

test("only a suite has faults that precede all turns", () => {
  const countIn = (folder: TestFolder) =>
    agendaOf(undefined, folder)
      .add(locking)
      .filter(({ turn }) => turn < 0).length;
  expect([countIn(folderOf()), countIn(suite), countIn(folderOf({ driver: "suite", except: "kill" }))]).toEqual([
    0, 7, 4,
  ]);
});

test("the plain faults of a suite begin at different points", () => {
  const { add, take } = agendaOf(undefined, suite);
  add(manyWrites);
  const attempts = take();
  const firsts = ["partition", "shutDown", "clockJump", "peerPartition"].map(
    (by) => attempts.find(({ fault }) => fault.by === by)?.point,
  );
  expect(new Set(firsts).size).toBe(4);
});

test("the fixtures of a suite follow the writes of the service in whose container it runs", () => {
  const ofSuite = dialogue(["SET fixture"]).map((it, at): Point => {
    const connection = { clientPort: 2, isReply: at === 1 };
    return { ...it, connection, ...(at === 0 && { isOfSuite: true, isWithClient: true }) };
  });
  const replies = placesOf(stepKindsOf([...ofSuite, ...dialogue(["SET a", "SET b"])])).filter(
    ({ point }) => point.node === "db",
  );
  expect(firstLossesOf(replies).map(({ exchange }) => exchange?.topic)).toEqual(["SET a", "SET b", "SET fixture"]);
  const faults = ofSuite.slice(0, 1).flatMap((it) => faultsAt(it, folderOf()));
  expect(new Set(faults.map(({ by }) => by))).toEqual(new Set(["lateRequest"]));
});

test("the forecast of a search takes the cost of long outages only from their runs", () => {
  const kinds = stepKindsOf(dialogue(locking));
  const [agenda, [plan]] = [new ServiceAgenda(folderOf()), baselinesOf(folderOf(), 1)];
  assert(plan !== undefined);
  const { length } = agenda.add({ reference: { plan, kinds, effort: 100 }, earlier: [] }, kinds);
  expect(agenda.forecast([], Infinity).untried).toBe(100 * length);
  const all = agenda.take({ count: length, effort: Infinity, turns: Infinity });
  const [long, short] = [all.filter(({ fault }) => isLong(fault)), all.filter(({ fault }) => !isLong(fault))];
  for (const it of short) agenda.noteEffort(it, 110);
  expect(agenda.forecast(all, Infinity).untried).toBe(110 * short.length + 100 * long.length);
  for (const effort of [200, 800]) for (const it of long) agenda.noteEffort(it, effort);
  expect(long.length).toBeGreaterThan(0);
  expect(agenda.forecast(long, Infinity).untried).toBe(500 * long.length);
});

test("the pace of a search leaves out its slow first runs", () => {
  const pace = new Pace();
  const seen = [0, 9, 18, 19, 20, 21, 22, 23].map((seconds, run) => {
    pace.note({ atMs: 1_000 * seconds, spent: 500 * run });
    return pace.msPerEffort;
  });
  expect(seen.filter((it) => it !== undefined)).toEqual([2]);
});
