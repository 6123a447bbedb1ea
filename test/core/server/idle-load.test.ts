/*
 * Idle leases, streams and watches cost nothing: no tick and no write iterates over all of them. The test counts
 * iterations and their lengths instead of measuring time.
 */
import { expect, test } from "vitest";
import { leaseIdOf } from "../../../core/ids.ts";
import type { Request } from "../../../core/request.ts";
import { TestCluster } from "../../kit/cluster.ts";
import { putOf, watchFrom } from "../../kit/requests.ts";

type Walk = (this: unknown, ...args: unknown[]) => unknown;

/** Runs the work, and reports each iteration over more than `longest` entries with its number and caller. */
function longWalks(longest: number, work: () => void): string[] {
  const seen: string[] = [];
  const note = (walked: unknown): void => {
    const size = walked instanceof Map || walked instanceof Set ? walked.size : (walked as unknown[]).length;
    if (size <= longest) return;
    // The frames below it are the replaced iterator and its caller. Iterations of the test's own world are ignored.
    const caller = new Error().stack?.split("\n")[3] ?? "";
    if (caller.includes("/core/")) seen.push(`${size} entries${caller}`);
  };
  const restore: (() => void)[] = [];
  const watched: readonly [object, readonly PropertyKey[]][] = [
    [Map.prototype, [Symbol.iterator, "entries", "keys", "values", "forEach"]],
    [Set.prototype, [Symbol.iterator, "entries", "keys", "values", "forEach"]],
    [
      Array.prototype,
      [Symbol.iterator, "entries", "every", "some", "find", "findIndex", "filter", "map", "forEach", "reduce", "sort"],
    ],
    [Array.prototype, ["indexOf", "includes"]],
  ];
  for (const [prototype, names] of watched) {
    for (const name of names) {
      const original = Object.getOwnPropertyDescriptor(prototype, name);
      const walk = original?.value as Walk;
      const seeing: Walk = function (...args) {
        note(this);
        return walk.apply(this, args);
      };
      Object.defineProperty(prototype, name, { ...original, value: seeing });
      restore.push(() => Object.defineProperty(prototype, name, original ?? {}));
    }
  }
  try {
    work();
  } finally {
    for (const each of restore) each();
  }
  return seen;
}

const grant = (leaseId: bigint, ttlSeconds: number): Request => ({
  type: "leaseGrant",
  leaseId: leaseIdOf(leaseId),
  ttlSeconds,
});

test("ticks, writes, renewals and expiries never iterate over 100,000 leases, 5,000 streams or 20,000 watches", () => {
  const cluster = new TestCluster({ size: 1 });
  const member = cluster.elect();
  for (let first = 1; first <= 100_000; first += 2_000) {
    cluster.submitAll(
      member,
      Array.from({ length: 2_000 }, (_none, place) => grant(BigInt(first + place), 3_600)),
    );
  }
  for (let place = 0; place < 5_000; place++) cluster.openStream(member, "watch");
  const { id: streamId } = cluster.openStream(member, "watch");
  for (let place = 0; place < 20_000; place++) {
    cluster.send(member, streamId, watchFrom(`w${place}`));
  }
  const { id: keepAliveId, stream } = cluster.openStream(member, "leaseKeepAlive");
  // Streams that were just opened get their first progress time.
  cluster.pass(1_000);
  const walks = longWalks(2_500, () => {
    cluster.call(member, grant(200_000n, 2));
    for (let second = 0; second < 4; second++) {
      cluster.pass(1_000);
      cluster.call(member, { ...putOf(`w${second}`, "1"), lease: leaseIdOf(BigInt(second + 1)) });
      cluster.send(member, keepAliveId, { type: "leaseKeepAlive", leaseId: leaseIdOf(BigInt(second + 1)) });
    }
    cluster.call(member, { type: "leaseRevoke", leaseId: leaseIdOf(5n) });
  });
  expect(walks).toEqual([]);
  // Ensures that the work had its effect.
  expect(stream.replies).toHaveLength(4);
  const timeToLive = { type: "leaseTimeToLive", leaseId: leaseIdOf(200_000n), keys: false } as const;
  expect(cluster.call(member, timeToLive)).toMatchObject({ ok: true, answer: { ttlSeconds: -1 } });
});
