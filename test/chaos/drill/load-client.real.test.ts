/*
 * The lean client of drills, against our member and a stock etcd.
 */

import { readdirSync, readFileSync } from "node:fs";
import { describe, expect, onTestFinished, test } from "vitest";
import { LoadClient } from "../../../chaos/drill/load/load-client.ts";
import { type WatchReply, watchIdOf } from "../../../core/index.ts";
import { startCluster } from "../../../index.ts";
import { valueOfBytes, valueOfSize } from "../../../scenarios/history/large-values.ts";
import { keyRangeOf, requestOf } from "../../../scenarios/run/session/convert.ts";
import { waitMsMax, waitUntil } from "../../kit/wait-until.ts";
import { whyNoStockEtcd } from "../cluster/stock-etcd.ts";

/** SIGSTOP reaches one thread first. Until that thread gets a processor, the others can still answer calls. */
const hasStopped = (pid: number | undefined): boolean =>
  process.platform !== "linux" ||
  readdirSync(`/proc/${pid}/task`).every((task) => readFileSync(`/proc/${pid}/task/${task}/stat`).includes(") T "));

describe.each([
  { target: "faultline", tls: true },
  { target: "etcd", tls: false },
] as const)("with $target", ({ target, tls }) => {
  test.skipIf(target === "etcd" && whyNoStockEtcd !== undefined)(
    "large values, refusals, a watcher that does not read, and a member that ends give the right results",
    async () => {
      const cluster = await startCluster({ members: 1, target, tls, timeoutMs: waitMsMax });
      onTestFinished(() => cluster.close());
      const member = cluster.member("m1");
      const client = new LoadClient(member.endpoint, cluster.certificates);
      onTestFinished(() => client.close());

      const replies: WatchReply[] = [];
      let reads = false;
      let ended = "";
      let pieces = 0;
      const stream = client.watch({
        reply: (reply) => {
          replies.push(reply);
          if (reads) stream.taken();
        },
        receiving: () => pieces++,
        ended: (reason) => {
          ended = reason;
        },
      });
      const options = { progressNotify: false, noPut: false, noDelete: false, prevKv: false, fragment: false };
      const range = keyRangeOf({ key: "k" });
      stream.request({ type: "watchCreate", ...range, ...options, startRevision: 1, watchId: watchIdOf(0n) });

      const values = [1, 2, 3].map((number) => valueOfSize(`v${number}`, 1_000_000));
      const puts = await Promise.all(
        values.map((value) => client.call(requestOf({ op: "put", key: "k", value })).result),
      );
      expect(puts.map(({ type }) => type)).toEqual(["reply", "reply", "reply"]);
      expect(await client.call(requestOf({ op: "range", key: "k", revision: 99 })).result).toEqual({
        type: "status",
        code: "OUT_OF_RANGE",
        text: "etcdserver: mvcc: required revision is a future revision",
      });

      expect(replies.flatMap(({ events }) => events)).toEqual([]);
      reads = true;
      stream.taken();
      const seen = () => replies.flatMap(({ events }) => events.map(({ keyValue }) => valueOfBytes(keyValue.value)));
      await waitUntil(() => seen().length === 3, "three events");
      expect(seen().sort()).toEqual(values);
      expect(pieces).toBeGreaterThan(replies.length);

      await member.pause();
      await waitUntil(() => hasStopped(member.pid), "the stop of all threads");
      const read = requestOf({ op: "range", key: "k" });
      const waiting = client.call(read).result;
      expect(await client.call(read, { timeoutMs: 50 }).result).toMatchObject({ code: "DEADLINE_EXCEEDED" });
      await member.kill();
      expect(await waiting).toEqual({ type: "connectionLost" });
      expect(ended).toContain("connection lost");
      expect(await client.call(read).result).toEqual({ type: "connectionRefused" });
    },
  );
});
