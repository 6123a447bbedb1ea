/*
 * Checkpoints of the lessor: which leases are recorded, when, and how a renewal resets the record.
 */

import { describe, expect, test } from "vitest";
import { defaultMemberConfig, type MemberConfig } from "../../../core/config.ts";
import { type LeaseId, leaseIdOf } from "../../../core/ids.ts";
import { Lessor } from "../../../core/lease/lessor.ts";
import { finish } from "../../../core/sliced.ts";
import { SimBackend } from "../../../sim/scopes/backend/backend.ts";

const id = (value: number): LeaseId => leaseIdOf(BigInt(value));
const lessorOf = (config: Partial<MemberConfig> = {}, backend = new SimBackend()): Lessor =>
  new Lessor(backend, { ...defaultMemberConfig, leaseCheckpoints: true, leaseCheckpointMs: 10_000, ...config });

/** Returns "id:remaining seconds" of each due checkpoint, and applies it at once. */
function take(lessor: Lessor, nowMs: number, max = 1_000): string[] {
  const due = lessor.checkpointsDue(nowMs, max);
  for (const { leaseId, remainingTtlSeconds } of due) lessor.checkpoint(leaseId, remainingTtlSeconds);
  return due.map(({ leaseId, remainingTtlSeconds }) => `${leaseId}:${remainingTtlSeconds}`);
}

describe("the primary", () => {
  test("checkpoints long leases once per interval, until less than an interval is left", () => {
    const lessor = lessorOf();
    lessor.promote(0, 0);
    lessor.grant(id(1), 35, 0);
    lessor.grant(id(2), 10, 0);
    expect(take(lessor, 9_999)).toEqual([]);
    expect(take(lessor, 10_000)).toEqual(["1:25"]);
    expect(take(lessor, 10_500)).toEqual([]);
    expect(take(lessor, 20_200)).toEqual(["1:15"]);
    expect(take(lessor, 30_200)).toEqual(["1:5"]);
    expect(take(lessor, 1_000_000)).toEqual([]);
  });

  test("rounds the remaining time up, so that no later primary ends a lease earlier", () => {
    const lessor = lessorOf();
    lessor.promote(0, 0);
    lessor.grant(id(1), 60, 0);
    expect(take(lessor, 10_001)).toEqual(["1:50"]);
  });

  test("makes no checkpoints when they are disabled", () => {
    const lessor = lessorOf({ leaseCheckpoints: false });
    lessor.promote(0, 0);
    lessor.grant(id(1), 60, 0);
    expect(take(lessor, 1_000_000)).toEqual([]);
  });

  test("limits the checkpoints of one check and begins with those due longest", () => {
    const lessor = lessorOf();
    lessor.promote(0, 0);
    for (let number = 1; number <= 5; number++) lessor.grant(id(number), 60, number);
    expect(take(lessor, 10_005, 2)).toEqual(["1:50", "2:50"]);
    expect(take(lessor, 10_005, 2)).toEqual(["3:50", "4:50"]);
    expect(take(lessor, 10_005, 2)).toEqual(["5:50"]);
  });

  test("makes checkpoints in every leadership, not only in its first", () => {
    const lessor = lessorOf();
    lessor.grant(id(1), 100, 0);
    for (const startMs of [0, 200_000, 400_000]) {
      lessor.promote(startMs, 0);
      expect(take(lessor, startMs + 10_000).map((text) => text.split(":")[0])).toEqual(["1"]);
      lessor.demote();
      expect(take(lessor, startMs + 30_000)).toEqual([]);
    }
  });

  test("continues from the checkpoint of the previous primary", () => {
    const lessor = lessorOf();
    lessor.grant(id(1), 100, 0);
    lessor.checkpoint(id(1), 40);
    lessor.promote(0, 1_000);
    expect(lessor.timeToLive(id(1), 0)).toMatchObject({ ttlSeconds: 41, grantedTtlSeconds: 100 });
    expect(take(lessor, 10_000)).toEqual(["1:31"]);
    lessor.promote(20_000, 0);
    expect(lessor.timeToLive(id(1), 20_000)).toMatchObject({ ttlSeconds: 31 });
  });

  test("schedules the next checkpoint one interval after a renewal, and none for a removed lease", () => {
    const lessor = lessorOf();
    lessor.promote(0, 0);
    lessor.grant(id(1), 60, 0);
    lessor.grant(id(2), 60, 0);
    expect(lessor.renew(id(1), 9_000)).toBe(60);
    lessor.remove(id(2));
    expect(take(lessor, 18_999)).toEqual([]);
    expect(take(lessor, 19_000)).toEqual(["1:50"]);
  });
});

describe("a renewal", () => {
  test("must first reset a checkpoint, including one that is in flight", () => {
    const lessor = lessorOf();
    lessor.promote(0, 0);
    lessor.grant(id(1), 60, 0);
    expect(lessor.mustResetBeforeRenewal(id(1))).toBe(false);
    lessor.checkpointsDue(10_000, 10);
    expect(lessor.mustResetBeforeRenewal(id(1))).toBe(true);
    lessor.checkpoint(id(1), 50);
    expect(lessor.mustResetBeforeRenewal(id(1))).toBe(true);
    lessor.checkpoint(id(1), 0);
    expect(lessor.mustResetBeforeRenewal(id(1))).toBe(false);
  });

  test("need not reset a refused checkpoint, and the lease is due again at once", () => {
    const lessor = lessorOf();
    lessor.promote(0, 0);
    lessor.grant(id(1), 60, 0);
    lessor.checkpointsDue(10_000, 10);
    lessor.checkpointRefused(id(1), 10_000);
    expect(lessor.mustResetBeforeRenewal(id(1))).toBe(false);
    expect(take(lessor, 10_000)).toEqual(["1:50"]);
  });

  test("resets a checkpoint even when new ones are disabled", () => {
    const lessor = lessorOf({ leaseCheckpoints: false });
    lessor.grant(id(1), 60, 0);
    lessor.checkpoint(id(1), 20);
    lessor.promote(0, 0);
    expect(lessor.mustResetBeforeRenewal(id(1))).toBe(true);
  });
});

test("a checkpoint is kept after a restart", () => {
  const backend = new SimBackend();
  const before = lessorOf({}, backend);
  before.grant(id(1), 100, 0);
  before.checkpoint(id(1), 30);
  const after = lessorOf({}, backend);
  finish(after.load(new Map()));
  after.promote(0, 0);
  expect(after.timeToLive(id(1), 0)).toMatchObject({ ttlSeconds: 30, grantedTtlSeconds: 100 });
});
