/*
 * Damages passing histories in ways that a promise forbids. The check of that promise must report each damage. A new check
 * or promise joins by one row in a table below; damage/ has the damages.
 */
import fc from "fast-check";
import { describe, expect, test } from "vitest";
import { checksByNames } from "../../scenarios/check/all.ts";
import { checksOfPlan } from "../../scenarios/check/of-plan.ts";
import type { Check } from "../../scenarios/check/verdict.ts";
import { type CheckName, checkNames } from "../../scenarios/plan/checks.ts";
import { storePromises } from "../../scenarios/server/store/store.ts";
import * as cluster from "./damage/cluster-damages.ts";
import { coreRuns } from "./damage/core-runs.ts";
import * as keys from "./damage/key-damages.ts";
import { leases, locks } from "./damage/lease-damages.ts";
import * as store from "./damage/store-damages.ts";
import { storeRun } from "./damage/store-runs.ts";
import { type Damage, type Subject, stalls } from "./damage/subject.ts";
import { watch } from "./damage/watch-damages.ts";

const coreDamages: { readonly [Name in CheckName]: readonly Damage[] } = {
  linearizable: keys.linearizable,
  watch,
  leases,
  serializable: keys.serializable,
  replicas: cluster.replicas,
  durable: keys.durable,
  progress: stalls,
  locks,
  rights: cluster.rights,
  retention: cluster.retention,
  corruption: cluster.corruption,
};

type StorePromise = (typeof storePromises)[number];

/** A row applies to a store that makes its `promise`, and does not make the one in `without`. */
const storeDamages: readonly {
  readonly promise?: StorePromise;
  readonly without?: StorePromise;
  readonly check: CheckName;
  readonly damages: readonly Damage[];
}[] = [
  { promise: "linearizable-writes", check: "linearizable", damages: store.writes },
  { promise: "linearizable-reads", check: "linearizable", damages: store.reads },
  { without: "linearizable-reads", check: "serializable", damages: store.staleReads },
  { promise: "durable", check: "durable", damages: store.durable },
  { check: "progress", damages: stalls },
];

/** A violation needs few steps. More would go into its explanation. */
const budget = { steps: 5_000 };

interface Checked {
  readonly subject: Subject;
  readonly check: Check;
}

function expectNoticed({ places }: Damage, histories: readonly Checked[]): void {
  const cases = histories.flatMap((history) => places(history.subject).map((edits) => ({ ...history, edits })));
  expect(cases.length, "the places at which the damage applies").toBeGreaterThan(0);
  const isNoticed = (place: number): void => {
    for (const { subject, check, edits } of cases.slice(place, place + 1)) {
      const { verdict, detail } = check.check(subject.damaged(edits), budget);
      expect(verdict, `${subject.name}: ${detail}\nedits: ${JSON.stringify(edits)}`).toBe("violated");
    }
  };
  fc.assert(fc.property(fc.noBias(fc.nat(cases.length - 1)), isNoticed), { numRuns: 4, endOnFailure: true });
}

test("every check and every promise of a store has a damage", () => {
  const damaged = Object.entries(coreDamages).filter(([, damages]) => damages.length > 0);
  expect(damaged.map(([name]) => name)).toEqual(checkNames);
  const promises = storeDamages.flatMap(({ promise, damages }) => (damages.length > 0 && promise) || []);
  expect(promises).toEqual(storePromises);
});

describe("in a run of the core", () => {
  const runs = coreRuns();

  describe.each(Object.entries(coreDamages))("%s notices that", (name, damages) => {
    const histories = runs.flatMap(({ plan, subject }) =>
      checksOfPlan(plan).flatMap((check) => (check.name === name ? { subject, check } : [])),
    );
    test.each(damages.map((damage) => [damage.name, damage] as const))("%s", (_name, damage) =>
      expectNoticed(damage, histories),
    );
  });
});

const promiseSets = storePromises
  .reduce<StorePromise[][]>((sets, promise) => sets.flatMap((set) => [set, [...set, promise]]), [[]])
  .filter((set) => set.includes("linearizable-writes") || !set.includes("linearizable-reads"));

describe.each(promiseSets.map((promises) => [promises]))("in a run of a store that promises %j", (promises) => {
  const subjects = [1, 2, 3].map((seed) =>
    storeRun(seed + 10 * promises.length, !promises.includes("linearizable-reads")),
  );
  const rows = storeDamages.filter(
    ({ promise, without }) => (!promise || promises.includes(promise)) && !(without && promises.includes(without)),
  );

  describe.each(rows)("$check", ({ check: name, damages }) => {
    const histories = subjects.flatMap((subject) => (checksByNames([name]) ?? []).map((check) => ({ subject, check })));

    test("holds without a damage", () => {
      for (const { subject, check } of histories) expect(check.check(subject.events, budget).verdict).toBe("holds");
    });

    test.each(damages.map((damage) => [damage.name, damage] as const))("notices that %s", (_name, damage) =>
      expectNoticed(damage, histories),
    );
  });
});
