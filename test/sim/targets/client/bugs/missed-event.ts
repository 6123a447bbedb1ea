/*
 * A cache resumes its watch after the revision in the header of the last reply. The reply that confirms a watch has the
 * current revision, and older events follow it. If the stream breaks between the two, the cache never gets those events.
 * The repair resumes after the last event that the cache has seen.
 */
import { Etcd3 } from "etcd3";
import { type Example, forever, retried } from "./example.ts";

/** The largest jump that `"all"` generates. */
const clockJumpMsMax = 120_000;

async function follow(etcd: Etcd3, cache: Map<string, string>, isRepaired: boolean): Promise<void> {
  const { kvs, header } = await retried(() => etcd.getAll().prefix("pod/").exec());
  for (const { key, value } of kvs) cache.set(`${key}`, `${value}`);
  let next = Number(header.revision) + 1;
  for (let isCompacted = false; !isCompacted; await new Promise((resolve) => setTimeout(resolve, 500))) {
    const stream = await etcd.watchClient.watch();
    stream.write({
      create_request: { key: Buffer.from("pod/"), range_end: Buffer.from("pod0"), start_revision: next },
    });
    stream.on("data", (reply) => {
      isCompacted ||= reply.canceled;
      if (isCompacted) return stream.cancel();
      for (const { kv } of reply.events) cache.set(`${kv.key}`, `${kv.value}`);
      const seen = isRepaired ? reply.events.at(-1)?.kv.mod_revision : reply.header.revision;
      if (seen !== undefined) next = Number(seen) + 1;
    });
    await new Promise((resolve) => stream.on("error", resolve));
  }
}

export const missedEvent: Example = {
  error: /^the cache misses pod\/\d+/,
  program:
    (isRepaired) =>
    async ({ connect, spawn, sleep, heal }) => {
      let cache = new Map<string, string>();
      spawn("cache", () => {
        const etcd = new Etcd3(connect());
        cache = new Map();
        return forever(100, () => follow(etcd, cache, isRepaired));
      });
      const writer = new Etcd3(connect("writer"));
      for (let pod = 0; pod < 30; pod++) {
        await retried(() => writer.put(`pod/${pod}`).value("ready").exec());
        await sleep(300);
      }
      await heal();
      await sleep(10_000);
      const keys = await writer.getAll().prefix("pod/").keys();
      // The circuit breaker of etcd3 reads the wall clock. If that jumps back, the client refuses all calls for as long.
      if (cache.size === 0) await sleep(clockJumpMsMax);
      const missing = keys.find((key) => !cache.has(key));
      if (missing !== undefined) throw new Error(`the cache misses ${missing}`);
    },
};
