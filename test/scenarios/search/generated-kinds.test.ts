/*
 * The generators cross what they know: options with places, faults with timers, and jobs with each other.
 */
import { describe, expect, test } from "vitest";
import { defaultMemberConfig } from "../../../core/index.ts";
import { refusalOfRequest } from "../../../core/server/requests/validate.ts";
import { combine, combined } from "../../../scenarios/catalog/topics/combined.ts";
import { backgroundJobs } from "../../../scenarios/catalog/topics/general.ts";
import { jobs } from "../../../scenarios/catalog/topics/jobs.ts";
import { isKv } from "../../../scenarios/history/history.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import type { PlannedKvOperation } from "../../../scenarios/plan/plan.ts";
import type { Scenario } from "../../../scenarios/plan/scenario.ts";
import { requestOf } from "../../../scenarios/run/session/convert.ts";
import { ObservedState } from "../../../scenarios/run/session/observed-state.ts";
import { generatePlan } from "../../../scenarios/search/generate/generate-plan.ts";
import { longWaits, timersOf, totalOf, withWaits } from "../../../scenarios/search/generate/long-waits.ts";
import {
  anyRequests,
  deleteOptions,
  putOptions,
  rangeOptions,
} from "../../../scenarios/search/generate/workload/any-request.ts";
import { sessionGroup } from "../../../scenarios/search/generate/workload/callers.ts";
import { keyNames } from "../../../scenarios/search/generate/workload/source.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { etcdProfile } from "../../../sim/world/profile.ts";

const seeds = (count: number): number[] => Array.from({ length: count }, (_, seed) => seed);
const planOf = (scenario: Scenario, seed: number) =>
  generatePlan(scenario, { seed, random: new SimRandom(seed), world: etcdProfile });

describe("requests from the table of options", () => {
  const requests = seeds(20).flatMap((seed) => {
    const random = new SimRandom(seed);
    const generate = anyRequests(1, random).begin({ client: 1, keys: keyNames(2 + (seed % 8)) });
    return seeds(400)
      .map((callId) => generate({ callId, random }))
      .filter(isKv);
  });

  test("have each option alone, in both branches, and in an inner transaction", () => {
    const usesOf = (request: PlannedKvOperation, place: string): string[] =>
      request.op === "txn"
        ? (["success", "failure"] as const).flatMap((branch) =>
            request[branch].flatMap((inner) => usesOf(inner, `${place}/${branch}`)),
          )
        : Object.keys(request).map((field) => `${request.op}.${field} in ${place}`);
    const used = new Set(requests.flatMap((request) => usesOf(request, "")));
    const places = ["", "/success", "/failure", "/success/failure", "/failure/success"];
    const wanted = Object.entries({ range: rangeOptions, put: putOptions, deleteRange: deleteOptions }).flatMap(
      ([op, options]) => Object.keys(options).flatMap((field) => places.map((place) => `${op}.${field} in ${place}`)),
    );
    expect(wanted.filter((use) => !used.has(use))).toEqual([]);
  });

  test("are valid, so that a member executes them", () => {
    const isRefused = (planned: PlannedKvOperation): boolean => {
      const operation = new ObservedState().resolve(planned);
      return !isKv(operation) || refusalOfRequest(requestOf(operation), defaultMemberConfig) !== undefined;
    };
    expect(requests.filter(isRefused).slice(0, 1)).toEqual([]);
  });
});

describe("long waits", () => {
  const group = sessionGroup(new SimRandom(1));
  const timersMs = timersOf({
    config: { tickMs: 20, tokenTtlSeconds: 7, corruptCheckMs: 900 },
    load: { groups: [group] },
  });

  test("know the timers of the settings and of the calls", () => {
    expect(timersMs).toEqual([7_000, 900, ...(group.sources[0]?.timersMs ?? ["the time to live"])]);
  });

  test("end just before and just after each timer, within the limit of the world", () => {
    const runs = seeds(200).map((seed) => longWaits(new SimRandom(seed), timersMs, etcdProfile.pace));
    for (const ms of [...timersMs, 30_000]) expect(runs.flat()).toEqual(expect.arrayContaining([0.8 * ms, 1.25 * ms]));
    expect(Math.max(...runs.map(totalOf))).toBeLessThanOrEqual(etcdProfile.pace.waitsMsMax);
  });

  test("prolong a fault or the time after its repair, and keep all other distances", () => {
    const faults = [at(100).pause("n1"), at(200).resume("all"), at(300).kill("n2"), at(400).restart("all")];
    const scenario: Scenario = {
      ...combined,
      variant: () => ({ faults: withWaits([5_000], () => faults), durationMs: { sim: 0, real: 6_000 } }),
    };
    const times = new Set(
      seeds(60).map((seed) =>
        planOf(scenario, seed)
          .faults.map(({ atMs }) => atMs)
          .join(),
      ),
    );
    expect([...times].sort()).toEqual([
      "100,200,300,400",
      "100,200,300,5400",
      "100,200,5300,5400",
      "100,5200,5300,5400",
    ]);
  });
});

test("the jobs of a run begin close together at one member, in either order", () => {
  const features = new Map(Object.entries(jobs).filter(([name]) => name === "defragmentation" || name === "shutdown"));
  const recipe = { load: backgroundJobs, faults: backgroundJobs, features };
  const scenario: Scenario = { ...combined, variant: (random, profile) => combine(random, profile, recipe) };
  const distancesMs = seeds(10).flatMap((seed) => {
    const { faults } = planOf(scenario, seed);
    const timesOf = (name: string) => faults.filter(({ fault }) => fault.fault === name).map(({ atMs }) => atMs);
    const targets = faults.flatMap(({ fault }) =>
      fault.fault === "defragment" || fault.fault === "terminate" ? fault.target : [],
    );
    expect(new Set(targets).size).toBe(1);
    return timesOf("defragment").flatMap((ms) => timesOf("terminate").map((other) => other - ms));
  });
  expect(distancesMs.filter((ms) => ms > 0 && ms < 130).length).toBeGreaterThan(5);
  expect(distancesMs.filter((ms) => ms < 0 && ms > -130).length).toBeGreaterThan(5);
});
