/*
 * An instance registers itself only if its key is absent. After a quick restart the key of its previous incarnation is
 * still there, and expires later. The repair always writes the key with the new lease.
 */
import { Etcd3 } from "etcd3";
import type { Example } from "./example.ts";

export const staleRegistration: Example = {
  error: /^the running instance is not registered/,
  program:
    (isRepaired) =>
    async ({ connect, spawn, sleep, heal }) => {
      const register = async (): Promise<void> => {
        const etcd = new Etcd3(connect());
        const lease = etcd.lease(5).on("lost", () => process.exit(1));
        const put = lease.put("instances/api").value("");
        await (isRepaired ? put.exec() : etcd.if("instances/api", "Create", "==", 0).then(put).commit());
      };
      spawn("api", register, { restartAfterMs: 10_000 });
      await sleep(8_000);
      await heal();
      await sleep(30_000);
      const entry = await new Etcd3(connect("test")).get("instances/api");
      if (entry === null) throw new Error("the running instance is not registered");
    },
};
