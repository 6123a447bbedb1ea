/*
 * A member warns when small keys can fill the heap before the storage quota, and reports a heap that is nearly full.
 */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { heapLimitWarning, watchHeap } from "../../../chaos/member/backend/heap-limit.ts";
import { TestCluster } from "../../kit/cluster.ts";
import { deleteOf, putOf } from "../../kit/requests.ts";
import { waitUntil } from "../../kit/wait-until.ts";

const gib = 1024 ** 3;

test("the warning names a heap limit that is enough for the quota", () => {
  expect(heapLimitWarning(2 * gib, 2 * gib)).toContain("NODE_OPTIONS=--max-old-space-size=6529");
  expect(heapLimitWarning(8 * gib, 4 * gib)).toContain("NODE_OPTIONS=--max-old-space-size=25473");
  expect(heapLimitWarning(2 * gib, 3918 * 1024 ** 2)).toBeUndefined();
  expect(heapLimitWarning(-1, gib)).toBeUndefined();
});

test("a heap close to its limit is reported once, and again when it has space", async () => {
  const heap = { used: 95 };
  const reports: boolean[] = [];
  const statistics = () => ({ used_heap_size: heap.used, heap_size_limit: 100 });
  const stop = watchHeap((isFull) => reports.push(isFull), statistics);
  setFlagsFromString("--expose-gc");
  const collectGarbage = runInNewContext("gc") as () => void;
  const collect = async (used: number, count: number): Promise<void> => {
    heap.used = used;
    collectGarbage();
    await waitUntil(() => reports.length === count, "a report after a full collection");
  };
  await collect(95, 1);
  await collect(40, 2);
  stop();
  expect(reports).toEqual([true, false]);
});

test("a member with little memory refuses writes that add data, and raises the NOSPACE alarm for all", () => {
  const cluster = new TestCluster({ size: 3 });
  const leader = cluster.elect();
  const [follower] = cluster.followers;
  if (follower === undefined) throw new Error("there is no follower");
  cluster.reportMemorySpace(follower, true);
  cluster.pass(2_000);
  expect(leader.running.alarms).toMatchObject([{ alarm: "noSpace", memberId: follower.running.raft.id }]);
  expect(cluster.call(leader, putOf("a"))).toMatchObject({ refusal: "noSpace" });
  expect(cluster.call(leader, deleteOf("a"))).toMatchObject({ ok: true });
});
