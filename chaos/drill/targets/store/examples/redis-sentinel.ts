/*
 * Three Redis servers, each with a Sentinel. Redis replicates asynchronously, and documents that a failover can lose
 * acknowledged writes. This file claims "durable" nevertheless, so that a drill shows how that happens.
 */
import { writeFileSync } from "node:fs";
import { store } from "faultline";
import type { Redis } from "ioredis";
import redis, { appendfsync } from "./redis.ts";

export default store<"redis" | "sentinel", Redis>({
  ...redis,
  nodes: 3,
  ports: ["redis", "sentinel"],
  promises: ["durable"],
  failoverMs: 1_500,
  limits: { startMs: 20_000 },

  // Both programs rewrite their files after a failover.
  prepare({ id, host, ports, directory }, [first]) {
    const master = `${first.host} ${first.ports.redis}`;
    const write = (name: string, port: number, lines: string[]) =>
      writeFileSync(
        `${directory}/${name}`,
        [`bind ${host}`, `port ${port}`, "protected-mode no", `dir "${directory}"`, ...lines, ""].join("\n"),
      );
    write("redis.conf", ports.redis, [
      ...['save ""', "appendonly yes", `appendfsync ${appendfsync}`, "repl-diskless-sync-delay 0"],
      ...[`replica-announce-ip ${host}`, id === 1 ? "" : `replicaof ${master}`],
    ]);
    write("sentinel.conf", ports.sentinel, [
      ...[`sentinel announce-ip ${host}`, `sentinel monitor main ${master} 2`],
      ...["sentinel down-after-milliseconds main 500", "sentinel failover-timeout main 2000"],
    ]);
  },
  start: ({ directory }) => [
    ["redis-server", `${directory}/redis.conf`],
    ["redis-server", `${directory}/sentinel.conf`, "--sentinel"],
  ],

  async isReady(client, { host, ports }) {
    const sentinel = client.duplicate({ host, port: ports.sentinel }).on("error", () => undefined);
    const info = await sentinel.info("sentinel").finally(() => sentinel.disconnect());
    return info.includes("slaves=2,sentinels=3");
  },
  isLeader: async (client) => (await client.role())[0] === "master",
});
