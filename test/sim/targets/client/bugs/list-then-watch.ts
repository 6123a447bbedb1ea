/*
 * A service reads its configuration and then watches it from the next change on. It misses a write between the two.
 * The repair watches from the revision of the read.
 */
import { Etcd3 } from "etcd3";
import { type Example, forever, retried } from "./example.ts";

export const listThenWatch: Example = {
  error: /^the service has the configuration old/,
  options: { setup: ({ connect }) => new Etcd3(connect("admin")).put("config").value("old").exec() },
  program:
    (isRepaired) =>
    async ({ connect, spawn, sleep, heal }) => {
      let config = "";
      spawn("service", () => {
        const etcd = new Etcd3(connect());
        return forever(500, async () => {
          const { kvs, header } = await etcd.get("config").exec();
          config = `${kvs[0]?.value}`;
          const stream = await etcd.watchClient.watch();
          const start_revision = isRepaired ? Number(header.revision) + 1 : 0;
          stream.write({ create_request: { key: Buffer.from("config"), start_revision } });
          stream.on("data", ({ events, canceled }) => {
            for (const { kv } of events) config = `${kv.value}`;
            if (canceled) stream.cancel();
          });
          await new Promise((resolve) => stream.on("error", resolve));
        });
      });
      await sleep(2_000);
      const user = new Etcd3(connect("user"));
      await retried(() => user.put("config").value("new").exec());
      await heal();
      await sleep(5_000);
      if (config !== "new") throw new Error(`the service has the configuration ${config}`);
    },
};
