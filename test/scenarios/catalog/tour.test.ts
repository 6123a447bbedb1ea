import { expect, test } from "vitest";
import { seededRandom } from "../../../chaos/member/random.ts";
import { tourScenarios } from "../../../scenarios/catalog/topics/tour.ts";
import { generatePlan } from "../../../scenarios/search/generate/generate-plan.ts";

const expectedFaults: { readonly [scenario: string]: readonly string[] } = {
  "leader-killed": ["kill", "restart"],
  "leader-cut-off": ["isolate", "healNetwork"],
  "stale-snapshot-restored": ["copyDisk", "restoreDisk", "restart"],
};

test.each(tourScenarios)("the drill $name of npm start repairs each fault, and serves before each", (scenario) => {
  for (let seed = 1; seed <= 5; seed++) {
    const { faults, phases } = generatePlan(scenario, { seed, random: seededRandom(String(seed)), world: "real" });
    expect(faults.map(({ fault }) => fault.fault)).toEqual(expectedFaults[scenario.name]);
    expect(phases.awaitsRestarts).toBe(true);
    const outages = faults.filter(({ fault }) => fault.fault === "kill" || fault.fault === "isolate");
    for (const outage of outages)
      expect(outage.atMs - (faults[faults.indexOf(outage) - 1]?.atMs ?? 0)).toBeGreaterThan(1_000);
  }
});
