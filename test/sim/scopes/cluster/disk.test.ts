import { expect, test } from "vitest";
import { InvariantViolation } from "../../../../core/assert.ts";
import { SimRandom } from "../../../../sim/machine/random.ts";
import { SimDisk } from "../../../../sim/scopes/cluster/machine/disk.ts";
import { logDiskSuite } from "../../../chaos/member/contract/log-disk.suite.ts";

logDiskSuite({
  name: "simulated",
  canLosePower: true,
  open: async (seed) => {
    const disk = new SimDisk();
    const random = new SimRandom(seed);
    return {
      carryOut: async (operations) => {
        for (const operation of operations) disk.carryOut(operation);
      },
      sync: async () => disk.synced(disk.unsyncedOperations),
      crash: async ({ powerLoss }) => {
        if (powerLoss) disk.losePower(random);
        disk.open();
      },
      read: async () => disk.read(),
      close: async () => undefined,
    };
  },
});

test("after a power loss, each segment may end anywhere: a new one can survive without the end of the one before", () => {
  const endOf = (bytes: Uint8Array | undefined): string => {
    if (bytes === undefined) return "missing";
    return bytes.length < 10 ? "short" : bytes.includes(0) ? "zeros" : "whole";
  };
  const outcomes = new Set<string>();
  for (let seed = 1; seed <= 2_000; seed++) {
    const disk = new SimDisk();
    for (const segment of ["a", "b"]) {
      disk.carryOut({ type: "create", segment, expectedBytes: 100 });
      if (segment === "a") disk.synced(1);
      disk.carryOut({ type: "append", segment, offset: 0, bytes: new Uint8Array(10).fill(7) });
    }
    const lost = disk.losePower(new SimRandom(seed));
    const [a, b] = disk.read();
    const outcome = `${endOf(a?.bytes)} ${endOf(b?.bytes)}`;
    expect(lost === 0).toBe(outcome === "whole whole");
    outcomes.add(outcome);
  }
  const all = ["short", "zeros", "whole"].flatMap((a) =>
    ["missing", "short", "zeros", "whole"].map((b) => `${a} ${b}`),
  );
  expect(outcomes).toEqual(new Set(all));
});

test("an append that does not start at the end of its segment is refused", () => {
  const disk = new SimDisk();
  disk.carryOut({ type: "create", segment: "a", expectedBytes: 100 });
  const misplaced = { type: "append", segment: "a", offset: 1, bytes: new Uint8Array(1) } as const;
  expect(() => disk.carryOut(misplaced)).toThrow(InvariantViolation);
});

test("a copy of a disk does not change with the disk", () => {
  const disk = new SimDisk();
  disk.carryOut({ type: "create", segment: "a", expectedBytes: 100 });
  disk.carryOut({ type: "append", segment: "a", offset: 0, bytes: Uint8Array.of(1, 2, 3) });
  const copy = disk.copy();
  disk.carryOut({ type: "truncate", segment: "a", sizeBytes: 1 });
  disk.synced(disk.unsyncedOperations);
  expect(copy.read()).toEqual([{ name: "a", bytes: Uint8Array.of(1, 2, 3) }]);
  expect(disk.read()).toEqual([{ name: "a", bytes: Uint8Array.of(1) }]);
});
