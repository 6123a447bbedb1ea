import { expect, test } from "vitest";
import { type Stall, Stalls } from "../../../sim/guest/machine/stalls.ts";
import { SimRandom } from "../../../sim/random.ts";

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
