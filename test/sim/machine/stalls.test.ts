import { expect, test } from "vitest";
import { SimRandom } from "../../../sim/machine/random.ts";
import { type SleeperOptions, Sleepers } from "../../../sim/machine/sleepers.ts";
import { type Stall, Stalls } from "../../../sim/machine/stalls.ts";

function stalling(how: Partial<Stall>): Stalls {
  const stalls = new Stalls((name) => name.startsWith("own."));
  const random = new SimRandom(1);
  stalls.add({ firstSite: 1, lastSite: 1_000, byMs: 1, restMs: 0, random, onStall: () => undefined, ...how });
  return stalls;
}

test("a site that a goroutine passes before the stalls begin never stalls", () => {
  const stalls = stalling({ fromNs: 100 });
  expect([stalls.pass(1, 99), stalls.pass(1, 1e9)]).toEqual([0, 0]);
  expect(stalls.pass(2, 100)).not.toBe(0);
});

test("each site decides once whether it stalls, whatever the range of the stall", () => {
  const sites = Array.from({ length: 1_000 }, (_, position) => position + 1);
  const stalledOf = (stalls: Stalls, nowNs: number) => sites.filter((site) => stalls.pass(site, nowNs) !== 0);
  const wide = stalling({ percent: 10 });
  const stalled = stalledOf(wide, 0);
  expect(stalled.length).toBeCloseTo(100, -2);
  expect(stalledOf(wide, 1e9)).toEqual(stalled);
  expect(stalledOf(stalling({ percent: 10, firstSite: 500 }), 0)).toEqual(stalled.filter((site) => site >= 500));
});

test("a library has sites only where the program reads a directory", () => {
  const stalls = stalling({});
  expect([stalls.siteOf("grpc.write", "own.run"), stalls.siteOf("os.readdir", "grpc.serve")]).toEqual([0, 0]);
  expect(stalls.siteOf("os.readdir", "own.run")).not.toBe(0);
});

const framesOf = (...names: string[]) => names.map((name) => ({ function: name, file: "own.go", line: 1 }));

const sleepersOf = (how: Partial<SleeperOptions>) =>
  new Sleepers({
    firstSite: 1,
    lastSite: 1_000,
    percent: 100,
    wakeNs: { min: 5e9, max: 5e9 },
    random: new SimRandom(1),
    goroutines: [],
    isOwn: (name) => name.startsWith("own."),
    onStall: () => undefined,
    ...how,
  });

test("only a function in which a goroutine waits for work gets a sleeper, once, and until the planned time", () => {
  const rule = sleepersOf({
    goroutines: [
      { state: "select", frames: framesOf("own.loop", "own.main") },
      { state: "sync.Mutex.Lock", frames: framesOf("sync.Lock", "own.get") },
    ],
  });
  const names = ["own.loop", "own.loop", "own.main", "own.get"];
  const sleeps = names.map((name) => rule.sleepAt({ site: 1 + names.indexOf(name), name, waits: false }, 1e9));
  expect(sleeps.map((it) => it?.durationNs)).toEqual([4e9, undefined, undefined, undefined]);
});

test("a loop that only receives sleeps at the first site that it calls", () => {
  const rule = sleepersOf({ goroutines: [{ state: "chan receive", frames: framesOf("own.loop") }] });
  const pass = (site: number) => rule.sleepAt({ site, name: "own.apply", waits: false }, 0);
  pass(1)?.onStack(framesOf("own.apply", "own.serve"));
  pass(2)?.onStack(framesOf("own.apply", "own.loop"));
  expect([1, 2, 3].map((site) => pass(site)?.durationNs)).toEqual([undefined, 5e9, undefined]);
});

function sleepingSites(places: number, how: Partial<SleeperOptions>): number[] {
  const rule = sleepersOf({ percent: 35, ...how });
  const sites = Array.from({ length: places }, (_, position) => position + 1);
  return sites.filter((site) => rule.sleepAt({ site, name: "futex", waits: true }, 0));
}

test.for([
  [8, 2.8],
  [200, 11.6],
] as const)("of %i places that wait, about %d sleep", ([places, mean]) => {
  const all = Array.from({ length: 200 }, (_, seed) => sleepingSites(places, { random: new SimRandom(seed) }));
  expect(all.flat().length / all.length).toBeCloseTo(mean, 0);
});

test("each sleeper stays if its stall is narrowed to its site", () => {
  const sites = sleepingSites(200, {});
  expect(sites.flatMap((site) => sleepingSites(200, { firstSite: site, lastSite: site }))).toEqual(sites);
});
