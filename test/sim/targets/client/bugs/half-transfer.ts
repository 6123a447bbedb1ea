/*
 * A service moves a shard with two writes, and repeats each until it succeeds. A crash between them leaves the shard
 * without an owner. Heartbeats are far more frequent than moves. The repair is one transaction.
 */
import { Etcd3 } from "etcd3";
import { type Example, forever, retried } from "./example.ts";

export const halfTransfer: Example = {
  error: /^the shard has 0 owners/,
  options: { setup: ({ connect }) => new Etcd3(connect("admin")).put("owner/a").value("shard").exec() },
  program:
    (isRepaired) =>
    async ({ connect, spawn, sleep, heal }) => {
      spawn("balancer", async () => {
        const etcd = new Etcd3(connect());
        void forever(100, () => etcd.put("heartbeat/balancer").value("").exec());
        await sleep(3_000);
        if ((await retried(() => etcd.get("owner/a").string())) === null) return;
        const [take, give] = [etcd.delete().key("owner/a"), etcd.put("owner/b").value("shard")];
        if (isRepaired) await retried(() => etcd.if("owner/a", "Create", ">", 0).then(take, give).commit());
        else for (const write of [take, give]) await retried<unknown>(() => write.exec());
      });
      await sleep(5_000);
      await heal();
      await sleep(8_000);
      const owners = await new Etcd3(connect("admin")).getAll().prefix("owner/").count();
      if (owners !== 1) throw new Error(`the shard has ${owners} owners`);
    },
};
