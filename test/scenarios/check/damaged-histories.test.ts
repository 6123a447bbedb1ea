/*
 * Damages passing histories in ways that a promise forbids. The check of that promise must report each damage. A new check
 * or promise joins by one row in a table below; damage/ has the damages.
 */

import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { checksByNames } from "../../../scenarios/check/all.ts";
import { checksOfPlan } from "../../../scenarios/check/of-plan.ts";
import type { Check } from "../../../scenarios/check/verdict.ts";
import { type CheckName, checkNames } from "../../../scenarios/plan/checks.ts";
import { storePromises } from "../../../scenarios/targets/store/facts.ts";
import type { StoreCheck } from "../../../scenarios/workloads/index.ts";
import { listPromisesOf, lists as listWorkload } from "../../../scenarios/workloads/lists/lists.ts";
import { registers } from "../../../scenarios/workloads/registers/registers.ts";
import { implies, isolationLevels } from "../../../scenarios/workloads/transactions/isolation/levels.ts";
import * as cluster from "./damage/cluster-damages.ts";
import { coreRuns } from "./damage/core-runs.ts";
import * as keys from "./damage/key-damages.ts";
import { leases, locks } from "./damage/lease-damages.ts";
import * as lists from "./damage/list-runs.ts";
import * as store from "./damage/store-damages.ts";
import { monotonicRun, storeRun } from "./damage/store-runs.ts";
import { type Damage, type Subject, stalls } from "./damage/subject.ts";
import { watch } from "./damage/watch-damages.ts";
import * as own from "./damage/workload-runs.ts";

const coreDamages: { readonly [Name in Exclude<CheckName, StoreCheck | "convergence">]: readonly Damage[] } = {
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
interface StoreRow {
  readonly promise?: StorePromise;
  readonly without?: StorePromise;
  readonly check: CheckName;
  readonly damages: readonly Damage[];
}

const keyDamages: readonly StoreRow[] = [
  { promise: "linearizable-writes", check: "linearizable", damages: store.writes },
  { promise: "linearizable-reads", check: "linearizable", damages: store.reads },
  { without: "linearizable-reads", check: "serializable", damages: store.staleReads },
  { promise: "monotonic-reads", check: "serializable", damages: store.monotonicReads },
  { promise: "durable", check: "durable", damages: store.durable },
  { promise: "causal-convergence", check: "convergence", damages: store.convergence },
  { check: "progress", damages: stalls },
];

const listDamages: readonly StoreRow[] = [
  { check: "lists", damages: lists.items },
  { promise: "client-order", check: "lists", damages: lists.clientOrder },
  { promise: "total-order", check: "lists", damages: lists.totalOrder },
  { promise: "fresh-lists", check: "lists", damages: lists.fresh },
  { promise: "durable", check: "durable", damages: lists.durable },
  { check: "progress", damages: stalls },
];

const ownDamages: readonly StoreRow[] = [
  ...isolationLevels.map((promise): StoreRow => ({ promise, check: "transactions", damages: own.byLevel[promise] })),
  { check: "durable", damages: own.durable },
  { check: "model", damages: own.model },
  { check: "conditions", damages: own.conditions },
];

/** A violation needs few steps. More would go into its explanation. */
const budget = { steps: 5_000 };

interface Checked {
  readonly subject: Subject;
  readonly check: Check;
}

async function expectNoticed({ places }: Damage, histories: readonly Checked[]): Promise<void> {
  const cases = histories.flatMap((history) => places(history.subject).map((edits) => ({ ...history, edits })));
  expect(cases.length, "the places at which the damage applies").toBeGreaterThan(0);
  const isNoticed = (place: number): void => {
    for (const { subject, check, edits } of cases.slice(place, place + 1)) {
      const { verdict, detail } = check.check(subject.damaged(edits), budget);
      expect(verdict, `${subject.name}: ${detail}\nedits: ${JSON.stringify(edits)}`).toBe("violated");
    }
  };
  await fc.assert(fc.property(fc.noBias(fc.nat(cases.length - 1)), isNoticed), { numRuns: 4, endOnFailure: true });
}

test("every check and every promise of a store has a damage", () => {
  const damaged = Object.entries(coreDamages).filter(([, damages]) => damages.length > 0);
  const rows = [...keyDamages, ...listDamages, ...ownDamages].filter(({ damages }) => damages.length > 0);
  expect(new Set([...damaged.map(([name]) => name), ...rows.map(({ check }) => check)])).toEqual(new Set(checkNames));
  // The promise `raft` reads no history. test/scenarios/run/invariants/raft-rules.test.ts breaks each of its rules.
  expect(new Set([...rows.flatMap(({ promise }) => promise ?? []), "raft"])).toEqual(new Set(storePromises));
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

const subsetsOf = (promises: readonly StorePromise[]): StorePromise[][] =>
  promises.reduce<StorePromise[][]>((sets, promise) => sets.flatMap((set) => [set, [...set, promise]]), [[]]);

const stores = [
  ...subsetsOf([...registers.promises.filter((it) => it !== "monotonic-reads"), "durable"])
    .filter((set) => set.includes("linearizable-writes") || !set.includes("linearizable-reads"))
    .map((promises) => {
      const run = (seed: number) => storeRun(seed, !promises.includes("linearizable-reads"));
      return { kind: "keys", promises, all: keyDamages, run };
    }),
  { kind: "keys", promises: ["causal-convergence"], all: keyDamages, run: (seed: number) => storeRun(seed, true) },
  { kind: "keys", promises: ["monotonic-reads"], all: keyDamages.filter(({ promise }) => promise), run: monotonicRun },
  ...subsetsOf(listWorkload.promises).map((set) => {
    const promises: StorePromise[] = [...set, "durable"];
    const run = (seed: number) => lists.listRun(seed, listPromisesOf({ promises }));
    return { kind: "lists", promises, all: listDamages, run };
  }),
  ...isolationLevels.map((level) => {
    const promises = isolationLevels.filter((other) => implies(level, other));
    return { kind: "transactions", promises, all: ownDamages, run: () => own.workloadRun(level) };
  }),
];

describe.each(stores)("in a run of a store whose $kind promise $promises", ({ promises, all, run }) => {
  const subjects = [1, 2, 3].map((seed) => run(seed + 10 * promises.length));
  const rows = all.filter(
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
